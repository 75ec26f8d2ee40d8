// Read consistency levels, and what each requires of one replica group. A level is a guarantee to a session across
// groups. A group knows only itself, so it gets only its own part of the client's bookmark (session token).

import type { ReadLevel } from '../state/client-requests.ts';
import type { Viewstamp } from '../state/viewstamp.ts';
import type { Bookmark } from './bookmark.ts';

export const CONSISTENCY_LEVELS = ['linearizable', 'session', 'bounded', 'any'] as const;

export type Consistency = (typeof CONSISTENCY_LEVELS)[number];

/** What a client wants of its reads, for all groups. */
export interface ReadOptions {
  readonly level: Consistency;
  /** As the client sent it: it may name groups that are gone or foreign. */
  readonly bookmark: Bookmark;
}

export type ReadRequirement =
  | { readonly level: 'linearizable' | 'bounded' | 'any' }
  /** At least as new as what the session has seen of this group. */
  | { readonly level: 'session'; readonly seen: Viewstamp };

export const LINEARIZABLE: ReadOptions = { level: 'linearizable', bookmark: {} };

/** Converts the requirement to the fields of a replica's read request. */
export function toReadFields(requirement: ReadRequirement): { level: ReadLevel; bookmark: Viewstamp | null } {
  return { level: requirement.level, bookmark: requirement.level === 'session' ? requirement.seen : null };
}

/** A read must also show what the requester itself knows to be committed, if its level has a bound. O(1). */
export function atLeast(requirement: ReadRequirement, seen: Viewstamp | null): ReadRequirement {
  if (seen === null || requirement.level === 'linearizable' || requirement.level === 'any')
    return requirement;
  return requirement.level === 'session' && requirement.seen.op > seen.op
    ? requirement
    : { level: 'session', seen };
}

/** If the session never read from this group, only a linearizable read is sure not to go back in time. O(1). */
export function requirementOf({ level, bookmark }: ReadOptions, groupId: string): ReadRequirement {
  if (level !== 'session') return { level };
  const seen = Object.hasOwn(bookmark, groupId) ? bookmark[groupId] : undefined;
  return seen === undefined ? { level: 'linearizable' } : { level, seen };
}

/** Whether the read may be served from an isolate's cached copy. O(1). */
export function allowsCopies(level: Consistency): boolean {
  return level === 'bounded' || level === 'any';
}
