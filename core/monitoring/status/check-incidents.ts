// The status checks for Roundel's own faults (incidents): a full disk, a lost process, a failed reload, shed load,
// cache bypass and evictions.
import { CATALOGUE, DETAIL_DEFAULTS } from '../../events/catalogue.ts';
import { definitionOf, detailOf, EVENT_TYPES, messageOf } from '../../events/event.ts';
import { evictedByNamespace } from '../../events/evictions.ts';
import { counted, listed, plain } from '../../support/text/plain-text.ts';
import { sentence } from '../../support/text/sentences.ts';
import type { Commands } from './commands.ts';
import type { Problem, StatusInputs } from './status-inputs.ts';

/**
 * Reports faults of the host, such as a full disk or a crashed process. These cause other problems, so they are listed
 * first.
 */
export function checkHost({ incidents }: StatusInputs): Problem[] {
  return incidents.flatMap(({ event, since, count }) => {
    const { severity, incident } = definitionOf(event.type);
    if (severity === 'info' || incident === undefined || incident.requests || incident.isOfKeys) return [];
    return {
      kind: event.type,
      severity: incident.severity ?? severity,
      subject: incident.subject ?? event.subject,
      todo: incident.todo(event.subject, detailOf(event)),
      since,
      what: `${sentence(messageOf(event) ?? event.type)}${count > 1 ? ` (${count} times)` : ''}`,
      event: event.id > 0 ? event.id : null,
    };
  });
}

/** A self-hosted server's supervisor says why it cannot refuse connections. */
export function checkAdmission({ env = {} }: StatusInputs): Problem[] {
  if (!('ROUNDEL_NO_ADMISSION' in env)) return [];
  const problem: Problem = {
    severity: 'warning',
    subject: 'connections',
    since: null,
    what: `Overload protection is off, because ${plain(String(env.ROUNDEL_NO_ADMISSION))}`,
    todo: 'Too many connections can crash this server. Limit them in the proxy in front, as the example Caddyfile does',
    event: null,
  };
  return [problem];
}

export function checkEvictions({ incidents }: StatusInputs): Problem[] {
  const matching = incidents.filter(({ event }) => event.type === 'keys-evicted');
  if (matching.length === 0) return [];
  const { severity, incident } = CATALOGUE['keys-evicted'];
  const keys = matching.reduce((sum, { count }) => sum + count, 0);
  const shards = listed(matching.map(({ event }) => plain(event.subject)).sort());
  const namespaces = new Set(
    matching.flatMap(({ event }) => evictedByNamespace(event).map(([name]) => name)),
  );
  const problem = {
    kind: 'keys-evicted',
    severity,
    subject: incident.subject,
    since: Math.min(...matching.map(({ since }) => since)),
    what: `${counted(keys, 'key')} evicted because ${shards} ran out of space, most recently in ${listed([...namespaces])}`,
    todo: incident.todo(),
    event: Math.max(...matching.map(({ event }) => event.id)),
  };
  return [problem];
}

export function checkOverload({ incidents }: StatusInputs, commands: Commands): Problem[] {
  return EVENT_TYPES.flatMap((type) => {
    const { severity, incident } = definitionOf(type);
    const matching = incidents.filter(({ event }) => event.type === type);
    if (severity === 'info' || !incident?.requests || matching.length === 0) return [];
    const { subject = type, requests, todo } = incident;
    const affected = matching.reduce((sum, { count }) => sum + count, 0);
    const causes = matching.map(({ event }) => event.subject).sort();
    const advice = new Set(causes.map((cause) => todo(cause, DETAIL_DEFAULTS)));
    if (causes.some((cause) => cause.startsWith('shard-')))
      advice.add(`Check the shards: ${commands.get('shards')}`);
    return {
      kind: type,
      severity,
      subject,
      since: Math.min(...matching.map(({ since }) => since)),
      what: `${counted(affected, 'request')} ${requests.effect}, because ${listed(causes.map((cause) => plain(cause)))} ${matching.length === 1 ? 'was' : 'were'} ${requests.cause}`,
      todo: [...advice].join('. '),
      event: Math.max(...matching.map(({ event }) => event.id)),
    };
  });
}
