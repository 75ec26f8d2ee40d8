// Records every request that an origin received, as it arrived, for tests to read, filter and clear.
import type { FieldLine } from './reply.ts';
import { covers } from './script-list.ts';

export interface LedgerEntry {
  readonly id: number;
  /** When the head had arrived, in milliseconds since the epoch. */
  readonly at: number;
  readonly method: string;
  /** The request target exactly as on the request line. */
  readonly target: string;
  /**
   * The field lines exactly as sent, in order. On Workers, names are in lower case and sorted, and repeated fields
   * are joined.
   */
  readonly fields: readonly FieldLine[];
  /** The connection's number, counted from 1; 0 if the runtime does not expose it. */
  readonly connection: number;
  /** How many bytes of the body have been received so far. */
  readonly bodyBytes: number;
  /** The SHA-256 of the whole body in hexadecimal; null until the body has arrived. */
  readonly bodySha256: string | null;
  /** The first 64 KiB of the body as text. */
  readonly body: string;
  readonly outcome: 'pending' | 'answered' | 'fault' | 'client-left';
  /** The status of the response; null before there is one, and if there is none. */
  readonly status: number | null;
}

export interface LedgerFilter {
  /** Selects by method and path, as in a script: "GET /x", "/x*". */
  readonly on?: string;
  /** Selects entries with a higher id. */
  readonly after?: number;
}

const ENTRIES_MAX = 10_000;

export class Ledger {
  #entries: LedgerEntry[] = [];
  #lastId = 0;

  record(
    entry: Pick<LedgerEntry, 'at' | 'method' | 'target' | 'fields' | 'connection'>,
  ): (change: Partial<LedgerEntry>) => void {
    const recorded: LedgerEntry = {
      id: ++this.#lastId,
      ...entry,
      bodyBytes: 0,
      bodySha256: null,
      body: '',
      outcome: 'pending',
      status: null,
    };
    this.#entries.push(recorded);
    if (this.#entries.length > ENTRIES_MAX) this.#entries.splice(0, ENTRIES_MAX / 10);
    return (change) => Object.assign(recorded, change);
  }

  /** The matching entries, oldest first. The ledger keeps the last 10,000 requests. */
  entries(filter: LedgerFilter = {}): LedgerEntry[] {
    const { on = '*', after = 0 } = filter;
    return this.#entries.filter((entry) => entry.id > after && covers(on, entry.method, entry.target));
  }

  /** The method and target of each request, such as "GET /x". */
  requestLines(filter: LedgerFilter = {}): string[] {
    return this.wire({ ...filter, fields: [] });
  }

  /** Each request's method and target, followed by its header lines: all of them, unless `fields` selects some. */
  wire(filter: LedgerFilter & { readonly fields?: readonly string[] } = {}): string[] {
    const names = filter.fields?.map((name) => name.toLowerCase());
    return this.entries(filter).map((entry) =>
      [
        `${entry.method} ${entry.target}`,
        ...entry.fields
          .filter(([name]) => names?.includes(name.toLowerCase()) ?? true)
          .map(([name, value]) => `${name}: ${value}`),
      ].join('\n'),
    );
  }

  clear(): void {
    this.#entries = [];
  }
}
