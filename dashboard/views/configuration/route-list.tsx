// The Configuration view's list of the routes, in the order in which they are tried.
import { useEffect, useState } from 'preact/hooks';
import type { ApiError } from '../../../worker/api/client.ts';
import { api } from '../../api/call.ts';
import { RouteName } from '../../parts/route-name.tsx';
import { Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { useRetry } from '../../parts/use-retry.ts';
import { type Route, routeSummaries } from './route-summaries.ts';

const SHOWN = 8;

export function RouteList({ version }: { readonly version: number }) {
  const [routes, setRoutes] = useState<readonly Route[] | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const [tries, setTries] = useState(0);
  useEffect(() => {
    let isWanted = true;
    setError(null);
    // Merging `routeDefaults` here would need the whole schema in the page.
    api
      .json<{ config: { routes?: Route[] } }>(`/v1/config/versions/${version}`, { query: { effective: 1 } })
      .then(({ config }) => isWanted && setRoutes(config.routes ?? []), setError);
    return () => {
      isWanted = false;
    };
  }, [version, tries]);
  useRetry(error, () => setTries(tries + 1));
  const { shown, showAll } = useShown(routeSummaries(routes ?? []), SHOWN, 'routes');
  if (routes?.length === 0) return null;
  return (
    <Section
      title="Routes"
      note="the first that matches a request takes it"
      class="routes"
      error={error}
      isLoading={routes === null}
    >
      <ol class="entries" aria-label="Routes">
        {shown.map(({ id, matches, does }, index) => (
          <li key={id}>
            <h3>
              <span class="soft">{index + 1}</span> <RouteName route={id} />
            </h3>
            <p class="code">{matches}</p>
            <p>{does}</p>
          </li>
        ))}
      </ol>
      {showAll}
    </Section>
  );
}
