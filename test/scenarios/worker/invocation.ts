// The lifetime of one request. As on the platform, its timers and I/O end without notice once the client is gone and
// its background work is done. All simulated I/O takes a timer, so ending the timers ends both.
import { AsyncLocalStorage } from 'node:async_hooks';

/** Cloudflare's limit for `waitUntil`. */
const BACKGROUND_MS = 30_000;

const withResolvers = Promise.withResolvers.bind(Promise);
const invocations = new AsyncLocalStorage<Invocation>();

export const currentInvocation = (): Invocation | undefined => invocations.getStore();

export class Invocation {
  readonly name: string;
  readonly #cancellers: (() => void)[] = [];
  #pending = 0;
  #hasClient = true;
  #isKilled = false;

  constructor(name: string) {
    this.name = name;
  }

  /** Call it once, after virtual time is installed. */
  static ownTimers(): void {
    const owned =
      (set: (...args: never[]) => number, clear: (id: number) => void) =>
      (...args: never[]): number => {
        const id = set(...args);
        const owner = currentInvocation();
        if (owner === undefined) return id;
        if (owner.#isKilled) clear(id);
        else owner.#cancellers.push(() => clear(id));
        return id;
      };
    Object.assign(globalThis, {
      setTimeout: owned(setTimeout, clearTimeout),
      setInterval: owned(setInterval, clearInterval),
    });
    // The runtime does not continue a request that has ended when another one wakes it.
    Promise.withResolvers = <T>() => {
      const [owner, resolvers] = [currentInvocation(), withResolvers<T>()];
      if (owner === undefined) return resolvers;
      return {
        ...resolvers,
        resolve: (value: T | PromiseLike<T>) => void (owner.#isKilled || resolvers.resolve(value)),
      };
    };
  }

  run<R>(handler: (context: ExecutionContext) => R): R {
    const done = (): void => {
      this.#pending--;
      this.#endIfIdle();
    };
    const waitUntil = (work: Promise<unknown>): void => {
      this.#pending++;
      Promise.resolve(work).then(done, done);
    };
    return invocations.run(this, () => handler({ waitUntil } as ExecutionContext));
  }

  /** The client has its response, or has disconnected. */
  close(): void {
    this.#hasClient = false;
    this.run(() => setTimeout(() => this.kill(), BACKGROUND_MS));
    this.#endIfIdle();
  }

  kill(): void {
    this.#isKilled = true;
    for (const cancel of this.#cancellers.splice(0)) cancel();
  }

  /** Code that is ready to run may still add background work. */
  #endIfIdle(): void {
    if (this.#hasClient || this.#pending > 0) return;
    this.run(() => setTimeout(() => this.#pending === 0 && this.kill(), 0));
  }
}
