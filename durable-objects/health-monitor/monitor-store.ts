// A health monitor's storage: its assignment (the pool definition to probe) in one row, and the state of its backends
// in rows of a hundred each. So a change in a usual pool writes one row, and the largest pool still fits.

import type { Pool } from '../../core/config/schema/schema.ts';
import type { StoredLookup } from './backend-finder.ts';
import type { MonitorState, ProbedBackend } from './probed-backends.ts';
import { EMPTY_STATE } from './probed-backends.ts';

/** The latest definition from the Directory. */
export interface Assignment {
  readonly pool: string;
  readonly vantage: string;
  readonly version: number;
  readonly definition: Pool | null;
}

/** A backend takes up to 1 KB, mostly messages, and a row may have 2 MB. */
const BACKENDS_PER_ROW = 100;

type Entry = readonly [id: string, backend: ProbedBackend];

export class MonitorStore {
  readonly #sql: SqlStorage;
  #state = EMPTY_STATE;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
    sql.exec('CREATE TABLE IF NOT EXISTS monitor (name TEXT PRIMARY KEY, value TEXT NOT NULL)');
  }

  /** An assignment that an earlier release stored gets the defaults of newer fields. */
  async readAssignment(): Promise<Assignment | null> {
    const assignment = this.#read('assignment') as Assignment | null;
    if (assignment === null) return null;
    const { definition } = assignment;
    if (!definition?.health) return assignment;
    const { healthSchema } = await import('../../core/config/schema/health-schema.ts');
    return {
      ...assignment,
      definition: { ...definition, health: healthSchema.parse(definition.health) },
    };
  }

  writeAssignment(assignment: Assignment): void {
    this.#write('assignment', assignment);
  }

  readLookup(): StoredLookup | null {
    return this.#read('lookup') as StoredLookup | null;
  }

  writeLookup(lookup: StoredLookup | null): void {
    this.#write('lookup', lookup);
  }

  readState(): MonitorState {
    let state = EMPTY_STATE;
    for (let index = 0; ; index++) {
      const row = this.#read(rowName(index)) as MonitorState | null;
      if (row === null) {
        this.#state = state;
        return state;
      }
      state = { epoch: Math.max(state.epoch, row.epoch), backends: { ...state.backends, ...row.backends } };
    }
  }

  /** As it was last read or written. */
  get state(): MonitorState {
    return this.#state;
  }

  /** Writes only the rows that have changed. O(n). */
  writeState(state: MonitorState): void {
    const [written, rows] = [rowsOf(this.#state), rowsOf(state)];
    rows.forEach((row, index) => {
      // The first row also has the epoch.
      if (areSame(written[index], row) && (index > 0 || state.epoch === this.#state.epoch)) return;
      this.#write(rowName(index), { epoch: state.epoch, backends: Object.fromEntries(row) });
    });
    for (let index = rows.length; index < written.length; index++) {
      this.#sql.exec('DELETE FROM monitor WHERE name = ?', rowName(index));
    }
    this.#state = state;
  }

  #read(name: string): unknown {
    const [row] = this.#sql
      .exec<{ value: string }>('SELECT value FROM monitor WHERE name = ?', name)
      .toArray();
    return row === undefined ? null : JSON.parse(row.value);
  }

  #write(name: string, value: unknown): void {
    this.#sql.exec(
      'INSERT INTO monitor VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value',
      name,
      JSON.stringify(value),
    );
  }
}

/** At least one row, since the first has the epoch. */
function rowsOf({ backends }: MonitorState): Entry[][] {
  const entries = Object.entries(backends);
  const count = Math.max(1, Math.ceil(entries.length / BACKENDS_PER_ROW));
  return Array.from({ length: count }, (_, index) =>
    entries.slice(index * BACKENDS_PER_ROW, (index + 1) * BACKENDS_PER_ROW),
  );
}

function rowName(index: number): string {
  return index === 0 ? 'state' : `state ${index}`;
}

function areSame(written: readonly Entry[] | undefined, row: readonly Entry[]): boolean {
  return (
    written?.length === row.length &&
    row.every(([id, backend], index) => written[index]?.[0] === id && written[index]?.[1] === backend)
  );
}
