// Sends one of every two requests that take part in a backend's trial to a peer (core/load-balancing/health/trial.ts).
import { isSafe } from '../../../core/http/methods.ts';
import { keysOf } from '../../../core/load-balancing/health/attempt-log.ts';
import { covers, type ShownTrial, type Trial } from '../../../core/load-balancing/health/trial.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import { requestedOf } from '../health/record-evidence.ts';
import { sharedKeysOf } from '../health/share-evidence.ts';
import type { RequestContext } from '../request/request-context.ts';
import { acquirePeerPermit, type Permit } from './permit.ts';

interface Entry {
  readonly shown: ShownTrial;
  /** The indexes of the backends that must not get the request instead. */
  readonly avoided: readonly number[];
}

const NONE: readonly Trial[] = [];

/** Null unless the request takes part in a trial of the backend at `index`. O(1) unless that has failed lately. */
export function trialFor(ctx: RequestContext, pool: RuntimePool, index: number, nowMs: number): Entry | null {
  const { id, config } = pool.backends[index] as RuntimeBackend;
  const trials = trialsOf(ctx, pool, id, nowMs);
  // The slices of a file must all come from one backend.
  if (trials.length === 0 || ctx.preferredBackend !== undefined) return null;
  const requested = requestedOf(ctx, pool);
  const [keys, sharedKeys] = [keysOf(requested), sharedKeysOf(ctx, requested)];
  const strict = trials.find((one) => covers(one.strict, keys) || covers(one.strict, sharedKeys));
  const trial = strict ?? trials.find((one) => keys.pin === null && covers(one.free, keys));
  if (trial === undefined) return null;
  // A standby may have its own data, so it gets a write only when it would get a session.
  const sparesStandbys = strict === undefined && (!isSafe(ctx.method) || ctx.isUpgrade);
  const isStandby = (other: RuntimeBackend) =>
    other.config.priority > config.priority || pool.config.strategy.type === 'first-available';
  // A backend that keeps failing such requests itself would only put off the comparison with one that works.
  const failsToo = (other: RuntimeBackend) =>
    trialsOf(ctx, pool, other.id, nowMs).some(({ free }) => covers(free, keys));
  const avoided = pool.backends.flatMap((other, i) =>
    i === index || (sparesStandbys && isStandby(other)) || failsToo(other) ? i : [],
  );
  return avoided.length < pool.backends.length ? { shown: { backend: id, ...trial.counts }, avoided } : null;
}

/** The Directory's, and the isolate's own. */
function trialsOf(ctx: RequestContext, pool: RuntimePool, id: string, nowMs: number): readonly Trial[] {
  const [shared, own] = [
    ctx.edge.reports.trialOf(pool.name, id, nowMs),
    pool.state.outliers.trialOf(id, nowMs),
  ];
  return shared === null && own === null ? NONE : [shared, own].filter((one) => one !== null);
}

/** Returns the permit for a request's first attempt: `own`, or that of a peer. */
export function steer(ctx: RequestContext, pool: RuntimePool, own: Permit): Permit {
  const { backend, index, panic, acquiredAt: nowMs } = own;
  const entry = panic === null ? trialFor(ctx, pool, index, nowMs) : null;
  ctx.trial = null;
  if (entry === null) return own;
  const isPeersTurn = pool.state.outliers.isPeersTurn(backend.id);
  const peer = isPeersTurn ? soundestPeer(ctx, pool, entry.avoided, nowMs) : null;
  ctx.trial = { trialOf: backend.id, at: (peer ?? own).backend, isMoot: false };
  ctx.state.trial = entry.shown;
  ctx.state.record?.recordTrial(entry.shown);
  if (peer === null) return own;
  own.release();
  return peer;
}

/** A peer that has just failed may have the same fault. */
function soundestPeer(ctx: RequestContext, pool: RuntimePool, avoided: readonly number[], nowMs: number) {
  const failing = pool.state.outliers.failing();
  const doubtful = pool.backends.flatMap(({ id }, index) =>
    failing.has(id) || ctx.edge.reports.trialOf(pool.name, id, nowMs) ? index : [],
  );
  return (
    acquirePeerPermit(ctx, pool, [...avoided, ...doubtful], nowMs) ??
    acquirePeerPermit(ctx, pool, avoided, nowMs)
  );
}
