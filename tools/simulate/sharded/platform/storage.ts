// The storage of a Durable Object, on SQLite in memory. A write is durable at once.
import type { Database, Statement } from '../host.ts';

export interface StorageUser {
  /** Throws if this instance may not use the storage any more. */
  use(): void;
  wrote(): void;
  readonly alarm: { readonly atMs: number | null; set(atMs: number | null): void };
}

export class Storage {
  readonly #database: Database;
  readonly #statements = new Map<string, Statement>();

  constructor(database: Database) {
    this.#database = database;
  }

  query(sql: string, ...values: unknown[]): Record<string, unknown>[] {
    // Only a script can have several statements, and it has no values.
    if (values.length === 0 && /^\s*(CREATE|DROP|ALTER)\b/.test(sql)) {
      this.#database.exec(sql);
      return [];
    }
    const statement = this.#statements.get(sql) ?? this.#database.prepare(sql);
    this.#statements.set(sql, statement);
    return statement.all(
      ...values.map((value) => (value instanceof ArrayBuffer ? new Uint8Array(value) : value)),
    );
  }

  close(): void {
    this.#database.close();
  }

  /** The storage as one instance of the object sees it. */
  viewOf({ use, wrote, alarm }: StorageUser): DurableObjectStorage {
    const exec = (sql: string, ...values: unknown[]) => {
      use();
      const rows = this.query(sql, ...values);
      if (!/^\s*SELECT\b/.test(sql)) wrote();
      return { toArray: () => rows, one: () => rows[0], [Symbol.iterator]: () => rows.values() };
    };
    const setAlarm = async (atMs: number | null): Promise<void> => {
      use();
      alarm.set(atMs);
    };
    const transactionSync = <T>(body: () => T): T => {
      use();
      this.query('SAVEPOINT own');
      try {
        return body();
      } catch (error) {
        this.query('ROLLBACK TO own');
        throw error;
      } finally {
        this.query('RELEASE own');
      }
    };
    return {
      sql: { exec },
      transactionSync,
      setAlarm,
      deleteAlarm: () => setAlarm(null),
      getAlarm: async () => alarm.atMs,
      sync: async () => use(),
    } as unknown as DurableObjectStorage;
  }
}
