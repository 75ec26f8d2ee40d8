// The form that purges by URL, tag, prefix or namespace, or everything. It can count the matching entries first with a
// dry run, and shows the result.

import { useEffect, useRef, useState } from 'preact/hooks';
import type { Purged, PurgePreview } from '../../../core/control-plane/api/purge.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { api } from '../../api/call.ts';
import { useRights } from '../../api/hooks.ts';
import { ConfirmButton } from '../../parts/confirm-button.tsx';
import { Failure, Section } from '../../parts/section.tsx';
import { useAction } from '../../parts/use-action.ts';
import { count, formatInteger, NARROW_SPACE } from '../../words/numbers.ts';
import { lacksValues, VALUES_MISSING } from '../../words/urls.ts';
import {
  intendedPrefix,
  type PurgePrefill,
  previewText,
  purgeRequest,
  refusalText,
  SELECTORS,
  type Selector,
} from './purge-request.ts';

export interface PurgeProps {
  /** Fills the form whenever it changes. */
  readonly prefill?: PurgePrefill | null;
}

const CONFIRMATIONS: Partial<Record<Selector, { readonly button: string; readonly warning: string }>> = {
  all: {
    button: 'Purge everything now',
    warning: 'All traffic goes to the origins until the cache is warm again.',
  },
  namespaces: {
    button: 'Delete these keys now',
    warning: 'This deletes every key of the namespace. Only a backup can bring them back.',
  },
};

export function Purge({ prefill = null }: PurgeProps) {
  const action = useAction();
  const { mayPurgeData } = useRights();
  const offered = Object.entries(SELECTORS).filter(([id]) => mayPurgeData || id !== 'namespaces');
  const [selector, setSelector] = useState<Selector>('urls');
  const [text, setText] = useState('');
  const [isSoft, setSoft] = useState(false);
  const [isArmed, setArmed] = useState(false);
  const [preview, setPreview] = useState<PurgePreview | null>(null);
  const [done, setDone] = useState<Purged | null>(null);
  const field = useRef<HTMLInputElement>(null);
  const isFocusDue = useRef(false);
  const { name, example } = SELECTORS[selector];
  const confirmation = CONFIRMATIONS[selector];
  const resetResult = () => {
    setArmed(false);
    setPreview(null);
    setDone(null);
    if (!action.isRunning) action.clear();
  };
  const choose = (next: Selector) => {
    setSelector(next);
    resetResult();
  };
  const write = (next: string) => {
    setText(next);
    resetResult();
  };
  const countFirst = async (input: PurgePrefill = { selector, text }) => {
    const selection = purgeRequest(input.selector, input.text, isSoft);
    setDone(null);
    setPreview(await action.run(() => api.previewPurge(selection)));
  };
  const needsQueryValues = selector === 'urls' && text === prefill?.text && lacksValues(text);
  const prefix = (done ?? preview)?.matched === 0 ? intendedPrefix({ selector, text }) : null;
  const fill = (input: PurgePrefill) => {
    choose(input.selector);
    setText(input.text);
    isFocusDue.current = true;
    if (input.selector !== 'urls' || !lacksValues(input.text)) void countFirst(input);
  };
  useEffect(() => {
    if (prefill !== null) fill(prefill);
  }, [prefill]);
  // If "everything" was selected before, the field appears only with the next render.
  useEffect(() => {
    if (!isFocusDue.current || field.current === null) return;
    isFocusDue.current = false;
    field.current.focus();
  });
  const purge = async (body: object) => {
    resetResult();
    setDone(await action.run(() => api.purge(body)));
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (confirmation !== undefined && !isArmed) {
      setArmed(true);
      void countFirst();
    } else void purge(purgeRequest(selector, text, isSoft));
  };
  return (
    <Section title="Purge">
      <form onSubmit={submit}>
        <div class="form">
          <select
            aria-label="What to purge by"
            value={selector}
            onChange={(event) => choose(event.currentTarget.value as Selector)}
          >
            {offered.map(([id, one]) => (
              <option key={id} value={id}>
                {one.name}
              </option>
            ))}
          </select>
          {selector !== 'all' && (
            <input
              ref={field}
              class="grow code"
              aria-label={name}
              placeholder={example}
              required
              value={text}
              onInput={(event) => write(event.currentTarget.value)}
            />
          )}
          <ConfirmButton isArmed={isArmed} isDisabled={action.isBlocked}>
            {isArmed ? confirmation?.button : action.isRunning ? 'Please wait …' : 'Purge'}
          </ConfirmButton>
          {selector !== 'all' && (
            <button
              type="button"
              class="plain"
              disabled={action.isBlocked || text.trim() === ''}
              onClick={() => void countFirst()}
            >
              Count first
            </button>
          )}
        </div>
        {selector !== 'namespaces' && (
          <label class="check">
            <input
              type="checkbox"
              checked={isSoft}
              onChange={(event) => setSoft(event.currentTarget.checked)}
            />
            <span>Soft purge: mark as stale, so that it can still be served while the origin fails.</span>
          </label>
        )}
      </form>
      <div class="result" role="status">
        {needsQueryValues && <p>{VALUES_MISSING}</p>}
        {preview !== null && <p>{previewText(preview)}</p>}
        {isArmed && <p class="warn">{confirmation?.warning}</p>}
        {done !== null && <Result done={done} isOfKeys={selector === 'namespaces'} />}
        {(done ?? preview)?.warnings?.map((warning) => (
          <p key={warning} class="warn">
            {plain(warning)}
          </p>
        ))}
        {prefix !== null && (
          <p>
            <code>*</code> is not a wildcard. To purge every URL that begins with <code>{plain(prefix)}</code>
            ,{' '}
            <button type="button" class="plain" onClick={() => fill({ selector: 'prefixes', text: prefix })}>
              use it as a prefix
            </button>
            .
          </p>
        )}
      </div>
      {action.error?.problem?.errors?.[0] ? (
        <p class="bad" role="alert">
          {refusalText(selector, action.error.problem.errors[0].message)}
        </p>
      ) : (
        action.error !== null && <Failure error={action.error} />
      )}
      {action.error?.problem?.purgeId != null && (
        <p>
          It continues in the background.{' '}
          <button
            type="button"
            class="plain"
            onClick={() =>
              void purge({ ...purgeRequest(selector, text, isSoft), purgeId: action.error?.problem?.purgeId })
            }
          >
            Check progress
          </button>
        </p>
      )}
    </Section>
  );
}

function Result({ done, isOfKeys }: { readonly done: Purged; readonly isOfKeys: boolean }) {
  const { matched, shards, tookMs } = done;
  const where = `${shards.acked} of ${count(shards.total, 'shard')}, ${formatInteger(tookMs)}${NARROW_SPACE}ms`;
  if (matched === 0) return <p>No entries matched ({where}).</p>;
  const what =
    matched === null
      ? 'Purged; the number of entries is unknown'
      : `Purged ${count(matched, 'entry', 'entries')}`;
  return (
    <p>
      <b>{what}</b> ({where}).{!isOfKeys && ' The next request for each goes to its origin.'}
    </p>
  );
}
