// Warns about access log and alert settings that select nothing.

import { definitionOf, EVENT_TYPES, isEventType, resolves } from '../../events/event.ts';
import { isToken } from '../../http/field-syntax.ts';
import { meantBy } from '../../text/near-miss.ts';
import type { Refuse } from '../schema/refuse.ts';
import type { Config } from '../schema/schema.ts';
import { doubtFixedHeaders, doubtParameterName } from './name-doubts.ts';

export function doubtTelemetry({ accessLog, alerts }: Config, doubt: Refuse): void {
  for (const [index, name] of accessLog.query.entries())
    doubtParameterName(name, ['accessLog', 'query', index], doubt);
  for (const [index, name] of accessLog.headers.entries()) {
    if (!isToken(name)) doubt(['accessLog', 'headers', index], 'never matches: it is not a header name');
  }
  for (const [index, { url, events, minSeverity, headers }] of alerts.entries()) {
    const path = ['alerts', index];
    doubtFixedHeaders(headers, [...path, 'headers'], doubt);
    const first = alerts.findIndex((other) => other.url === url);
    if (first < index)
      doubt([...path, 'url'], `is also the URL of alerts[${first}]: alerts may arrive twice`);
    for (const [place, event] of events.entries()) {
      const problem = problemOfListed(event, events, minSeverity);
      if (problem !== null) doubt([...path, 'events', place], problem);
    }
  }
}

function problemOfListed(type: string, listed: readonly string[], minSeverity: string): string | null {
  if (type.includes('*')) return 'never matches: event types are not patterns';
  if (!isEventType(type)) {
    const meant = meantBy(type, EVENT_TYPES);
    return `never matches: unknown event type${meant === undefined ? '' : `; did you mean "${meant}"?`}`;
  }
  const resolved = resolves(type);
  if (resolved !== undefined && !listed.includes(resolved))
    return `never matches: list "${resolved}", which includes its resolution`;
  const { severity } = definitionOf(resolved ?? type);
  if (severity === 'info') return 'is never sent: its severity is `info`';
  if (minSeverity === 'error' && severity !== 'error')
    return 'is never sent: its severity is below `minSeverity`';
  return null;
}
