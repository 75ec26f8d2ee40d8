// Outlier detection compares a backend with its peers at any traffic, and takes neither a URL nor a client for a backend.
import { describe, expect, it } from 'vitest';
import { outlierSchema } from '../../../../../core/config/schema/outlier-schema.ts';
import { outcomeOfStatus } from '../../../../../core/load-balancing/attempts/attempt-outcome.ts';
import { OutlierDetector } from '../../../../../core/load-balancing/health/outlier-detector.ts';
import { seededRandom } from '../../../../../core/random.ts';
import { hashKey } from '../../../../../core/ring/key-hash.ts';

interface Site {
  readonly statusOf: (backend: string, url: string, client: string, chance: number) => number;
  readonly urlOf?: (n: number, chance: number) => string;
  readonly clientOf?: (n: number) => string;
  /** Default: round robin. */
  readonly hashBy?: 'url' | 'client' | 'tenant';
  /** The others get requests only while the first is ejected. */
  readonly hasStandby?: boolean;
  /** The first backend gets only every nth request. */
  readonly canaryEvery?: number;
  readonly backends?: number;
  readonly requests?: number;
  readonly gapMs?: number;
  readonly hasFallback?: boolean;
  readonly outlier?: object;
}

const slug = (n: number) => `/${String(n).replace(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)))}`;

function play(site: Site) {
  const {
    statusOf,
    urlOf = slug,
    clientOf = (n) => `client ${n % 101}`,
    requests = 600,
    gapMs = 6_000,
  } = site;
  const ids = Array.from({ length: site.backends ?? 3 }, (_, n) => `b${n}`);
  const parameters = outlierSchema.parse(site.outlier ?? {});
  const random = seededRandom(1);
  const detector = new OutlierDetector(parameters, random);
  detector.reconfigure(parameters, ids, ids, site);
  const ejected = new Set<string>();
  let [failures, failuresUntilEjection, ejections] = [0, 0, 0];
  for (let n = 0; n < requests; n++) {
    const [url, client] = [urlOf(n, random.next()), clientOf(n)];
    const usable = ids
      .slice(n % (site.canaryEvery ?? 1) === 0 ? 0 : 1)
      .filter((id) => detector.ejectedUntil(id, n * gapMs) === null);
    const pin = site.hashBy ? { url, client, tenant: client.replace(/ .*/, '') }[site.hashBy] : '';
    const backend = usable[site.hasStandby ? 0 : (pin === '' ? n : hashKey(pin) >>> 0) % usable.length];
    if (backend === undefined) continue;
    const target = { path: url.replace(/\?.*/, ''), canonicalUrl: `http://a.test${url}` };
    const requested = { method: 'GET', client, pin, target };
    const status = statusOf(backend, url, client, random.next());
    if (status >= 500) failures++;
    if (ejected.size === 0) failuresUntilEjection = failures;
    const found = detector
      .record(
        backend,
        outcomeOfStatus(status),
        n * gapMs,
        () => true,
        () => requested,
      )
      .flatMap((one) =>
        one.action === 'test' && statusOf(backend, '/', 'retest', 1) >= 500
          ? detector.recordTestFailed(backend, false, n * gapMs, () => true)
          : one,
      );
    for (const one of found)
      if (one.ejectedUntil !== null) {
        ejected.add(one.backend);
        ejections++;
      }
  }
  return { ejected: [...ejected].sort(), failures, failuresUntilEjection, ejections };
}

const firstIsBroken: Site['statusOf'] = (backend) => (backend === 'b0' ? 500 : 200);

