// Reads an event stream as the edge writes it: each field of an event at most once, and JSON as data.

export interface StreamEvent {
  /** null: only the id is new. */
  readonly type: string | null;
  readonly data: Readonly<Record<string, string>>;
  readonly id: string | null;
}

/** Ends with the connection, and rejects if that breaks off. */
export async function* eventsIn({ body }: Response): AsyncGenerator<StreamEvent> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const bytes of body ?? []) {
    const blocks = (rest + decoder.decode(bytes, { stream: true })).split('\n\n');
    rest = blocks.pop() ?? '';
    yield* blocks.map(eventOf);
  }
}

function eventOf(block: string): StreamEvent {
  const field = (name: string) => new RegExp(`^${name}: ?(.*)$`, 'm').exec(block)?.[1] ?? null;
  const data = field('data');
  return { type: data === null ? null : field('event'), data: data ? JSON.parse(data) : {}, id: field('id') };
}
