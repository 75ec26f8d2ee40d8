// `roundel config history`: lists the versions, with the dashboard's sentences on what the newest ones changed.

import { changeSentences } from '../../../core/config/change-sentences.ts';
import { contentDigest } from '../../../core/config/content-digest.ts';
import type { VersionSummary } from '../../../core/control-plane/api/config.ts';
import { counted } from '../../../core/support/text/plain-text.ts';
import { type ApiClient, ApiError } from '../../../worker/api/client.ts';
import { type Cli, show } from '../support/output.ts';
import { clockTime, table } from '../support/tables.ts';
import { redactedDiff } from './config.ts';

/** Each takes a request for a document of up to 1 MiB. */
const DESCRIBED_MAX = 10;
const SENTENCES_MAX = 3;

export async function showHistory({ api, output }: Cli): Promise<void> {
  const history = await api.history();
  const changes = await changesOf(api, history.versions.slice(0, DESCRIBED_MAX + 1)).catch(
    (error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      output.warn('', `the changes could not be read: ${error.message}`);
      return [];
    },
  );
  const versions = history.versions.map((one, i) => ({ ...one, ...changes[i] }));
  show(output, { ...history, versions }, () =>
    table(
      ['version', 'since', 'by', 'changes'],
      versions.map(
        ({ version, createdAt, createdBy, changes: sentences = [], rollbackTo, returnsTo = rollbackTo }) => [
          version,
          clockTime(createdAt, Date.now()),
          version === 1 && createdBy === 'system' ? 'system (empty)' : createdBy,
          `${returnsTo === undefined ? '' : `Back to version ${returnsTo}. `}${summaryOf(sentences)}`,
        ],
      ),
    ),
  );
}

interface Described {
  readonly changes: readonly string[];
  /** The newest earlier version with the same content. An edit can return to it, as well as a rollback. */
  readonly returnsTo: number | undefined;
}

/** For all versions but the oldest. Each is compared with the next in the list, since a recovery skips numbers. */
async function changesOf(api: ApiClient, newestFirst: readonly VersionSummary[]): Promise<Described[]> {
  const documents = await Promise.all(newestFirst.map(({ version }) => api.config(version)));
  const digests = documents.map(({ config }) => contentDigest(config));
  return documents.flatMap((after, i) => {
    const before = documents[i + 1];
    if (!before) return [];
    const returnsTo = documents.find((_, older) => older > i + 1 && digests[older] === digests[i])?.version;
    return [{ changes: changeSentences(redactedDiff(before, after)), returnsTo }];
  });
}

function summaryOf(sentences: readonly string[]): string {
  const more = sentences.length - SENTENCES_MAX;
  return [...sentences.slice(0, SENTENCES_MAX), ...(more > 0 ? [counted(more, 'more change')] : [])].join(
    '. ',
  );
}
