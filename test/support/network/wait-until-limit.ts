// Runs inside the Worker. Cloudflare cancels a request's `waitUntil` work 30 s after its response is sent or its client
// disconnects (workers/platform/limits, "Duration"). workerd has no such limit, but it cancels whatever a finished request
// has not passed to `waitUntil`. So this stops waiting, and workerd does the rest.

const LIMIT_MS = 30_000;
const NEVER = new Promise<void>(() => {});

/** For each pipe's readable side: resolves when its writer has closed or aborted it. */
const ends = new WeakMap<ReadableStream, Promise<void>>();

// Nothing reports that a response has been sent, and another pipe around its body would change how it is sent.
for (const name of ['IdentityTransformStream', 'FixedLengthStream'] as const) {
  const Pipe: new (...args: never[]) => IdentityTransformStream = Reflect.get(globalThis, name);
  class WatchedPipe extends Pipe {
    constructor(...args: never[]) {
      super(...args);
      ends.set(this.readable, endOf(this.writable));
    }
  }
  Reflect.set(globalThis, name, WatchedPipe);
}

/** Stays pending if the runtime writes the stream itself. Then only a disconnect starts the limit. */
function endOf(writable: WritableStream): Promise<void> {
  const getWriter = writable.getWriter.bind(writable);
  return new Promise((resolve) => {
    writable.getWriter = () => {
      const writer = getWriter();
      writer.closed.then(resolve, () => resolve());
      return writer;
    };
  });
}

function sent({ webSocket, body }: Response): Promise<void> | undefined {
  if (webSocket) return NEVER;
  return body === null ? undefined : ends.get(body);
}

type Handler<R, E> = (request: R, env: E, context: ExecutionContext) => Response | Promise<Response>;

/** The variable ROUNDEL_TEST_WAIT_UNTIL_MS sets another limit. */
export function withWaitUntilLimit<R extends Pick<Request, 'signal'>, E extends object>(
  handle: Handler<R, E>,
): Handler<R, E> {
  return async (request, env, context) => {
    const limitMs = Number(Reflect.get(env, 'ROUNDEL_TEST_WAIT_UNTIL_MS') ?? LIMIT_MS);
    let startLimit = (): void => {};
    const over = new Promise<void>((resolve) => {
      startLimit = () => void setTimeout(resolve, limitMs);
    });
    const waitUntil = context.waitUntil.bind(context);
    context.waitUntil = (work) => waitUntil(Promise.race([work, over]));
    request.signal.addEventListener('abort', startLimit);
    const response = await handle(request, env, context);
    void Promise.resolve(sent(response)).then(startLimit);
    return response;
  };
}
