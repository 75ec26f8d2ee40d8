// While a restart moves the Durable Objects to a new process, calls to them wait, and are then executed. A write that gave
// up before that would have to report an unknown outcome, so writes get more time.

const GRACE_MS = 15_000;
/** A restart that fails leaves this process running. */
const HANDOVER_MS_MAX = 60_000;

let endsAt = 0;

export function expectHandover(): void {
  endsAt = Date.now() + HANDOVER_MS_MAX;
}

export const handoverGraceMs = (): number => (endsAt > 0 && Date.now() < endsAt ? GRACE_MS : 0);
