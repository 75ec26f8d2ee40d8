// The steps of the backup drill. They depend on the seed alone, and each is possible after those before it.
import { type Random, seededRandom } from '../../../core/random.ts';

export type DrillStep =
  /** `loss` erases all replicas of a shard. */
  | { readonly type: 'loss' | 'reset'; readonly shard: number }
  | { readonly type: 'resize'; readonly count: number }
  /** `backup` waits until retention has run on a new backup. */
  | { readonly type: 'backup' | 'crash' | 'restore' | 'cancelled restore' | 'release' }
  /** These restores are followed by a backup, since only then does one file have all keys again. */
  | { readonly type: 'flush' | 'namespace restore' | 'shard restore' };

export const FIRST_SHARD_COUNT = 2;
const SHARD_COUNTS = [1, 2, 3];

/** `unsaved`: a restore or release has no backup yet. */
type DataState = 'saved' | 'unsaved' | 'reset' | 'flushed';

const DATA_AFTER: Partial<Record<DrillStep['type'], DataState>> = {
  reset: 'reset',
  flush: 'flushed',
  restore: 'unsaved',
  release: 'unsaved',
  'namespace restore': 'saved',
  'shard restore': 'saved',
};

/** `steps` random steps, and then a whole recovery, so that every seed tests retention after a loss. */
export function planDrill(seed: number, steps: number): DrillStep[] {
  const random = seededRandom(seed);
  const plan: DrillStep[] = [{ type: 'backup' }];
  const lost = new Set<number>();
  let count = FIRST_SHARD_COUNT;
  let data = 'saved' as DataState;
  while (plan.length <= steps) {
    const working = Array.from({ length: count }, (_, shard) => shard).filter((shard) => !lost.has(shard));
    const choices: DrillStep[] = [{ type: 'crash' }];
    const offer = (weight: number, step: DrillStep) => choices.push(...Array(weight).fill(step));
    if (working.length > 0 && data !== 'flushed') offer(3, { type: 'loss', shard: pick(random, working) });
    if (lost.size > 0) offer(8, { type: 'reset', shard: pick(random, [...lost]) });
    else {
      const others = SHARD_COUNTS.filter((other) => other !== count);
      offer(4, { type: 'backup' });
      offer(2, { type: 'resize', count: pick(random, others) });
      if (data === 'saved') offer(3, { type: 'flush' });
      if (data === 'flushed') offer(4, { type: 'namespace restore' });
      if (data === 'reset') {
        offer(3, { type: 'restore' });
        offer(3, { type: 'shard restore' });
        offer(1, { type: 'cancelled restore' });
        offer(1, { type: 'release' });
      }
    }
    const step = pick(random, choices);
    if (step.type === 'loss') lost.add(step.shard);
    if (step.type === 'reset') lost.delete(step.shard);
    if (step.type === 'resize') ({ count } = step);
    data = step.type === 'backup' && data === 'unsaved' ? 'saved' : (DATA_AFTER[step.type] ?? data);
    plan.push(step);
  }
  if (data === 'flushed') plan.push({ type: 'namespace restore' });
  if (lost.size === 0) {
    plan.push({ type: 'backup' }, { type: 'loss', shard: 0 });
    lost.add(0);
  }
  const resets = [...lost].map((shard) => ({ type: 'reset', shard }) as const);
  return [...plan, ...resets, { type: 'backup' }, { type: 'restore' }, { type: 'backup' }];
}

const pick = <T>(random: Random, list: readonly T[]): T => list[Math.floor(random.next() * list.length)] as T;
