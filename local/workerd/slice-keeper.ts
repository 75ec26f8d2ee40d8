// The service at which all workerd processes ask for room before they write a slice, and report the slices that they
// use (worker/data-plane/slices/slice-objects.ts). The bytes do not pass through it.

import { DEFAULT_SLICES_BYTES_MAX } from '../../core/config/values/slices-limit.ts';
import { type LoopbackService, serveOnLoopback } from '../support/http.ts';
import { bytesOn, UsableDisk } from '../support/usable-disk.ts';
import { type Control, clientOf } from './call-edge.ts';
import { SliceFolder } from './slice-folder.ts';

export interface SliceKeeper extends LoopbackService {
  readonly folder: string;
  storedBytes(): number;
  free(bytes: number): Promise<void>;
}

const TRIM_INTERVAL_MS = 1_000;
const SCAN_INTERVAL_MS = 600_000;
const LIMIT_TTL_MS = 2_000;
const CALL = /^\/(admit|use)\/([\w-]+\/\d+)\?size=(\d+)$/;

export async function startSliceKeeper(
  folder: string,
  control: Control,
  objectsFolder?: string,
): Promise<SliceKeeper> {
  const disk = new UsableDisk(
    folder,
    async () => slices.bytes + (objectsFolder ? await bytesOn(folder, objectsFolder) : 0),
  );
  const slices: SliceFolder = new SliceFolder(folder, {
    bytesMax: configuredLimit(control),
    spareBytes: () => disk.spareBytes(),
  });
  const service = await serveOnLoopback(async ({ url = '' }, response) => {
    const [, action, name, size] = CALL.exec(url) ?? [];
    if (name === undefined) return void response.writeHead(400).end();
    const refusal = await (action === 'use'
      ? slices.use(name, Number(size))
      : slices.admit(name, Number(size)));
    response.writeHead(refusal ? 507 : 204).end(refusal ?? undefined);
  });
  const scanned = slices.scan();
  const timers = [
    setInterval(() => void slices.trim(), TRIM_INTERVAL_MS).unref(),
    setInterval(() => void slices.scan(), SCAN_INTERVAL_MS).unref(),
  ];
  return {
    ...service,
    folder,
    storedBytes: () => slices.bytes,
    free: (bytes) => scanned.then(() => slices.free(bytes)),
    close() {
      for (const timer of timers) clearInterval(timer);
      service.close();
    },
  };
}

/** While the edge does not respond, the last known limit applies. The default would delete what a higher one keeps. */
function configuredLimit(control: Control): () => Promise<number> {
  const api = clientOf((path, call) => control(path, { ...call, timeoutMs: LIMIT_TTL_MS }));
  let [limit, version, expiresAt] = [Infinity, -1, 0];
  return async () => {
    if (performance.now() < expiresAt) return limit;
    try {
      // The document may be large, so it is read only after a change.
      if ((await api.history()).versions[0]?.version !== version) {
        const current = await api.config();
        [limit, version] = [
          current.config.cache?.slicesBytesMax ?? DEFAULT_SLICES_BYTES_MAX,
          current.version,
        ];
      }
    } catch {
      // The next call after the TTL tries again.
    }
    expiresAt = performance.now() + LIMIT_TTL_MS;
    return limit;
  };
}
