// The validation of `cache.maxSlicedBytes`, and the warning if slices have no store.
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../../core/config/warnings/warnings.ts';

const PATH = 'routes[0].cache.maxSlicedBytes';

const parse = (cache: object, defaults: object = {}) =>
  parseConfig({
    pools: { web: { backends: [{ id: 'a', url: 'https://a.test' }] } },
    routeDefaults: { cache: defaults },
    routes: [{ id: 'all', pool: 'web', cache: { enabled: true, ...cache } }],
  });

describe('maxSlicedBytes', () => {
  it.each([
    [{ maxSlicedBytes: 0 }, {}, true],
    [{ maxSlicedBytes: 2 ** 40 }, {}, true],
    [{ maxSlicedBytes: 2_097_152 }, {}, false],
    [{ maxSlicedBytes: -1 }, {}, false],
    [{ maxSlicedBytes: 11, maxObjectBytes: 10 }, {}, true],
    [{ maxSlicedBytes: 11 }, { maxObjectBytes: 10 }, true],
    [{ maxSlicedBytes: 5_000_000 }, { maxObjectBytes: 5_000_000 }, false],
  ])('in %j with the defaults %j is valid: %s', (cache, defaults, isValid) => {
    const parsed = parse(cache, defaults);
    expect(parsed.ok ? [] : parsed.errors.map(({ path }) => path)).toEqual(isValid ? [] : [PATH]);
  });

  it.each([
    [{}, true],
    [{ ROUNDEL_SLICES: {} }, false],
    [{ ROUNDEL_ONE_MACHINE: '' }, false],
  ])('with the bindings %j gets a warning: %s', (env, isWarned) => {
    const parsed = parse({ maxSlicedBytes: 2 ** 30 });
    expect(parsed.ok && warningsAbout(parsed, env).some(({ path }) => path === PATH)).toBe(isWarned);
  });
});
