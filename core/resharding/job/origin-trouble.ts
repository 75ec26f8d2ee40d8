// Tells whether cached responses are needed where they are: those of a slot that moves cannot stand in for a failing origin.
import type { Config } from '../../config/schema/schema.ts';

type Verdicts = Readonly<Record<string, Readonly<Record<string, { readonly state: string }>>>>;

/** True if a pool is in panic, or has no healthy backend. */
export function hasPoolInTrouble({ pools }: Config, verdicts: Verdicts): boolean {
  return Object.entries(pools).some(([name, { backends, panic }]) => {
    const active = backends.filter(({ state }) => state === 'active');
    const usable = active.filter(({ id }) => verdicts[name]?.[id]?.state !== 'unhealthy').length;
    return usable < active.length && (usable === 0 || usable < panic.threshold * active.length);
  });
}
