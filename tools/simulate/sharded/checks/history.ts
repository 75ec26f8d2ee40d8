// The history of a sharded world: what its clients requested and observed, in true time.

export type Condition = { readonly type: 'absent' } | { readonly type: 'etag'; readonly etag: string };

/** What a client learnt of an entry. Listings and failed conditions reveal no value, exports no etag. */
export interface SeenEntry {
  readonly value?: string;
  readonly etag?: string;
}

/** The result of a write that took effect. */
export interface WriteResult {
  /** Whether the key existed before; absent if the result does not show it. */
  readonly existed?: boolean;
  readonly etag?: string;
  readonly fence?: number;
  readonly sum?: number;
}

export type Write = {
  readonly key: string;
  readonly condition?: Condition;
  readonly result?: WriteResult;
} & (
  | {
      readonly type: 'put';
      readonly value: string;
      readonly ttlMs: number | null | 'keep';
      readonly tags: readonly string[];
    }
  | { readonly type: 'delete' }
  | { readonly type: 'touch'; readonly ttlMs: number | null | 'keep' }
  | { readonly type: 'increment'; readonly by: number }
);

export type Step =
  | Write
  | { readonly type: 'get'; readonly key: string; readonly seen: SeenEntry | null }
  /** `tag` null: the whole namespace. */
  | { readonly type: 'purge'; readonly key: string; readonly tag: string | null };

/** The steps of an operation, each on a different key, happen at one instant. */
export interface Operation {
  /** Reads of the kinds `session`, `bounded` and `watch` may show an older state than their time. */
  readonly kind: 'strict' | 'session' | 'bounded' | 'watch' | 'export';
  /** Who did it, for the report. */
  readonly by: string;
  readonly steps: readonly Step[];
  /** The earliest instant at which it may have happened. */
  readonly from: number;
  /** The latest; null if its outcome is unknown. Then it may also never happen. */
  readonly until: number | null;
  /** Operations on the same keys that must come before it. */
  readonly after?: readonly Operation[];
}

export interface History {
  readonly operations: readonly Operation[];
  /** From this time on nothing delays the expiry of a TTL: no fault, no job and no open transaction. */
  readonly calmAt: number;
}

export function isWrite(step: Step): step is Write {
  return step.type !== 'get' && step.type !== 'purge';
}

export function describe({ by, kind, steps, from, until }: Operation): string {
  const time = `${from.toFixed(0)} to ${until?.toFixed(0) ?? 'an unknown end'}`;
  return `${by}, ${time}${kind === 'strict' ? '' : ` (${kind})`}: ${JSON.stringify(steps).replaceAll('"', '')}`;
}
