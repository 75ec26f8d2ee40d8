// The Cache view's lists of the URLs and routes whose responses are not cached, with the reasons.
import { cacheUse } from '../../api/feeds.ts';
import { useFeed } from '../../api/hooks.ts';
import { NotCachedReasons } from '../../parts/not-cached.tsx';
import { RouteName } from '../../parts/route-name.tsx';
import { Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { Since } from '../../parts/since.tsx';
import { UrlLink } from '../../parts/url-link.tsx';
import { sharedOrigin } from '../../words/urls.ts';
import { notCachedUrls } from './demand-text.ts';

const URLS_SHOWN = 6;
const ROUTES_SHOWN = 3;

export function NotCachedUrls() {
  const { value, error } = useFeed(cacheUse);
  const urls = value === null ? [] : notCachedUrls(value);
  const origin = sharedOrigin(urls.map(({ url }) => url));
  const { shown, showAll } = useShown(urls, URLS_SHOWN, 'top URLs');
  return (
    <Section
      title="Why not cached, by URL"
      note={<Since at={value?.notCached?.since} />}
      error={error}
      isLoading={value === null}
    >
      {value?.notCached !== undefined && urls.length === 0 && (
        <p class="soft">No uncacheable responses on cached routes in the last 30 minutes.</p>
      )}
      <ul class="entries">
        {shown.map(({ route, url, reasons }) => (
          <li key={`${route} ${url}`}>
            <h3>
              <UrlLink url={url} origin={origin} />
              {route && urls.some((other) => other.url === url && other.route !== route) && (
                <>
                  {' '}
                  on route <RouteName route={route} />
                </>
              )}
            </h3>
            <NotCachedReasons reasons={reasons} />
          </li>
        ))}
      </ul>
      {showAll}
    </Section>
  );
}

export function NotCachedRoutes() {
  const report = useFeed(cacheUse).value?.notCached;
  const { shown, showAll } = useShown(report?.routes ?? [], ROUTES_SHOWN, 'routes');
  if (shown.length === 0) return null;
  return (
    <Section title="Why not cached, by route" note={<Since at={report?.since} />}>
      <ul class="entries">
        {shown.map(({ route, reasons }) => (
          <li key={route}>
            <h3>
              <RouteName route={route} />
            </h3>
            <NotCachedReasons reasons={reasons} />
          </li>
        ))}
      </ul>
      {showAll}
    </Section>
  );
}
