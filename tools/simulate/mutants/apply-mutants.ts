// Deliberate bugs in what an applied op does: conditions, request ids, fills, removal, time.
import type { Mutant } from './mutant.ts';

const R = 'core/replication/';

export const APPLY_MUTANTS: readonly Mutant[] = [
  {
    name: 'condition evaluated on arrival',
    file: `${R}requests.ts`,
    find: 'export interface Client {',
    replace:
      "import { conditionFailure } from './apply/apply-put.ts';\nimport { liveRow } from './apply/rows.ts';\nexport interface Client {",
    also: [
      {
        file: `${R}requests.ts`,
        find: '  enqueue(primary, { item, bytes, clients: [id] });',
        replace:
          "  if ((command.type === 'put' || command.type === 'delete') && command.condition !== null && isNormal(state)) {\n" +
          "    const row = liveRow(step, command.key, '', Math.max(step.nowMs, state.head.appliedT));\n" +
          '    const result = conditionFailure(step, command.condition, row);\n    if (result !== null) {\n' +
          "      reply(step, id, { type: 'result', result, bookmark: { view: state.appliedView, op: state.head.applied } });\n" +
          '      return;\n    }\n' +
          '    enqueue(primary, { item: { ...item, command: { ...command, condition: null } }, bytes, clients: [id] });\n' +
          '    return;\n  }\n' +
          '  enqueue(primary, { item, bytes, clients: [id] });',
      },
    ],
  },
  {
    name: 'dedupe evaluated on arrival',
    file: `${R}apply/apply.ts`,
    find: 'if (first !== undefined && isInDedupeWindow(first, point.stamp.op, point.t)) {',
    replace: 'if (first !== undefined && first.op < 0 && isInDedupeWindow(first, point.stamp.op, point.t)) {',
  },
  {
    name: 'fill ignores its token',
    file: `${R}apply/apply-fill.ts`,
    find: 'const reason = rejectionReason(step, point, command, siblings);',
    replace:
      "const refused = rejectionReason(step, point, command, siblings);\n  const reason = refused === 'purged-since-token' || refused === 'written-since-token' ? null : refused;",
  },
  {
    name: 'fills are remembered by their token alone',
    file: `${R}apply/apply.ts`,
    find: "const needsRow = reqId !== '' && !leavesStamp(item.command);",
    replace: "const needsRow = reqId !== '' && !leavesStamp(item.command) && item.command.type !== 'fill';",
  },
  {
    name: 'a change is stored and purges nothing',
    file: `${R}apply/apply-fill.ts`,
    find: 'if (purges) removeAll(step, point, key);',
    replace: '',
  },
  {
    name: 'a change is stored whatever came between',
    file: `${R}apply/apply-fill.ts`,
    find: 'const reason = rejectionReason(step, point, command, siblings);',
    replace: 'const reason = purges ? null : rejectionReason(step, point, command, siblings);',
  },
  {
    name: 'creation time = fill time',
    file: `${R}apply/apply-fill.ts`,
    find: 'born: { view: token.view, op: token.op },',
    replace: 'born: point.stamp,',
  },
  {
    name: 'evict without tombstone',
    file: `${R}apply/apply-removal.ts`,
    find: 'if (isNewer(row.born, head.fillFloor)) leaveTombstone(step, row.key, row.born, point);',
    replace: '',
  },
  {
    name: 'apply uses the local clock for TTL',
    file: `${R}apply/apply-put.ts`,
    find: 'const expiry = expiryOf(point, command, existing);',
    replace: 'const expiry = expiryOf({ t: step.nowMs }, command, existing);',
  },
  {
    name: 'time stands still after a clock was set back',
    file: `${R}state/group-time.ts`,
    find: 'if (log.lastT > 0) clock.aheadMs = Math.max(clock.aheadMs, log.lastT - nowMs);',
    replace: 'if (log.lastT < 0) clock.aheadMs = nowMs;',
  },
  {
    name: 'unconditional EXPIRE',
    file: `${R}apply/apply-removal.ts`,
    find: 'if (row === undefined || !sameViewstamp(row.viewstamp, command.viewstamp)) return done;',
    replace:
      "if (row === undefined || (command.type === 'evict' && !sameViewstamp(row.viewstamp, command.viewstamp))) return done;",
    also: [
      {
        file: `${R}apply/apply-removal.ts`,
        find: "if (command.type === 'expire' && (row.expireAt === null || row.expireAt > point.t)) return done;",
        replace: '',
      },
    ],
  },
  {
    name: 'a lowered bound counts at once for strict purges',
    file: `${R}apply/apply-bound.ts`,
    find: 'head.boundMaxMs = Math.max(boundMaxMsOf(state), boundMs);',
    replace: 'head.boundMaxMs = boundMs;',
  },
  {
    name: 'an older configuration changes the bound back',
    file: `${R}primary/staleness-bound.ts`,
    find: 'if (!isBound || since <= state.head.boundSince) return;',
    replace: 'if (!isBound || since === state.head.boundSince) return;',
    also: [
      {
        file: `${R}primary/staleness-bound.ts`,
        find: 'if (since <= primary.boundProposed) return;',
        replace: 'if (since === primary.boundProposed) return;',
      },
      {
        file: `${R}apply/apply-bound.ts`,
        find: "if (since <= head.boundSince) return { type: 'done' };",
        replace: '',
      },
    ],
  },
  {
    name: 'soft and hard stamps merged',
    file: `${R}apply/apply-purge.ts`,
    find: 'hard: command.soft === true ? (known?.hard ?? null) : stamp,',
    replace: 'hard: stamp,',
  },
  {
    name: 'atomic command that does what it can',
    file: `${R}apply/apply-atomic.ts`,
    find: 'if (checked.failure !== null) return refuse(at, checked.failure);',
    replace: '',
  },
];
