// Reads several key-value entries of one replica group at once, all as of the same op (log index). It checks no
// consistency itself: the caller must first make a `read` request that names these keys, with no await in between.
import { absentFrom } from '../apply/absence.ts';
import type { Body } from '../state/commands.ts';
import { etagOf } from '../state/etag.ts';
import { readTime } from '../state/group-time.ts';
import { appliedPosition, type LogPosition } from '../state/log-position.ts';
import { readRows } from '../state/overlay.ts';
import { visibilityOf } from '../state/row-visibility.ts';
import { bodyBytes } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';

export interface EntriesQuery {
  readonly keys: readonly string[];
  /** Bodies are sent as long as they fit into this. */
  readonly bodyBytesMax: number;
  /** The attempt that has locked the keys for this read. */
  readonly lockedBy?: string;
}

export type SeenEntry =
  | {
      readonly type: 'found';
      readonly meta: string;
      readonly etag: string;
      readonly writtenAt: number;
      readonly expireAt: number | null;
      readonly tags: readonly string[];
      readonly isHeld: boolean;
      /** Null if the body did not fit into `bodyBytesMax`. */
      readonly body: Uint8Array | null;
      readonly bodyBytes: number;
    }
  | {
      readonly type: 'absent';
      /** No op after this one has written the key. */
      readonly absentFrom: number;
    };

export interface SeenEntries {
  readonly type: 'seen';
  readonly pairs: readonly SeenEntry[];
  readonly bookmark: LogPosition;
  /** The group's time now. */
  readonly t: number;
}

/** O(keys + bytes sent). */
export function readEntries(
  step: Step,
  query: EntriesQuery,
  bytesOf: (body: Body) => Uint8Array,
): SeenEntries {
  const { state, store } = step;
  const t = readTime(state, step.nowMs);
  let bytesLeft = query.bodyBytesMax;
  const entries = query.keys.map((key): SeenEntry => {
    const [row] = readRows(state.overlay, store, key);
    if (row === undefined || visibilityOf(state.overlay, store, row, t).type !== 'live') {
      return { type: 'absent', absentFrom: absentFrom(step, key) };
    }
    const { value, writtenAt, expireAt, tags } = row;
    const bytes = bodyBytes(value.body);
    const fits = bytes <= bytesLeft;
    if (fits) bytesLeft -= bytes;
    return {
      type: 'found',
      meta: value.meta,
      etag: etagOf(row, state),
      writtenAt,
      expireAt,
      tags,
      isHeld: row.isHeld === true,
      body: fits ? bytesOf(value.body) : null,
      bodyBytes: bytes,
    };
  });
  return { type: 'seen', pairs: entries, bookmark: appliedPosition(state), t };
}
