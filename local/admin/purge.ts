// `roundel purge`: purges cached responses or key-value entries, or previews a purge.
import { counted, plain } from '../../core/support/text/plain-text.ts';
import { ApiError } from '../../worker/api/client.ts';
import { shellQuoted } from '../support/shell-quoted.ts';
import { type Cli, type Output, show } from './support/output.ts';

export interface Selection {
  readonly urls: readonly string[];
  readonly tags?: readonly string[];
  readonly keyTags?: readonly string[];
  readonly prefixes: readonly string[];
  readonly namespaces: readonly string[];
  readonly all: boolean;
  readonly soft: boolean;
}

/** Cached responses and keys. */
const entries = (count: number): string => `${count} ${count === 1 ? 'entry' : 'entries'}`;

/** Returns whether the purge is complete. */
export async function purge({ api, output }: Cli, selection: Selection): Promise<boolean> {
  warnOfWildcards(selection, output);
  try {
    show(output, await api.purge(selection), ({ matched, tookMs, shards }) => {
      const removed = matched === null ? '' : `, ${entries(matched)}`;
      return `Purged in ${Math.round(tookMs)} ms on ${counted(shards.total, 'shard')}${removed}\n`;
    });
    return true;
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 'purge-pending') throw error;
    const text = `Purge ${plain(error.problem?.purgeId ?? '')} is not complete yet: ${plain(error.message)}. It continues in the background. Run \`${output.roundel} status${output.flags}\` to find blocked shards.\n`;
    show(output, error.problem, () => text);
    return false;
  }
}

/** Counts what the purge would cover. */
export async function previewPurge({ api, output }: Cli, selection: Selection): Promise<void> {
  warnOfWildcards(selection, output);
  show(output, await api.previewPurge(selection), ({ matched }) =>
    matched === null
      ? 'There are too many entries to count, or a shard does not respond\n'
      : `Would purge ${entries(matched)}\n`,
  );
}

/** A URL may contain `*`, so this is no error. */
function warnOfWildcards({ urls, prefixes }: Selection, { warn }: Output): void {
  for (const url of [...urls, ...prefixes]) {
    if (!url.includes('*')) continue;
    const prefix = shellQuoted(url.slice(0, url.indexOf('*')));
    warn('', `"*" is not a wildcard. To purge every URL with that beginning, use --prefix ${prefix}`);
  }
}
