// Lets contenders take turns: the order in each round, the preparation before the first, and one turn.
import { type Asked, bodyOf, pathsOf } from '../load/asked.ts';
import type { ClosedResult } from '../load/closed-round.ts';
import { cpuMicros } from './cpu-time.ts';

/** The contender that comes first changes from round to round, so that none always follows the same other one. */
export function inTurn<T>(contenders: readonly T[], round: number): readonly T[] {
  const first = round % contenders.length;
  return [...contenders.slice(first), ...contenders.slice(0, first)];
}

/** Sends one request to each address, so that later reads find something. Throws if an answer is not good. */
export async function askOnce(name: string, asked: Asked): Promise<void> {
  const { url, method = 'GET', headers = {} } = asked;
  const { origin } = new URL(url);
  for (const path of pathsOf(asked)) {
    const response = await fetch(`${origin}${path}`, { method, headers, body: bodyOf(asked) });
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`Cannot prepare "${name}": ${path} was answered ${response.status}`);
  }
}

export interface Turn extends ClosedResult {
  /** Counts only complete, good answers. */
  readonly perSecond: number;
  /** The contender's processor time per request; null if the system does not tell. */
  readonly cpuMicros: number | null;
}

/** `pid` is the contender's process; null if the system does not tell. */
export async function takeTurn(pid: number | null, ask: () => Promise<ClosedResult>): Promise<Turn> {
  const before = pid === null ? null : cpuMicros(pid);
  const result = await ask();
  const after = pid === null ? null : cpuMicros(pid);
  const { requests, failures, elapsedMs } = result;
  return {
    ...result,
    perSecond: ((requests - failures) / elapsedMs) * 1_000,
    cpuMicros: before === null || after === null ? null : (after - before) / requests,
  };
}

/** Like `takeTurn`, for contenders that must not fail. */
export async function takeGoodTurn(
  { name, pid }: { readonly name: string; readonly pid: number | null },
  ask: () => Promise<ClosedResult>,
): Promise<Turn> {
  const turn = await takeTurn(pid, ask);
  if (turn.failures === 0) return turn;
  throw new Error(`Cannot measure "${name}": ${turn.failures} of ${turn.requests} requests failed`);
}
