// Warns about times in milliseconds that were probably meant as seconds, which other servers use.
import { looksLikeSeconds } from '../hints/quantities.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

/** The shortest interval that the schema allows is a deliberate choice. */
const INTERVAL_MS_MIN = 50;

/** `given` is a pool or a part of it as the user wrote it, and `path` leads to it. O(size of it). */
export function warnAboutUnits(given: unknown, path: Path, warn: ReportIssue): void {
  if (typeof given !== 'object' || given === null) return;
  for (const [name, value] of Object.entries(given)) {
    if (typeof value !== 'number') {
      if (name !== 'backends')
        warnAboutUnits(value, [...path, Array.isArray(given) ? Number(name) : name], warn);
    } else if (looksLikeSeconds(name, value) && !(/intervalMs$/i.test(name) && value === INTERVAL_MS_MIN)) {
      warn(
        [...path, name],
        `is in milliseconds, so this is ${value / 1_000} s: for ${value} s, write ${value * 1_000}`,
      );
    }
  }
}
