// Checks references to pools: the pool must exist, and fallback pools must not form a cycle.
import { getOwn, type JsonObject } from '../values/json.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

/** The schema refuses names that are not text. */
export function refuseMissingPool(pools: unknown, name: unknown, path: Path, refuse: ReportIssue): void {
  if (typeof name === 'string' && getOwn(pools, name) === undefined) {
    refuse(path, `unknown pool "${name.slice(0, 64)}"`);
  }
}

/** Reports every pool of a cycle, but not those that only lead into it. O(pools). */
export function checkFallbacks(pools: JsonObject, refuse: ReportIssue): void {
  const next = (name: string): unknown => getOwn(getOwn(pools, name), 'fallbackPool');
  for (const name of Object.keys(pools)) {
    refuseMissingPool(pools, next(name), ['pools', name, 'fallbackPool'], refuse);
  }
  for (const cycle of cyclesOf(Object.keys(pools), next)) {
    const message =
      cycle.length === 1 ? 'must be another pool' : `must not form a cycle: ${cycleText(cycle)}`;
    for (const name of cycle) refuse(['pools', name, 'fallbackPool'], message);
  }
}

function* cyclesOf(names: readonly string[], next: (name: string) => unknown): Iterable<string[]> {
  /** For each pool visited, the pool at which that walk started. */
  const metBy = new Map<string, string>();
  for (const start of names) {
    const walk: string[] = [];
    let name: unknown = start;
    for (; typeof name === 'string' && !metBy.has(name); name = next(name)) {
      metBy.set(name, start);
      walk.push(name);
    }
    if (typeof name === 'string' && metBy.get(name) === start) yield walk.slice(walk.indexOf(name));
  }
}

const SHOWN_MAX = 8;

function cycleText(cycle: readonly string[]): string {
  const shown = cycle.length > SHOWN_MAX ? [...cycle.slice(0, SHOWN_MAX), '…'] : cycle;
  return [...shown, cycle[0]].join(' → ');
}
