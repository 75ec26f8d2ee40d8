// `roundel export`: saves all key-value data and the configuration to a file. It fetches the export from the admin API
// part by part, and verifies each part's checksum on its way into the file.
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { counted, plain } from '../../../core/support/text/plain-text.ts';
import { ApiError } from '../../../worker/api/client.ts';
import { PartChecker } from '../../backup/export-file.ts';
import { writePrivateFile } from '../../backup/private-file.ts';
import { withRetries } from '../../backup/with-retries.ts';
import { keepHeapSmall } from '../../support/keep-heap-small.ts';
import { UnreadableFile } from '../../support/named-file.ts';
import { callersFolder } from '../../support/repository.ts';
import { StartError, sentenceOf } from '../../support/start-error.ts';
import { type Cli, show } from '../support/output.ts';
import { keyCountText, Progress } from '../support/progress.ts';

export async function exportTo({ api, output }: Cli, file: string, consistency: string): Promise<void> {
  if (file === '-') throw new StartError('Cannot export to standard output: name a file');
  keepHeapSmall();
  const progress = new Progress();
  const done = { file, pairs: 0, bytes: 0, shards: 0, consistency };
  let isOneInstant = false;
  const size = () =>
    done.bytes < 1e6 ? `${(done.bytes / 1e3).toFixed(1)} kB` : `${(done.bytes / 1e6).toFixed(1)} MB`;
  async function* content(): AsyncGenerator<Uint8Array> {
    const checker = new PartChecker();
    const begin = () => api.exportPart({ consistency });
    let part = await begin().catch((error: unknown) => {
      // A wrong address fails at once. An edge whose objects are restarting responds with 503.
      if (error instanceof ApiError && error.status === 503) return withRetries(begin, progress.retrying);
      throw error;
    });
    for (;;) {
      const lines = checker.add(part.bytes)[0]?.lines ?? [];
      if (done.bytes === 0) done.shards = JSON.parse(lines[0] ?? '').shards.length;
      if (part.cursor === null) {
        const last = JSON.parse(lines.at(-1) ?? '{}');
        // A proxy that drops the cursor's header would make any part look like the last.
        if (last.end !== true) throw new UnreadableFile('it is truncated: its end line is missing');
        isOneInstant = last.oneInstant === true;
      }
      // Each part is a gzip member of its own.
      const bytes = file.endsWith('.gz') ? await promisify(gzip)(part.bytes) : part.bytes;
      yield bytes;
      done.pairs = part.pairs;
      done.bytes += bytes.byteLength;
      progress.show(`Exporting: ${keyCountText(done.pairs)}, ${size()}`);
      const { cursor } = part;
      if (cursor === null) break;
      part = await withRetries(() => api.exportPart({ cursor }), progress.retrying);
    }
    checker.end();
  }
  try {
    await writePrivateFile(resolve(callersFolder(), file), content());
  } catch (error) {
    if (error instanceof UnreadableFile)
      throw new StartError(`Cannot save what the edge sent: ${error.message}`);
    if (error instanceof ApiError && error.message.includes('SQLITE_CORRUPT')) {
      const advice =
        consistency === 'any'
          ? 'No replica can read this part of the data: restore a backup'
          : 'Use --consistency any, which also asks the other replicas';
      throw new StartError(`Cannot export from a damaged database file: ${plain(error.message)}. ${advice}`);
    }
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    throw new StartError(`Cannot write ${file}: ${sentenceOf(error)}`);
  } finally {
    progress.clear();
  }
  show(output, done, ({ pairs, shards }) => {
    const summaryLines = [
      `Exported ${keyCountText(pairs)} and the configuration to ${plain(file)} (${size()})`,
      shards > 1 &&
        !isOneInstant &&
        `It is consistent per shard: each of the ${counted(shards, 'shard')} was read at its own point in time.`,
      consistency === 'any' && 'It was read at consistency "any", so the latest writes may be missing.',
    ];
    return `${summaryLines.filter(Boolean).join('\n')}\n`;
  });
}
