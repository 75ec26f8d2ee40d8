// The JSON fragments of the feature pages are valid configuration, and cause no warning.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../core/config/validate/warnings.ts';

const PAGES = ['load-balancing', 'discovery', 'failures', 'caching', 'site-rules', 'redis'];
const POOL_NAMES = ['stable', 'canary', 'shadow', 'new', 'maintenance', 'auth'];
const ROUTE_FIELDS = ['id', 'cache', 'request', 'errorPages'];
const TOP_FIELDS = ['routeDefaults', 'routes', 'redis'];
const HASH = `$pbkdf2-sha256$100000$${'A'.repeat(22)}$${'A'.repeat(43)}`;

const poolOf = (name: string) => ({
  backends: ['a', 'b'].map((id) => ({ id, url: `https://${id}.${name}.example`, maxInFlight: 10 })),
});

/** A complete configuration with the fragment at the level that its first field implies. */
function configWith(fragment: object): object {
  const [first = ''] = Object.keys(fragment);
  const level = TOP_FIELDS.includes(first) ? 'top' : ROUTE_FIELDS.includes(first) ? 'route' : 'pool';
  const at = (wanted: string) => (level === wanted ? fragment : {});
  const target = 'respond' in fragment ? {} : { pool: 'app' };
  const cache = level === 'top' ? { cache: { enabled: true } } : {};
  return {
    pools: {
      ...Object.fromEntries(POOL_NAMES.map((name) => [name, poolOf(name)])),
      app: { ...poolOf('app'), ...at('pool') },
    },
    routes: [{ id: 'site', ...target, ...cache, ...at('route') }],
    ...at('top'),
  };
}

describe.each(PAGES)('docs/%s.md', (name) => {
  const page = readFileSync(new URL(`../../../docs/${name}.md`, import.meta.url), 'utf8');
  const fragments = [...page.matchAll(/```json\n([^`]*)/g)]
    .map(([, text = '']) => text.replace('HASH', () => HASH))
    .map((text): object => JSON.parse(text.startsWith('{') ? text : `{${text}}`))
    // A response of the API.
    .filter((fragment) => !('purged' in fragment));

  it('has only valid examples', () => {
    expect(fragments.length).toBeGreaterThan(0);
    const problems = fragments.flatMap((fragment) => {
      const parsed = parseConfig(configWith(fragment));
      return (parsed.ok ? warningsAbout(parsed) : parsed.errors).map((problem) => ({ fragment, problem }));
    });
    expect(problems).toEqual([]);
  });
});
