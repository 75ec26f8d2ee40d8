// The most requested URLs and cache tags, each with a purge button.

import { plain } from '../../../core/text/plain-text.ts';
import { cacheUse } from '../../api/feeds.ts';
import { useFeed, useNow } from '../../api/hooks.ts';
import { Section } from '../../parts/section.tsx';
import { percent } from '../../words/numbers.ts';
import { WallClock } from '../../words/times.ts';
import { type DemandRow, isTruncated, requestsText, sharedOrigin, withGaps } from './demand-text.ts';
import type { PurgePrefill } from './purge-request.ts';

const clock = new WallClock();

export interface DemandProps {
  /** null if the reader may not purge. */
  readonly onPurge: ((prefill: PurgePrefill) => void) | null;
}

export function TopUrls({ onPurge }: DemandProps) {
  const { value, error } = useFeed(cacheUse);
  const urls = value?.urls ?? [];
  const origin = sharedOrigin(urls.map(({ url }) => url));
  return (
    <Section title="Top URLs" note={<Since />} error={error}>
      {value !== null && urls.length === 0 && (
        <p class="soft">No requests to cached routes in the last 30 minutes.</p>
      )}
      <DemandTable
        head={origin === null ? 'URL' : `URL at ${plain(origin)}`}
        rows={urls.map((one) => ({
          ...one,
          name: one.url,
          short: withGaps(one.url.slice(origin?.length ?? 0)),
        }))}
        onPurge={onPurge && ((text) => onPurge({ selector: 'urls', text }))}
      />
    </Section>
  );
}

export function TopTags({ onPurge }: DemandProps) {
  const { value, error } = useFeed(cacheUse);
  const tags = value?.tags ?? [];
  return (
    <Section title="Top tags" note={<Since />} error={error}>
      {value !== null && tags.length === 0 && (
        <p class="soft">
          No tagged responses were requested. Origins set tags in the <code>Cache-Tag</code> header.
        </p>
      )}
      <DemandTable
        head="Tag"
        rows={tags.map((one) => ({ ...one, name: one.tag, short: one.tag }))}
        onPurge={onPurge && ((text) => onPurge({ selector: 'tags', text }))}
      />
    </Section>
  );
}

interface DemandTableProps {
  readonly head: string;
  readonly rows: readonly DemandRow[];
  readonly onPurge: ((name: string) => void) | null;
}

function DemandTable({ head, rows, onPurge }: DemandTableProps) {
  if (rows.length === 0) return null;
  return (
    <table>
      <thead>
        <tr>
          <th class="free">
            <span class="cut">{head}</span>
          </th>
          <th class="num">Requests</th>
          <th class="num">Hit ratio</th>
          {onPurge !== null && (
            <th>
              <span class="hide">Purge</span>
            </th>
          )}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={row.name}>
            <th scope="row" class="free">
              <span class="cut" title={plain(row.name)}>
                {plain(row.short)}
              </span>
            </th>
            <td class="num" title={row.missedMax > 0 ? `at most ${row.missedMax} more` : undefined}>
              {requestsText(row)}
            </td>
            <td class="num">{percent(row.hits / row.requests)}</td>
            {onPurge !== null && (
              <td class="num">
                {!isTruncated(row.name) && (
                  <button
                    type="button"
                    class="plain"
                    aria-label={`Purge ${plain(row.name)}`}
                    onClick={() => onPurge(row.name)}
                  >
                    Purge
                  </button>
                )}
              </td>
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Since() {
  const since = useFeed(cacheUse).value?.since ?? null;
  const nowMs = useNow();
  return <>{since === null ? '' : `since ${clock.moment(since, nowMs)}`}</>;
}
