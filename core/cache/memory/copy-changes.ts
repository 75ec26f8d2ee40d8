// Compares a response that a shard is storing with one that it has, to tell whether the edges' copies of that one still
// show what the shard would serve. Both come in their serialized form, and one that cannot be read counts as different.
import { type Fields, fieldValue } from '../../http/fields.ts';
import { fallbackOf } from '../fallback.ts';
import { isPreferred, mayMatchSameRequest, varyOnSameFields } from '../serving/select-stored.ts';
import { decodeStored, type StoredResponse } from '../stored-response.ts';
import { isSameButForCoding } from '../storing/revalidation.ts';
import { entityTagOf } from '../validators.ts';

/** These date or trace one exchange, so they differ between two responses with the same content. */
const OF_EXCHANGE = new Set([
  ...['date', 'expires', 'via', 'server-timing', 'x-runtime', 'x-response-time', 'x-timer', 'x-served-by'],
  ...[
    'cache-status',
    'cf-cache-status',
    'x-cache',
    'x-cache-hits',
    'x-varnish',
    'x-envoy-upstream-service-time',
  ],
  ...['cf-ray', 'report-to', 'traceparent', 'traceresponse', 'x-cloud-trace-context'],
  ...['x-amz-id-2', 'x-amz-cf-id', 'x-amz-cf-pop', 'x-vercel-id'],
]);
const REQUEST_ID = /(?:request|trace|correlation)-?id$/;

/** True if `next` differs from `previous` only in when and for whom it was fetched. The caller compares the bodies. */
export function isRenewal(next: string, previous: string): boolean {
  try {
    return contentOf(decodeStored(next)) === contentOf(decodeStored(previous));
  } catch {
    return false;
  }
}

/** True if the variant `next` may take requests from the variant `other`, and show them something else. */
export function displaces(next: string, other: string): boolean {
  try {
    const [a, b] = [decodeStored(next), decodeStored(other)];
    if (!varyOnSameFields(a, b) || fallbackOf(a) !== fallbackOf(b)) return true;
    return mayMatchSameRequest(a, b) && isPreferred(a, b) && !isSameVersion(a, b);
  } catch {
    return true;
  }
}

/** Lists what to leave out, so that a property which is added later counts. */
function contentOf(stored: StoredResponse): string {
  const { requestedAt, receivedAt, sentAt, dateAt, bornAt, freshUntilAt, ...untimed } = stored;
  const { mayBePersonal, credentialsHash, digest, fields, ...rest } = untimed;
  return JSON.stringify([byName(Object.entries(rest)), byName(fields.filter(isOfContent))]);
}

const isOfContent = ([name]: Fields[number]): boolean => !OF_EXCHANGE.has(name) && !REQUEST_ID.test(name);

/** A 304 reorders the headers. Lines of one name keep their order, which has a meaning. */
const byName = <T extends readonly [string, unknown]>(entries: readonly T[]): T[] =>
  entries.toSorted(([a], [b]) => Number(a > b) - Number(a < b));

/** Whether the validators show that both are the same page, in whatever coding. */
function isSameVersion(a: StoredResponse, b: StoredResponse): boolean {
  const [ofA, ofB] = [entityTagOf(a.fields), entityTagOf(b.fields)];
  const isValidated =
    ofA && ofB ? isSameButForCoding(ofA, ofB) : fieldValue(a.fields, 'last-modified') !== undefined;
  return isValidated && contentOf(withoutCoding(a)) === contentOf(withoutCoding(b));
}

const OF_CODING = new Set(['content-encoding', 'content-length', 'accept-ranges', 'etag']);

function withoutCoding(stored: StoredResponse): StoredResponse {
  return { ...stored, vary: [], fields: stored.fields.filter(([name]) => !OF_CODING.has(name)) };
}
