// An alert as its receiver gets it: `text` alone does for a chat, the rest is for programs.

import { plain } from '../text/plain-text.ts';
import { lasting, sentence } from '../text/sentences.ts';
import type { Alert } from './alert-book.ts';

const TEXT_MAX = 1_000;

export function alertBody({ what, since, endedAt, times, ...rest }: Alert): string {
  const often = times > 1 ? ` (${times} times)` : '';
  const text =
    endedAt === null
      ? `Roundel: ${what}`
      : `Roundel: over after ${lasting(endedAt - since)}${often}: ${what}`;
  return JSON.stringify({
    text: plain(text).slice(0, TEXT_MAX),
    ...rest,
    what: sentence(what),
    since: new Date(since).toISOString(),
    endedAt: endedAt === null ? null : new Date(endedAt).toISOString(),
    times,
  });
}
