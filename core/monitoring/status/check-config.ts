// The status check for the configuration: reports one with which requests cannot be served, because it has no route or
// a pool without a usable backend.

import type { Backend, Config, Pool } from '../../config/schema/schema.ts';
import { compileHasUsableBackend } from '../../config/warnings/pool-warnings.ts';
import { getOwn } from '../../support/collections/get-own.ts';
import { listed, plain } from '../../support/text/plain-text.ts';
import { noRoute, noUsableBackend, sentence } from '../../support/text/sentences.ts';
import { poolsOfRoute } from '../problems/failing-pools.ts';
import { kvBytesOf } from './check-shards.ts';
import type { Commands } from './commands.ts';
import type { Problem, StatusInputs } from './status-inputs.ts';

/** O(routes + backends). */
export function checkConfig({ pools, version, shards }: StatusInputs, commands: Commands): Problem[] {
  if (pools.type === 'silent') return [];
  const { config } = pools.value;
  const current = version.type === 'known' ? version.value : null;
  const since = current?.createdAt ?? null;
  const problem = (subject: string, what: string, todo: string): Problem => {
    return {
      kind: 'config-unusable',
      severity: 'error',
      subject,
      since,
      what: sentence(what),
      todo,
      event: null,
    };
  };
  const rollback = rollbackAdvice(current?.version ?? 1, commands);
  if (config.routes.length === 0) {
    // A deployment that only stores keys needs no configuration.
    const hasKeys = shards.type === 'known' && shards.value.some((shard) => kvBytesOf(shard) > 0);
    if (hasKeys && Object.keys(config.pools).length === 0) return [];
    const send = commands.put(['config'], 'my.json');
    return [
      problem('config', noRoute, `Write a configuration with a route and apply it: ${send}${rollback}`),
    ];
  }
  return unusablePools(config).flatMap(([name, { backends, discovery }]) => {
    if (discovery !== undefined && backends.length === 0) {
      const what = noUsableBackend(name, 'discovery has found none');
      return [problem(name, what, `See the result of the last lookup: ${commands.get('health')}`)];
    }
    const why = backends.length === 0 ? 'it is empty' : listed(backends.map(whyNot));
    return [problem(name, noUsableBackend(name, why), `${remedy(name, backends, commands)}${rollback}`)];
  });
}

/** The pools to which a route sends requests, although they have no backend in rotation. O(routes + backends). */
export function unusablePools({ pools, routes }: Pick<Config, 'pools' | 'routes'>): [string, Pool][] {
  const hasUsableBackend = compileHasUsableBackend(pools);
  const routed = new Set(routes.flatMap(poolsOfRoute));
  return [...routed].flatMap((name): [string, Pool][] => {
    const pool = getOwn(pools, name);
    return pool === undefined || hasUsableBackend(name) ? [] : [[name, pool]];
  });
}

const whyNot = ({ id, state }: Backend): string =>
  `${plain(id)} ${state === 'active' ? 'has weight 0' : `is ${state}`}`;

function remedy(pool: string, backends: readonly Backend[], commands: Commands): string {
  const off = backends.find(({ state, weight }) => state !== 'active' && weight > 0);
  if (off) return `Enable a backend: ${commands.post(['pools', pool, 'backends', off.id, 'enable'])}`;
  const [idle] = backends;
  if (idle) {
    const change = { weight: 1, state: 'active' };
    return `Give a backend a weight: ${commands.patch(['pools', pool, 'backends', idle.id], change)}`;
  }
  return `Add a backend to the pool in your configuration and apply it: ${commands.put(['config'], 'my.json')}`;
}

/** Version 1 is the empty configuration of a new state. */
function rollbackAdvice(version: number, commands: Commands): string {
  if (version <= 2) return '';
  return `. Or roll back to the previous version: ${commands.post(['config', 'rollback'], { version: version - 1 })}`;
}
