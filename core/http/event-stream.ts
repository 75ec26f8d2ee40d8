// Recognizes server-sent events by their Content-Type. Such responses are live and may never end, so they are not
// cached unless the origin allows it, and a fetch of one ends when its readers leave.
import { type Fields, fieldValue } from './fields.ts';

export function isEventStream(fields: Fields): boolean {
  return /^\s*text\/event-stream\s*(?:[;,]|$)/i.test(fieldValue(fields, 'content-type') ?? '');
}
