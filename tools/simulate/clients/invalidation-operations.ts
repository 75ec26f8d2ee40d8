// What clients of the profile `invalidation` do. Visitors look up URLs; with a lease they fetch from an origin that
// may be slow or fail, and fill. Publishers change the origin and purge, hard or soft. Each response names the
// origin's version of its URL, so an old one can be recognised.
import type { LocalFetch } from '../../../core/cache/coalescing/local-fetch.ts';
import { CONFIRM_LEVEL } from '../../../core/cache/coalescing/usable-fetches.ts';
import { endFlight, newWaiter, step, type WaitEvent } from '../../../core/cache/coalescing/wait.ts';
import { AnnouncedPurges } from '../../../core/cache/purging/announced-purges.ts';
import type { ClientReply, LeaseTerms, ReadLevel } from '../../../core/replication/state/client-requests.ts';
import type { FillToken, Value } from '../../../core/replication/state/commands.ts';
import { copyEndsAt } from '../../../core/replication/state/copies.ts';
import type { Chance } from '../engine/chance.ts';
import { HeldFetch } from './held-fetch.ts';
import { drawSelection, pickKey, selects, tagsOf, URLS } from './keys.ts';
import { freshMsOf, type Origin } from './origin.ts';
import type { Session } from './session.ts';
import type { Operate, Workload } from './workload.ts';

const HOT_URLS = 1;
const LEVELS: readonly ReadLevel[] = ['linearizable', 'bounded', 'bounded', 'session'];
const BYTES = new Uint8Array(100);
/** More variants than a key may have in runs with small limits. */
const VARIANTS = ['', '', '', 'de', 'fr'];

/** Polls are rarer than in the product, since a run has only two hundred operations. */
const PAUSE_MS_MAX = 250;
/** No request overtakes a fetch, so that the checks can demand one lease at a time. */
const LOCK_AGE_MS = 1e9;
const REQUEST = { form: 'full', kind: 0, fields: [], keyParts: [], fallback: null, isAlias: false } as const;
/** A lease is renewed after this share of its TTL, as in the product: 1.5 s of 4. */
const RENEWED_AFTER = 0.375;
/** Shorter leases overlap. */
const RENEWED_MIN_MS = 200;

/** What was acknowledged at a tick is promised from then on. */
type Announce = (at: number, isStrict: boolean) => void;

/** It promises nothing to other readers of the edge. */
const NO_EDGE = -1;

/** A fetch with its lease. */
interface Flight {
  readonly session: Session;
  readonly workload: Workload;
  readonly key: string;
  readonly token: FillToken;
  /** null: the edge does not know of it. */
  readonly held: HeldFetch | null;
}

