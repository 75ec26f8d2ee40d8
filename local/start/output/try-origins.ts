// Requests `/` through a new edge, so that the start can say how to see a cache hit, or why there is none.

import { setTimeout as pause } from 'node:timers/promises';
import { adviceFor } from '../../../core/cache/not-cached-reasons.ts';
import { START_USER_AGENT } from '../../../core/monitoring/metrics/url-name.ts';
import { request } from '../../support/http.ts';
import { ROUNDEL } from '../../support/repository.ts';
import { type Control, clientOf } from '../../workerd/call-edge.ts';

export interface Trial {
  readonly status: number;
  readonly cacheStatus: string;
}

const TIMEOUT_MS = 5_000;
/** A response is stored after it has been sent, so the very next request may still miss. */
const PAUSES_MS = [0, 50, 250, 700];

const isHit = ({ cacheStatus }: Trial): boolean => /; ?hit\b/.test(cacheStatus);
const detailOf = ({ cacheStatus }: Trial) => /; ?detail="?([\w-]+)/.exec(cacheStatus)?.[1];
const isRevalidated = ({ cacheStatus }: Trial): boolean => /; ?fwd=stale\b/.test(cacheStatus);

/** Returns the last response, or null if there was none in time. */
export async function tryOrigins(url: string, control: Control): Promise<Trial | null> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  let last: Trial | null = null;
  for (const ms of PAUSES_MS) {
    await pause(ms);
    const trial = await get(`${url}/`, signal).catch(() => null);
    if (trial === null) break;
    if (last === null && isHit(trial)) return trial;
    last = trial;
    if (isHit(trial) || isRevalidated(trial) || detailOf(trial) || trial.status >= 500) break;
  }
  // An origin without `Vary` may answer this client differently from a browser, which must not get that page.
  await clientOf(control)
    .purge({ urls: [`${url}/`] })
    .catch(() => {});
  return last;
}

function get(url: string, signal: AbortSignal): Promise<Trial> {
  const headers = { Accept: 'text/html,*/*', 'User-Agent': START_USER_AGENT };
  return new Promise((resolve, reject) => {
    request(url, { headers, signal, agent: false }, (response) => {
      const { statusCode: status = 0, headers } = response;
      // Another cache behind this one has its own member in the header.
      const cacheStatus = /(?:^|, ?)(Roundel;[^,]*)$/.exec(String(headers['cache-status']))?.[1] ?? '';
      response.on('error', reject).on('end', () => resolve({ status, cacheStatus }));
      response.resume();
    })
      .on('error', reject)
      .end();
  });
}

/** Lines for the banner. @param flags those that the CLI needs to find this edge */
export function cacheAdvice(trial: Trial | null, hasTtl: boolean, flags: string): string[] {
  const rule = hasTtl
    ? 'Other pages are cached too, unless they are private or the request has cookies.'
    : 'A page is cached if the origin sends a TTL, such as "Cache-Control: max-age=60". If pages without one\n' +
      'are the same for all visitors, add --ttl 60.';
  const more = `\`${ROUNDEL} cache${flags}\` says why a page is not cached.`;
  if (trial !== null && isHit(trial))
    return ['/ is cached: request it twice, and Cache-Status says "hit".', more];
  const detail = trial && trial.status < 500 && detailOf(trial);
  if (trial && (detail === 'no-cache' || detail === 'zero-ttl')) {
    const { cause, remedy } = adviceFor(detail);
    return [`${notCached(trial)}. ${cause} --ttl does not override that.`, remedy, more];
  }
  const health = `\`${ROUNDEL} health${flags}\` shows the state of each origin.`;
  return [findingOf(trial, health), ...rule.split('\n'), more];
}

const notCached = ({ status }: Trial): string => `/ is not cached (status ${status})`;

function findingOf(trial: Trial | null, health: string): string {
  if (trial === null) return `/ did not respond within ${TIMEOUT_MS / 1_000} s. ${health}`;
  if (trial.status >= 500) return `/ fails with status ${trial.status}. ${health}`;
  const head = notCached(trial);
  if (isRevalidated(trial)) return `${head}. The origin must confirm it for every request.`;
  const detail = detailOf(trial);
  if (detail === undefined) return `${head}.`;
  return `${head}. ${adviceFor(detail).cause}`;
}