describe('a backend that answers 500', () => {
  it.each<[string, Partial<Site>, failuresMax?: number]>([
    ['at ten requests a minute', {}],
    ['at a thousand a second', { gapMs: 1 }],
    ['with one peer', { backends: 2 }],
    ['among 100', { backends: 100, requests: 1_000 }],
    ['as a canary with little traffic', { canaryEvery: 300, requests: 3_000 }],
    ['for one URL and one client', { urlOf: () => '/', clientOf: () => 'monitor' }],
    ['for URLs that differ in an id', { urlOf: (n) => `/orders/${n}` }],
    ['for URLs that differ in the query', { urlOf: (n) => `/?p=${n}` }],
    ['when URLs are hashed', { hashBy: 'url' }],
    ['when clients are sticky', { hashBy: 'client' }],
    ['when only a few clients are sticky', { hashBy: 'client', clientOf: (n) => `client ${n % 15}` }, 25],
    ['beside an idle standby', { hasStandby: true }],
    ['beside a standby, with one client', { hasStandby: true, clientOf: () => 'curl' }],
    ['beside a fallback pool', { backends: 1, hasFallback: true }],
  ])('is ejected after a few failures %s', (_, site, failuresMax = 8) => {
    const { ejected, failuresUntilEjection } = play({ statusOf: firstIsBroken, ...site });
    expect(ejected).toEqual(['b0']);
    expect(failuresUntilEjection).toBeLessThanOrEqual(failuresMax);
  });

  it('stays out of the pool for most of an hour with little traffic', () => {
    expect(play({ statusOf: firstIsBroken }).failures).toBeLessThan(25);
  });

  it.each([
    [0.3, 0],
    [0.6, 0.05],
  ])('is ejected if it fails %f of its requests, and its peers %f', (own, peers) => {
    const statusOf: Site['statusOf'] = (backend, _, __, chance) =>
      chance < (backend === 'b0' ? own : peers) ? 500 : 200;
    expect(play({ statusOf }).ejected).toEqual(['b0']);
  });

  it.each([500, 503])(
    'is ejected beside others that answer %i, as far as a given limit allows',
    { tags: 'slow' },
    (status) => {
      const site = {
        statusOf: (backend: string) => (backend === 'b3' ? 200 : status),
        backends: 4,
        gapMs: 1,
      };
      const { ejected, failures } = play(site);
      expect(ejected).toEqual(['b0', 'b1', 'b2']);
      expect(failures).toBeLessThanOrEqual(30);
      const ejectedWith = (maxEjectedRatio: number) =>
        play({ ...site, outlier: { maxEjectedRatio } }).ejected.length;
      expect([0.1, 0.5].map(ejectedWith)).toEqual([1, 2]);
    },
  );

  it('gives way to a standby for a single endpoint, whatever else it has served', {
    tags: 'slow',
  }, () => {
    const ejectedAfter = (first: string) => {
      let n = 0;
      const statusOf = (backend: string) => (backend === 'b0' && ++n > 3 ? 500 : 200);
      return play({ statusOf, hasStandby: true, urlOf: (i) => (i === 0 ? first : '/graphql') }).ejected;
    };
    expect(['/graphql', '/'].map(ejectedAfter)).toEqual([['b0'], ['b0']]);
  });

  it('is ejected if all clients have one hash key, as behind a proxy', () => {
    const broken = `b${(hashKey('client') >>> 0) % 3}`;
    const statusOf = (backend: string) => (backend === broken ? 500 : 200);
    expect(play({ statusOf, hashBy: 'tenant', requests: 24 }).ejected).toEqual([broken]);
  });

  it.each([{ deviation: 0 }, { maxEjectedRatio: 0 }, { consecutiveGatewayErrors: 1_000 }])(
    'stays with %j',
    (outlier) => {
      expect(play({ statusOf: firstIsBroken, outlier }).ejected).toEqual([]);
    },
  );
});

