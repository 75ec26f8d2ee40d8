// What the Directory decides about an edit of the configuration, and about the shards that it states.
import { describe, expect, it } from 'vitest';
import type { ConfigEdit } from '../../../../../core/config/edit.ts';
import { type ConfigDocument, configSchema } from '../../../../../core/config/schema/schema.ts';
import { defaultShards, requestedShards } from '../../../../../core/config/validate/shards-of-state.ts';
import {
  type AcceptedChange,
  type ChangeSource,
  type ConfigChange,
  type ConfigChangeContext,
  type ConfigChangePlan,
  eventsOfChange,
  planConfigChange,
  WARNING_EVENTS_MAX,
} from '../../../../../core/control-plane/directory/plan-config-change.ts';
import type { CurrentShards } from '../../../../../core/control-plane/directory/plan-resize.ts';
import { DEFAULT_LIMITS } from '../../../../../core/replication/state/limits.ts';

const layoutOf = (count: number) => requestedShards({ count }, defaultShards('weur', undefined));
const sizesOf = (entryBytes: number) =>
  [0, 1].map(() => ({ entries: 5, pairBytes: entryBytes, responseBytes: 0, isCrowded: false }));
const merge = (patch: unknown): ConfigEdit => ({ type: 'merge', patch });

const POOL = { backends: [{ id: 'a', url: 'https://a.example.com' }] };
const DOCUMENT: ConfigDocument = { pools: { web: POOL }, routes: [], shards: { count: 2 } };
const NEW_BOUND = merge({ staleness: { boundMs: 4_000 } });
const TO_FOUR = merge({ shards: { count: 4 } });
const FILE_WITH_FOUR: ConfigEdit = { type: 'replace', document: { ...DOCUMENT, shards: { count: 4 } } };
const JOB = { id: 'j1', layout: layoutOf(8), isCancelled: false };

interface Given extends Partial<Omit<ConfigChange, 'edit'>> {
  readonly source?: ChangeSource;
  readonly document?: ConfigDocument;
  readonly shards?: Partial<CurrentShards>;
  readonly context?: Partial<ConfigChangeContext>;
}

/** Plans an edit of version 7, in a deployment with two shards that are in use. */
function plan(edit: ConfigEdit, given: Given = {}): ConfigChangePlan {
  const { ifMatch = null, dryRun = false, source = 'api', document = DOCUMENT } = given;
  return planConfigChange({ edit, ifMatch, dryRun, isRestored: given.isRestored ?? false }, source, {
    current: { version: 7, createdAt: 0, createdBy: 'test', config: document },
    currentConfig: () => configSchema.parse(document),
    findVersion: (version) => (version === 3 ? { pools: {}, routes: [], shards: { count: 4 } } : null),
    shardsInFile: () => document.shards,
    shards: { layout: layoutOf(2), job: null, hasReplicas: () => true, sizes: sizesOf(100), ...given.shards },
    env: {},
    ...given.context,
  });
}

function accepted(edit: ConfigEdit, given?: Given): AcceptedChange {
  const result = plan(edit, given);
  if (result.type !== 'accepted') throw new Error(`Not accepted: ${JSON.stringify(result)}`);
  return result;
}

