// A notice is a short-lived entry in a data center's cache. It says that one isolate there calls the shard for a variant,
// so that the others can wait for its copy.
import { selectingFields } from '../../http/caching/vary.ts';
import { flightIdOf } from './flight-id.ts';
import type { SharingRequest } from './verdicts.ts';

export interface Notice {
  readonly vary: readonly string[];
  readonly id: string;
  /** It names the isolate that has claimed the lookup for its data center, or the fetch that one waits for. */
  readonly claimant?: string;
  readonly fetchId?: string;
}

export function noticeOf(request: SharingRequest, vary: readonly string[]): Notice {
  return { vary, id: flightIdOf(request, selectingFields(vary, request.fields)) };
}

/** Returns null unless the text is a `Notice` serialized with `JSON.stringify`. */
export function readNotice(text: string | null): Notice | null {
  if (!text) return null;
  try {
    const { vary, id, claimant, fetchId } = JSON.parse(text);
    const isValid = typeof id === 'string' && vary.every((name: unknown) => typeof name === 'string');
    return isValid ? { vary, id, claimant, fetchId } : null;
  } catch {
    return null;
  }
}

/** Each poll is a subrequest, of which Cloudflare's free plan allows a request 50. */
const NOTICE_POLLS_MAX = 20;

/**
 * Returns the delay before the next poll of a fetch notice in the data center's cache: a quarter of the time so far, at
 * least 50 ms. Returns null after some 7 s; the request then waits at the shard.
 */
export function noticePauseMs(polls: number): number | null {
  return polls < NOTICE_POLLS_MAX ? 50 * 1.25 ** Math.max(0, polls - 4) : null;
}
