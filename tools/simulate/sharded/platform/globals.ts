// Gives the product the simulated time, randomness, timers and log of the current run. The globals are replaced once,
// since every change of them makes V8 drop the code that it has optimized.
import type { Scheduled } from '../../engine/scheduler.ts';
import type { Platform } from './platform.ts';

let playing: Platform | null = null;

export function playingNow(): Platform {
  if (playing === null) throw new Error('No run is being played');
  return playing;
}

export async function withGlobalsOf(platform: Platform, run: () => Promise<void>): Promise<void> {
  playing = platform;
  try {
    await run();
  } finally {
    playing = null;
  }
}

type Simulated = (platform: Platform, ...args: never[]) => unknown;

/** Between runs, the functions do what they did before. */
function replace(owner: object, functions: Readonly<Record<string, Simulated>>): void {
  for (const [name, simulated] of Object.entries(functions)) {
    const real = Reflect.get(owner, name);
    Reflect.set(owner, name, (...args: never[]) =>
      playing === null ? Reflect.apply(real, owner, args) : simulated(playing, ...args),
    );
  }
}

function log(platform: Platform, ...parts: unknown[]): void {
  for (const part of parts) platform.failIfBug(part);
  platform.print(() => `${platform.current.name} logs: ${parts.join(' ')}`);
}

replace(globalThis, {
  setTimeout: (platform, run: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) =>
    // Timers count in whole ms, so a loop of them lets time pass.
    platform.after(platform.current, Math.max(1, Math.ceil(ms)), () => run(...args)),
  clearTimeout(_, timer: Scheduled | null | undefined) {
    if (timer) timer.run = null;
  },
});
replace(Date, { now: ({ current, scheduler }) => current.clock(scheduler.now) });
replace(Math, { random: ({ chance }) => chance.next() });
replace(console, { log, warn: log, error: log });
replace(crypto, {
  randomUUID: ({ chance }) => `${chance.below(2 ** 32).toString(16)}-${chance.below(2 ** 32).toString(16)}`,
  getRandomValues: ({ chance }, array: Uint32Array) => array.map(() => chance.below(2 ** 32)),
});
replace(crypto.subtle, {
  digest: async ({ host }, _: string, bytes: Uint8Array | ArrayBuffer) =>
    Uint8Array.from(host.sha256(ArrayBuffer.isView(bytes) ? bytes : new Uint8Array(bytes))).buffer,
});
