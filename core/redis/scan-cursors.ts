// The cursors of SCAN stand for the last name of the page before. REST clients may reach another isolate with each call, and
// get the name itself as digits. RESP clients need 64 bits, and all reach one isolate, which remembers the names.
import { hexOf } from '../hex.ts';
import { RedisError } from './commands/reply.ts';

/** Numbers from here to twice as much are exact as doubles, and none is the long cursor of a name. */
const SHORT_FROM = 2 ** 51;
/** The most cursors kept for unfinished or abandoned scans. */
const OPEN_MAX = 10_000;
/** A cursor that was used stays for a while, since clients repeat commands. */
const USED_MAX = 1_000;

export const longCursorOf = (name: Uint8Array): string => BigInt(`0x1${hexOf(name)}`).toString();

/** As a binary string; null if it is no such cursor. */
export function nameInLongCursor(cursor: string): string | null {
  if (!/^\d{1,1300}$/.test(cursor)) throw new RedisError('ERR invalid cursor');
  const hex = BigInt(cursor).toString(16);
  if (!/^1(..)+$/.test(hex)) return null;
  return hex.slice(1).replace(/../g, (byte) => String.fromCharCode(Number.parseInt(byte, 16)));
}

export class ShortCursors {
  readonly #open = new Map<string, string>();
  readonly #used = new Map<string, string>();

  /** `random`: from 0 to below 1. The cursors of an earlier process must not mean anything here. */
  add(namespace: string, name: string, random: () => number): string {
    const drawn = Math.floor(random() * 2 ** 25) * 2 ** 26 + Math.floor(random() * 2 ** 26);
    const cursor = String(SHORT_FROM + drawn);
    remember(this.#open, `${namespace} ${cursor}`, name, OPEN_MAX);
    return cursor;
  }

  /** Null if the cursor is unknown. */
  nameIn(namespace: string, cursor: string): string | null {
    const id = `${namespace} ${cursor}`;
    const name = this.#open.get(id);
    if (name === undefined) return this.#used.get(id) ?? null;
    this.#open.delete(id);
    remember(this.#used, id, name, USED_MAX);
    return name;
  }
}

function remember(names: Map<string, string>, id: string, name: string, max: number): void {
  names.set(id, name);
  if (names.size > max) names.delete(names.keys().next().value ?? '');
}
