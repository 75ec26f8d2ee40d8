// A replica's SQL table of records: replicated state other than user data, such as the intents of open transactions, by
// kind and id (core/replication/state/records). They are read once, and then kept in memory.
import type { GroupRecord } from '../../core/replication/state/store.ts';

export type RecordColumns = { name: string; content: string };

const NONE: ReadonlyMap<string, object> = new Map();

export function recordOf({ name, content }: RecordColumns): GroupRecord {
  const space = name.indexOf(' ');
  return { kind: name.slice(0, space), id: name.slice(space + 1), content: JSON.parse(content) };
}

export class RecordTable {
  readonly #sql: SqlStorage;
  /** By kind, then id; null = not read yet. */
  #kinds: Map<string, Map<string, object>> | null = null;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
  }

  ofKind(kind: string): ReadonlyMap<string, object> {
    return this.#all().get(kind) ?? NONE;
  }

  put(record: GroupRecord): void {
    remember(this.#all(), record);
    const name = `${record.kind} ${record.id}`;
    if (record.content === null) this.#sql.exec('DELETE FROM records WHERE name = ?', name);
    else this.#sql.exec('INSERT OR REPLACE INTO records VALUES (?, ?)', name, JSON.stringify(record.content));
  }

  #all(): Map<string, Map<string, object>> {
    if (this.#kinds !== null) return this.#kinds;
    const kinds = new Map<string, Map<string, object>>();
    for (const columns of this.#sql.exec<RecordColumns>('SELECT name, content FROM records')) {
      remember(kinds, recordOf(columns));
    }
    this.#kinds = kinds;
    return kinds;
  }
}

function remember(kinds: Map<string, Map<string, object>>, { kind, id, content }: GroupRecord): void {
  const records = kinds.get(kind) ?? new Map<string, object>();
  if (content === null) records.delete(id);
  else records.set(id, content);
  kinds.set(kind, records);
}
