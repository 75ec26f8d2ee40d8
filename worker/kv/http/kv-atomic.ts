// A batch whose writes take effect together or not at all: one command in the log of the shard that has all its keys.
import type { FieldError } from '../../../core/config/schema/field-error.ts';
import type { PairWrite } from '../../../core/replication/state/commands.ts';
import { commandBytes } from '../../../core/replication/state/sizes.ts';
import { namespaceOf } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import type { Call } from '../../api/operation.ts';
import { invalid, Problem } from '../../api/problem.ts';
import type { Session } from '../../api/session.ts';
import { ATOMIC_BYTES_MAX, INLINE_BODY_BYTES } from '../../shards/staging.ts';
import { failureProblem, writtenOf } from '../store/kv-answers.ts';
import { kvOpOf, type Op, type Result, resultOf } from './kv-ops.ts';
import { writeRequestId } from './kv-request.ts';

/** `room`: namespace and group. Throws the problem of the first write that fails; then nothing was changed. */
export async function writeAtomically(
  call: Pick<Call<unknown, unknown>, 'edge' | 'context' | 'request'>,
  session: Session,
  room: string,
  ops: readonly Op[],
): Promise<Result[]> {
  const { edge, request } = call;
  const map = await shardMapOf(call);
  session.knows(map);
  const writes = writesOf(room, ops, (key) => edge.shards.shardOf(map, key));
  const [first] = writes;
  if (first === undefined) return [];
  const command = { type: 'atomic', writes } as const;
  if (commandBytes(command) > ATOMIC_BYTES_MAX) {
    throw new Problem('too-large', `An atomic batch has at most ${ATOMIC_BYTES_MAX} bytes in all its writes`);
  }
  // No key is empty, so this is no other write's id.
  const reqId = await writeRequestId(request.headers, room, '', edge.newRequestId);
  const namespace = namespaceOf(first.key);
  const outcome = await edge.shards.write(map, first.key, reqId, command);
  if (outcome.type !== 'result') throw failureProblem(outcome);
  session.saw(outcome.groupId, outcome.bookmark);
  if (outcome.isRepeat) session.isReplay();
  const { result, groupId } = outcome;
  if (result.type === 'all-done') {
    return result.results.map((one, i) =>
      resultOf({ type: 'result', result: one }, { namespace, key: ops[i]?.key ?? '', groupId }),
    );
  }
  if (result.type !== 'none-done') {
    writtenOf(result, namespace, '');
    throw new Error(`Unexpected result "${result.type}" of an atomic batch`);
  }
  try {
    writtenOf(result.result, namespace, ops[result.at]?.key ?? '');
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    const members = { ...error.extras.members, failedOp: result.at };
    throw new Problem(error.code, `Nothing was changed, because of ops[${result.at}]: ${error.message}`, {
      ...error.extras,
      members,
    });
  }
  throw new Error(`Unexpected result "${result.result.type}" of a write that failed`);
}

function writesOf(room: string, ops: readonly Op[], shardOf: (key: string) => number): PairWrite[] {
  const errors: FieldError[] = [];
  const keys = new Set<string>();
  let shard: number | null = null;
  const writes = ops.flatMap((op, i): PairWrite[] => {
    const refuse = (path: string, message: string) => errors.push({ path: `ops[${i}].${path}`, message });
    const made = kvOpOf(room, op, { reqId: '' });
    if (made.type === 'read') {
      refuse('op', 'must be a write: an atomic batch has no reads');
      return [];
    }
    const { command } = made;
    if (keys.has(command.key))
      refuse('key', 'must be written once: the writes of an atomic batch have no order');
    keys.add(command.key);
    shard ??= shardOf(command.key);
    if (shardOf(command.key) !== shard) refuse('key', 'lies in another shard: give all keys one `group`');
    if (command.type !== 'put') return [command];
    const { meta, body, ...rest } = command;
    if (body.byteLength > INLINE_BODY_BYTES) {
      refuse('value', `must have at most ${INLINE_BODY_BYTES} bytes in an atomic batch`);
    }
    return [{ ...rest, value: { meta, body: { type: 'inline', bytes: body } } }];
  });
  if (errors.length > 0) throw invalid(errors);
  return writes;
}
