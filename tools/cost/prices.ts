// What Cloudflare charges on the plan Workers Paid, in dollars, with what each month includes. Read on 2026-12-18 in
// https://developers.cloudflare.com/workers/platform/pricing/ and
// https://developers.cloudflare.com/durable-objects/platform/pricing/:
// - a call of an object by RPC is a request, and so is an alarm; a WebSocket message that comes in is a twentieth of
//   one;
// - a row of an index counts as written too, and each alarm that is set is a row;
// - an object is paid for while it runs or cannot hibernate, with 128 MB whatever it uses;
// - what objects use beyond the included amount is rounded up to whole millions. The page says so of "each metered
// dimension" and shows it for calls and duration; rows are taken to be rounded too, which adds less than $1. Logs are
// charged by the GB (https://developers.cloudflare.com/observability/pricing/), and 50 GB are included. As
// wrangler.toml has it only errors and warnings are written, so they do not appear on the bill.
// R2's standard storage is from https://developers.cloudflare.com/r2/pricing/: a put is an operation of class A, a get one
// of class B, usage is rounded up to whole millions and GB-months, and egress is free.

export interface Price {
  /** The unit that is counted, as shown on the bill. */
  readonly unit: string;
  readonly included: number;
  /** The price of a million more. */
  readonly perMillion: number;
  /** A million that is begun is charged in full. */
  readonly isRounded: boolean;
}

export const PLAN_DOLLARS = 5;

export const PRICES = {
  requests: { unit: 'requests', included: 10e6, perMillion: 0.3, isRounded: false },
  cpuMs: { unit: 'ms', included: 30e6, perMillion: 0.02, isRounded: false },
  calls: { unit: 'requests to objects', included: 1e6, perMillion: 0.15, isRounded: true },
  awake: { unit: 'GB-s', included: 400e3, perMillion: 12.5, isRounded: true },
  rowsWritten: { unit: 'rows', included: 50e6, perMillion: 1, isRounded: true },
  rowsRead: { unit: 'rows', included: 25e9, perMillion: 0.001, isRounded: true },
  r2Writes: { unit: 'class A operations', included: 1e6, perMillion: 4.5, isRounded: true },
  r2Reads: { unit: 'class B operations', included: 10e6, perMillion: 0.36, isRounded: true },
} as const satisfies Record<string, Price>;

export const R2_STORAGE = { includedGb: 10, perGbMonth: 0.015 };

export type Priced = keyof typeof PRICES;

/** Memory that an awake object is charged for. */
export const OBJECT_GB = 0.128;

export const MONTH_SECONDS = 30 * 86_400;