describe('planning a change of the configuration', () => {
  it('accepts a valid edit with the configurations before and after it', () => {
    const { document, before, after, isUnchanged, resize } = accepted(NEW_BOUND);
    expect(document).toEqual({ ...DOCUMENT, staleness: { boundMs: 4_000 } });
    expect(after.staleness.boundMs).toBe(4_000);
    expect(before).toEqual(configSchema.parse(DOCUMENT));
    expect([isUnchanged, resize.type]).toEqual([false, 'none']);
  });

  it('recognizes an edit that changes nothing', () => {
    expect(accepted(merge({})).isUnchanged).toBe(true);
  });

  it('reports a missing target before a version conflict, and a conflict before an invalid document', () => {
    const invalid = merge({ routes: 'none' });
    expect(plan({ type: 'deletePool', pool: 'other' }, { ifMatch: [6] }).type).toBe('not-found');
    expect(plan(invalid, { ifMatch: [6] })).toEqual({ type: 'version-conflict', current: 7 });
    expect(plan(invalid, { ifMatch: [6, 7] })).toMatchObject({
      type: 'invalid',
      errors: [{ path: 'routes' }],
    });
  });

  it('refuses cookie affinity unless the secret that signs it is set', () => {
    const edit = merge({ pools: { web: { affinity: { type: 'cookie' } } } });
    expect(plan(edit).type).toBe('invalid');
    expect(plan(edit, { context: { env: { ROUNDEL_AFFINITY_SECRET: 's'.repeat(32) } } }).type).toBe(
      'accepted',
    );
  });

  it('previews a dry run, with what the resize would copy', () => {
    expect(plan(TO_FOUR, { dryRun: true })).toMatchObject({
      type: 'dry-run',
      preview: { shards: { to: { count: 4 }, bytes: 200 } },
    });
  });

  it('builds the hash tables of only some pools in a dry run', () => {
    const pool = { ...POOL, strategy: { type: 'maglev' } };
    const pools = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`p${i}`, pool]));
    const result = plan(merge({ pools }), { dryRun: true });
    const previews = result.type === 'dry-run' ? result.preview.pools : {};
    expect([previews.p0?.isEstimate, previews.p19?.isEstimate]).toEqual([undefined, true]);
  });

  it('notices a new countMax', () => {
    expect(accepted(merge({ shards: { countMax: 8 } })).hasNewCountMax).toBe(true);
    expect(accepted(NEW_BOUND).hasNewCountMax).toBe(false);
  });

  it('returns every warning, but counts only those as new that the current version lacks', () => {
    const withHeader = (variable: string) => ({
      ...POOL,
      health: { path: '/', headers: { authorization: `\${${variable}}` } },
    });
    const first = accepted(merge({ pools: { web: withHeader('ONE') } }));
    const header = 'pools.web.health.headers.authorization';
    expect(first.warnings.map(({ path }) => path)).toEqual(['routes', header]);
    expect(first.newWarnings.map(({ path }) => path)).toEqual([header]);
    const second = accepted(NEW_BOUND, { document: first.document });
    expect(second.warnings).toEqual(first.warnings);
    expect(second.newWarnings).toEqual([]);
  });

  it('says what has changed in a pool, without the values of its settings', () => {
    const backends = ['a', 'b', 'c', 'd'].map((id) => ({ id, url: `https://${id}.example.com` }));
    const [a, b, c, d] = backends;
    const document = { ...DOCUMENT, pools: { web: { backends: backends.slice(0, 3) }, same: POOL } };
    const health = { path: '/?key=secret' };
    const edit = merge({
      pools: { web: { backends: [{ ...a, state: 'draining' }, { ...b, weight: 2 }, d], health } },
    });
    const [, ...events] = eventsOfChange({ version: 8, createdAt: 5, createdBy: 'ann' }, edit, {
      before: accepted(NEW_BOUND, { document }).after,
      after: accepted(edit, { document }).after,
      newWarnings: [],
    });
    const what = expect.stringMatching(
      new RegExp(`drained.* a;.*weight.* b; added.* d; removed.* ${c?.id};.* health`),
    );
    expect(events).toEqual([
      {
        at: 5,
        type: 'pool-changed',
        subject: 'web',
        detail: { version: 8, what, states: { a: 'draining', d: 'active' } },
      },
    ]);
    expect(JSON.stringify(events)).not.toContain('secret');
  });

  it('announces a version with one event, and one for each of its first new warnings', () => {
    const warnings = Array.from({ length: 30 }, (_, index) => ({ path: `routes.${index}`, message: 'odd' }));
    const events = eventsOfChange({ version: 8, createdAt: 5, createdBy: 'ann' }, NEW_BOUND, {
      before: accepted(NEW_BOUND).after,
      after: accepted(NEW_BOUND).after,
      newWarnings: warnings,
    });
    expect(events).toHaveLength(1 + WARNING_EVENTS_MAX);
    expect(events.slice(0, 2)).toEqual([
      { at: 5, type: 'config-changed', subject: 'v8', detail: { version: 8, by: 'ann', edit: 'merge' } },
      { at: 5, type: 'config-doubtful', subject: 'routes.0', detail: { version: 8, message: 'odd' } },
    ]);
  });
});

describe('planning a change of the shards', () => {
  it('needs the sizes only for a resize of shards that are in use', () => {
    const shards = { sizes: null };
    expect(plan(TO_FOUR, { shards }).type).toBe('needs-sizes');
    expect(plan(NEW_BOUND, { shards }).type).toBe('accepted');
    expect(accepted(TO_FOUR, { shards: { ...shards, hasReplicas: () => false } }).resize.type).toBe(
      'recreate',
    );
    expect(accepted(TO_FOUR).resize).toMatchObject({ type: 'job', layout: { count: 4 } });
  });

  it('starts a resize for a patch that repeats what the document states already', () => {
    const { isUnchanged, resize } = accepted(TO_FOUR, { document: { ...DOCUMENT, shards: { count: 4 } } });
    expect([isUnchanged, resize.type]).toEqual([true, 'job']);
  });

  it('refuses fewer shards than the data needs', () => {
    const toOne = merge({ shards: { count: 1 } });
    const shards = { sizes: sizesOf(DEFAULT_LIMITS.kvBytesMax / 2) };
    expect(plan(toOne, { shards })).toEqual({
      type: 'invalid',
      errors: [expect.objectContaining({ path: 'shards.count' })],
    });
    expect(accepted(toOne).resize.type).toBe('job');
  });

  it('refuses another layout during a job, but only warns about it in the file', () => {
    const shards = { job: JOB };
    expect(plan(FILE_WITH_FOUR, { shards })).toMatchObject({ type: 'invalid', isJobRunning: true });
    const { resize, warnings } = accepted(FILE_WITH_FOUR, { shards, source: 'file' });
    expect(resize.type).toBe('none');
    expect(warnings).toContainEqual(expect.objectContaining({ path: 'shards' }));
  });

  it("accepts the running job's own layout, unless the job was cancelled", () => {
    const toEight = merge({ shards: { count: 8 } });
    expect(accepted(toEight, { shards: { job: JOB } }).resize.type).toBe('none');
    expect(plan(toEight, { shards: { job: { ...JOB, isCancelled: true } } }).type).toBe('invalid');
  });

  it('compares a file with the previous file, so that a restart does not undo a resize', () => {
    expect(accepted(FILE_WITH_FOUR, { source: 'file' }).resize.type).toBe('job');
    const context = { shardsInFile: () => ({ count: 4 }) };
    expect(accepted(FILE_WITH_FOUR, { source: 'file', context }).resize.type).toBe('none');
  });

  it('lets a deployment choose the first layout only', () => {
    const source = 'deployment';
    const unused = { hasReplicas: () => false };
    expect(accepted(FILE_WITH_FOUR, { source, shards: unused }).resize.type).toBe('recreate');
    expect(accepted(FILE_WITH_FOUR, { source }).resize).toMatchObject({
      type: 'none',
      warnings: [{ path: 'shards' }],
    });
  });

  it('starts no resize for a rollback or a cancel', () => {
    const rollback = accepted({ type: 'rollback', version: 3 });
    expect([rollback.document.shards, rollback.resize.type]).toEqual([{ count: 4 }, 'none']);
    expect(accepted(FILE_WITH_FOUR, { source: 'cancel' }).resize).toEqual({ type: 'none', warnings: [] });
  });
});

