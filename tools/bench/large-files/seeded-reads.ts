// Reads random ranges while files change at the origin, are purged, and the cache is killed. The seed decides what is
// read and which faults occur; how they interleave is up to the machine.
import { seededRandom } from '../../../core/random.ts';
import type { Contender } from './contenders.ts';
import { type FileOrigin, MIB, type Version } from './file-origin.ts';
import { readFile } from './read-file.ts';

export interface ReadCounts {
  complete: number;
  failed: number;
  /** Bytes or headers that are not those of the version that the response names. */
  wrong: number;
  /** A version that was purged before the read began. */
  purged: number;
  changes: number;
  purges: number;
  kills: number;
}

const FILES = 3;
/** No multiple of a slice, so that the last one is short. */
const FILE_BYTES = 22 * MIB + 12_345;
const READ_BYTES_MAX = 9 * MIB;
/** So many run at once, with at most one fault in their midst. */
const BATCH = 5;
/** The faults of 20 batches, which come in random order. */
const FAULTS = [
  'kill',
  'same-etag',
  'change',
  'change',
  'purge',
  'purge',
  'change-and-purge',
  ...Array<string>(13).fill('none'),
];

export async function seededReads(
  cache: Contender,
  origin: FileOrigin,
  reads: number,
  seed: number,
): Promise<ReadCounts> {
  const random = seededRandom(seed);
  const below = (bound: number) => Math.floor(random.next() * bound);
  const counts: ReadCounts = { complete: 0, failed: 0, wrong: 0, purged: 0, changes: 0, purges: 0, kills: 0 };
  const files = Array.from({ length: FILES }, (_, i) => {
    const path = `/changing/${i}`;
    const current = origin.publish(path, FILE_BYTES);
    return {
      path,
      current,
      byEtag: new Map<string | undefined, Version>([[current.etag, current]]),
      purgedBelow: 0,
    };
  });
  type File = (typeof files)[number];
  const change = (file: File, etag?: string) => {
    file.current = origin.publish(file.path, FILE_BYTES, etag);
    file.byEtag.set(file.current.etag, file.current);
    counts.changes++;
  };
  const purge = async (file: File) => {
    if (!cache.purge) return;
    await cache.purge(file.path);
    file.purgedBelow = file.current.number;
    counts.purges++;
  };
  const inject = async (fault: string, file: File) => {
    if (fault.includes('change')) change(file);
    if (fault.includes('purge')) await purge(file);
    if (fault !== 'kill' || !cache.crash) return;
    await cache.crash();
    counts.kills++;
  };
  const read = async ({ path, byEtag, purgedBelow }: File, onData: () => void) => {
    const first = below(FILE_BYTES);
    const range = { first, bytes: 1 + below(Math.min(READ_BYTES_MAX, FILE_BYTES - first)) };
    const { outcome, version } = await readFile(cache.url, origin, {
      path,
      ...(below(20) > 0 && { range }),
      versionOf: (etag) => byEtag.get(etag),
      onData,
    });
    counts[outcome !== 'wrong' && version && version.number < purgedBelow ? 'purged' : outcome]++;
  };

  const faults: string[] = [];
  for (let done = 0; done < reads; done += BATCH) {
    if (faults.length === 0) faults.push(...FAULTS);
    const [fault = 'none'] = faults.splice(below(faults.length), 1);
    const file = files[below(FILES)] as File;
    // No cache can tell these versions apart, so nothing is read between the change and its purge.
    if (fault === 'same-etag' && cache.purge) change(file, file.current.etag);
    // A kill meets slices that are being written only if they are missing.
    if (fault === 'same-etag' || fault === 'kill') await purge(file);
    let chunksUntilFault = 1 + below(100);
    let injected: Promise<void> | undefined;
    const onData = () => {
      if (--chunksUntilFault === 0) injected = inject(fault, file);
    };
    await Promise.all(Array.from({ length: Math.min(BATCH, reads - done) }, () => read(file, onData)));
    await (injected ?? inject(fault, file));
  }
  return counts;
}
