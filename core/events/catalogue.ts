// Every event that Roundel records. The `EventType` union, alerts, the status, the terminal's lines and the table in
// docs/api.md derive from this table. After a change, run `npm run docs`.
import { plain } from '../text/plain-text.ts';
import {
  backendEjected,
  backendFails,
  backendUnhealthy,
  backupFailed,
  backupOverdue,
  lasting,
  majorityLost,
  memberLost,
  poolFellBack,
  poolInPanic,
} from '../text/sentences.ts';

const NO_REASON = 'no reason given';

/** The fields of `detail` that messages read, with what stands in if a stored event lacks one or has another type. */
export const DETAIL_DEFAULTS = {
  before: '',
  by: NO_REASON,
  cause: NO_REASON,
  clientIp: NO_REASON,
  detail: NO_REASON,
  kind: '',
  message: NO_REASON,
  path: '',
  peer: NO_REASON,
  problem: NO_REASON,
  reason: NO_REASON,
  to: NO_REASON,
  count: 0,
  dueAt: 0,
  eligible: 0,
  healthy: 0,
  member: 0,
  shard: 0,
  until: 0,
  version: 0,
  isForRestore: false,
  isKept: false,
  isGivenUp: false,
};

export type DetailField = keyof typeof DETAIL_DEFAULTS;

/** What a message reads. The compiler requires these fields in `detail` wherever the event is recorded. */
export type With<Field extends DetailField = never> = Pick<typeof DETAIL_DEFAULTS, Field> & {
  readonly at: number;
  readonly subject: string;
};

export interface EventDefinition<Type extends string = string> {
  /** `info` is no problem, and never an alert. */
  readonly severity: 'info' | 'warning' | 'error';
  /** For the manual. */
  readonly when: string;
  /** Starts in lower case, to follow a time. Missing or null if the operator need not know. */
  readonly message?: (event: With<DetailField>) => string | null;
  /** Without it, the problem is over when the event has not repeated for a minute. */
  readonly resolvedBy?: Type;
  /** In its place, for a problem that is no incident: any of these ends its alert, and they may end others too. */
  readonly endedBy?: readonly Type[];
  /** Sent only to webhooks that list it. */
  readonly isOptIn?: true;
  /** Not shown on the terminal while its backend is known to be unhealthy. */
  readonly isSymptom?: true;
  /** Recorded again and again while the cause lasts; the terminal shows the first of each subject, or of the type. */
  readonly repeats?: 'by-subject' | 'by-type';
  /** Only the process supervisor can observe it, and reports it with `POST events`. */
  readonly isFromHost?: true;
  /** A fault of Roundel itself, which the status reports. */
  readonly incident?: IncidentDefinition;
}

export interface IncidentDefinition {
  /** Default: the event's. */
  readonly subject?: string;
  readonly severity?: 'warning';
  readonly todo: (subject: string) => string;
  /** The event counts requests. All its shards make one problem and one alert, since they usually suffer together. */
  readonly requests?: { readonly effect: string; readonly cause: string };
}

const ATTEMPT_FAILED = {
  severity: 'warning',
  message: ({ subject, detail }: With<'detail'>) => backendFails(subject, detail),
  isOptIn: true,
  isSymptom: true,
  repeats: 'by-subject',
} as const;

const PROCESS_LOST = {
  severity: 'warning',
  todo: () =>
    'It is restarted automatically; its connections were lost. If this repeats, read the log of the service, ' +
    'and check the memory and CPU of the machine',
} as const;

type OfMember = With<'shard' | 'member'>;
const ofMember = ({ shard, member }: OfMember, what: string) => `shard ${shard}: member ${member} ${what}`;
const diskOf = ({ subject, path }: With<'path'>) => `the disk that holds ${plain(path || subject)}`;

