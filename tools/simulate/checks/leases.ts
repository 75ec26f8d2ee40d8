// Checks the leases behind request coalescing.
// I11: one fetch for each lease. While a lease runs, renewals included, its primary grants no other lease for the key,
// unless the fetch has become useless: the lease was released, the fill was applied, or a write or purge came in
// between.
// I10: no request is made to wait for a fetch that is over, or older than a purge; and no such lease is renewed. Purges
// by tag are exempt, since the tags of a fetch are not known yet: the check of joins covers those.

import type { ClientReply, ClientRequest } from '../../../core/replication/state/client-requests.ts';
import type { FillToken, PurgeSelector } from '../../../core/replication/state/commands.ts';
import type { Effect } from '../../../core/replication/state/effects.ts';
import { toLocalTime } from '../../../core/replication/state/group-time.ts';
import { DEFAULT_LIMITS, TOMBSTONE_TTL_MS } from '../../../core/replication/state/limits.ts';
import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import type { ReplicaEvent } from '../../../core/replication/state/messages.ts';
import { compareViewstamps } from '../../../core/replication/state/viewstamp.ts';
import { urlOf } from '../../../core/sharding/entry-key.ts';
import { slotOfKey } from '../../../core/sharding/slot-map.ts';
import type { Cluster } from '../engine/cluster.ts';
import type { Instance } from '../engine/instance.ts';
import { must } from '../engine/violation.ts';

interface Granted {
  readonly token: FillToken;
  /** By the clock of the object that gave the lease. */
  readonly until: number;
  readonly requester: string | null;
}

interface PendingRequest {
  readonly key: string;
  /** Set for a renewal. */
  readonly token: FillToken | null;
  /** Set for a read. */
  readonly requester: string | null;
}

export class Leases {
  private readonly cluster: Cluster;
  private readonly leaseMs: number;
  /** Entries that logs no longer hold. */
  private readonly committed: readonly { readonly entry: LogEntry }[];
  /** By object and view, then by key. */
  private readonly granted = new WeakMap<Instance, Map<string, Granted>>();
  private readonly pending = new WeakMap<Instance, Map<number, PendingRequest>>();
  /** The state of each object before its step, because its replies may predate the step's other effects. */
  private readonly before = new WeakMap<Instance, { readonly commit: number; readonly view: number }>();

  constructor(cluster: Cluster, committed: readonly { readonly entry: LogEntry }[]) {
    this.cluster = cluster;
    this.committed = committed;
    this.leaseMs = cluster.limits.leaseMs ?? DEFAULT_LIMITS.leaseMs;
  }

  step(instance: Instance, event: ReplicaEvent, effects: readonly Effect[]): void {
    if (event.type === 'client') this.recordRequest(instance, event.id, event.request);
    if (event.type === 'clients')
      for (const { id, request } of event.clients) this.recordRequest(instance, id, request);
    for (const effect of effects) {
      if (effect.type === 'reply') this.checkReply(instance, effect.id, effect.reply);
    }
    const { view, head } = instance.state;
    this.before.set(instance, { view, commit: head.commit });
  }

  private recordRequest(instance: Instance, id: number, request: ClientRequest): void {
    switch (request.type) {
      case 'read':
      case 'lease':
        mapOf(this.pending, instance).set(id, {
          key: request.key,
          token: null,
          requester: request.asker ?? null,
        });
        break;
      case 'release':
        mapOf(this.pending, instance).set(id, { key: request.key, token: null, requester: null });
        break;
      case 'renew':
        mapOf(this.pending, instance).set(id, { key: request.key, token: request.token, requester: null });
        break;
      default:
    }
  }

  private checkReply(instance: Instance, id: number, reply: ClientReply): void {
    const request = this.pending.get(instance)?.get(id);
    if (request === undefined) return;
    this.pending.get(instance)?.delete(id);
    const { key, token, requester } = request;
    const granted = mapOf(this.granted, instance);
    if (reply.type === 'released' && reply.released) granted.delete(key);
    const now = instance.clock(this.cluster.scheduler.now);
    const held = granted.get(key);
    const { replicaId } = instance;
    if (reply.type === 'renewed' && reply.renewed && token !== null) {
      must(
        held !== undefined && isSame(held.token, token) && this.isJoinable(key, held, instance, now),
        'I10',
        () => `replica ${replicaId} renewed a lease for ${key} that was over, or older than a purge`,
      );
      const endsAt = toLocalTime(instance.state, token.t + TOMBSTONE_TTL_MS);
      granted.set(key, { ...held, until: Math.min(now + this.leaseMs, endsAt) });
    }
    const lease = reply.type === 'rows' || reply.type === 'lease' ? reply.lease : null;
    if (lease?.type === 'taken') {
      must(
        held !== undefined && this.isJoinable(key, held, instance, now),
        'I10',
        () =>
          `replica ${replicaId} let a request wait for a fetch of ${key} that was over, or older than a purge`,
      );
    }
    if (lease?.type !== 'granted') return;
    // If the reply with the lease was lost, the same requester gets it again.
    const isSameRequester =
      held !== undefined && held.until > now && requester !== null && requester === held.requester;
    if (isSameRequester && isSame(held.token, lease.token)) return;
    const isOver =
      held === undefined ||
      held.until <= now ||
      held.token.view !== lease.token.view ||
      this.isOutdated(key, held.token, instance, instance.state.head.commit);
    must(isOver, 'I11', () => `replica ${replicaId} gave two leases for ${key} at a time`);
    granted.set(key, { token: lease.token, until: now + this.leaseMs, requester });
  }

  /** Whether others may wait for this fetch, as far as the object can know. */
  private isJoinable(key: string, { token, until }: Granted, instance: Instance, now: number): boolean {
    const { commit, view } = this.before.get(instance) ?? { commit: 0, view: 0 };
    const isOfView = token.view === view || token.view === instance.state.view;
    return until > now && isOfView && !this.isOutdated(key, token, instance, commit, covers);
  }

  /** The key changed since, by what this object has committed up to that op. */
  private isOutdated(
    key: string,
    token: FillToken,
    { store }: Instance,
    upTo: number,
    affects = mayAffect,
  ): boolean {
    for (let op = upTo; op > token.op; op--) {
      const entry = store.entryAt(op) ?? this.committed[op - 1]?.entry;
      for (const { command } of entry?.items ?? []) {
        if (command.type === 'purge' && affects(command.selector, key)) return true;
        if (command.type === 'cede' && slotOfKey(key) < command.upTo) return true;
        if ((command.type === 'put' || command.type === 'delete') && command.key === key) return true;
        const isFill = command.type === 'fill' && command.key === key;
        if (isFill && (command.purges || isSame(command.token, token))) return true;
      }
    }
    return false;
  }
}

function isSame(a: FillToken, b: FillToken): boolean {
  return compareViewstamps(a, b) === 0 && a.t === b.t;
}

function covers(selector: PurgeSelector, key: string): boolean {
  if (selector.type === 'prefix') return urlOf(key).startsWith(selector.prefix);
  return selector.type === 'all' || (selector.type === 'url' && selector.key === key);
}

function mayAffect(selector: PurgeSelector, key: string): boolean {
  return selector.type !== 'url' || selector.key === key;
}

function mapOf<K, V>(maps: WeakMap<Instance, Map<K, V>>, instance: Instance): Map<K, V> {
  const known = maps.get(instance);
  if (known !== undefined) return known;
  const map = new Map<K, V>();
  maps.set(instance, map);
  return map;
}
