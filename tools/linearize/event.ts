// One line of a recorded history: a process invokes an operation, or learns how it ended. Two notations are read:
// Jepsen's log lines for one register, and EDN maps for a key-value store.
import { type Edn, ednText, Keyword, readEdn } from './edn.ts';

/**
 * `ok`: it happened. `fail`: it did not happen (a `cas` did not match). `info`: unknown; it may still happen later.
 */
export type EventType = 'invoke' | 'ok' | 'fail' | 'info';

export interface HistoryEvent {
  /** The line's number in the file, from 1. The order of the lines is the order in real time. */
  readonly line: number;
  readonly process: string;
  readonly type: EventType;
  /** The operation, without the colon: `read`, `put`, … */
  readonly f: string;
  /** The operation's key as `ednText`; `nil` if the history has no keys. */
  readonly key: string;
  readonly value: Edn;
}

const LOG_LINE = /\bjepsen\.util - (\S+)\s+(:\S+)\s+(:\S+)(?:\s+(\S.*))?$/;

/**
 * The events of a whole file, in order. Throws an Error that names the first line that is not an event. O(length).
 */
export function readEvents(text: string): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  text.split('\n').forEach((raw, index) => {
    const line = index + 1;
    const content = ofList(raw.trim());
    if (content === '' || /^(?:;|#\W)/.test(content)) return;
    try {
      const event = /^(?:#[\w./]+)?\{/.test(content) ? fromMap(content, line) : fromLogLine(content, line);
      // This process injects faults and does not touch the data.
      if (event.process !== ':nemesis') events.push(event);
    } catch (error) {
      throw new Error(`line ${line} is no event: ${(error as Error).message}`);
    }
  });
  if (events.length === 0) throw new Error('it holds no event');
  return events;
}

/** Jepsen prints a history as one list with an event on each line, so the first and the last line have a bracket. */
const ofList = (line: string): string =>
  line
    .replace(/^[[(](?=\s*(?:[#{]|$))/, '')
    .replace(/(^|\})[\])]$/, '$1')
    .trim();

/**
 * Tests with several registers write each value as `[key value]`. A register never holds a list, so this is
 * unambiguous.
 */
function withKey(event: HistoryEvent): HistoryEvent {
  const { f, value } = event;
  if (event.key !== 'nil' || !Array.isArray(value) || value.length !== 2) return event;
  const [key = null, own = null] = value as readonly Edn[];
  const isKeyed = f === 'read' || f === 'write' || (f === 'cas' && Array.isArray(own));
  return isKeyed ? { ...event, key: ednText(key), value: own } : event;
}

function fromLogLine(content: string, line: number): HistoryEvent {
  const match = LOG_LINE.exec(content);
  if (!match) throw new Error(`not understood: ${content.slice(0, 60)}`);
  const [, process = '', type = '', f = '', value = 'nil'] = match;
  return withKey({ line, process, type: toType(type), f: f.slice(1), key: 'nil', value: readEdn(value) });
}

function fromMap(content: string, line: number): HistoryEvent {
  const map = readEdn(content);
  if (!(map instanceof Map)) throw new Error('it is not one map');
  const field = (name: string): Edn => {
    const value = map.get(name);
    if (value === undefined) throw new Error(`it has no ${name}`);
    return value;
  };
  const f = field(':f');
  return withKey({
    line,
    process: ednText(field(':process')),
    type: toType(ednText(field(':type'))),
    f: f instanceof Keyword ? f.name.slice(1) : ednText(f),
    key: ednText(map.get(':key') ?? null),
    value: map.get(':value') ?? null,
  });
}

function toType(keyword: string): EventType {
  const type = keyword.slice(1);
  if (type === 'invoke' || type === 'ok' || type === 'fail' || type === 'info') return type;
  throw new Error(`its type is ${keyword}, not :invoke, :ok, :fail or :info`);
}
