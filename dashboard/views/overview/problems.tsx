// What is wrong, cause before effect, each with its next step.
import { useState } from 'preact/hooks';
import type { Problem } from '../../../core/status/known.ts';
import { useNow } from '../../api/hooks.ts';
import { linkOfSubject } from '../../browser/route.ts';
import { Sign } from '../../parts/sign.tsx';
import { piecesOf } from '../../words/headline.ts';
import { count } from '../../words/numbers.ts';
import { span } from '../../words/times.ts';

/** More would push the traffic off the screen. */
const SHOWN = 6;

export interface ProblemsProps {
  readonly problems: readonly Problem[];
  readonly pools: readonly string[];
}

export function Problems({ problems, pools }: ProblemsProps) {
  const nowMs = useNow();
  const [isWhole, setWhole] = useState(false);
  if (problems.length === 0) return null;
  const shown = isWhole ? problems : problems.slice(0, SHOWN);
  const more = problems.length - shown.length;
  return (
    <>
      <ol class="problems" aria-label="Problems, worst first">
        {shown.map((problem) => {
          const { severity, subject, since, what, todo } = problem;
          return (
            <li key={`${subject} ${what}`}>
              <Sign
                name={severity === 'error' ? 'bad' : 'warn'}
                word={severity === 'error' ? 'Error' : 'Warning'}
              />
              <p>
                <b>
                  <Linked text={what} subject={subject} to={linkOfSubject(subject, pools)} />
                </b>
              </p>
              <Todo text={todo} />
              <p class="when num soft">{since === null ? '' : `for ${span(nowMs - since)}`}</p>
            </li>
          );
        })}
      </ol>
      {more > 0 && (
        <button type="button" class="plain" onClick={() => setWhole(true)}>
          Show {count(more, 'more problem')}
        </button>
      )}
    </>
  );
}

/** The name in the sentence leads to what it names, as it is written there. */
function Linked({
  text,
  subject,
  to,
}: {
  readonly text: string;
  readonly subject: string;
  readonly to: string | null;
}) {
  const name = subject === 'config' ? 'configuration' : subject.replace(/^shard-(?=\d+$)/, 'Shard ');
  const at = to === null ? -1 : text.indexOf(name);
  if (to === null || at < 0) return text;
  return (
    <>
      {text.slice(0, at)}
      <a href={to}>{name}</a>
      {text.slice(at + name.length)}
    </>
  );
}

function Todo({ text }: { readonly text: string }) {
  return (
    <p class="todo">
      {piecesOf(text).map(({ type, text: piece }) => {
        if (type === 'text') return piece;
        return type === 'command' ? <Command key={piece} text={piece} /> : <code key={piece}>{piece}</code>;
      })}
      .
    </p>
  );
}

/** Long commands would hide the sentence around them. A page that came without TLS may not copy, and shows them. */
function Command({ text }: { readonly text: string }) {
  const [isCopied, setCopied] = useState(false);
  if (navigator.clipboard === undefined) return <code>{text}</code>;
  const copy = () => void navigator.clipboard.writeText(text).then(() => setCopied(true));
  return (
    <button type="button" class="plain" title={text} onClick={copy}>
      {isCopied ? 'copied' : 'copy the command'}
    </button>
  );
}
