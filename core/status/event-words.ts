// Describes events for the operator. Null if there is nothing to know or do.
import { numberOf, textOf } from './find-event.ts';
import type { EventSeen } from './known.ts';
import { plain } from './plain-text.ts';
import {
  backendEjected,
  backendFails,
  backendUnhealthy,
  lasting,
  majorityLost,
  memberLost,
  poolFellBack,
  poolInPanic,
} from './sentences.ts';

type Words = (event: EventSeen) => string | null;

const failed: Words = (event) => backendFails(event.subject, textOf(event, 'detail'));
const ofMember = (event: EventSeen, what: string) =>
  `shard ${numberOf(event, 'shard')}: member ${numberOf(event, 'member')} ${what}`;
const diskOf = ({ subject, detail }: EventSeen) =>
  `the disk that holds ${plain(typeof detail.path === 'string' ? detail.path : subject)}`;

const WORDS = new Map<string, Words>(
  Object.entries({
    'backend-unhealthy': (event) => backendUnhealthy(event.subject, textOf(event, 'reason')),
    // A backend that was just added is expected to work.
    'backend-healthy': (event) =>
      event.detail.before === 'unknown'
        ? null
        : `backend ${plain(event.subject)} is healthy again: ${plain(textOf(event, 'reason'))}`,
    'backend-down-from-some': (event) =>
      `backend ${plain(event.subject)} cannot be reached from everywhere: ${plain(textOf(event, 'reason'))}`,
    'backend-up-from-all': ({ subject }) => `backend ${plain(subject)} can be reached from everywhere again`,
    'origin-unreachable': failed,
    'origin-protocol': failed,
    'origin-timeout': failed,
    'request-failed': (event) =>
      `clients of route ${plain(event.subject)} get errors: ${plain(textOf(event, 'detail'))}`,
    'backend-ejected': (event) => backendEjected(event.subject, textOf(event, 'cause')),
    'circuit-opened': (event) =>
      `backend ${plain(event.subject)} gets no requests for ${lasting(numberOf(event, 'until') - event.at)}: too many failed`,
    'circuit-closed': ({ subject }) => `backend ${plain(subject)} gets requests again`,
    panic: (event) => poolInPanic(event.subject, numberOf(event, 'healthy'), numberOf(event, 'eligible')),
    'pool-fell-back': (event) => poolFellBack(event.subject, textOf(event, 'to')),
    'pool-overloaded': (event) =>
      `pool ${plain(event.subject)} is full and refuses requests: ${plain(textOf(event, 'reason'))}`,
    'backend-takes-everything': (event) =>
      `backend ${plain(event.subject)} may get too much: ${plain(textOf(event, 'reason'))}`,
    'rate-limit-unchecked': ({ subject }) =>
      `each edge counts the requests of route ${plain(subject)} by itself: the shard that counts them for all does not answer`,
    'client-address-ignored': (event) =>
      `route ${plain(event.subject)} ignored CF-Connecting-IP from ${plain(textOf(event, 'peer'))} and took ${plain(textOf(event, 'clientIp'))} as the client: if that is your proxy, add it to request.trustedProxies`,
    'affinity-off': (event) =>
      `pool ${plain(event.subject)} does not keep clients with their backends: ${plain(textOf(event, 'reason'))}`,
    'config-changed': (event) =>
      `configuration ${numberOf(event, 'version')} is in use, sent by ${plain(textOf(event, 'by'))}`,
    'config-doubtful': (event) =>
      `the configuration may not do what it says: ${plain(event.subject)}: ${plain(textOf(event, 'message'))}`,
    'setting-ignored': (event) =>
      `the setting ${plain(event.subject)} is ignored: ${plain(textOf(event, 'problem'))}`,
    'purge-given-up': ({ subject }) =>
      `purge ${plain(subject)} was given up: not all shards confirmed it in a day`,
    'invalidation-not-confirmed': ({ subject }) =>
      `the cache may show an old response of ${plain(subject)}: a shard did not confirm a change in time`,
    'member-lost': (event) => memberLost(numberOf(event, 'shard')),
    'member-readmitted': (event) => ofMember(event, 'has its data again'),
    'member-rolled-back': (event) => ofMember(event, 'had old data, and is copying it again from the others'),
    'member-declared-lost': (event) => ofMember(event, 'was declared lost by an operator'),
    'state-differs': (event) =>
      ofMember(event, 'had data that differs from the majority, and is copying it again'),
    'majority-lost': (event) =>
      majorityLost(numberOf(event, 'shard'), 'a majority of its members lost their storage'),
    'shard-reborn': (event) => `shard ${numberOf(event, 'shard')} starts again, empty`,
    'cache-bypassed': ({ subject }) =>
      `requests bypassed the cache, because ${plain(subject)} was unavailable`,
    'load-shed': ({ subject }) => `requests were shed with 503, because ${plain(subject)} was overloaded`,
    'process-crashed': (event) => `${plain(event.subject)} crashed: ${plain(textOf(event, 'reason'))}`,
    'process-hung': (event) =>
      `${plain(event.subject)} hung and was killed: ${plain(textOf(event, 'reason'))}`,
    'disk-full': (event) => `${diskOf(event)} is full`,
    'disk-recovered': (event) => `${diskOf(event)} has free space again`,
    'reload-failed': (event) =>
      `reloading ${plain(event.subject)} failed, so the configuration is unchanged: ${plain(textOf(event, 'reason'))}`,
    'alert-failed': (event) =>
      event.detail.isGivenUp === true
        ? `an alert to ${plain(event.subject)} was given up after an hour: ${plain(textOf(event, 'reason'))}`
        : `an alert to ${plain(event.subject)} failed, and is tried again for an hour: ${plain(textOf(event, 'reason'))}`,
  } satisfies Record<string, Words>),
);

/** Starts in lower case, to follow a time. Null for types without a description. */
export function wordsOf(event: EventSeen): string | null {
  return WORDS.get(event.type)?.(event) ?? null;
}

const GOOD = new Set([
  'backend-healthy',
  'backend-up-from-all',
  'circuit-closed',
  'config-changed',
  'disk-recovered',
  'member-readmitted',
  'shard-reborn',
]);

/** Of an event that has words. */
export const isTrouble = (type: string): boolean => !GOOD.has(type);
