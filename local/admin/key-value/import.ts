// `roundel kv import`: checks all of a wrangler bulk file, then reads it again and writes its entries. They are plain
// puts, so running it again is safe.
import { resolve } from 'node:path';
import type { ExportedWrite } from '../../../core/control-plane/backup/export-lines.ts';
import { packWrites } from '../../../core/control-plane/backup/write-batch.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { sendWrites } from '../../backup/send-writes.ts';
import { withRetriesAndTimeout } from '../../backup/with-retries.ts';
import { bulkEntries } from '../../backup/wrangler-bulk.ts';
import { keepHeapSmall } from '../../support/keep-heap-small.ts';
import { UnreadableFile } from '../../support/named-file.ts';
import { callersFolder } from '../../support/repository.ts';
import { StartError } from '../../support/start-error.ts';
import { type Cli, show } from '../support/output.ts';
import { keyCountText, Progress, thousands, withFailureMessage } from '../support/progress.ts';

const SHOWN_MAX = 10;

export async function importEntries({ api, output }: Cli, namespace: string, file: string): Promise<void> {
  keepHeapSmall();
  const path = resolve(callersFolder(), file);
  // A wrong address, token or namespace should not wait for the check of a large file.
  await api.importEntries(namespace, packWrites([]));
  const progress = new Progress();
  const done = { imported: 0, expired: 0, absent: 0 };
  await withFailureMessage('The import is incomplete; run it again to complete it', progress, async () => {
    const entryCount = await check(path, namespace, progress).catch((error: unknown) => {
      if (!(error instanceof UnreadableFile)) throw error;
      throw new StartError(`Cannot import ${file}, nothing was written: ${error.message}`);
    });
    await sendWrites(writesOf(path, namespace, done), async (body, count) => {
      await withRetriesAndTimeout(
        (options) => api.importEntries(namespace, body, options),
        progress.retrying,
      );
      done.imported += count;
      progress.show(`Importing: ${thousands(done.imported)} of ${keyCountText(entryCount)}`);
    });
  });
  show(output, { namespace, ...done }, ({ imported, expired, absent }) => {
    const skipped = [
      ...(expired > 0 ? [`${thousands(expired)} expired`] : []),
      ...(absent > 0 ? [`${thousands(absent)} without a value`] : []),
    ];
    const skips = skipped.length > 0 ? `; skipped ${skipped.join(' and ')}` : '';
    return `Imported ${keyCountText(imported)} into ${namespace}${skips}\n`;
  });
}

/** Returns the number of entries, and warns of unknown fields, as wrangler does. Throws an UnreadableFile. */
async function check(path: string, namespace: string, progress: Progress): Promise<number> {
  const problems: string[] = [];
  const unknown = new Set<string>();
  let [entryCount, bad] = [0, 0];
  for await (const entries of bulkEntries(path, namespace, Date.now)) {
    for (const entry of entries) {
      if (entry.type === 'bad' && bad++ < SHOWN_MAX) problems.push(entry.problem);
      if (entry.type !== 'pair') continue;
      entryCount += 1;
      for (const field of entry.unknownFields) if (unknown.size < SHOWN_MAX) unknown.add(field);
    }
    progress.show(`Checking: ${keyCountText(entryCount)}`);
  }
  if (bad > SHOWN_MAX) problems.push(`and ${thousands(bad - SHOWN_MAX)} more`);
  if (bad > 0)
    throw new UnreadableFile(
      bad === 1 ? `${problems[0]}` : `${bad} entries are not valid\n  ${problems.join('\n  ')}`,
    );
  progress.clear();
  for (const field of unknown)
    process.stderr.write(`warning: the field ${plain(JSON.stringify(field))} is ignored\n`);
  return entryCount;
}

async function* writesOf(
  path: string,
  namespace: string,
  skipped: { expired: number; absent: number },
): AsyncGenerator<ExportedWrite[]> {
  for await (const entries of bulkEntries(path, namespace, Date.now)) {
    yield entries.flatMap((entry) => {
      if (entry.type === 'pair') return entry.write;
      if (entry.type === 'bad') throw new UnreadableFile(`the file was changed meanwhile: ${entry.problem}`);
      skipped[entry.type] += 1;
      return [];
    });
  }
}
