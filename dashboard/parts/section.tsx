// A titled section of a view. If its data cannot be read it shows the error itself, and the other sections keep
// working.
import type { ComponentChildren } from 'preact';
import type { ApiError } from '../../worker/api/client.ts';
import { piecesOf } from '../words/headline.ts';
import { useReveal } from './use-reveal.ts';

export interface SectionProps {
  readonly title: ComponentChildren;
  readonly note?: ComponentChildren;
  /** CSS classes in addition to the section's own. */
  readonly class?: string;
  readonly error?: ApiError | null;
  /** Its data has not arrived yet. */
  readonly isLoading?: boolean;
  /** If the user has opened this section, what it shows. The page scrolls to it when that changes. */
  readonly opened?: string | undefined;
  readonly children?: ComponentChildren;
}

export function Section({
  title,
  note,
  class: more = '',
  error = null,
  isLoading = false,
  opened,
  children,
}: SectionProps) {
  const panel = useReveal(opened);
  return (
    <section ref={panel} class={`section ${more}`}>
      <header>
        <h2>{title}</h2>
        {note !== undefined && <p class="note">{note}</p>}
      </header>
      {error !== null && error.status !== 0 && <Failure error={error} />}
      {isLoading && error === null ? <Loading /> : children}
    </section>
  );
}

export const Loading = () => <p class="soft">Loading…</p>;

/** Shows the error of a rejected call, with the status, code and request id needed to investigate it. */
export function Failure({ error }: { readonly error: ApiError }) {
  const { errors = [], requestId } = error.problem ?? {};
  return (
    <div class="failure" role="alert">
      <p class="bad">{error.message}</p>
      {errors.length > 0 && (
        <ul>
          {errors.map(({ path, message }) => (
            <li key={`${path} ${message}`}>
              {path !== '' && <code>{path}</code>} {message}
            </li>
          ))}
        </ul>
      )}
      {error.code !== '' && (
        <p class="soft small">
          {error.status} <code>{error.code}</code>
          {requestId !== undefined && (
            <>
              , request <code>{requestId}</code>
            </>
          )}
        </p>
      )}
    </div>
  );
}

/** Renders text between backticks as code. Only for the edge's own sentences: a backtick in a header is not markup. */
export const withCode = (sentence: string) =>
  piecesOf(sentence).map(({ type, text }, index) =>
    type === 'text' ? text : <code key={index}>{text}</code>,
  );
