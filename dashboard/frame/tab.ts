// Shows the overall status in the title and the icon of the browser tab.
import type { Status } from '../../core/control-plane/api/status.ts';
import { isUrgent } from '../../core/monitoring/status/by-impact.ts';
import { config, status } from '../api/feeds.ts';
import { statusHeadline } from '../parts/problem-groups.ts';

const COLOURS = { ok: '#17693b', bad: '#b3201a', unknown: '#575f6c' } as const;

/** Created before the page has loaded, or browsers would request /favicon.ico from the edge. */
const icon = document.createElement('link');
icon.rel = 'icon';
icon.href = 'data:,';
document.head.append(icon);

/** Returns a function that stops the updates, and takes the status out of the tab. */
export function showStatusInTab(): () => void {
  let shown = '';
  const showStatus = (value: Status | null) => {
    const isWell = value?.ok && !value.problems.some(isUrgent);
    const colour = COLOURS[value === null ? 'unknown' : isWell ? 'ok' : 'bad'];
    document.title =
      value === null || isWell ? 'Roundel' : `✕ ${statusHeadline(value, config.loaded.value)} – Roundel`;
    if (shown === colour) return;
    shown = colour;
    const picture =
      `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 20 20"><g fill="none" stroke="${colour}" stroke-width="3">` +
      '<circle cx="10" cy="10" r="7"/><path d="M0 10h20"/></g></svg>';
    icon.href = `data:image/svg+xml,${encodeURIComponent(picture)}`;
  };
  const show = () => showStatus(status.loaded.value);
  show();
  const ends = [status.subscribe(show), config.subscribe(show)];
  return () => {
    for (const end of ends) end();
    showStatus(null);
  };
}
