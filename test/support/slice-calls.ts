// Calls the slice store of an edge that runs test/support/slices-worker.ts.

export const SLICES_ENTRY = 'test/support/slices-worker.ts';

export interface SliceCalls {
  /** Both reject as the store does. */
  get(name: string, length: number): Promise<Buffer | undefined>;
  put(name: string, bytes: Uint8Array): Promise<void>;
}

export function sliceCalls(url: string): SliceCalls {
  const call = async (path: string, init?: RequestInit) => {
    const response = await fetch(`${url}/__test/slices/${path}`, init);
    const body = Buffer.from(await response.arrayBuffer());
    if (response.status >= 500) throw new Error(`${response.status} ${body}`);
    return response.ok ? body : undefined;
  };
  return {
    get: (name, length) => call(`${name}?length=${length}`),
    put: async (name, body) => void (await call(name, { method: 'PUT', body })),
  };
}
