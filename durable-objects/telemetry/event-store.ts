// Telemetry's event log for operators (backend down, configuration changed and so on). It keeps the latest events and
// returns them in pages, newest first.
import type { EventRecord, StoredEvent } from '../../core/events/event.ts';

/** Number of events kept. They are deleted in steps, so that a full store does not delete with every insert. */
export const EVENTS_MAX = 10_000;
const TRIM_STEP = 500;
const TEXT_MAX = 512;
const DETAIL_MAX = 8_192;

export class EventStore {
  private readonly sql: SqlStorage;

  constructor(sql: SqlStorage) {
    this.sql = sql;
    sql.exec(`CREATE TABLE IF NOT EXISTS events (id INTEGER PRIMARY KEY AUTOINCREMENT, at INTEGER NOT NULL,
      type TEXT NOT NULL, subject TEXT NOT NULL, detail TEXT NOT NULL)`);
  }

  add(events: readonly EventRecord[]): StoredEvent[] {
    const stored: StoredEvent[] = [];
    for (const event of events) {
      const { length } = JSON.stringify(event.detail);
      const detail = length <= DETAIL_MAX ? event.detail : { omitted: `${length} characters` };
      const { id } = this.sql
        .exec(
          'INSERT INTO events (at, type, subject, detail) VALUES (?, ?, ?, ?) RETURNING id',
          event.at,
          event.type.slice(0, TEXT_MAX),
          event.subject.slice(0, TEXT_MAX),
          JSON.stringify(detail),
        )
        .one();
      stored.push({ ...event, detail, id: Number(id) });
    }
    const newest = stored.at(-1)?.id;
    if (newest === undefined) return stored;
    const oldest = Number(this.sql.exec('SELECT min(id) AS id FROM events').one().id);
    if (newest - oldest >= EVENTS_MAX + TRIM_STEP) {
      this.sql.exec('DELETE FROM events WHERE id <= ?', newest - EVENTS_MAX);
    }
    return stored;
  }

  has({ at, type, subject }: EventRecord): boolean {
    const query = 'SELECT 1 FROM events WHERE at = ? AND type = ? AND subject = ? ORDER BY id DESC LIMIT 1';
    return this.sql.exec(query, at, type, subject).toArray().length > 0;
  }

  /**
   * `after`: cursor from the previous page, or null for the newest events. The returned cursor is null on the last
   * page.
   */
  page(after: string | null, limit: number): { events: StoredEvent[]; cursor: string | null } {
    const before = after === null ? Number.MAX_SAFE_INTEGER : Number(after);
    const found = this.#select('id < ?', before, limit + 1);
    const events = found.slice(0, limit);
    const last = events.at(-1);
    return { events, cursor: found.length > limit && last ? String(last.id) : null };
  }

  /** The events that list this request, newest first. It reads all events. */
  ofRequest(requestId: string, limit: number): StoredEvent[] {
    return this.#select("? IN (SELECT value FROM json_each(detail, '$.requestIds'))", requestId, limit);
  }

  #select(condition: string, value: string | number, limit: number): StoredEvent[] {
    const query = `SELECT id, at, type, subject, detail FROM events WHERE ${condition} ORDER BY events.id DESC LIMIT ?`;
    return this.sql
      .exec(query, value, limit)
      .toArray()
      .map((row) => ({
        id: Number(row.id),
        at: Number(row.at),
        type: String(row.type),
        subject: String(row.subject),
        detail: JSON.parse(String(row.detail)),
      }));
  }
}
