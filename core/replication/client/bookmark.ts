// A bookmark (session token) records what a session has seen: the last op (log index) of each replica group it used, so
// that later reads never go back in time. Clients send back the last one they got, without reading it, and each
// response adds to it. Its text is `b1.` and then `GROUP~VIEW~OP`, joined by `.`, with group ids percent-encoded and
// numbers in base 36, so it is valid in a header field. A position's mark follows its group as `!MARK`. Code that knows
// no marks takes that for a group that is gone, which is safe.
import type { LogPosition } from '../state/log-position.ts';

export type Bookmark = Readonly<Record<string, LogPosition>>;

export type BookmarkReading =
  | { readonly type: 'bookmark'; readonly bookmark: Bookmark }
  | { readonly type: 'refused'; readonly reason: 'too-long' | 'unknown-version' | 'malformed' };

/** In characters: enough for 256 key-value groups and as many cache groups. */
export const BOOKMARK_LENGTH_MAX = 20_480;

const VERSION = 'b1';
const GROUP = /^[A-Za-z0-9_%!'()*-]+$/;
const PLAIN_GROUP = /^[A-Za-z0-9_-]+$/;
const MARKED = /^(.+)!([0-9a-z]{1,10})$/;
const NUMBER = /^(0|[1-9a-z][0-9a-z]{0,9})$/;

/** Groups are in code-unit order, so equal bookmarks give equal texts. O(groups log groups). */
export function encodeBookmark(bookmark: Bookmark): string {
  const parts = Object.entries(bookmark)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([group, { view, op, mark }]) => {
      const marked = mark === undefined ? '' : `!${mark.toString(36)}`;
      return `${nameOf(group)}${marked}~${view.toString(36)}~${op.toString(36)}`;
    });
  return [VERSION, ...parts].join('.');
}

function nameOf(group: string): string {
  // The ids that this product makes need no encoding.
  if (PLAIN_GROUP.test(group)) return group;
  return encodeURIComponent(group).replaceAll('.', '%2E').replaceAll('~', '%7E').replaceAll('!', '%21');
}

/** Reads a client's text, which is never trusted. O(length). */
export function decodeBookmark(text: string): BookmarkReading {
  if (text.length > BOOKMARK_LENGTH_MAX) return { type: 'refused', reason: 'too-long' };
  const [version, ...parts] = text.split('.');
  if (version !== VERSION) {
    return { type: 'refused', reason: /^b\d+$/.test(version ?? '') ? 'unknown-version' : 'malformed' };
  }
  const groups = new Map<string, LogPosition>();
  for (const part of parts) {
    const read = readGroup(part);
    if (read === null) return { type: 'refused', reason: 'malformed' };
    const known = groups.get(read.group);
    // Code that knows no marks may have added the group a second time.
    const isRepeated = known !== undefined && known.mark === undefined && read.stamp.mark === undefined;
    if (isRepeated) return { type: 'refused', reason: 'malformed' };
    if (known === undefined || isLater(read.stamp, known)) groups.set(read.group, read.stamp);
  }
  return { type: 'bookmark', bookmark: Object.fromEntries(groups) };
}

/**
 * Returns the later position of each group. Session reads wait for an op, so the op decides: a position from before a
 * storage was rolled back may have a higher view than all that follow. Neither argument changes. O(groups).
 */
export function mergeBookmarks(a: Bookmark, b: Bookmark): Bookmark {
  const merged = new Map(Object.entries(a));
  for (const [group, stamp] of Object.entries(b)) {
    const known = merged.get(group);
    if (known === undefined || isLater(stamp, known)) merged.set(group, stamp);
  }
  return Object.fromEntries(merged);
}

function isLater(a: LogPosition, b: LogPosition): boolean {
  return (a.op - b.op || a.view - b.view || (a.mark ?? -1) - (b.mark ?? -1)) > 0;
}

function readGroup(part: string): { group: string; stamp: LogPosition } | null {
  const [name, view, op, ...more] = part.split('~');
  if (name === undefined || view === undefined || op === undefined || more.length > 0) return null;
  if (!GROUP.test(name) || !NUMBER.test(view) || !NUMBER.test(op)) return null;
  const stamp = { view: Number.parseInt(view, 36), op: Number.parseInt(op, 36) };
  if (!Number.isSafeInteger(stamp.view) || !Number.isSafeInteger(stamp.op)) return null;
  const [, group = name, mark] = MARKED.exec(name) ?? [];
  try {
    const marked = mark === undefined ? stamp : { ...stamp, mark: Number.parseInt(mark, 36) };
    return { group: decodeURIComponent(group), stamp: marked };
  } catch {
    return null;
  }
}
