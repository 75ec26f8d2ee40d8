// The list of events, newest first, with clock times and a heading where the day changes.
import { useNow } from '../api/hooks.ts';
import { count } from '../words/numbers.ts';
import { clock } from '../words/times.ts';
import { VersionChanges } from './changes.tsx';
import type { Line } from './event-lines.ts';
import { Sign } from './sign.tsx';

interface EventsProps {
  readonly lines: readonly Line[];
  /** The user has opened the details of the line with this time. */
  readonly onOpen: (at: number) => void;
}

export function Events({ lines, onOpen }: EventsProps) {
  const nowMs = useNow();
  let day = 'Today';
  return (
    <ol class="events">
      {lines.flatMap(({ id, at, text, isTrouble, times, since, backends, version }) => {
        const its = clock.day(at, nowMs);
        const isNew = its !== day;
        day = its;
        const line = (
          <li key={id}>
            <time dateTime={new Date(at).toISOString()}>{clock.time(at)}</time>
            {isTrouble ? <Sign name="warn" word="Problem" /> : <span />}
            <div>
              {text}
              {backends.size > 1 && <b> (and {count(backends.size - 1, 'other backend')})</b>}
              {times > 1 && backends.size <= 1 && (
                <span class="soft">
                  {' '}
                  ({times} times since {clock.moment(since, nowMs)})
                </span>
              )}
              {version !== null && <VersionChanges version={version} max={2} onOpen={() => onOpen(at)} />}
            </div>
          </li>
        );
        if (!isNew) return [line];
        return [
          <li class="day" key={its}>
            {its}
          </li>,
          line,
        ];
      })}
    </ol>
  );
}
