// What a member does besides its part in the replication: it tells watchers about key-value pairs, by the WebSocket
// handlers that the platform calls, and counts what a purge would cover.
import type { PurgeSelector } from '../../core/replication/state/commands.ts';
import type { ReplicaStore } from '../../core/replication/state/store.ts';
import type { PurgedMemberRpc } from '../interfaces/purged-member.ts';
import type { MemberAddress } from '../interfaces/shard-replica.ts';
import { countSelected } from './count-purged.ts';
import { RateCounter } from './rate-counter.ts';
import type { RunningReplica } from './run-effects.ts';
import type { Watchers } from './watchers.ts';

export interface Watched {
  readonly watchers: Watchers;
  readonly store: ReplicaStore;
  /** null: the member cannot answer now. Without `to`, only a member that is born already can. */
  replica(to?: MemberAddress): Promise<RunningReplica | null>;
}

export abstract class WatchedMember<Env> extends RateCounter<Env> implements PurgedMemberRpc {
  protected abstract readonly watched: Watched;

  async covered(to: MemberAddress, selectors: readonly PurgeSelector[]): Promise<number | null> {
    const replica = await this.watched.replica(to);
    return replica === null ? null : countSelected(replica.state, this.watched.store, selectors);
  }

  override async fetch(request: Request): Promise<Response> {
    const to = new URL(request.url).searchParams.get('to');
    if (to === null || request.headers.get('upgrade') !== 'websocket') {
      return new Response('Only watchers of key-value pairs connect here', { status: 426 });
    }
    const replica = await this.watched.replica(JSON.parse(to));
    if (replica === null) return new Response('This member is not ready', { status: 503 });
    const response = this.watched.watchers.accept();
    if (response.status === 101) replica.hasWatchers();
    return response;
  }

  override async webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): Promise<void> {
    const replica = await this.watched.replica();
    // The watcher connects again, and finds out what has become of the member.
    if (replica === null) socket.close(1012, 'This member is not ready');
    else this.watched.watchers.ask(socket, String(message), replica.state);
  }

  override webSocketClose(socket: WebSocket): void {
    this.watched.watchers.forget(socket);
    socket.close();
  }
}