export const CATALOGUE = {
  'config-changed': {
    severity: 'info',
    when: 'a new version of the configuration is in use',
    message: ({ version, by }: With<'version' | 'by'>) =>
      `configuration ${version} is in use, sent by ${plain(by)}`,
  },
  'config-doubtful': {
    severity: 'warning',
    when: 'a new version has a warning',
    message: ({ subject, message }: With<'message'>) =>
      `the configuration may not do what it says: ${plain(subject)}: ${plain(message)}`,
    isOptIn: true,
  },
  'setting-ignored': {
    severity: 'warning',
    when: 'a variable has an invalid value',
    message: ({ subject, problem }: With<'problem'>) =>
      `the setting ${plain(subject)} is ignored: ${plain(problem)}`,
  },

  'backend-unhealthy': {
    severity: 'error',
    when: 'active health checks found the backend down',
    message: ({ subject, reason }: With<'reason'>) => backendUnhealthy(subject, reason),
    resolvedBy: 'backend-healthy',
  },
  'backend-healthy': {
    severity: 'info',
    when: 'active health checks found the backend up',
    // A backend that was just added is expected to work.
    message: ({ subject, before, reason }: With<'before' | 'reason'>) =>
      before === 'unknown' ? null : `backend ${plain(subject)} is healthy again: ${plain(reason)}`,
  },
  'backend-down-from-some': {
    severity: 'warning',
    when: 'only some vantages find the backend down',
    message: ({ subject, reason }: With<'reason'>) =>
      `backend ${plain(subject)} cannot be reached from everywhere: ${plain(reason)}`,
    resolvedBy: 'backend-up-from-all',
  },
  'backend-up-from-all': {
    severity: 'info',
    when: 'all vantages find the backend up again',
    message: ({ subject }: With) => `backend ${plain(subject)} can be reached from everywhere again`,
  },
  'origin-unreachable': { ...ATTEMPT_FAILED, when: 'an attempt got no connection, or lost it' },
  'origin-protocol': { ...ATTEMPT_FAILED, when: 'an attempt got a response that is not valid HTTP' },
  'origin-timeout': { ...ATTEMPT_FAILED, when: 'an attempt timed out' },
  'request-failed': {
    severity: 'error',
    when: 'clients got an error of the edge; `detail` has the cause and the request ids',
    message: ({ subject, detail }: With<'detail'>) =>
      `clients of route ${plain(subject)} get errors: ${plain(detail)}`,
    repeats: 'by-subject',
  },
  'backend-ejected': {
    severity: 'warning',
    when: "an edge's outlier detection took the backend out",
    message: ({ subject, cause }: With<'cause'>) => backendEjected(subject, cause),
    isOptIn: true,
    isSymptom: true,
    repeats: 'by-subject',
  },
  'circuit-opened': {
    severity: 'warning',
    when: "an edge's circuit breaker took the backend out",
    message: ({ subject, at, until }: With<'until'>) =>
      `backend ${plain(subject)} gets no requests for ${lasting(until - at)}: too many failed`,
    resolvedBy: 'circuit-closed',
    isOptIn: true,
    isSymptom: true,
    repeats: 'by-subject',
  },
  'circuit-half-open': { severity: 'info', when: 'the circuit breaker lets trial requests through' },
  'circuit-closed': {
    severity: 'info',
    when: 'the trial requests succeeded',
    message: ({ subject }: With) => `backend ${plain(subject)} gets requests again`,
  },

  panic: {
    severity: 'error',
    when: 'so few backends are healthy that unhealthy ones are tried too',
    message: ({ subject, healthy, eligible }: With<'healthy' | 'eligible'>) =>
      poolInPanic(subject, healthy, eligible),
    repeats: 'by-subject',
  },
  'pool-fell-back': {
    severity: 'warning',
    when: 'a fallback pool takes the requests',
    message: ({ subject, to }: With<'to'>) => poolFellBack(subject, to),
    repeats: 'by-subject',
  },
  'pool-overloaded': {
    severity: 'error',
    when: 'the pool is full and refuses requests',
    message: ({ subject, reason }: With<'reason'>) =>
      `pool ${plain(subject)} is full and refuses requests: ${plain(reason)}`,
    repeats: 'by-subject',
  },
  'backend-takes-everything': {
    severity: 'warning',
    when: 'it refuses nothing while others of its pool [refuse](failures.md#backends-that-refuse-when-they-are-busy)',
    message: ({ subject, reason }: With<'reason'>) =>
      `backend ${plain(subject)} may get too much: ${plain(reason)}`,
    repeats: 'by-subject',
  },
  'rate-limit-unchecked': {
    severity: 'warning',
    when: 'each edge counts a global rate limit by itself, because its counter does not answer',
    message: ({ subject }: With) =>
      `each edge counts the requests of route ${plain(subject)} by itself: the object that counts them for all does not answer`,
    repeats: 'by-subject',
  },
  'client-address-ignored': {
    severity: 'warning',
    when: 'a `CF-Connecting-IP` header was [ignored](http.md#the-clients-address); the subject is the route',
    message: ({ subject, peer, clientIp }: With<'peer' | 'clientIp'>) =>
      `route ${plain(subject)} ignored CF-Connecting-IP from ${plain(peer)} and took ${plain(clientIp)} as the client: if that is your proxy, add it to request.trustedProxies`,
    repeats: 'by-subject',
  },
  'affinity-off': {
    severity: 'warning',
    when: 'the secret for sticky sessions is missing',
    message: ({ subject, reason }: With<'reason'>) =>
      `pool ${plain(subject)} does not keep clients with their backends: ${plain(reason)}`,
    repeats: 'by-subject',
  },
  'mirror-skipped': { severity: 'info', when: 'a request was not mirrored' },
  'answered-by-platform-cache': {
    severity: 'info',
    when: "Cloudflare's cache answered instead of the backend; `detail` names the cache rule that helps",
  },

  purged: { severity: 'info', when: 'a purge is complete' },
  'purge-given-up': {
    severity: 'error',
    when: 'not all shards confirmed a purge within a day',
    message: ({ subject }: With) =>
      `purge ${plain(subject)} was given up: not all shards confirmed it in a day`,
  },
  'invalidation-not-confirmed': {
    severity: 'warning',
    when: 'a shard did not confirm an invalidation in time',
    message: ({ subject }: With) =>
      `the cache may show an old response of ${plain(subject)}: a shard did not confirm a change in time`,
    repeats: 'by-type',
  },

  'member-lost': {
    severity: 'warning',
    when: 'a replica [lost its storage](disaster-recovery.md#lost-storage)',
    message: ({ shard }: OfMember) => memberLost(shard),
    resolvedBy: 'member-readmitted',
  },
  'member-readmitted': {
    severity: 'info',
    when: 'the replica has its data again',
    message: (event: OfMember) => ofMember(event, 'has its data again'),
  },
  'member-rolled-back': {
    severity: 'warning',
    when: "a replica's storage was rolled back",
    message: (event: OfMember) => ofMember(event, 'had old data, and is copying it again from the others'),
  },
  'transaction-in-doubt': {
    severity: 'error',
    when: 'a shard dropped its part of a transaction (`detail.keys`), because the shard that decided it was reborn',
    message: (event: With<'shard' | 'count'>) =>
      `Shard ${event.shard} dropped ${event.count} writes of transactions whose outcome was lost: their other writes may have taken effect`,
  },
  'member-failed': {
    severity: 'error',
    when: 'a replica could not apply or store a write (`detail.cause`), and restarts',
    message: (event: With<'shard' | 'member' | 'cause'>) =>
      ofMember(event, `failed, and starts again: ${plain(event.cause)}`),
    repeats: 'by-subject',
  },
  'member-declared-lost': {
    severity: 'warning',
    when: "an operator declared a replica's storage lost",
    message: (event: OfMember) => ofMember(event, 'was declared lost by an operator'),
  },
  'state-differs': {
    severity: 'warning',
    when: "a replica's data differed from the majority's; it copies the data again",
    message: (event: OfMember) =>
      ofMember(event, 'had data that differs from the majority, and is copying it again'),
  },
  'majority-lost': {
    severity: 'error',
    when: "a majority of a shard's replicas lost their storage",
    message: ({ shard }: With<'shard'>) =>
      majorityLost(shard, 'a majority of its members lost their storage'),
    resolvedBy: 'shard-reborn',
  },
  'shard-reborn': {
    severity: 'info',
    when: "a shard got a `rebirth`, empty or with a survivor's pairs (`isKept`), or an empty one was prepared for a restore (`isForRestore`)",
    message: ({ shard, isForRestore, isKept }: With<'shard' | 'isForRestore' | 'isKept'>) =>
      isForRestore
        ? `shard ${shard} had no pairs, and is prepared for a restore`
        : `shard ${shard} starts again, ${isKept ? "with the survivor's pairs" : 'empty'}`,
  },
  'shards-changing': {
    severity: 'info',
    when: 'a [job](resharding.md) that replaces shards has begun; `detail.kind` tells which',
    message: ({ kind, to }: With<'kind' | 'to'>) => {
      if (kind === 'restore') return 'a restore has begun that will replace all key-value data';
      if (kind === 'rebirth') return "a shard is getting new members, with the survivor's pairs";
      return `the shards are being replaced by ${plain(to)}`;
    },
  },
  'shards-changed': {
    severity: 'info',
    when: 'that job is done',
    message: ({ kind, to }: With<'kind' | 'to'>) => {
      if (kind === 'restore') return 'a restore has replaced all key-value data';
      return kind === 'rebirth' ? 'the rebirth is complete' : `the shards are replaced: ${plain(to)}`;
    },
  },
  'shards-change-cancelled': {
    severity: 'info',
    when: 'that job was cancelled',
    message: ({ kind }: With<'kind'>) =>
      `the ${kind === 'restore' ? 'restore' : 'change of the shards'} is cancelled`,
  },
  'directory-recovered': {
    severity: 'warning',
    when: "the Directory's storage was lost or rolled back, and it [recovered](disaster-recovery.md#the-directory)",
    message: ({ cause, version }: With<'cause' | 'version'>) =>
      `the Directory's storage was ${cause === 'lost' ? 'lost' : 'rolled back'}: it recovered the shard map and configuration ${version}`,
  },
  'calls-too-deep': { severity: 'info', when: 'a chain of calls between objects grew too long' },
  'load-shed': {
    severity: 'error',
    when: '`detail.count` requests got 503 because a shard was [overloaded](status.md)',
    message: ({ subject }: With<'count'>) =>
      `requests were shed with 503, because ${plain(subject)} was overloaded`,
    repeats: 'by-type',
    incident: {
      subject: 'load',
      requests: { effect: 'got 503 from load shedding', cause: 'overloaded' },
      todo: () => 'Add CPU or shards, raise `l1.bytesMax`, or set a `rateLimit` on the busiest route',
    },
  },
  'cache-bypassed': {
    severity: 'warning',
    when: '`detail.count` requests bypassed an [unavailable](status.md) shard, or found no `memory`',
    message: ({ subject }: With<'count'>) =>
      `requests bypassed the cache, because ${plain(subject)} was unavailable`,
    repeats: 'by-type',
    incident: {
      subject: 'cache',
      requests: { effect: 'bypassed the cache', cause: 'unavailable' },
      todo: () =>
        'Watch the load on your origins. Caching resumes when the shards answer and the memory budget has room',
    },
  },

  'backup-completed': {
    severity: 'info',
    when: 'a [scheduled backup](backup.md#scheduled-backups) is complete',
    message: ({ path }: With<'path'>) => `the backup ${plain(path)} is complete`,
  },
  'backup-failed': {
    severity: 'warning',
    when: 'a scheduled backup failed, or has no destination; it is tried again',
    message: ({ reason }: With<'reason'>) => backupFailed(reason),
    endedBy: ['backup-completed', 'backup-stopped'],
    repeats: 'by-type',
  },
  'backup-overdue': {
    severity: 'error',
    when: 'a scheduled backup is not complete an hour after it was due',
    message: ({ at, dueAt }: With<'dueAt'>) => backupOverdue(at - dueAt),
    endedBy: ['backup-completed', 'backup-stopped'],
  },
  'backup-stopped': { severity: 'info', when: '`backup` was removed from the configuration' },

  'process-crashed': {
    severity: 'error',
    when: 'a process exited',
    message: ({ subject, reason }: With<'reason'>) => `${plain(subject)} crashed: ${plain(reason)}`,
    isFromHost: true,
    incident: PROCESS_LOST,
  },
  'process-hung': {
    severity: 'error',
    when: 'a process stopped responding and was killed',
    message: ({ subject, reason }: With<'reason'>) =>
      `${plain(subject)} hung and was killed: ${plain(reason)}`,
    isFromHost: true,
    incident: PROCESS_LOST,
  },
  'disk-full': {
    severity: 'error',
    when: 'the [disk](status.md#full-disk) of the `state` or the `access-log` is full',
    message: (event: With<'path'>) => `${diskOf(event)} is full`,
    resolvedBy: 'disk-recovered',
    isFromHost: true,
    incident: {
      subject: 'disk',
      todo: (subject: string) => {
        const effect =
          subject === 'access-log'
            ? 'access log lines are dropped'
            : 'caching, key-value calls, purges and health checks may fail';
        return `Free space on that disk. Until then ${effect}. No restart is needed`;
      },
    },
  },
  'disk-recovered': {
    severity: 'info',
    when: 'the disk has free space again',
    message: (event: With<'path'>) => `${diskOf(event)} has free space again`,
    isFromHost: true,
  },
  'file-replaced': {
    severity: 'warning',
    when: 'a [damaged database file](disaster-recovery.md#damaged-files) was set aside, and its object is rebuilt',
    message: ({ subject, reason, path }: With<'reason' | 'path'>) =>
      `the file of ${plain(subject)} was damaged and is replaced: ${plain(reason)} (${plain(path)})`,
    isFromHost: true,
    incident: {
      subject: 'files',
      todo: () =>
        'Check the disk. Once the status shows no other problem, you may delete `damaged` in the state folder',
    },
  },
  'file-damaged': {
    severity: 'error',
    when: 'a [damaged database file](disaster-recovery.md#damaged-files) stays in use, since too few intact copies are left',
    message: ({ subject, reason, path }: With<'reason' | 'path'>) =>
      `the file of ${plain(subject)} is damaged and stays in use, since too few intact copies are left to rebuild it: ${plain(reason)} (${plain(path)})`,
    repeats: 'by-subject',
    isFromHost: true,
    incident: {
      subject: 'files',
      todo: () =>
        'Wait if another member is being readmitted. Otherwise restore a backup, or save what `roundel export FILE --consistency any` ' +
        'still finds and give the shard a rebirth with `force`',
    },
  },
  'reload-failed': {
    severity: 'warning',
    when: 'the configuration file was refused',
    message: ({ subject, path, reason }: With<'path' | 'reason'>) =>
      `reloading ${plain(path || subject)} failed, so the configuration is unchanged: ${plain(reason)}`,
    resolvedBy: 'reload-succeeded',
    isFromHost: true,
    incident: { subject: 'config', todo: () => 'Correct the file and send SIGUSR2 again' },
  },
  'reload-succeeded': {
    severity: 'info',
    when: 'a reload or a start succeeded after a failed reload',
    isFromHost: true,
  },

  'alert-failed': {
    severity: 'warning',
    when: 'a [webhook](monitoring.md#alerts) refused an alert or did not answer',
    message: ({ subject, reason, isGivenUp }: With<'reason' | 'isGivenUp'>) =>
      `an alert to ${plain(subject)} ${isGivenUp ? 'was given up after' : 'failed, and is tried again for'} an hour: ${plain(reason)}`,
    isOptIn: true,
  },
  'events-dropped': { severity: 'info', when: 'an edge had more events than it could keep' },
} as const satisfies Record<string, EventDefinition>;
