// A client that scans all entries of a namespace, as the totals of aggregates do: it walks through them step by step,
// at any replica, while others write.
import type { Chance } from '../engine/chance.ts';
import { compactJson } from '../engine/trace-step.ts';
import type { Edge } from './edge.ts';
import type { CallOptions } from './group-link.ts';
import type { History } from './history.ts';
import { NAMESPACE } from './keys.ts';

const ANY_REPLICA: CallOptions = { deadlineMs: 5_000, tryMs: 1_500, anyReplica: true };

/** Gives up if no replica replies. */
export function walkEntries(edge: Edge, history: History, chance: Chance, done: () => void): void {
  const step = (after: string | null): void => {
    const range = { namespace: NAMESPACE, prefix: '', after, limit: 1 + chance.below(5) };
    edge.call({ type: 'walk', ...range, eagerBytes: 0, bytesMax: null }, ANY_REPLICA, (outcome) => {
      if (outcome.type === 'failed' || outcome.reply.type !== 'pairs') {
        done();
        return;
      }
      const { rows, upTo, t, bookmark } = outcome.reply;
      const entries = rows.map(({ key, viewstamp, item }) => `${key} ${viewstamp.op}.${item}`);
      history.spans.push({ after, upTo, entries, op: bookmark.op, t });
      edge.world.print(
        () => `   walks from ${after} to ${upTo}: ${compactJson(entries)} at op ${bookmark.op}`,
      );
      if (upTo === null) done();
      else edge.world.scheduler.after(chance.below(300), () => step(upTo));
    });
  };
  step(null);
}
