// Reports the edge's own faults: a full disk, a lost process, a failed reload, shed load and cache bypass.
import type { Commands } from './commands.ts';
import { wordsOf } from './event-words.ts';
import type { Incident, Known, Problem } from './known.ts';
import { counted, listed, plain } from './plain-text.ts';
import { sentence } from './sentences.ts';

/** These cause other problems, so they are listed first. */
export function judgeHost({ incidents }: Known): Problem[] {
  return incidents.flatMap((incident) => {
    const advice = adviceOn(incident);
    if (advice === null) return [];
    const { event, since, count } = incident;
    const what = `${sentence(wordsOf(event) ?? event.type)}${count > 1 ? ` (${count} times)` : ''}`;
    return { ...advice, since, what, event: event.id > 0 ? event.id : null };
  });
}

function adviceOn({
  event: { type, subject },
}: Incident): Pick<Problem, 'severity' | 'subject' | 'todo'> | null {
  switch (type) {
    case 'disk-full': {
      const effect =
        subject === 'access-log'
          ? 'access log lines are dropped'
          : 'caching, key-value calls, purges and health checks may fail';
      const todo = `Free space on that disk. Until then ${effect}. No restart is needed`;
      return { severity: 'error', subject: 'disk', todo };
    }
    case 'process-crashed':
    case 'process-hung': {
      const todo =
        'It is restarted automatically; its connections were lost. If this repeats, read the log of the service, ' +
        'and check the memory and CPU of the machine';
      return { severity: 'warning', subject, todo };
    }
    case 'reload-failed':
      return { severity: 'warning', subject: 'config', todo: 'Correct the file and send SIGUSR2 again' };
    default:
      return null;
  }
}

const OVERLOAD = [
  {
    type: 'load-shed',
    severity: 'error',
    subject: 'load',
    effect: 'got 503 from load shedding',
    cause: 'overloaded',
    advice: 'Add CPU or shards, raise `l1.bytesMax`, or set a `rateLimit` on the busiest route',
  },
  {
    type: 'cache-bypassed',
    severity: 'warning',
    subject: 'cache',
    effect: 'bypassed the cache',
    cause: 'unavailable',
    advice: 'Watch the load on your origins. Caching resumes when the shards answer',
  },
] as const;

/** One problem for all shards, since they usually suffer together. */
export function judgeOverload({ incidents }: Known, commands: Commands): Problem[] {
  return OVERLOAD.flatMap(({ type, severity, subject, effect, cause, advice }) => {
    const own = incidents.filter(({ event }) => event.type === type);
    if (own.length === 0) return [];
    const requests = own.reduce((sum, { count }) => sum + count, 0);
    const shards = listed(own.map(({ event }) => plain(event.subject)).sort());
    return {
      severity,
      subject,
      since: Math.min(...own.map(({ since }) => since)),
      what: `${counted(requests, 'request')} ${effect}, because ${shards} ${own.length === 1 ? 'was' : 'were'} ${cause}`,
      todo: `${advice}. See the shards: ${commands.get('shards')}`,
      event: Math.max(...own.map(({ event }) => event.id)),
    };
  });
}