describe('an access rule that can never apply', () => {
  const all = { id: 'all', pool: 'web' };
  const admin = { id: 'admin', match: { paths: ['/admin/*'] }, pool: 'web', allow: ['10.0.0.0/8'] };
  const hidden: ConfigDocument = { ...DOCUMENT, routes: [all, admin] };
  const put: ConfigEdit = { type: 'replace', document: hidden };

  it.each(['api', 'file', 'deployment'] as const)(
    'is refused from %s, with the route that hides it',
    (source) => {
      expect(plan(put, { source })).toEqual({
        type: 'invalid',
        errors: [{ path: 'routes[1]', message: expect.stringMatching(/"admin".*"all"/) }],
      });
      expect(plan(merge({ routes: [admin, all] }), { source }).type).toBe('accepted');
    },
  );

  it('may stay in stored routes until they are changed', () => {
    expect(plan(NEW_BOUND, { document: hidden }).type).toBe('accepted');
    expect(plan(put, { document: hidden, source: 'file' }).type).toBe('accepted');
    expect(plan(put, { isRestored: true }).type).toBe('accepted');
    expect(plan({ type: 'rollback', version: 3 }, { context: { findVersion: () => hidden } }).type).toBe(
      'accepted',
    );
    const routes = [all, { ...admin, allow: ['10.1.0.0/16'] }];
    expect(plan(merge({ routes }), { document: hidden }).type).toBe('invalid');
  });
});

describe("the Host of a route's pools", () => {
  const backends = (more = {}) => [{ id: 'c', url: 'https://c.example.com', ...more }];
  const PASSING = { passHost: true };
  const NAMED = { backends: backends({ hostHeader: 'www.example.com' }) };
  const LINKS = {
    split: { routes: { all: { split: [{ pool: 'second', weight: 5 }] } } },
    mirror: { routes: { all: { mirror: { pool: 'second' } } } },
    fallback: { pools: { web: { fallbackPool: 'second' } } },
    'fallback of a fallback': {
      pools: { web: { fallbackPool: 'twin' }, twin: { fallbackPool: 'second' } },
    },
  };

  describe.each(Object.entries(LINKS))('with a %s', (_, link) => {
    it.each([
      [PASSING, {}, ['second'], ['second']],
      [NAMED, {}, ['second'], ['second']],
      [{}, PASSING, ['web'], ['web']],
      // Stated on both sides, as for a maintenance page.
      [PASSING, { passHost: false }, ['second'], []],
      [PASSING, NAMED, ['second'], []],
      [PASSING, PASSING, [], []],
      [NAMED, NAMED, [], []],
      [{}, { passHost: false }, [], []],
    ])('%j beside %j warns of %j, and at later changes of %j', (web, second, atOnce, later) => {
      const document: ConfigDocument = {
        ...DOCUMENT,
        pools: {
          web: { ...POOL, ...web },
          twin: { ...POOL, ...web },
          second: { backends: backends(), ...second },
        },
        routes: [{ id: 'all', pool: 'web' }],
      };
      const warned = ({ warnings }: AcceptedChange) =>
        warnings.flatMap(({ path }) => /^pools\.(\w+)\.passHost$/.exec(path)?.[1] ?? []);
      const linked = plan(merge(link), { document }) as AcceptedChange;
      expect(warned(linked)).toEqual(atOnce);
      expect(warned(plan(NEW_BOUND, { document: linked.document }) as AcceptedChange)).toEqual(later);
    });
  });
});
