// Packs a configuration for sending, by deduplicating it. With its defaults filled in it is many times as long as the
// document and repetitive: thousands of routes have the same cache settings. Equal parts are packed once; after
// unpacking, pools and routes share them as one object, which saves memory, and time wherever the configuration is
// copied.
import type { Config } from './schema/schema.ts';

export interface PackedConfig {
  readonly parts: readonly object[];
  readonly pools: Readonly<Record<string, PackedRow>>;
  readonly routes: readonly PackedRow[];
  readonly others: Omit<Config, 'pools' | 'routes'>;
}

/** A pool or a route: the indexes in `parts` of its objects and lists, and its other properties. */
type PackedRow = readonly [shared: Readonly<Record<string, number>>, own: Readonly<Record<string, unknown>>];

/** O(size). */
export function packConfig({ pools, routes, ...others }: Config): PackedConfig {
  const parts: object[] = [];
  const indexByJson = new Map<string, number>();
  const pack = (row: object): PackedRow => {
    const shared: Record<string, number> = {};
    const own: Record<string, unknown> = {};
    for (const [name, value] of Object.entries(row)) {
      if (typeof value !== 'object' || value === null) {
        own[name] = value;
        continue;
      }
      const text = JSON.stringify(value);
      let index = indexByJson.get(text);
      if (index === undefined) {
        index = parts.push(value) - 1;
        indexByJson.set(text, index);
      }
      shared[name] = index;
    }
    return [shared, own];
  };
  const packedPools = Object.entries(pools).map(([name, pool]) => [name, pack(pool)] as const);
  return { pools: Object.fromEntries(packedPools), routes: routes.map(pack), parts, others };
}

/** O(number of pools and routes). */
export function unpackConfig({ parts, pools, routes, others }: PackedConfig): Config {
  const unpack = ([shared, own]: PackedRow): object => {
    const row: Record<string, unknown> = { ...own };
    for (const name in shared) row[name] = parts[shared[name] ?? -1];
    return row;
  };
  const unpackedPools = Object.entries(pools).map(([name, pool]) => [name, unpack(pool)] as const);
  return { ...others, pools: Object.fromEntries(unpackedPools), routes: routes.map(unpack) } as Config;
}