export function invalidationOperations(chance: Chance, origin: Origin): Operate {
  const announced = new WeakMap<Session['edge'], AnnouncedPurges>();
  const requestUrl = (
    session: Session,
    workload: Workload,
    done: () => void,
    isReadOnly = false,
    url?: string,
  ): void => {
    const key = url ?? (isReadOnly ? chance.pick(URLS) : pickKey(chance, URLS, HOT_URLS));
    const level = isReadOnly ? 'bounded' : chance.pick(LEVELS);
    const ifAbsent = isReadOnly && workload.isBrowsed && chance.hits(0.85) ? 'none' : 'when-absent';
    const lease = chance.hits(isReadOnly ? 0.03 : 0.3) ? 'always' : ifAbsent;
    const mayWait = chance.hits(0.6);
    // A request that will go to the origin anyway skips the cached copies.
    const copies = lease !== 'always' && (isReadOnly || chance.hits(0.7));
    if (copies && session.readFromCopy(key, level)) {
      done();
      return;
    }
    const { edge } = session;
    const since = session.arrive();
    const { urls, now: arrivedAt } = edge;
    const waiting = {
      urls,
      key,
      ticket: ++urls.lastTicket,
      arrivedAt,
      request: REQUEST,
      acceptsAfter: Infinity,
      timeoutMs: 1_200,
      tryExtraWork: () => false,
    };
    const waiter = newWaiter({ ...waiting, fit: () => 'now' }, mayWait && chance.hits(0.7));
    const next = (event: WaitEvent): void => {
      const action = step(waiter, event, edge.now);
      if (action.type === 'join') session.join({ key, level, since }, action.response, action.fetch.position);
      if (action.type === 'fetch' && event.type === 'miss' && event.lease?.type === 'granted')
        fetchInBackground(session, workload, key, event.lease.token, action.fetch);
      if (action.type === 'look-up' && action.terms.skips === undefined) lookUp(action.terms.confirms);
      else if (mayWait && (action.type === 'sleep' || action.type === 'watch'))
        pollLater(action.type === 'watch' ? 'ended' : 'poll');
      else done();
    };
    const lookUp = (confirms: LeaseTerms['confirms']): void => {
      const terms = { patienceMs: LOCK_AGE_MS, confirms };
      session.read(key, { level: confirms ? CONFIRM_LEVEL : level, lease, copies, terms }, (reply) => {
        if (reply?.lease) {
          const position = { groupId: reply.lease.token.groupId, bookmark: reply.bookmark };
          return next({ type: 'miss', lease: reply.lease, position, stale: 'none' });
        }
        endFlight(waiter);
        if (reply !== null && isStale(reply)) revalidateStale(session, workload, key);
        done();
      });
    };
    const pollLater = (type: 'poll' | 'ended'): void =>
      workload.later(Math.min(PAUSE_MS_MAX, 2 + edge.now - arrivedAt), () => {
        if (copies && session.readFromCopy(key, level)) done();
        else next({ type });
      });
    next({ type: 'poll' });
  };

  /**
   * The fetch continues beside its client. Without `local`, other requests cannot join it.
   */
  const fetchInBackground = (
    session: Session,
    workload: Workload,
    key: string,
    token: FillToken,
    local?: LocalFetch,
  ): void => {
    const held = local ? new HeldFetch(session.edge, key, local) : null;
    workload.inBackground(chance.next() * 30, (ended) =>
      fetch({ session, workload, key, token, held }, ended),
    );
  };

  /** One of the requests that find a stale response fetches a new one. */
  const revalidateStale = (session: Session, workload: Workload, key: string): void =>
    workload.inBackground(0, (ended) =>
      session.send({ type: 'lease', key }, (reply) => {
        if (reply?.type === 'lease' && reply.lease.type === 'granted') {
          fetchInBackground(session, workload, key, reply.lease.token);
        }
        ended();
      }),
    );

  const fetch = (flight: Flight, ended: () => void): void => {
    const { session, workload, key, token, held } = flight;
    const response = origin.fetch(key);
    if (response.type === 'failed') {
      held?.end();
      session.send({ type: 'release', key, token }, () => ended());
      return;
    }
    held?.share(response.text);
    const stopRenewing = chance.hits(0.8) ? renew(flight) : () => {};
    workload.later(response.bodyMs, () => {
      stopRenewing();
      const value: Value = { meta: response.text, body: { type: 'inline', bytes: BYTES } };
      const ttlMs = 500 + chance.below(20_000);
      const variant = chance.pick(VARIANTS);
      session.write({ type: 'fill', key, variant, value, token, ttlMs, tags: tagsOf(key) }, () => {
        held?.end();
        ended();
      });
    });
  };

  /** Reports again and again that the body is arriving, until the returned function is called. */
  const renew = ({ session, workload, key, token, held }: Flight): (() => void) => {
    const { leaseMs } = workload.limits;
    let isOver = false;
    const again = (): void =>
      workload.later(Math.max(RENEWED_AFTER * leaseMs, RENEWED_MIN_MS), () => {
        if (isOver) return;
        held?.heartbeat();
        session.send({ type: 'renew', key, token }, () => {});
        again();
      });
    again();
    return () => {
      isOver = true;
    };
  };

  /** Changes at the origin what the purge covers. Returns what the purge's acknowledgement promises. */
  const change = (session: Session, soft: boolean, isCovered: (key: string) => boolean): Announce => {
    const versions = URLS.filter(isCovered).map((key) => [key, origin.change(key)] as const);
    const edge = session.edge.id;
    return (at, isStrict) => {
      for (const [key, version] of versions)
        origin.promise(key, { version, at, soft, strict: isStrict, edge });
    };
  };

  /** A change made through an edge purges the URL in its group, without the coordinator. An API gets one after another. */
  const invalidate = (
    session: Session,
    workload: Workload,
    done: () => void,
    key = pickKey(chance, URLS, HOT_URLS),
  ): void => {
    const selector = { type: 'url', key } as const;
    const soft = chance.hits(0.3);
    const announce = change(session, soft, (one) => one === key);
    session.write({ type: 'purge', selector, soft }, ({ result, repliedAt, use }) => {
      // If the other edges need not be told, none of them may serve the old version.
      const { edge } = session;
      const purge = { key, ownersSince: edge.map.ownersSince ?? 0, use, hasGrace: false };
      const isStrict = !announced.getOrInsert(edge, new AnnouncedPurges()).isNeeded(purge, edge.now);
      if (result?.type === 'purged' && repliedAt !== null) announce(repliedAt, isStrict);
      if (chance.hits(0.5))
        workload.later(chance.pick([0, 50, 1_000]) * chance.next(), () =>
          invalidate(session, workload, done, key),
        );
      else done();
    });
  };

  const publish = (
    session: Session,
    done: () => void,
    selection = drawSelection(chance, () => pickKey(chance, URLS, HOT_URLS)),
  ): void => {
    const announce = change(session, selection.soft, (key) => selects(selection, key, tagsOf(key)));
    const isStrict = chance.hits(0.3);
    session.purge(selection, isStrict, ({ repliedAt }) => {
      // After a strict purge, only readers at level `any` may see the old state.
      if (repliedAt !== null) announce(repliedAt, isStrict);
      done();
    });
  };

  /**
   * A change through the edge whose response is the URL's new response: it is stored with the purge, unless it is
   * overtaken.
   */
  const post = (session: Session, workload: Workload, done: () => void): void => {
    const key = pickKey(chance, URLS, HOT_URLS);
    session.send({ type: 'token', key }, (reply) => {
      if (reply?.type !== 'lease' || reply.lease.type !== 'granted') {
        done();
        return;
      }
      const { token } = reply.lease;
      workload.later(chance.next() * 100, () => {
        const version = origin.change(key);
        const value: Value = { meta: origin.responseFor(version), body: { type: 'inline', bytes: BYTES } };
        workload.later(chance.next() * 400, () => {
          const fill = {
            key,
            variant: '',
            value,
            token,
            ttlMs: 20_000,
            tags: tagsOf(key),
            purges: true,
          } as const;
          session.write({ type: 'fill', ...fill }, ({ result, repliedAt }) => {
            if (result !== null && repliedAt !== null)
              origin.promise(key, { version, at: repliedAt, soft: false, strict: false, edge: NO_EDGE });
            done();
          });
        });
      });
    });
  };

  return (session, workload, done) => {
    // Few edges know yet which group has this URL.
    const moved = workload.justMoved.pop();
    if (moved !== undefined) {
      const selection = { keys: [moved], tags: [], prefixes: [], all: false, namespaces: [], soft: false };
      const read = () => requestUrl(session, workload, done, true, moved);
      if (chance.hits(0.5)) publish(session, read, selection);
      else invalidate(session, workload, read, moved);
      return;
    }
    if (workload.isReadOnly()) {
      requestUrl(session, workload, done, true);
      return;
    }
    const drawn = chance.next();
    if (drawn < 0.8) requestUrl(session, workload, done);
    else if (drawn < 0.86) invalidate(session, workload, done);
    else if (drawn < 0.96) publish(session, done);
    else post(session, workload, done);
  };
}

/** Whether all rows are stale by the group's time. */
function isStale({ rows, t }: Extract<ClientReply, { type: 'rows' }>): boolean {
  return rows.length > 0 && rows.every((row) => copyEndsAt(row, { freshMsOf }) <= t);
}
