// A section with the latest events, and a button that goes back through the whole log.
import { useRef, useState } from 'preact/hooks';
import type { ApiEvent } from '../../core/control-plane/api/telemetry.ts';
import { api } from '../api/call.ts';
import { events } from '../api/feeds.ts';
import { useFeed } from '../api/hooks.ts';
import { EVENTS_KEPT, joinEvents } from '../api/join-events.ts';
import { linesOf } from './event-lines.ts';
import { Events } from './events.tsx';
import { Failure, Section } from './section.tsx';
import { useAction } from './use-action.ts';

const SHOWN = 10;
const MORE = 50;

export interface EventLogProps {
  readonly title: string;
  readonly class?: string;
  readonly isWanted?: (event: ApiEvent) => boolean;
  /** A version whose changes the page shows elsewhere. */
  readonly knownVersion?: number | undefined;
}

export function EventLog({ title, class: more = '', isWanted = () => true, knownVersion }: EventLogProps) {
  const { value, error } = useFeed(events);
  const action = useAction();
  const [max, setMax] = useState(SHOWN);
  const [isWhole, setWhole] = useState(false);
  const [openedAt, setOpenedAt] = useState(Number.POSITIVE_INFINITY);
  // Once the user has gone back or opened an event, new events do not push out the old ones.
  const opened = useRef<readonly ApiEvent[] | null>(null);
  const all = joinEvents(opened.current, value ?? [], Number.POSITIVE_INFINITY);
  if (opened.current !== null) opened.current = all;
  const lines = linesOf(all.filter(isWanted));
  const oldest = all.at(-1)?.id ?? 0;
  const hasUnread = !isWhole && oldest > 1;
  const showOlder = async () => {
    opened.current = all;
    if (lines.length < max + MORE && hasUnread) {
      const page = await action.run(() => api.events({ limit: EVENTS_KEPT, after: String(oldest) }));
      if (page === null) return;
      opened.current = [...opened.current, ...page.events];
      setWhole(page.cursor === null);
    }
    setMax(Math.max(max, shown.length) + MORE);
  };
  const keep = (at: number) => {
    opened.current = all;
    setOpenedAt(Math.min(openedAt, at));
  };
  const shown = lines
    .filter(({ at }, index) => index < max || at >= openedAt)
    .map((line) => (line.version === knownVersion ? { ...line, version: null } : line));
  return (
    <Section title={title} class={more} error={error}>
      {value !== null && lines.length === 0 && <p class="soft">No {hasUnread && 'recent '}events.</p>}
      <Events lines={shown} onOpen={keep} />
      {(lines.length > shown.length || hasUnread) && (
        <button type="button" class="plain" disabled={action.isRunning} onClick={() => void showOlder()}>
          Show older events
        </button>
      )}
      {action.error !== null && <Failure error={action.error} />}
    </Section>
  );
}
