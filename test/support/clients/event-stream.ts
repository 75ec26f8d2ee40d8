// Collects the server-sent events of a stream until the test closes it.
import { eventsIn } from '../../../local/admin/key-value/event-stream.ts';

export interface StreamedEvent {
  readonly type: string;
  readonly data: unknown;
  /** The last event id that had been received when this event arrived. */
  readonly id: string;
}

export interface EventReader {
  readonly response: Response;
  readonly events: readonly StreamedEvent[];
  /** The id of the last event, or of a later block that contains only an id. */
  readonly lastId: string;
  readonly comments: number;
  readonly isOver: boolean;
  close(): void;
}

/** `data` must be JSON. */
export async function openEvents(open: (signal: AbortSignal) => Promise<Response>): Promise<EventReader> {
  const controller = new AbortController();
  const response = await open(controller.signal);
  const events: StreamedEvent[] = [];
  const reader = {
    response,
    events,
    lastId: '',
    comments: 0,
    isOver: false,
    close: () => controller.abort(),
  };
  const read = async () => {
    for await (const { type, data, id } of eventsIn(response, () => reader.comments++)) {
      reader.lastId = id ?? reader.lastId;
      if (type !== null) events.push({ type, data, id: reader.lastId });
    }
  };
  read()
    .catch(() => {})
    .finally(() => {
      reader.isOver = true;
    });
  return reader;
}
