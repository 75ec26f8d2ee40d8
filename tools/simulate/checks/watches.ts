// Checks invariant I15 (key watches): the changes that a watcher received add up to the state after the op of each
// bookmark, and without faults it is notified of an acknowledged write within ten seconds.
import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import { kvEntryKey, kvScopeOf, nameOf } from '../../../core/sharding/entry-key.ts';
import type { History } from '../clients/history.ts';
import type { ObservedChanges, Watcher } from '../clients/watcher.ts';
import { must } from '../engine/violation.ts';
import type { Model } from './model.ts';

const NOTIFIED_WITHIN_MS = 10_000;
/**
 * A clock that was set back makes TTLs longer. The limit stays below the ten minutes that a quiesced group without
 * watchers waits.
 */
const EXPIRY_NOTIFIED_WITHIN_MS = 300_000;

export class WatchCheck {
  private readonly watcher: Watcher;
  private readonly names: readonly string[];
  private readonly committed: readonly LogEntry[];
  private readonly knownEtags = new Map<string, string>();
  private next = 0;

  /** `keys`: all that clients ever write. */
  constructor(watcher: Watcher, keys: readonly string[], committed: readonly LogEntry[]) {
    this.watcher = watcher;
    this.committed = committed;
    this.names = keys
      .filter((key) => kvScopeOf(key) === watcher.scope && nameOf(key).startsWith(watcher.prefix))
      .map(nameOf);
  }

  /** Takes the state after each op in turn. */
  observeOp(op: number, model: Model): void {
    const { observed } = this.watcher;
    for (let one = observed[this.next]; one?.op === op; one = observed[this.next]) {
      this.next += 1;
      this.add(one, model);
    }
  }

  /** Call it after the last op. `healedAt`: true time from which on nothing went wrong. */
  finish(history: History, model: Model, healedAt: number): void {
    const { observed, prefix } = this.watcher;
    must(this.next === observed.length, 'I15', () => {
      const { op } = observed[this.next] as ObservedChanges;
      return `a watcher of "${prefix}" was at op ${op} after a later one, or that op was never committed`;
    });
    for (const name of this.names) {
      const actual = this.etagOf(name, model, Number.POSITIVE_INFINITY);
      must(
        this.knownEtags.get(name) === actual,
        'I15',
        () =>
          `in the end a watcher of "${prefix}" knows ${name} as ${this.knownEtags.get(name)}, but it is ${actual}`,
      );
    }
    const healed = history.ticksAt(healedAt);
    for (const { reqId, command, result, repliedAt } of history.writes) {
      if (result?.type !== 'stored' || repliedAt === null || repliedAt < healed) continue;
      if (!('key' in command) || !this.names.includes(nameOf(command.key))) continue;
      // The write's bookmark may be that of a retry, so the op is found by the time in the ETag.
      const loggedAt = Number.parseInt(result.etag.split('-')[1] ?? '', 36);
      const writtenAt = this.committed.findIndex(({ t }) => t === loggedAt) + 1;
      const notifiedAt = observed.find(({ op }) => op >= writtenAt)?.at ?? Number.POSITIVE_INFINITY;
      must(
        history.ticksAt(notifiedAt - NOTIFIED_WITHIN_MS) <= repliedAt,
        'I15',
        () => `a watcher of "${prefix}" was notified of ${reqId} too late, though all was well`,
      );
      if (command.type !== 'put' || typeof command.ttlMs !== 'number') continue;
      const expiredAt = this.expiryOf(command.key, writtenAt);
      const goneAt = observed.find(({ op }) => op >= expiredAt)?.at ?? notifiedAt;
      must(
        goneAt - notifiedAt <= command.ttlMs + EXPIRY_NOTIFIED_WITHIN_MS,
        'I15',
        () => `a watcher of "${prefix}" was notified too late that ${reqId} expired`,
      );
    }
  }

  /** The op that removed the entry written at `writtenAt` as expired; Infinity if none did. */
  private expiryOf(key: string, writtenAt: number): number {
    const removes = ({ command }: LogEntry['items'][number]): boolean =>
      command.type === 'expire' && command.address.key === key && command.viewstamp.op === writtenAt;
    return this.committed.find(({ items }) => items.some(removes))?.op ?? Infinity;
  }

  private add({ isReset, op, entries, hasBookmark }: ObservedChanges, model: Model): void {
    const t = this.committed[op - 1]?.t ?? 0;
    if (isReset) {
      // After a reset the watcher reads everything again.
      this.knownEtags.clear();
      for (const name of this.names) this.set(name, this.etagOf(name, model, t));
    }
    for (const { name, etag } of entries) this.set(name, etag ?? undefined);
    if (!hasBookmark) return;
    for (const name of this.names) {
      const known = this.knownEtags.get(name);
      const actual = this.etagOf(name, model, t);
      // An entry that has expired counts until the log removes it.
      const isRight = known === actual || (actual === undefined && known === this.etagOf(name, model, 0));
      must(
        isRight,
        'I15',
        () =>
          `at op ${op} a watcher of "${this.watcher.prefix}" knows ${name} as ${known}, but it is ${actual}`,
      );
    }
  }

  private set(name: string, etag: string | undefined): void {
    if (etag === undefined) this.knownEtags.delete(name);
    else this.knownEtags.set(name, etag);
  }

  private etagOf(name: string, model: Model, t: number): string | undefined {
    return model.live(kvEntryKey(this.watcher.scope, name), t)[0]?.etag;
  }
}