describe('no backend is ejected', () => {
  const broken = (status: number) => (_: string, url: string) => (url.startsWith('/broken') ? status : 200);

  it.each([500, 503])('for a URL that gets %i from all', { tags: 'slow' }, (status) => {
    const sites: Partial<Site>[] = [
      { urlOf: () => '/broken' },
      { urlOf: (n) => `/broken/${n}` },
      { urlOf: (n) => `/broken/${n}`, gapMs: 1 },
      { urlOf: (n, chance) => (chance < 0.7 ? `/broken/${n}` : slug(n)), hasFallback: true },
    ];
    for (const site of sites) expect(play({ statusOf: broken(status), ...site }).ejected).toEqual([]);
  });

  it.each<[string, Partial<Site>]>([
    ['round robin', { urlOf: (n) => (n % 3 === 0 ? `/broken/${n}` : slug(n)) }],
    ['hashing', { urlOf: (n) => (n % 3 === 0 ? '/broken' : slug(n)), hashBy: 'url' }],
  ])('if %s sends a broken URL to one backend only', (_, site) => {
    expect(play({ statusOf: broken(500), ...site })).toMatchObject({ ejected: [], failures: 200 });
  });

  it('if a hashed URL is most of the traffic of a busy pool', () => {
    const urlOf = (n: number) => (n % 10 === 0 ? slug(n) : '/broken');
    expect(play({ statusOf: broken(500), urlOf, hashBy: 'url', gapMs: 1 }).ejected).toEqual([]);
  });

  it('for sticky clients that every backend would fail', () => {
    const clientOf = (n: number) => (n % 4 === 0 ? 'bot' : `client ${n}`);
    const statusOf: Site['statusOf'] = (_, __, client) => (client === 'bot' ? 500 : 200);
    expect(play({ statusOf, clientOf, hashBy: 'client' })).toMatchObject({ ejected: [], failures: 150 });
  });

  it.each<[string, Partial<Site>, (n: number) => string]>([
    ['a sticky client', { hashBy: 'client' }, () => 'limited'],
    ['the clients of one hash key', { hashBy: 'tenant' }, (n) => `limited ${n}`],
    ['a client of a primary', { hasStandby: true }, () => 'limited'],
  ])('for a flood of failures of %s', { tags: 'slow' }, (_, site, limited) => {
    const clientOf = (n: number) => (n < 10 || n % 50 === 0 ? `other${n}` : limited(n));
    for (const status of [500, 503]) {
      const statusOf: Site['statusOf'] = (_, __, client) => (client.startsWith('limited') ? status : 200);
      expect(play({ ...site, statusOf, clientOf, gapMs: 1, requests: 700 }).ejected).toEqual([]);
    }
  });

  it.each([0.3, 0.6, 0.9])(
    'in an overloaded pool that fails %f of its requests',
    { tags: 'slow' },
    (ratio) => {
      const statusOf: Site['statusOf'] = (_, __, ___, chance) => (chance < ratio ? 503 : 200);
      expect(play({ statusOf, backends: 6, requests: 3_000, gapMs: 1 }).ejected).toEqual([]);
    },
  );

  it.each([0.01, 0.05, 0.3])('by chance, if all fail %f of their requests', (ratio) => {
    const statusOf: Site['statusOf'] = (_, __, ___, chance) => (chance < ratio ? 500 : 200);
    expect(play({ statusOf, requests: 1_500 / ratio / 3, gapMs: 1 }).ejected).toEqual([]);
  });

  it('that fails less than a tenth of its requests', () => {
    const ejectedAt = (every: number) => {
      let n = 0;
      const statusOf = (backend: string) => (backend === 'b0' && ++n % every === 0 ? 500 : 200);
      return play({ statusOf, requests: 3_000 }).ejected;
    };
    expect([ejectedAt(14), ejectedAt(5)]).toEqual([[], ['b0']]);
  });

  it('again for a single error after its restart', () => {
    let n = 0;
    const statusOf = (backend: string) => {
      if (backend !== 'b0') return 200;
      return ++n <= 6 ? 503 : n === 10 ? 500 : 200;
    };
    expect(play({ statusOf })).toMatchObject({ failures: 7, ejections: 1 });
  });

  it('unless they all fail, serve nothing else, and have a fallback pool', () => {
    const site = { statusOf: () => 503, urlOf: () => '/', hasFallback: true, gapMs: 1 };
    expect(play(site).ejected).toEqual(['b0', 'b1', 'b2']);
  });
});
