// Plays one incident. New balancers get new servers, and all of them meet the same fault at the same moment.
import { Testbed } from '../harness/testbed.ts';
import { pause } from '../support/until.ts';
import { chat } from './chat.ts';
import { type Balancer, type Contender, isRoundel } from './contenders.ts';
import type { Incident } from './incidents.ts';
import { startSite } from './site.ts';
import { type Totals, totalsOf } from './totals.ts';
import { type Outcome, Visitors } from './visitors.ts';

export interface Column extends Totals, Pick<Contender, 'name' | 'side'> {
  readonly version?: string | undefined;
}

export interface Run extends Pick<Incident, 'name' | 'summary'> {
  readonly goal?: Incident['goal'];
  readonly columns: readonly Column[];
  readonly skipped: readonly string[];
  /** The longest delay of a response that needs no backend. It shows how busy the machine was. */
  readonly stallMs: number;
}

export interface PlayOptions {
  readonly seed: number;
  /** How long the visitors browse before the incident. */
  readonly leadInMs: number;
  /** Called when all processes have started, which is most of the work. */
  readonly onStarted?: () => void;
}

/** Each takes a connection of its own, so that they spread over Roundel's processes. */
const FIRST_PINGS = 16;
const PING_INTERVAL_MS = 250;
const PING_TIMEOUT_MS = 5_000;

export async function play(
  incident: Incident,
  contenders: readonly Contender[],
  { seed, leadInMs, onStarted }: PlayOptions,
): Promise<Run> {
  const { name, summary, goal, feature, program, isCold, hasOwnServers } = incident;
  const bed = new Testbed(() => {});
  const end = new AbortController();
  try {
    const site = await startSite(bed, incident);
    if (isCold) await site.primaries[0].stop();
    const sites = new Set([site]);
    const skipped: string[] = [];
    const start = async (contender: Contender) => {
      const own = hasOwnServers && contender !== contenders[0] ? await startSite(bed, incident) : site;
      sites.add(own);
      const balancer = await contender.start(own);
      if ('reason' in balancer) {
        skipped.push(`${balancer.name}: ${balancer.reason}`);
        return [];
      }
      // A process's first ping makes it load its admin API, which must not happen during the incident.
      await Promise.all(Array.from({ length: FIRST_PINGS }, () => ping(balancer)));
      const visitors = new Visitors(bed.keep(balancer).url, incident);
      const browsing: Promise<Outcome[]> = (isCold ? Promise.resolve() : settled).then(() =>
        program === 'socket.io'
          ? chat(balancer.url, incident, end.signal)
          : visitors.browse(seed, end.signal),
      );
      return [{ contender, balancer, visitors, browsing }];
    };
    // Starting all at once would stall the incident beside this one. Only a cold start must be the same for all.
    const starts: ReturnType<typeof start>[] = [];
    for (const contender of contenders)
      starts.push(Promise.allSettled(isCold ? [] : starts).then(() => start(contender)));
    // If one start fails, the others must finish before they can be stopped.
    const settled: Promise<unknown> = Promise.allSettled(starts);
    await settled;
    const lanes = (await Promise.all(starts)).flat();
    onStarted?.();
    // The pings begin before the incident, because requests that an earlier stall has delayed would run into it.
    if (!isCold) await pause(leadInMs / 2);
    // The peers need far less CPU time, so Roundel stalls first.
    const stalls = lanes
      .filter(({ contender }) => isRoundel(contender))
      .map(({ balancer }) => longestStall(balancer, end.signal));
    if (!isCold) await pause(leadInMs / 2);

    const beganAt = isCold ? 0 : performance.now();
    let recoveredAt: number | undefined;
    const operated: Partial<Totals>[] = [];
    await incident.play({
      ...site,
      sites: [...sites],
      recovered() {
        recoveredAt = performance.now();
      },
      operate: (act) =>
        Promise.all(
          lanes.map(async ({ balancer: { url, api } }, i) => {
            if (api) operated[i] = await act(url, api);
          }),
        ),
      loadPage: (visitor, path) => Promise.all(lanes.map(({ visitors }) => visitors.loadPage(visitor, path))),
      loadScripts: (visitor) => Promise.all(lanes.map(({ visitors }) => visitors.loadScripts(visitor))),
    });
    end.abort();
    const stallMs = Math.round(Math.max(...(await Promise.all(stalls))));
    const outcomes = await Promise.all(lanes.map(({ browsing }) => browsing));

    // A POST that waits in the socket of a frozen server arrives when that goes on, perhaps for the second time.
    await Promise.all([...sites].flatMap(({ primaries }) => primaries.map((server) => server.thaw())));
    await bed.stop();
    const arrivals = [...sites]
      .flatMap(({ primaries, backups }) => [...primaries, ...backups])
      .flatMap((server) => server.arrivals);
    const columns = lanes.map(({ contender, balancer: { version } }, i) => ({
      name: contender.name,
      side: contender.side,
      version,
      ...totalsOf({ outcomes: outcomes[i] ?? [], arrivals, feature, beganAt, recoveredAt }),
      ...operated[i],
    }));
    return { name, summary, goal, columns, skipped, stallMs };
  } finally {
    end.abort();
    await bed.stop();
  }
}

const ping = ({ pingUrl }: Balancer) =>
  fetch(pingUrl, { signal: AbortSignal.timeout(PING_TIMEOUT_MS) })
    .then((response) => response.text())
    .catch(() => {});

/** Measured from when each ping was due, so that a stall of the lab itself counts too. */
async function longestStall(balancer: Balancer, end: AbortSignal): Promise<number> {
  let longestMs = 0;
  do {
    const dueAt = performance.now() + PING_INTERVAL_MS;
    await pause(PING_INTERVAL_MS);
    await ping(balancer);
    longestMs = Math.max(longestMs, performance.now() - dueAt);
  } while (!end.aborted);
  return longestMs;
}
