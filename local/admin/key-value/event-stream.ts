// Parses the server-sent events (SSE) of a key-value watch, for `roundel kv watch`.
import { createParser } from 'eventsource-parser';

export interface StreamEvent {
  /** Null for a block that has only an id, which advances the position from which a reconnect resumes. */
  readonly type: string | null;
  readonly data: Readonly<Record<string, string>>;
  readonly id: string | null;
}

/** Ends with the connection, and rejects if that is aborted. */
export async function* eventsIn({ body }: Response, onComment?: () => void): AsyncGenerator<StreamEvent> {
  const events: StreamEvent[] = [];
  const parser = createParser({
    onComment,
    onId: (id) => events.push({ type: null, data: {}, id }),
    onEvent({ event = 'message', data, id = null }) {
      // `onId` has just reported the id of this same block.
      if (id !== null) events.pop();
      events.push({ type: event, data: JSON.parse(data), id });
    },
  });
  for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    parser.feed(text);
    yield* events.splice(0);
  }
}
