// The CLI's command `events`: the latest events, or those of one failed request.
import type { ApiEvent } from '../../core/control-plane/api/telemetry.ts';
import { definitionOf, detailOf } from '../../core/events/event.ts';
import { plain } from '../../core/support/text/plain-text.ts';
import { sleep } from '../../runtime/waiting.ts';
import { Failure } from './support/failure.ts';
import { type Cli, show } from './support/output.ts';
import { clockTime } from './support/tables.ts';
import { requestText } from './traffic.ts';

const FOLLOW_EVERY_MS = 2_000;

/** Oldest first, so that the newest stands above the prompt. With `follow` it never ends. */
export async function showEvents({ api, output }: Cli, limit: number, follow: boolean): Promise<void> {
  let last = 0;
  let heldAt = 0;
  for (;;) {
    const { events } = await api.events({ limit: last === 0 ? limit : 200 });
    const fresh = events.filter(({ id }) => id > last).sort((a, b) => a.id - b.id);
    last = fresh.at(-1)?.id ?? last;
    // Events that a full disk has kept from being stored have negative ids.
    const held = events.filter(({ id, at }) => id < 0 && at > heldAt).reverse();
    heldAt = held.at(-1)?.at ?? heldAt;
    const all = [...fresh, ...held];
    if (!follow) return show(output, { events: all }, () => all.map(lineOf).join(''));
    for (const event of all) show(output, event, lineOf);
    await sleep(FOLLOW_EVERY_MS);
  }
}

/** The rest of an event's description explains its fields. */
const summaryOf = (type: string): string => definitionOf(type).when.split(';')[0] || type;

/** An event that needs no attention has no message of its own. */
export const lineOf = ({ at, type, subject, words }: ApiEvent): string =>
  `${clockTime(at, Date.now())}  ${plain(words ?? `${subject}: ${summaryOf(type)}`)}\n`;

export async function showRequest({ api, output }: Cli, requestId: string): Promise<void> {
  const { events, request } = await api.events({ requestId });
  if (events.length === 0 && request === undefined) {
    const why = 'only recent failures are kept, and one may take some seconds to arrive';
    throw new Failure('not-found', `Cannot find request ${plain(requestId)}: ${why}`);
  }
  const nowMs = Date.now();
  const causeOf = (event: ApiEvent) =>
    `${clockTime(event.at, nowMs)}  route=${plain(event.subject)}  ${plain(`${event.detail.code}: ${detailOf(event).detail}`)}\n`;
  show(output, { events, request }, () =>
    request ? requestText(request, nowMs) : events.map(causeOf).join(''),
  );
}
