// Tails the events for a user who watches the terminal. Events that have a message are shown in order, at most once;
// one that keeps repeating is shown when it starts.

import {
  definitionOf,
  detailOf,
  isEventType,
  isProblemEvent,
  messageOf,
  type StoredEvent,
} from '../../events/event.ts';
import { counted } from '../../support/text/plain-text.ts';

/** If an event does not repeat for this long, its cause is over. */
const OVER_AFTER_MS = 60_000;
const LINES_MAX = 20;

export interface Line {
  /** Epoch ms. */
  readonly at: number;
  readonly text: string;
  readonly isProblem: boolean;
}

export class EventTail {
  /** Null until the first page is read. */
  #newestId: number | null = null;
  #firstId = Number.POSITIVE_INFINITY;
  /** Time of the latest repeated event, by type and subject. */
  readonly #seenAt = new Map<string, number>();
  /** Backends that were reported as unhealthy. */
  readonly #down = new Set<string>();

  /**
   * `page` has the newest events, in any order. The first page only sets the starting point and yields no lines. O(page
   * + repeated events).
   */
  read(page: readonly StoredEvent[]): Line[] {
    // An event with a negative id comes again once it is stored.
    const ascending = page.filter(({ id }) => id >= 0).sort((a, b) => a.id - b.id);
    if (ascending.length === 0 && page.length > 0) return [];
    const newest = ascending.at(-1);
    const before = this.#newestId;
    this.#newestId = newest?.id ?? before ?? 0;
    if (before === null) this.#firstId = this.#newestId + 1;
    if (before === null || newest === undefined) return [];
    const fresh = ascending.filter(({ id }) => id > before);
    const [first] = fresh;
    if (first === undefined) return [];
    const lines = fresh.flatMap((event) => this.#lineOf(event) ?? []);
    const unread = first.id - before - 1;
    this.#pruneRepeats(newest.at);
    const left = Math.max(0, lines.length - LINES_MAX) + unread;
    if (left === 0) return lines;
    const more = `${counted(left, 'more event')} at the same time: see GET events`;
    return [...lines.slice(0, LINES_MAX), { at: newest.at, text: more, isProblem: true }];
  }

  /** True if the event with this id came after the tail started. */
  isRead(id: number): boolean {
    return id >= this.#firstId;
  }

  #lineOf(event: StoredEvent): Line | null {
    const { at, type, subject } = event;
    if (type === 'backend-unhealthy') this.#down.add(subject);
    if (type === 'backend-healthy') this.#down.delete(subject);
    if (this.#recordRepeat(event) || (definitionOf(type).isSymptom && this.#down.has(subject))) return null;
    const text = isEventType(type) ? messageOf(event) : null;
    if (text === null) return null;
    const { incident } = definitionOf(type);
    const todo = incident?.isTodoPrinted ? `. ${incident.todo(subject, detailOf(event))}` : '';
    return { at, text: text + todo, isProblem: isProblemEvent(type) };
  }

  #recordRepeat({ at, type, subject }: StoredEvent): boolean {
    const { repeats } = definitionOf(type);
    if (repeats === undefined) return false;
    const name = repeats === 'by-type' ? type : `${type} ${subject}`;
    const seenAt = this.#seenAt.get(name);
    this.#seenAt.set(name, at);
    return seenAt !== undefined && Math.abs(at - seenAt) < OVER_AFTER_MS;
  }

  #pruneRepeats(nowMs: number): void {
    for (const [name, at] of this.#seenAt)
      if (Math.abs(nowMs - at) >= OVER_AFTER_MS) this.#seenAt.delete(name);
  }
}
