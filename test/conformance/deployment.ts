// The deployment that all cases share. It has a route for each set of cache settings, which a case selects by its host.
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import type { ConformanceCase } from './case.ts';
import { ALL } from './cases/all.ts';

type Settings = Pick<ConformanceCase, 'policy' | 'key'>;

/** What the RFC leaves to the cache is turned on, so that its limits on that are tested. */
const BASE = { enabled: true, heuristics: true, requestDirectives: true };

const textOf = ({ policy, key }: Settings): string => JSON.stringify({ ...BASE, ...policy, key });
const SETTINGS = [...new Set(ALL.map(textOf))];

/** Every host below it has these settings. */
export const domainOf = (settings: Settings): string => `r${SETTINGS.indexOf(textOf(settings))}.example`;

const config: ConfigDocument = {
  // With a binding, no request or probe takes a real socket.
  pools: { web: { backends: [{ id: 'a', url: 'http://origin.test', binding: 'ORIGIN' }] } },
  routes: SETTINGS.map((cache, i) => ({
    id: `r${i}`,
    match: { hosts: [`*.r${i}.example`] },
    pool: 'web',
    cache: JSON.parse(cache),
  })),
  shards: { replicas: 1 },
};

export const DEPLOYMENT = { entry: 'test/conformance/worker/main.ts', config };

/** Cases that run at the same time. */
export interface Round {
  readonly ids: readonly string[];
  /** Each request gets a new isolate, so that the shard decides instead of the isolate's memory. */
  readonly hasNewIsolates?: boolean;
  /** The index of the deliberate bug that is switched on. */
  readonly mutant?: number;
}

/** By the id of each case, a sentence for each difference from what it expects. */
export type Differences = Readonly<Record<string, readonly string[]>>;

export interface RangesResult {
  readonly tags: string;
  hits: number;
  /** The responses that no single version explains. */
  readonly mixed: string[];
}
