// What the types of events mean for somebody who is not watching.
import { numberOf } from '../status/find-event.ts';
import type { EventSeen } from '../status/known.ts';

export interface TroubleType {
  /** By which its beginning and its end are known as one. */
  readonly type: string;
  readonly isEnd: boolean;
  /** Until an event says that it is over; others are over when nothing more is heard of them. */
  readonly lasts: boolean;
  /** To receivers that name no types. The rest are single signs of a trouble that has a name of its own. */
  readonly isTold: boolean;
}

const ENDS = new Map([
  ['backend-healthy', 'backend-unhealthy'],
  ['backend-up-from-all', 'backend-down-from-some'],
  ['circuit-closed', 'circuit-opened'],
  ['disk-recovered', 'disk-full'],
  ['member-readmitted', 'member-lost'],
  ['shard-reborn', 'majority-lost'],
]);
const LASTING = new Set(ENDS.values());
const SINGLE_SIGNS = new Set([
  'origin-unreachable',
  'origin-protocol',
  'origin-timeout',
  'backend-ejected',
  'circuit-opened',
  'config-doubtful',
  'alert-failed',
]);
const ERRORS = new Set([
  'backend-unhealthy',
  'request-failed',
  'panic',
  'pool-overloaded',
  'majority-lost',
  'purge-given-up',
  'load-shed',
  'process-crashed',
  'process-hung',
  'disk-full',
]);

export function troubleOf(event: string): TroubleType {
  const type = ENDS.get(event) ?? event;
  return { type, isEnd: ENDS.has(event), lasts: LASTING.has(type), isTold: !SINGLE_SIGNS.has(type) };
}

/** Events of shards name their groups and members in several ways; their details do so in one. */
export function subjectOf(event: EventSeen): string {
  const { type, subject, detail } = event;
  // A spike affects all shards at once, and is worth one alert.
  if (type === 'cache-bypassed') return 'cache';
  if (type === 'load-shed') return 'load';
  if (!/^(member|majority|shard)-/.test(type) || !Object.hasOwn(detail, 'shard')) return subject;
  const shard = `shard-${numberOf(event, 'shard')}`;
  return type.startsWith('member-') ? `${shard}/${numberOf(event, 'member')}` : shard;
}

export const severityOf = (type: string): 'error' | 'warning' => (ERRORS.has(type) ? 'error' : 'warning');
