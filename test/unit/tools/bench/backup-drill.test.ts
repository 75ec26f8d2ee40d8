// The plan and the invariant of the torture lab's scenario `backups`, on made-up records.
import { describe, expect, it } from 'vitest';
import { BackupRecord, valueFor } from '../../../../tools/bench/torture/backup-record.ts';
import { FIRST_SHARD_COUNT, planDrill } from '../../../../tools/bench/torture/drill-plan.ts';

describe('the plan', () => {
  it('depends on the seed alone, and has every type of step', () => {
    expect(planDrill(1, 40)).toEqual(planDrill(1, 40));
    expect(planDrill(1, 40)).not.toEqual(planDrill(2, 40));
    expect(new Set(planDrill(1, 200).map(({ type }) => type)).size).toBe(11);
  });

  it('has only possible steps, and ends with a rotation between a reset and its restore', () => {
    for (let seed = 0; seed < 50; seed++) {
      const plan = planDrill(seed, seed);
      const lost = new Set<number>();
      let count = FIRST_SHARD_COUNT;
      for (const step of plan) {
        if (step.type === 'loss') {
          expect(step.shard).toBeLessThan(count);
          lost.add(step.shard);
        } else if (step.type === 'reset') expect(lost.delete(step.shard)).toBe(true);
        else if (step.type !== 'crash') expect(lost.size).toBe(0);
        if (step.type === 'resize') ({ count } = step);
      }
      expect(plan.slice(-4).map(({ type }) => type)).toEqual(['reset', 'backup', 'restore', 'backup']);
    }
  });
});

describe('the invariant', () => {
  const backup = (startedAt: number, ...keys: string[]) => ({
    file: `${startedAt}`,
    startedAt,
    values: new Map(keys.map((key) => [key, valueFor(key)])),
  });
  const [good, partial] = [backup(10, 'a', 'b'), backup(20, 'b', 'c')];

  function afterLoss() {
    const record = new BackupRecord();
    for (const [key, atMs] of Object.entries({ a: 1, b: 2, c: 11 })) record.acknowledge(key, atMs);
    expect(record.check([good])).toBeNull();
    record.lose();
    return record;
  }

  it('needs one file with all keys from before the last good backup, and their values', () => {
    const record = afterLoss();
    expect(record.check([good, partial])).toBeNull();
    const altered = { ...good, values: new Map([...good.values, ['a', 'other']]) };
    for (const files of [[], [partial], [backup(10, 'a'), partial], [altered]])
      expect(record.check(files)).not.toBeNull();
  });

  it('needs that file after a restore too, until a later backup replaces it', () => {
    const record = afterLoss();
    record.restore(['a', 'b'], 30);
    record.acknowledge('d', 31);
    expect(record.check([partial])).not.toBeNull();
    expect(record.check([backup(40, 'a', 'b')])).not.toBeNull();
    expect(record.check([backup(40, 'a', 'b', 'd')])).toBeNull();
  });

  it('needs only the remaining keys after a release', () => {
    const record = afterLoss();
    record.release(['b', 'c'], 30);
    expect(record.check([partial])).toBeNull();
    expect(record.check([backup(40, 'b')])).not.toBeNull();
  });
});
