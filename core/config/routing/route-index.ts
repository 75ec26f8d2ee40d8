// Finds the routes that may match a host and a path, so that a request does not pay for those that cannot. It only
// narrows the search: the caller's matchers decide. Callers index the very patterns that their matchers use, and look up
// the very texts that they test, so the index needs to know nothing about case or escapes.
import { PatternMap } from './pattern-map.ts';
import { splitHost } from './route-matcher.ts';

/** An empty list matches everything. */
export interface Patterns {
  /** Without ports. */
  readonly hostNames: readonly string[];
  readonly paths: readonly string[];
}

/**
 * Returns, in their order, at least the items that match one of the hosts (on any port) and one of the paths, and the
 * item at the position `also`.
 */
export type FindRoutes<T> = (
  hosts: readonly string[],
  paths: readonly string[],
  also?: number,
) => Iterable<T>;

export type IndexRoutes = <T>(items: readonly T[], patternsOf: (item: T) => Patterns) => FindRoutes<T>;

/** Ascending positions of items, by their paths. */
type PathMap = PatternMap<number[]>;

const ANY = ['*'];
/** The paths of a route with more hosts are stored once for all of them, so that the index is not hosts × paths. */
const SEPARATE_HOSTS_MAX = 4;

/** O(size of the patterns). */
export const indexRoutes: IndexRoutes = (items, patternsOf) => {
  const byHost = new PatternMap<PathMap[]>();
  const byHostList = new Map<string, PathMap>();
  const pathMapOf = (hostNames: readonly string[]): PathMap => {
    const key = hostNames.join(' ');
    let byPath = byHostList.get(key);
    if (byPath === undefined) {
      byPath = new PatternMap();
      byHostList.set(key, byPath);
      for (const name of hostNames) byHost.valueFor(name, () => []).push(byPath);
    }
    return byPath;
  };
  for (const [position, item] of items.entries()) {
    const { hostNames, paths } = patternsOf(item);
    const names = hostNames.length === 0 ? ANY : hostNames;
    for (const hostList of names.length > SEPARATE_HOSTS_MAX ? [names] : names.map((name) => [name])) {
      const byPath = pathMapOf(hostList);
      for (const path of paths.length === 0 ? ANY : paths) byPath.valueFor(path, () => []).push(position);
    }
  }

  return (hosts, paths, also) => {
    const lists = new Set<readonly number[]>();
    if (also !== undefined) lists.add([also]);
    for (const pathMaps of new Set(byHost.find(hosts.map((host) => splitHost(host).name)))) {
      for (const byPath of pathMaps) for (const list of byPath.find(paths)) lists.add(list);
    }
    return inOrder(items, lists);
  };
};

/**
 * Merges ascending lists of positions. The longest is read only as far as the caller goes, since thousands of routes
 * may differ in nothing but their conditions.
 */
function* inOrder<T>(items: readonly T[], lists: ReadonlySet<readonly number[]>): Iterable<T> {
  let longest: readonly number[] = [];
  for (const list of lists) if (list.length > longest.length) longest = list;
  const rest: number[] = [];
  for (const list of lists) if (list !== longest) for (const position of list) rest.push(position);
  if (rest.length > 1) rest.sort((a, b) => a - b);
  let [i, j] = [0, 0];
  while (i < longest.length || j < rest.length) {
    const position = Math.min(longest[i] ?? items.length, rest[j] ?? items.length);
    yield items[position] as T;
    while (longest[i] === position) i++;
    while (rest[j] === position) j++;
  }
}
