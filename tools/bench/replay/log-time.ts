// The time of a log entry, in the notations of common servers.

const COMMON = /^(\d\d)\/([A-Za-z]{3})\/(\d{4}):(\d\d:\d\d:\d\d)(?:\.\d+)? ([+-]\d{4})$/;
const ISO = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d/;
const EPOCH = /^\d{9,19}(?:\.\d+)?$/;
/** In the year 5138. */
const EPOCH_SECONDS_MAX = 1e11;

/** Epoch ms; null if the text is no time. A number may be in seconds, or in milli-, micro- or nanoseconds. */
export function timeOf(text: string): number | null {
  if (EPOCH.test(text)) {
    let seconds = Number(text);
    while (seconds > EPOCH_SECONDS_MAX) seconds /= 1_000;
    return Math.round(seconds * 1_000);
  }
  const at = Date.parse(
    ISO.test(text) ? text : COMMON.test(text) ? text.replace(COMMON, '$1 $2 $3 $4 $5') : '',
  );
  return Number.isNaN(at) ? null : at;
}
