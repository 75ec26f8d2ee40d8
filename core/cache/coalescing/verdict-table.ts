// The verdicts of a shard's primary. An idle object loses its memory after ten seconds, and quiet sites would then learn
// of their private pages anew each time, so the newest verdicts are saved too, all in one row.
import { setBounded } from '../../set-bounded.ts';
import { hashKey } from '../../sharding/key-hash.ts';
import { type Verdict, withVerdict } from './verdicts.ts';

const URLS_MAX = 2_000;
const SAVED_MAX = 500;
/** Rows are billed. After a burst there is at most one write in this time, and none for a verdict that is this recent. */
const SAVE_EVERY_MS = 60_000;
const BURST = 30;

interface Saved {
  /** The time until which the writes so far have used up the budget. */
  readonly spentUntil: number;
  readonly verdicts: readonly (readonly [urlHash: number, Verdict])[];
}

export interface VerdictStorage {
  read(): string | null;
  write(text: string): void;
}

const isWorthSaving = ({ outcome }: Verdict) => outcome === 'uncacheable';

export class VerdictTable {
  readonly #storage: VerdictStorage;
  readonly #byUrl = new Map<number, readonly Verdict[]>();
  #saved: Saved | undefined;

  constructor(storage: VerdictStorage) {
    this.#storage = storage;
  }

  of(key: string, nowMs: number): readonly Verdict[] {
    this.#load(nowMs);
    return this.#byUrl.get(hashKey(key)) ?? [];
  }

  remember(key: string, verdict: Verdict, nowMs: number): void {
    const saved = this.#load(nowMs);
    const hash = hashKey(key);
    const isAlike = ({ kind, variant }: Verdict) => kind === verdict.kind && variant === verdict.variant;
    const current = this.#add(hash, verdict, nowMs).find(isAlike);
    const spentUntil = Math.max(saved.spentUntil, nowMs - BURST * SAVE_EVERY_MS) + SAVE_EVERY_MS;
    // That a page is shared again is always saved, or its crowd would go to the origin. Its fill has cost rows anyway.
    if (current === undefined || (spentUntil > nowMs && current.outcome !== 'shared')) return;
    const last = saved.verdicts.find(([other, one]) => other === hash && isAlike(one))?.[1];
    const isRecent = last && last.client === current.client && current.at - last.at < SAVE_EVERY_MS;
    const isUpToDate = isWorthSaving(current) ? isRecent : last === undefined;
    if (isUpToDate) return;
    const all = [...this.#byUrl].flatMap(([url, list]) =>
      list.filter(isWorthSaving).map((one) => [url, one] as const),
    );
    this.#saved = { spentUntil: Math.min(spentUntil, nowMs), verdicts: all.slice(-SAVED_MAX) };
    this.#storage.write(JSON.stringify(this.#saved));
  }

  #add(hash: number, verdict: Verdict, nowMs: number): readonly Verdict[] {
    const list = withVerdict(this.#byUrl.get(hash) ?? [], verdict, nowMs);
    setBounded(this.#byUrl, hash, list, URLS_MAX);
    return list;
  }

  #load(nowMs: number): Saved {
    if (this.#saved !== undefined) return this.#saved;
    const saved: Saved = JSON.parse(this.#storage.read() ?? '{"spentUntil":0,"verdicts":[]}');
    for (const [hash, verdict] of saved.verdicts) this.#add(hash, verdict, nowMs);
    this.#saved = saved;
    return saved;
  }
}
