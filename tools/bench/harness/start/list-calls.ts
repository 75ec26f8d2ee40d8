// A program that evaluates the module in its argument as a Worker's start-up does, up to the first request. It prints
// as JSON how often each function was called, by its offset in the module's text.
import { Session } from 'node:inspector/promises';
import { registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';

/** Just enough of the runtime's own modules to start a module. */
const RUNTIME = `
export class DurableObject {}
export class WorkerEntrypoint {}
export const env = {};
export const waitUntil = () => {};
export const connect = () => {};`;

registerHooks({
  resolve: (specifier, context, next) =>
    specifier.startsWith('cloudflare:')
      ? { url: `data:text/javascript,${encodeURIComponent(RUNTIME)}`, shortCircuit: true }
      : next(specifier, context),
});

const url = pathToFileURL(process.argv[2] ?? '').href;
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
await import(url);
const { result } = await session.post('Profiler.takePreciseCoverage');
const functions = result.find((script) => script.url === url)?.functions ?? [];
const called = functions.flatMap(({ ranges: [whole] }) =>
  whole && whole.count > 0 ? [{ at: whole.startOffset, calls: whole.count }] : [],
);
process.stdout.write(JSON.stringify(called));
