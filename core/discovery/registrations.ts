// Turns the keys by which backends register themselves into a pool's members.
import { isListed } from '../glob.ts';
import type { Found } from './lookup-state.ts';
import { memberOf } from './members.ts';

/** A longer value is no origin, and need not be read. */
export const REGISTRATION_BYTES_MAX = 300;

export interface Registration {
  readonly key: string;
  /** Null if it is too long. */
  readonly value: string | null;
}

/** The reasons never quote a value, which may be something else that is secret. */
export function membersOfKeys(registrations: readonly Registration[], urls: readonly string[]): Found {
  const skipped: string[] = [];
  const members = registrations.flatMap(({ key, value }) => {
    const member = memberOf(value?.trim() ?? '');
    // With the colon, `:*` also matches the default port.
    if (member !== null && (isListed(urls, member.url) || isListed(urls, `${member.url}:`))) return member;
    skipped.push(
      `the key "${key}": its value is ${member === null ? 'not a plain origin' : 'outside `urls`'}`,
    );
    return [];
  });
  return { members, skipped };
}
