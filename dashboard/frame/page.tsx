// The dashboard's root component: the sign-in form, or for a signed-in user the header, the status banner and the view
// that the URL selects.
import type { ComponentType } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { resetAll, stats } from '../api/feeds.ts';
import { useRights, useSilence, useStore } from '../api/hooks.ts';
import { session } from '../api/session.ts';
import { type PageRoute, parseRoute, type View, viewsFor } from '../browser/route.ts';
import { Cache } from '../views/cache/cache.tsx';
import { Configuration } from '../views/configuration/configuration.tsx';
import { Data } from '../views/data/data.tsx';
import { Explain } from '../views/explain/explain.tsx';
import { Overview } from '../views/overview/overview.tsx';
import { Pools } from '../views/pools/pools.tsx';
import { Shards } from '../views/shards/shards.tsx';
import { Traffic } from '../views/traffic/traffic.tsx';
import { Head } from './head.tsx';
import { SignIn } from './sign-in.tsx';
import { StatusBanner } from './status-banner.tsx';
import { showStatusInTab } from './tab.ts';

type ViewOf = ComponentType<{ readonly chosen: readonly string[] }>;

const PAGES: Record<View, ViewOf> = {
  overview: Overview,
  traffic: Traffic,
  pools: Pools,
  cache: Cache,
  data: Data,
  shards: Shards,
  configuration: Configuration,
  explain: Explain,
};

export function Page() {
  const state = useStore(session);
  if (state.type === 'signed-out') return <SignIn why={state.why} />;
  return <Views />;
}

function Views() {
  const route = useRoute();
  const rights = useRights();
  const isStale = useSilence() !== null;
  useEffect(() => {
    // The statistics also set the edge's clock.
    if (rights.mayRead) stats.refresh();
    const end = rights.mayRead ? showStatusInTab() : () => {};
    return () => {
      end();
      // The next user to sign in may have fewer rights.
      resetAll();
    };
  }, [rights.mayRead]);
  const views = viewsFor(rights);
  const view = views.includes(route.view) ? route.view : (views[0] ?? 'overview');
  const Current = PAGES[view];
  useLayoutEffect(() => void scrollTo(0, 0), [view]);
  return (
    <div class={isStale ? 'old' : ''}>
      <button type="button" class="skip plain" onClick={() => document.getElementById('main')?.focus()}>
        Skip to content
      </button>
      <Head current={view} />
      {rights.mayRead && <StatusBanner isSlim={view !== 'overview'} />}
      <main id="main" tabIndex={-1}>
        <Current chosen={view === route.view ? route.chosen : []} />
      </main>
    </div>
  );
}

function useRoute(): PageRoute {
  const [route, setRoute] = useState(() => parseRoute(location.hash));
  useEffect(() => {
    const follow = () => setRoute(parseRoute(location.hash));
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return route;
}
