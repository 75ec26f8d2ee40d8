// The comparison runner. Contenders warm up and then take turns, round after round, so that other programs on the
// machine affect all of them alike. Ratios are computed within a round.

import type { ClosedResult } from '../load/closed-round.ts';
import type { OpenResult } from '../load/open-round.ts';
import { bodyOf, pathsOf, type RequestSpec } from '../load/request-spec.ts';
import { pause } from '../support/until.ts';
import { cpuMicros } from './process-usage.ts';
import type { Testbed } from './testbed.ts';

export interface Contender {
  /** Unique in its scenario. */
  readonly name: string;
  /** The process whose CPU time counts, with its children; null if unknown. */
  readonly pid: number | null;
  readonly requestSpec: RequestSpec;
  /** Sent once before the warm-up, to store what `requestSpec` reads. */
  readonly setup?: RequestSpec;
  /** Multiplies the plan's warm-up time, because V8 takes seconds to compile a large program. Default: 1. */
  readonly warmUps?: number;
  /** Ends a turn of the closed loop early, for requests that fill a disk. */
  readonly requestsMax?: number;
  /** How long it keeps working after its last response. That CPU time counts too. */
  readonly settleMs?: number;
}

export interface Scenario<Name extends string = string> {
  readonly name: Name;
  readonly contenders: readonly Contender[];
}

export interface Plan {
  readonly rounds: number;
  /** The length of one turn. */
  readonly roundMs: number;
  /** With 0, nothing is sent before the first round. */
  readonly warmUpMs: number;
  /** A closed loop for each, which measures throughput. Default: CONNECTIONS. */
  readonly connections?: readonly number[];
  /** An open loop for each of these requests per second, which measures latency. */
  readonly rates?: readonly number[];
  /** The seed of the open loop's arrival times. */
  readonly seed?: number;
  /** Whether failed requests are only counted. Otherwise they end the run. */
  readonly allowsFailures?: boolean;
}

/** One contender's turn in a closed loop. */
export interface Turn extends ClosedResult {
  /** Counts only complete 2xx responses. */
  readonly perSecond: number;
  /** The contender's CPU time per request; null if unknown. */
  readonly cpuMicros: number | null;
  /** How many requests each origin of the testbed received. */
  readonly atOrigins: readonly number[];
}

export const CONNECTIONS = 32;
/** So that each turn of the open loop has its own p99. */
const OPEN_REQUESTS_MIN = 150;
/** If all are in use, a request waits, and the wait counts. */
const OPEN_CONNECTIONS_MAX = 256;

/**
 * Every round plays all scenarios. Results are ordered by connections or rate, then by scenario. Each has the turns
 * of its contenders by name, in the order of the rounds.
 */
export async function compare<Name extends string>(
  bed: Testbed,
  plan: Plan,
  scenarios: readonly Scenario<Name>[],
) {
  const { rounds, roundMs, warmUpMs, connections = [CONNECTIONS], rates = [], seed = 0 } = plan;
  for (const { name, contenders } of warmUpMs === 0 ? [] : scenarios) {
    for (const contender of contenders) {
      bed.progress(`warming up: ${name}, ${contender.name}`);
      if (contender.setup) await requestOnce(contender.name, contender.setup);
      // `fetch` cannot send another Host.
      if (contender.requestSpec.host === undefined) await requestOnce(contender.name, contender.requestSpec);
      for (let i = 0; i < (contender.warmUps ?? 1); i++) {
        await closedLoad(bed, contender, connections[0] ?? 8, warmUpMs);
      }
    }
  }
  const unmeasured = <T>() =>
    scenarios.map(({ name, contenders }) => ({
      scenario: name,
      contenders,
      rounds: new Map(contenders.map((one): [string, T[]] => [one.name, []])),
    }));
  const closed = connections.flatMap((count) =>
    unmeasured<Turn>().map((one) => ({ ...one, connections: count })),
  );
  const open = rates.flatMap((rate) => unmeasured<OpenResult>().map((one) => ({ ...one, rate })));
  for (let round = 0; round < rounds; round++) {
    bed.progress(`round ${round + 1} of ${rounds}`);
    for (const measured of closed) {
      for (const contender of inTurn(measured.contenders, round)) {
        const turn = await closedTurn(bed, contender, measured.connections, roundMs);
        if (turn.failures > 0 && !plan.allowsFailures) {
          throw new Error(
            `Cannot measure "${contender.name}": ${turn.failures} of ${turn.requests} requests failed`,
          );
        }
        measured.rounds.get(contender.name)?.push(turn);
      }
    }
    for (const { rate, ...measured } of open) {
      const order = {
        perSecond: rate,
        // All contenders of a round get the same arrivals.
        seed: seed + round * rates.length + rates.indexOf(rate),
        connectionsMax: OPEN_CONNECTIONS_MAX,
        ms: Math.max(roundMs, (1_000 * OPEN_REQUESTS_MIN) / rate),
      };
      for (const { name, requestSpec } of inTurn(measured.contenders, round)) {
        measured.rounds.get(name)?.push(await bed.load({ ...requestSpec, ...order }));
      }
    }
  }
  return { closed, open };
}

/** The first contender changes from round to round, so that none always has the same position. */
export function inTurn<T>(contenders: readonly T[], round: number): readonly T[] {
  const first = round % contenders.length;
  return [...contenders.slice(first), ...contenders.slice(0, first)];
}

/** Sends one request to each address. */
async function requestOnce(name: string, requestSpec: RequestSpec): Promise<void> {
  const { url, method = 'GET', headers = {} } = requestSpec;
  const { origin } = new URL(url);
  for (const path of pathsOf(requestSpec)) {
    const response = await fetch(`${origin}${path}`, { method, headers, body: bodyOf(requestSpec) });
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`Cannot prepare "${name}": ${path} returned ${response.status}`);
  }
}

async function closedLoad(
  bed: Testbed,
  { requestSpec, requestsMax, settleMs }: Contender,
  connections: number,
  ms: number,
): Promise<ClosedResult> {
  const result = await bed.load({
    ...requestSpec,
    connections,
    ms,
    ...(requestsMax && { requests: requestsMax }),
  });
  if (settleMs) await pause(settleMs);
  return result;
}

async function closedTurn(
  bed: Testbed,
  contender: Contender,
  connections: number,
  ms: number,
): Promise<Turn> {
  const { pid } = contender;
  const counters = async () => ({
    cpu: pid === null ? null : cpuMicros(pid),
    origins: await Promise.all(bed.origins.map((origin) => origin.requests())),
  });
  const before = await counters();
  const result = await closedLoad(bed, contender, connections, ms);
  const after = await counters();
  const { requests, failures, elapsedMs } = result;
  return {
    ...result,
    perSecond: ((requests - failures) / elapsedMs) * 1_000,
    cpuMicros: before.cpu === null || after.cpu === null ? null : (after.cpu - before.cpu) / requests,
    atOrigins: after.origins.map((count, i) => count - (before.origins[i] ?? 0)),
  };
}
