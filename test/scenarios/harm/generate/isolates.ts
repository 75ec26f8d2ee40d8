// Distributes the requests of a site over isolates.
import type { Chance } from '../../../../tools/simulate/engine/chance.ts';
import { LAYOUTS } from '../../scenario.ts';
import type { Arrival, Site } from '../model/site.ts';

/** The first two are self-hosted. The others are on Cloudflare, with lasting and with short-lived isolates. */
export const ISOLATE_LAYOUTS = ['one', 'one', 'two', 'two', 'many', 'brief'] as const;

const CENTERS = LAYOUTS.find(({ name }) => name === 'world')?.centers as readonly number[];
const BRIEF_REQUESTS = 5;

export function distribute<A extends Pick<Arrival, 'client'>>(
  chance: Chance,
  layout: (typeof ISOLATE_LAYOUTS)[number],
  arrivals: readonly A[],
): Pick<Site, 'centers'> & { readonly visits: readonly (A & { readonly isolate: number })[] } {
  if (layout === 'one' || layout === 'two') {
    const count = layout === 'one' ? 1 : 2;
    return {
      centers: null,
      visits: arrivals.map((arrival) => ({ ...arrival, isolate: chance.below(count) })),
    };
  }
  const centers: number[] = [];
  const running = new Map<number, { readonly isolate: number; requests: number }>();
  const visits = arrivals.map((arrival) => {
    const center = CENTERS[arrival.client % CENTERS.length] as number;
    const current = running.get(center) ?? { isolate: centers.push(center) - 1, requests: 0 };
    if (++current.requests === BRIEF_REQUESTS && layout === 'brief') running.delete(center);
    else running.set(center, current);
    return { ...arrival, isolate: current.isolate };
  });
  return { centers, visits };
}
