// Recognizes server-sent events.
import { type Fields, fieldValue } from './fields.ts';

export function isEventStream(fields: Fields): boolean {
  return /^\s*text\/event-stream\s*(?:[;,]|$)/i.test(fieldValue(fields, 'content-type') ?? '');
}
