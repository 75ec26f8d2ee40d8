// Checks strict serializability (I5 to I9, I15, I19 and I20) only from what clients saw: one serial order must explain
// everything. If none does, subsets of the history are checked to name the invariant that broke.
import { type Invariant, Violation } from '../../engine/violation.ts';
import { findSerialOrder } from './find-serial-order.ts';
import { describe, type History, type Operation } from './history.ts';

type Kind = Operation['kind'];

const WIDENING: readonly (readonly [Invariant, Kind])[] = [
  ['I19', 'strict'],
  ['I20', 'export'],
  ['I8', 'bounded'],
  ['I7', 'session'],
  ['I15', 'watch'],
];

export function checkSerializable({ operations, calmAt }: History): void {
  const check = (some: readonly Operation[], invariant: Invariant): void => {
    const result = findSerialOrder({ operations: some, calmAt });
    if (result.type === 'too-hard') throw new Error('The history has too many orders to be checked');
    if (result.type === 'stuck') throw new Violation(invariant, `no order explains ${describe(result.at)}`);
  };
  if (findSerialOrder({ operations, calmAt }).type === 'explained') return;
  const strict = operations.filter(({ kind }) => kind === 'strict');
  for (const key of new Set(strict.flatMap(({ steps }) => steps.map(({ key }) => key)))) {
    const own = strict.flatMap((one) =>
      one.steps.filter((step) => step.key === key).map((step) => ({ ...one, steps: [step] })),
    );
    check(own, 'I5');
  }
  const kinds = new Set<Kind>();
  for (const [invariant, kind] of WIDENING) {
    kinds.add(kind);
    check(
      operations.filter((operation) => kinds.has(operation.kind)),
      invariant,
    );
  }
}
