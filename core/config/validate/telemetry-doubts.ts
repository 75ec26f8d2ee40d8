// Warns about access log and alert settings that select nothing.
import { severityOf, troubleOf } from '../../alerts/troubles.ts';
import { isToken } from '../../http/field-syntax.ts';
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
      const { type, isEnd } = troubleOf(event);
      const ofEvent = [...path, 'events', place];
      if (event.includes('*')) doubt(ofEvent, 'never matches: event types are not patterns');
      else if (isEnd && !events.includes(type))
        doubt(ofEvent, `never matches: list "${type}", which includes its end`);
      else if (minSeverity === 'error' && severityOf(type) !== 'error') {
        doubt(ofEvent, 'is never sent: its severity is below `minSeverity`');
      }
    }
  }
}
