// Headers that carry out-of-band data between workerd, the tests and the Cloudflare emulator. Nothing else sees them.
import { type FieldLine, without } from './field-lines.ts';

/** JSON: the `cf` options of a Worker's fetch, or the `request.cf` that the Worker receives. */
export const CF_FIELD = 'network-cf';
/** "http" or "https". */
export const SCHEME_FIELD = 'network-scheme';
/** JSON, set by a test: the client's { "ip", "country", "continent", "latitude", "longitude" }. */
export const CLIENT_FIELD = 'network-client';

const SIDE_FIELDS = [CF_FIELD, SCHEME_FIELD, CLIENT_FIELD];

export const withoutSideFields = (lines: readonly FieldLine[]): FieldLine[] => without(lines, SIDE_FIELDS);
