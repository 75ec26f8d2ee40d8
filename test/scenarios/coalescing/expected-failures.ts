// The cells that the product fails: a scenario and its layouts on each line.
import type { Cell } from '../scenario.ts';

const LINES = `
stored: HEAD @isolate @center @world
private: anonymous @center @world
private: analytics @center @world
private: signed in @center @world
private: variant @center @world
private: reload @center @world
private: slice @center @world
redirect: anonymous @isolate @center @world
redirect: analytics @isolate @center @world
redirect: signed in @isolate @center @world
redirect: variant @isolate @center @world
redirect: reload @isolate @center @world
redirect: slice @center @world
4xx: anonymous @isolate @center @world
4xx: analytics @isolate @center @world
4xx: signed in @isolate @center @world
4xx: variant @isolate @center @world
4xx: reload @isolate @center @world
4xx: slice @center @world
5xx: anonymous @center @world
5xx: analytics @center @world
5xx: signed in @center @world
5xx: variant @center @world
5xx: reload @center @world
5xx: slice @center @world
slower than TTL: anonymous @isolate @center @world
slower than TTL: analytics @isolate @center @world
slower than TTL: signed in @isolate @center @world
slower than TTL: variant @isolate @center @world
slower than TTL: HEAD @isolate @center @world
slower than TTL: reload @isolate @center @world
slower than TTL: slice @isolate @center @world
hanging: anonymous @isolate @center @world
hanging: analytics @isolate @center @world
hanging: signed in @isolate @center @world
hanging: variant @isolate @center @world
hanging: HEAD @isolate @center @world
hanging: reload @isolate @center @world
hanging: slice @isolate @center @world
cancelled: HEAD @isolate @center @world
killed: anonymous @isolate @center @world
killed: analytics @isolate @center @world
killed: signed in @isolate @center @world
killed: variant @isolate @center @world
killed: HEAD @isolate @center @world
killed: reload @isolate @center @world
killed: slice @isolate @center @world
purged: signed in @isolate
purged: HEAD @isolate @center @world
unrelated purge: anonymous @isolate @center @world
unrelated purge: analytics @isolate @center @world
unrelated purge: signed in @isolate @center
unrelated purge: variant @isolate @center @world
unrelated purge: HEAD @isolate @center @world
unrelated purge: reload @isolate @center @world
unrelated purge: slice @isolate @center @world
shard down: analytics @isolate
twenty on a cold 1 s page: HEAD @isolate @center @world
a crowd on a cold 18 s page @isolate @center @world
steady visits of a page that is slower than its TTL @isolate @center @world
a crowd after signed-in visits: cold @isolate
a crowd after signed-in visits: expired @isolate
known to be private: anonymous @isolate @center @world
known to be private: signed in @isolate @center @world
known to be private: Authorization @isolate @center @world
known to redirect @isolate @center @world
known to redirect, beside a stored variant @isolate @center @world
steady redirects beside a stored variant @isolate @center @world
a cacheable redirect beside a stored variant @isolate @center @world
a page that turns into a login redirect @isolate @center @world
ten users on an unknown private 1 s page @isolate @center @world
behind a stranger's 20 s page, not known to be private: signed in @isolate @center @world
behind a stranger's 20 s page, not known to be private: Authorization @isolate @center @world
behind a stranger's 20 s page, known to be private: signed in @isolate @center @world
behind a stranger's 20 s page, known to be private: Authorization @isolate @center @world
a private page keeps the origin's 304 @isolate @center @world
a stuck fetch, and steady visits @isolate @center @world
a stuck fetch that is overdue on arrival @isolate @center @world
a stuck origin, and a stale copy @isolate @center @world
a stuck fetch, and a copy that must be revalidated @isolate @center @world
a stuck reload, and another reload @isolate @center @world
a slow revalidation's 200 leaves a reload's newer page @isolate @center @world
a slow revalidation's 304 leaves a reload's newer page @isolate @center @world
a 1 s page that is purged twice a second @isolate
a 1 s page that gets a POST twice a second @isolate
a 1 s page among purges of other tags @isolate @center @world
a crowd on a missing slice whose fetch is stuck @isolate
`.split('\n');

export const isExpectedToFail = ({ scenario, layout }: Cell): boolean =>
  LINES.some((line) => line.startsWith(`${scenario.name} @`) && line.includes(`@${layout.name}`));
