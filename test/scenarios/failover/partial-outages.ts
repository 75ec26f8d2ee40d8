// Sites on which only some URLs fail: on the primary alone, or on the primary and its standby alike.
import { seededRandom } from '../../../core/random.ts';
import { Chance } from '../../../tools/simulate/engine/chance.ts';
import { wordOf } from '../harm/generate/audience.ts';
import { distribute } from '../harm/generate/isolates.ts';
import { times } from '../harm/generate/traits.ts';
import type { Arrival, Site } from '../harm/model/site.ts';
import { siteOf } from './cells.ts';

interface Kind {
  readonly usual: (chance: Chance) => string;
  /** The targets while the fault lasts. Default: the usual ones. */
  readonly during?: (chance: Chance, index: number) => string;
  readonly failing: string;
  readonly method?: 'POST';
  readonly every?: number;
}

const list = (chance: Chance) => `/api/${wordOf(chance.below(8))}/list`;
const start = (chance: Chance) => `/api/start/${wordOf(chance.below(7))}`;
const mostlyStart = (chance: Chance) => (chance.hits(0.25) ? list(chance) : start(chance));
const mostlyX = (chance: Chance) =>
  chance.hits(2 / 3) ? `/x${wordOf(chance.below(3))}` : `/${wordOf(chance.below(6))}`;

const ON_PRIMARY: Record<string, Kind> = {
  prefix: { usual: list, during: start, failing: '/api' },
  'all but a polled page': {
    usual: list,
    during: (chance) => (chance.hits(1 / 15) ? '/api/version' : start(chance)),
    failing: '/api/start',
  },
  'three quarters': { usual: list, during: mostlyStart, failing: '/api/start' },
  'three endpoints': { usual: mostlyX, failing: '/x' },
  GraphQL: { usual: () => '/graphql', failing: '/graphql', method: 'POST' },
  checkout: { usual: (chance) => (chance.hits(0.15) ? '/checkout' : list(chance)), failing: '/checkout' },
};
const ON_BOTH: Record<string, Kind> = {
  bursts: {
    usual: list,
    during: (chance, i) => (i % 100 < 25 ? start(chance) : list(chance)),
    failing: '/api/start',
  },
  'three quarters': { usual: list, during: mostlyStart, failing: '/api/start' },
  'three endpoints': { usual: mostlyX, failing: '/x' },
  'one product': {
    usual: (chance) => (chance.hits(0.3) ? '/p/7777' : `/p/${chance.below(500)}`),
    failing: '/p/7777',
  },
  'now and then': { usual: list, failing: '/api', every: 3 },
};
const SETUPS = [
  ['one', 3, ''],
  ['one', 10, ''],
  ['one', 50, ''],
  ['one', 10, 'login'],
  ['one', 10, 'sticky'],
  ['two', 10, ''],
  ['many', 10, ''],
  ['brief', 10, ''],
] as const;
const [CLIENTS, BEFORE, AFTER] = [23, 60, 10];

function sitesOf(kinds: Record<string, Kind>, firstSeed: number): Site[] {
  const pairs = Object.entries(kinds).flatMap((kind) => SETUPS.map((setup) => [kind, setup] as const));
  return pairs.map(
    ([[name, { usual, during = usual, failing, method, every }], [layout, perSecond, extra]], index) => {
      const seed = firstSeed + index;
      const chance = new Chance(seededRandom(seed));
      const count = perSecond * (perSecond === 50 ? 20 : 25);
      const at = (i: number) => 3_000 + Math.floor((1_000 * i) / perSecond);
      const arrivals = times(
        BEFORE + count + AFTER,
        (i): Arrival => ({
          atMs: at(i),
          client: i < CLIENTS ? i : chance.below(CLIENTS),
          method: method ?? 'GET',
          signsIn: extra === 'sticky' && i < CLIENTS,
          target: i >= BEFORE && i < BEFORE + count ? during(chance, i - BEFORE) : usual(chance),
          resource: { workMs: 5 },
          cookies: extra ? ['session'] : [],
        }),
      );
      const options = ['standby', 'probes', ...(extra === 'sticky' ? (['affinity'] as const) : [])] as const;
      const site = siteOf({ name: '', incident: 'last-500', options, layout: 'one' });
      const fault = {
        fromMs: at(BEFORE),
        untilMs: at(BEFORE + count),
        effect: 500,
        sparesProbes: true,
        prefix: failing,
        ...(every && { every }),
      };
      return {
        ...site,
        seed,
        summary: `${name}, ${layout} ${perSecond}/s ${extra}`.trim(),
        ...distribute(chance, layout, arrivals),
        healthyUntilMs: fault.fromMs,
        ...(extra && { login: { cookie: 'session', status: 401, homeStatus: 200 } }),
        faults: site.servers
          .filter(({ role }) => kinds === ON_BOTH || role === 'primary')
          .map(({ id }) => ({ ...fault, server: id })),
      };
    },
  );
}

export const FAILING_PRIMARIES = sitesOf(ON_PRIMARY, 1);
export const FAILING_ALIKE = sitesOf(ON_BOTH, 1 + FAILING_PRIMARIES.length);
