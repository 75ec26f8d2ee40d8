// The events that say what a new version of the configuration has changed in each pool. They name only ids, states
// and fields, since the read token sees them and other values can be secret.
import type { Backend, Config, Pool } from '../../config/schema/schema.ts';
import { jsonEquals } from '../../config/values/json.ts';
import type { NewEvent } from '../../events/event.ts';
import { getOwn } from '../../support/collections/get-own.ts';
import { listed } from '../../support/text/plain-text.ts';

/** A new file can change everything, and must not push the incidents out of the log. */
const POOLS_MAX = 20;
const STATES_MAX = 100;

/** A new or removed pool has no event. O(size of the pools). */
export function poolEvents(before: Config, after: Config, version: number, at: number): NewEvent[] {
  const changed = Object.entries(after.pools).flatMap(([name, pool]) => {
    const old = getOwn(before.pools, name);
    return old === undefined || jsonEquals(old, pool) ? [] : [{ name, old, pool }];
  });
  return changed.slice(0, POOLS_MAX).map(({ name, old, pool }) => ({
    at,
    type: 'pool-changed',
    subject: name,
    detail: { version, ...changesOf(old, pool) },
  }));
}

function changesOf({ backends: old, ...oldSettings }: Pool, { backends, ...settings }: Pool) {
  const oldById = new Map(old.map((backend) => [backend.id, backend]));
  const ids = new Set(backends.map(({ id }) => id));
  const verbs = [
    ...backends.map((backend) => ({ id: backend.id, verb: verbOf(oldById.get(backend.id), backend) })),
    ...old.filter(({ id }) => !ids.has(id)).map(({ id }) => ({ id, verb: 'removed' })),
  ].filter(({ verb }) => verb !== '');
  const fields = Object.keys({ ...oldSettings, ...settings }).filter(
    (name) => !jsonEquals(getOwn<unknown>(oldSettings, name), getOwn<unknown>(settings, name)),
  );
  const parts = [
    ...[...Map.groupBy(verbs, ({ verb }) => verb)].map(
      ([verb, alike]) => `${verb} backend${alike.length > 1 ? 's' : ''} ${listed(alike.map(({ id }) => id))}`,
    ),
    ...(fields.length > 0 ? [`changed ${listed(fields)}`] : []),
  ];
  const states = backends
    .filter(({ id, state }) => oldById.get(id)?.state !== state)
    .slice(0, STATES_MAX)
    .map(({ id, state }) => [id, state]);
  return { what: parts.join('; ') || 'reordered the backends', states: Object.fromEntries(states) };
}

const VERBS = { active: 'activated', draining: 'drained', disabled: 'disabled' } as const;

function verbOf(old: Backend | undefined, backend: Backend): string {
  if (old === undefined) return 'added';
  if (old.state !== backend.state) return VERBS[backend.state];
  if (jsonEquals(old, backend)) return '';
  return jsonEquals({ ...old, weight: backend.weight }, backend) ? 'changed the weight of' : 'changed';
}
