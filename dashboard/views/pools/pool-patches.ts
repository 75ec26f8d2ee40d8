// Turns what was entered in the Pools view's forms into merge patches (RFC 7396) of a pool. They validate nothing: the
// edge's dry run does. A patch replaces the whole list of backends, so it is valid only for the version it was made from.
import type { ConfigDocument, PoolDocument } from '../../../core/config/schema/schema.ts';
import { HASHING, type StrategyType } from '../../../core/strategy-traits.ts';

export interface PoolPatch {
  readonly backends?: readonly object[];
  readonly strategy?: object;
}

export const NO_BACKEND = {
  id: '',
  url: '',
  weight: '',
  priority: '',
  region: '',
  hostHeader: '',
  binding: '',
};
export type BackendFields = Readonly<typeof NO_BACKEND>;

/** A new backend runs the same application as the others, so it starts with the Host that they all have. */
export function newBackendOf({ backends = [] }: PoolDocument): BackendFields {
  const [hostHeader = '', ...others] = new Set(backends.map((one) => one.hostHeader));
  return { ...NO_BACKEND, hostHeader: others.length === 0 ? hostHeader : '' };
}

/** Other text is sent as it is, so that the edge rejects it at its field. */
const numberIn = (text: string): number | string => (/^-?\d*\.?\d+$/.test(text.trim()) ? Number(text) : text);

/** Optional fields that are empty are left out, and so keep their defaults. */
export function addBackend(
  { backends = [] }: PoolDocument,
  { id, url, ...optional }: BackendFields,
): PoolPatch {
  const settings = Object.entries(optional)
    .filter(([, text]) => text.trim() !== '')
    .map(([name, text]) => [name, name === 'weight' || name === 'priority' ? numberIn(text) : text.trim()]);
  return { backends: [...backends, { id: id.trim(), url: url.trim(), ...Object.fromEntries(settings) }] };
}

export function removeBackend({ backends = [] }: PoolDocument, id: string): PoolPatch {
  return { backends: backends.filter((backend) => backend.id !== id) };
}

export function setWeight({ backends = [] }: PoolDocument, id: string, text: string): PoolPatch {
  return { backends: backends.map((one) => (one.id === id ? { ...one, weight: numberIn(text) } : one)) };
}

/** A route's split hashes the key of its first pool, whatever that pool's strategy is. */
export function isFirstOfSplit({ routes = [], routeDefaults }: ConfigDocument, pool: string): boolean {
  // `withRouteDefaults` would bring the whole schema into the page.
  return routes.some(({ split, respond }) => {
    const inherited = respond ? undefined : routeDefaults?.split;
    return (split === undefined ? inherited : split)?.[0]?.pool === pool;
  });
}

export const usesKey = (type: StrategyType, isSplitKey: boolean): boolean =>
  HASHING.includes(type) || isSplitKey;

/**
 * Removes the settings that the new strategy would reject or ignore, and keeps the others. `keyText` has the sources of
 * the hash key between commas, or is null if they were not edited.
 */
export function setStrategy(type: StrategyType, keyText: string | null, isSplitKey: boolean): PoolPatch {
  const key = keyText?.split(',').flatMap((source) => source.trim() || []);
  return {
    strategy: {
      type,
      ...(usesKey(type, isSplitKey) ? key && { key } : { key: null, hashSeed: null }),
      ...(type !== 'consistent-hash' && { maxShare: null }),
      ...(!HASHING.includes(type) && { boundedLoad: null, hotKeys: null }),
    },
  };
}
