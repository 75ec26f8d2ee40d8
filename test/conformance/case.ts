// The form of a conformance case: the requests, the origin's responses, and whether the cache or the origin must
// respond.
import type { KeyOptions } from '../../core/cache/cache-key.ts';
import type { CachePolicy } from '../../core/cache/policy.ts';

/** A number in place of a value: an HTTP date, this many seconds from the moment of the step. */
export type FieldSpec = readonly [name: string, value: string | number];

export interface Step {
  /** Default: GET /. */
  readonly method?: string;
  readonly url?: string;
  readonly request?: readonly FieldSpec[];
  /** The origin's response if it is called; null if the origin does not respond. Default: 200 without fields. */
  readonly origin?: {
    readonly status?: number;
    readonly fields?: readonly FieldSpec[];
    readonly body?: string;
    /**
     * Respond with 304 when the request's If-None-Match or If-Modified-Since equals ETag or Last-Modified. Default:
     * true.
     */
    readonly validates?: boolean;
    /** The fields of that 304, if they differ. */
    readonly fieldsOf304?: readonly FieldSpec[];
    /** The response to a request without Range and without tags, if it differs. */
    readonly toPlain?: NonNullable<Step['origin']>;
  } | null;
  /** How long the origin takes, and how much time passes after the step, in seconds. */
  readonly delaySeconds?: number;
  readonly thenSeconds?: number;
  readonly expect?: {
    readonly from?: 'cache' | 'origin' | 'validated' | 'edge';
    readonly status?: number;
    readonly fields?: readonly FieldSpec[];
    /** Names of fields that the response must not have. */
    readonly absent?: readonly string[];
    /** Several ranges are joined by "|". An error of the edge itself counts as empty. */
    readonly body?: string;
    /** The body of the step with this number, counted from 0. */
    readonly bodyOfStep?: number;
    /** How many requests the origin must have got. */
    readonly asked?: number;
    /** Fields that the first request to the origin must have had. */
    readonly sent?: readonly FieldSpec[];
    readonly notSent?: readonly string[];
  };
}

export interface ConformanceCase {
  readonly id: string;
  /** The section of a specification, as "RFC 9111 §4.2.1". */
  readonly section: string;
  readonly title: string;
  /** required: a MUST; optimal: what a good cache does if it may; chosen: our choice where the specifications leave one. */
  readonly kind: 'required' | 'optimal' | 'chosen';
  /** The cache settings of the route; default: none. */
  readonly policy?: Partial<CachePolicy>;
  readonly key?: Partial<KeyOptions>;
  readonly steps: readonly Step[];
}

export type Origins = NonNullable<Step['origin']>;

/** The same cases with these settings of the route. */
export function under(
  route: Pick<ConformanceCase, 'policy' | 'key'>,
  cases: readonly ConformanceCase[],
): readonly ConformanceCase[] {
  return cases.map((conformanceCase) => ({ ...conformanceCase, ...route }));
}

export function stored(...fields: FieldSpec[]): Step {
  const hasDate = fields.some(([name]) => name === 'date');
  return { origin: { fields: hasDate ? fields : [['date', 0], ...fields] } };
}

/** Expects the response of the first step from the cache. */
export const REUSED: Step = { expect: { from: 'cache', bodyOfStep: 0 } };

/** Expects a response from the origin to an unconditional request. */
export const FETCHED: Step = {
  expect: { from: 'origin', notSent: ['if-none-match', 'if-modified-since'] },
};

/** The cache drops a client's conditions to get a response that it can store, but not beside a credential. */
export const API_KEY: FieldSpec = ['x-api-key', '1'];

export function after(seconds: number, step: Step): Step {
  return { ...step, thenSeconds: seconds };
}

export function withRequest(request: readonly FieldSpec[], step: Step): Step {
  return { ...step, request };
}
