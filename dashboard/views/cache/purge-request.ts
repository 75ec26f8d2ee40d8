// Builds the body of a purge request from the dashboard's purge form, and describes the result of its dry run.

import type { PurgePreview } from '../../../core/control-plane/api/purge.ts';
import { count } from '../../words/numbers.ts';

export const SELECTORS = {
  urls: { name: 'URL', example: `https://shop.example/a` },
  tags: { name: 'Tag', example: 'product-7' },
  prefixes: { name: 'Prefix', example: 'https://shop.example/img/' },
  namespaces: { name: 'Key-value namespace', example: 'sessions' },
  all: { name: 'Everything cached', example: '' },
} as const;

export type Selector = keyof typeof SELECTORS;

/** The values with which another component prefills the purge form. */
export interface PurgePrefill {
  readonly selector: Selector;
  readonly text: string;
}

export interface PurgeRequest {
  readonly [selector: string]: readonly string[] | boolean;
}

/** `text` has one value per line. */
export function purgeRequest(selector: Selector, text: string, isSoft: boolean): PurgeRequest {
  const soft = isSoft && selector !== 'namespaces' ? { soft: true } : {};
  if (selector === 'all') return { all: true, ...soft };
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  return { [selector]: lines, ...soft };
}

/** Words the edge's objection to a value for the form, which has one field and no paths such as `urls[0]`. */
export function refusalText(selector: Selector, message: string): string {
  const { name, example } = SELECTORS[selector];
  return `${name}: ${message}.${example === '' ? '' : ` Example: ${example}`}`;
}

/** Describes the result of a dry run. */
export function previewText({ matched }: PurgePreview): string {
  if (matched === null) return 'Too many entries to count, or a shard is not responding.';
  if (matched === 0) return 'No entries match.';
  return `${count(matched, 'entry matches', 'entries match')}. Nothing is purged yet.`;
}

/** The prefix that someone who writes `*` as a wildcard means; null if there is none. A purge takes `*` literally. */
export function intendedPrefix({ selector, text }: PurgePrefill): string | null {
  if (selector !== 'urls' && selector !== 'prefixes') return null;
  return /^([^*]+)\*/.exec(text.trim())?.[1] ?? null;
}
