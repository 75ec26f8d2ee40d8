// The periods in which every site is played. Between two of them the edges finish their background work, and their clock
// moves forward. The oracle reads a lower bound of a response's age from these steps, so it never depends on speed.

/** `staleness.boundMs`. */
export const BOUND_MS = 1_000;
/** Of the pages that expire while a site is played. */
export const SHORT_TTL = 300;

const PAST_THE_BOUND = 2;
const PAST_THE_TTL = 700;

/** The seconds that pass before each period. Together they stay well below an hour, the TTL of the other pages. */
export const PAUSES = [
  PAST_THE_BOUND,
  PAST_THE_TTL,
  PAST_THE_BOUND,
  PAST_THE_TTL,
  PAST_THE_TTL,
  PAST_THE_BOUND,
];

/** The configuration changes only before these periods, because each change costs all sites time. */
export const RECONFIGURED = [2, 4];

export const isAfterLongPause = (period: number): boolean => PAUSES[period] === PAST_THE_TTL;

/** At least so many seconds lie between anything in one period and anything in a later one. */
export const secondsBetween = (earlier: number, later: number): number =>
  PAUSES.slice(earlier + 1, later + 1).reduce((sum, pause) => sum + pause, 0);
