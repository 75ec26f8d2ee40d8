// The most usual writes as single commands of the log, which need not read first.
import type { Reply } from '../../../core/redis/commands/reply.ts';
import type { Request } from '../../../core/redis/run.ts';
import type { CommandResult, Condition } from '../../../core/replication/state/commands.ts';
import type { UnstagedCommand } from '../../shards/staging.ts';
import { encodeValue, lifetimeOf } from './stored-value.ts';

type Keyless<T extends UnstagedCommand['type']> = Omit<Extract<UnstagedCommand, { type: T }>, 'key'>;

export interface QuickWrite {
  /** Made when it is needed: a value may be large. */
  command(): Keyless<'put'> | Keyless<'increment'> | Keyless<'delete'>;
  /** Null: the command has to go the long way, which also finds the right words for what is wrong. */
  replyTo(result: CommandResult): { readonly reply: Reply } | null;
}

/** Null: the command needs to read its key, or is wrong. */
export function quickWrite([name = '', key, ...args]: Request): QuickWrite | null {
  if (key === undefined) return null;
  const [value, ...options] = args;
  switch (name.toUpperCase()) {
    case 'SET':
      return value === undefined ? null : set(value, options);
    case 'SETEX':
      return args.length === 2 ? set(args[1] ?? '', ['EX', value ?? '']) : null;
    case 'PSETEX':
      return args.length === 2 ? set(args[1] ?? '', ['PX', value ?? '']) : null;
    case 'INCR':
      return args.length === 0 ? increment(1) : null;
    case 'DECR':
      return args.length === 0 ? increment(-1) : null;
    case 'INCRBY':
      return args.length === 1 ? increment(wholeOf(value)) : null;
    case 'DECRBY':
      return args.length === 1 ? increment(-wholeOf(value)) : null;
    case 'DEL':
    case 'UNLINK':
      return args.length === 0 ? REMOVAL : null;
    default:
      return null;
  }
}

const CONDITIONS: Readonly<Record<string, Condition>> = { NX: { type: 'absent' }, XX: { type: 'exists' } };
const UNITS: Readonly<Record<string, number>> = { EX: 1_000, PX: 1 };

function set(value: string, options: readonly string[]): QuickWrite | null {
  let condition: Condition | null = null;
  let ttlMs: number | null = null;
  for (let i = 0; i < options.length; i++) {
    const word = options[i]?.toUpperCase() ?? '';
    if (Object.hasOwn(CONDITIONS, word) && condition === null) condition = CONDITIONS[word] ?? null;
    else if (Object.hasOwn(UNITS, word) && ttlMs === null) ttlMs = wholeOf(options[++i]) * (UNITS[word] ?? 1);
    else return null;
  }
  if (ttlMs !== null && !(ttlMs > 0)) return null;
  return {
    command: () => ({
      type: 'put',
      condition,
      ...lifetimeOf(ttlMs),
      tags: [],
      ...encodeValue({ kind: 'string', value }),
    }),
    replyTo: (result) => ({ reply: result.type === 'condition-failed' ? null : { status: 'OK' } }),
  };
}

/** NaN if it is none, or so large that the long way had better look at it. */
const wholeOf = (text: string | undefined): number =>
  /^(0|-?[1-9]\d{0,11})$/.test(text ?? '') ? Number(text) : Number.NaN;

function increment(by: number): QuickWrite | null {
  if (Number.isNaN(by)) return null;
  const { meta } = encodeValue({ kind: 'string', value: '' });
  return {
    // -0 would be another command to the log than 0.
    command: () => ({ type: 'increment', by: by || 0, condition: null, meta, ttlMs: null, tags: [] }),
    replyTo: (result) => (result.type === 'incremented' ? { reply: result.value } : null),
  };
}

const REMOVAL: QuickWrite = {
  command: () => ({ type: 'delete', condition: null }),
  replyTo: (result) => ({ reply: result.type === 'deleted' && result.existed ? 1 : 0 }),
};
