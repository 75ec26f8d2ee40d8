// The header of every view: the navigation, which marks views with problems, and the edge's time.

import { useEffect, useState } from 'preact/hooks';
import { isUrgent } from '../../core/monitoring/status/by-impact.ts';
import type { Problem } from '../../core/monitoring/status/status-inputs.ts';
import { status } from '../api/feeds.ts';
import { useFeed, useNow, useRights, useSession, useSilence, useStore } from '../api/hooks.ts';
import { signOut } from '../api/session.ts';
import { linkOfSubject, linkTo, VIEWS, type View, viewsFor } from '../browser/route.ts';
import { switchTheme, theme } from '../browser/theme.ts';
import { mayDiscardUnsaved } from '../browser/unsaved.ts';
import { Sign } from '../parts/sign.tsx';
import { clock } from '../words/times.ts';

export function Head({ current }: { readonly current: View }) {
  const [isOpen, setOpen] = useState(false);
  const views = viewsFor(useRights());
  const edge = useSession();
  const severities = useWorstSeverities();
  useEffect(() => setOpen(false), [current]);
  return (
    <header class="head">
      <a class="name" href={linkTo(views[0] ?? 'overview')}>
        <Mark />
        Roundel
      </a>
      <button
        type="button"
        class="menu"
        aria-expanded={isOpen}
        aria-controls="nav"
        onClick={() => setOpen(!isOpen)}
      >
        {VIEWS[current]}
        <span aria-hidden="true">▾</span>
      </button>
      <nav class={`nav ${isOpen ? 'open' : ''}`} id="nav" aria-label="Views">
        {views.map((view) => (
          <a
            key={view}
            href={linkTo(view)}
            aria-current={view === current ? 'page' : undefined}
            onClick={() => setOpen(false)}
          >
            {VIEWS[view]}
            {severities.get(view) === 'error' && <Sign name="bad" word="has an error" />}
            {severities.get(view) === 'warning' && <Sign name="warn" word="has a warning" />}
          </a>
        ))}
        <Buttons />
      </nav>
      <div class="right">
        <span class="edge">{edge && new URL(edge.edgeUrl).host}</span>
        <Time />
        <Buttons />
      </div>
    </header>
  );
}

function Buttons() {
  const current = useStore(theme);
  return (
    <>
      <button type="button" class="plain" onClick={switchTheme}>
        {current === 'dark' ? 'Light theme' : 'Dark theme'}
      </button>
      <button type="button" class="plain" onClick={() => mayDiscardUnsaved() && void signOut()}>
        Sign out
      </button>
    </>
  );
}

function Time() {
  const nowMs = useNow();
  return (
    <span>
      {clock.time(nowMs)}
      <span class="zone"> {clock.zone(nowMs)}</span>
    </span>
  );
}

export const Mark = () => (
  <svg viewBox="0 0 20 20" aria-hidden="true" fill="none" stroke="currentColor" stroke-width="3">
    <circle cx="10" cy="10" r="7" />
    <path d="M0 10h20" />
  </svg>
);

/** The worst problem of each view; none while the edge does not respond. */
function useWorstSeverities(): ReadonlyMap<View, Problem['severity']> {
  const { value } = useFeed(status, useRights().mayRead);
  const isSilent = useSilence() !== null;
  const worst = new Map<View, Problem['severity']>();
  if (value === null || isSilent) return worst;
  for (const problem of value.problems) {
    const view = linkOfSubject(problem.subject, Object.keys(value.pools ?? {}))?.match(/^#(\w+)/)?.[1] as
      | View
      | undefined;
    if (view !== undefined && worst.get(view) !== 'error')
      worst.set(view, isUrgent(problem) ? 'error' : 'warning');
  }
  return worst;
}
