// The list of problems, ranked by their impact on visitors, each with its next step.

import { useState } from 'preact/hooks';
import { isUrgent } from '../../../core/monitoring/status/by-impact.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { config, health, status } from '../../api/feeds.ts';
import { useFeed, useNow } from '../../api/hooks.ts';
import { linkOfSubject, linkTo } from '../../browser/route.ts';
import { causesOf, groupProblems, type ProblemGroup, type ProblemRow } from '../../parts/problem-groups.ts';
import { useShown } from '../../parts/show-all.tsx';
import { Sign } from '../../parts/sign.tsx';
import { ownValue } from '../../plots/series.ts';
import { commandName, piecesOf, probedPool } from '../../words/headline.ts';
import { count, formatInteger } from '../../words/numbers.ts';
import { formatTimeSpan } from '../../words/times.ts';
import { ChangeBefore } from './history.tsx';

/** More would push the traffic off the screen. */
const SHOWN = 6;
const CAUSES_SHOWN = 3;

export function Problems() {
  const { value } = useFeed(status);
  const used = useFeed(config).value;
  const rows = value === null ? [] : groupProblems(value, used);
  const { shown, showAll } = useShown(rows, SHOWN, 'problems');
  if (value === null || rows.length === 0) return null;
  const pools = Object.keys(value?.pools ?? {});
  return (
    <>
      <ol class="problems" aria-label="Problems, worst first">
        {shown.map((row) => (
          <Row
            key={keyOf(row, rows)}
            row={row}
            pools={pools}
            namesChange={row === rows.find((other) => versionBefore(other) === versionBefore(row))}
          />
        ))}
      </ol>
      {showAll}
    </>
  );
}

const nameOf = (row: ProblemRow): string => `${'backendProblems' in row ? 'group' : row.kind} ${row.subject}`;

/** Not by its sentence, whose counts change with each refresh: the row would lose its focus and its state. */
const keyOf = (row: ProblemRow, rows: readonly ProblemRow[]): string =>
  `${nameOf(row)} ${rows.filter((other) => nameOf(other) === nameOf(row)).indexOf(row)}`;

const versionBefore = (row: ProblemRow) => ('change' in row ? row.change?.version : undefined);

interface RowProps {
  readonly row: ProblemRow;
  readonly pools: readonly string[];
  readonly namesChange?: boolean;
}

function Row({ row, pools, namesChange = false }: RowProps) {
  const nowMs = useNow();
  const [isOpen, setOpen] = useState(false);
  const { subject, since, what } = row;
  const isGroup = 'backendProblems' in row;
  return (
    <li>
      <Sign name={isUrgent(row) ? 'bad' : 'warn'} word={isUrgent(row) ? 'Error' : 'Warning'} />
      <p>
        <b>{isGroup ? what : linked(row, pools)}</b>
        {isGroup && <Causes pool={subject} />}
        {namesChange && !isGroup && row.change && since !== null && (
          <ChangeBefore change={row.change} since={since} />
        )}
      </p>
      {isGroup ? (
        <GroupTodo group={row} isOpen={isOpen} onToggle={() => setOpen(!isOpen)} />
      ) : (
        <Todo text={row.todo} subject={subject} />
      )}
      <p class="when num soft">{since === null ? '' : `for ${formatTimeSpan(nowMs - since)}`}</p>
      {isGroup && isOpen && (
        <ol class="problems grouped">
          {row.backendProblems.map((problem) => (
            <Row key={problem.subject} row={problem} pools={pools} />
          ))}
        </ol>
      )}
    </li>
  );
}

function Causes({ pool }: { readonly pool: string }) {
  const seen = ownValue(useFeed(health).value?.pools, pool);
  const causes = causesOf(seen?.backends ?? {}, useNow());
  const named = causes
    .slice(0, CAUSES_SHOWN)
    .map(({ cause, backends }) => `${plain(cause)} (${formatInteger(backends)})`);
  const more = causes.length > CAUSES_SHOWN ? [count(causes.length - CAUSES_SHOWN, 'other cause')] : [];
  return <span class="detail">{[...named, ...more].join('; ')}</span>;
}

interface GroupTodoProps {
  readonly group: ProblemGroup;
  readonly isOpen: boolean;
  readonly onToggle: () => void;
}

function GroupTodo({ group: { subject, backendProblems }, isOpen, onToggle }: GroupTodoProps) {
  return (
    <p class="todo">
      Look for a common cause: a host, the network or a deployment.{' '}
      <a href={linkTo('pools', subject)}>Open the pool</a>
      {backendProblems.length > 0 && (
        <>
          {' or '}
          <button type="button" class="plain" aria-expanded={isOpen} onClick={onToggle}>
            {isOpen ? 'hide the details' : `show details of ${formatInteger(backendProblems.length)}`}
          </button>
        </>
      )}
      .
    </p>
  );
}

/** Links the subject's name within the sentence to its view. */
function linked({ what: text, subject }: ProblemRow, pools: readonly string[]) {
  const to = linkOfSubject(subject, pools);
  const name = subject === 'config' ? 'configuration' : subject.replace(/^shard-(?=\d+$)/, 'Shard ');
  // The sentence about traffic does not name its subject, but may quote a URL that contains the word.
  const at = to === null || subject === 'traffic' ? -1 : text.indexOf(name);
  if (to === null || at < 0) return text;
  return (
    <>
      {text.slice(0, at)}
      <a href={to}>{name}</a>
      {text.slice(at + name.length)}
    </>
  );
}

function Todo({ text, subject }: { readonly text: string; readonly subject: string }) {
  return (
    <p class="todo">
      {piecesOf(text).map(({ type, text: piece }) => {
        if (type === 'text') return piece;
        const pool = probedPool(piece);
        // The backend's panel has a button for it.
        if (pool !== undefined)
          return (
            <a key={piece} href={linkOfSubject(subject, [pool]) ?? linkTo('pools', pool)}>
              open in Pools
            </a>
          );
        return type === 'command' ? <Command key={piece} text={piece} /> : <code key={piece}>{piece}</code>;
      })}
      . {subject === 'traffic' && <a href={linkTo('traffic')}>Show the failed requests</a>}
    </p>
  );
}

/**
 * Shows a copy button, since a long command would hide the sentence. A page served without TLS has no clipboard access,
 * and shows the command.
 */
function Command({ text }: { readonly text: string }) {
  const [isCopied, setCopied] = useState(false);
  if (navigator.clipboard === undefined) return <code>{text}</code>;
  const copy = () => void navigator.clipboard.writeText(text).then(() => setCopied(true));
  return (
    <button type="button" class="plain" title={text} onClick={copy}>
      {isCopied ? 'copied' : `copy ${commandName(text)}`}
    </button>
  );
}
