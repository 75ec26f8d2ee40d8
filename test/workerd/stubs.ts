// Stubs and common calls for the tests of the Directory, the monitors and the telemetry.
import { runInDurableObject as runInObject } from 'cloudflare:test';
import { env as untypedEnv } from 'cloudflare:workers';
import { vi } from 'vitest';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import type { StoredEvent } from '../../core/events/event.ts';
import type { ChangeReply, DirectoryRpc } from '../../durable-objects/interfaces/directory.ts';
import type { HealthMonitorRpc } from '../../durable-objects/interfaces/health-monitor.ts';
import type { TelemetryRpc } from '../../durable-objects/interfaces/telemetry.ts';

export const env = untypedEnv as unknown as Record<
  'DIRECTORY' | 'HEALTH_MONITOR' | 'TELEMETRY',
  DurableObjectNamespace
>;

export const stubOf = (namespace: DurableObjectNamespace, name: string) =>
  namespace.get(namespace.idFromName(name));
export const directoryStub = (name: string) => stubOf(env.DIRECTORY, name);
export const directoryOf = (name: string) => directoryStub(name) as unknown as DirectoryRpc;
export const monitorStub = (pool: string, vantage = 'default') =>
  stubOf(env.HEALTH_MONITOR, `${pool}/${vantage}`);
export const monitorOf = (pool: string, vantage?: string) =>
  monitorStub(pool, vantage) as unknown as HealthMonitorRpc;
export const telemetry = () => stubOf(env.TELEMETRY, 'telemetry') as unknown as TelemetryRpc;

/** A directory that no other test knows. */
let directories = 0;
export const freshDirectory = () => {
  const name = `directory-${++directories}`;
  return { name, directory: directoryOf(name) };
};

/** A snapshot query that is behind in every version. */
export const KNOWS_NOTHING = { version: 0, healthEpoch: 0, mapEpoch: 0 };

export const web = (more: object = {}): ConfigDocument => ({
  pools: { web: { backends: [{ id: 'a', url: 'http://a.example' }], ...more } },
  routes: [{ id: 'all', pool: 'web' }],
});

export const replace = (directory: DirectoryRpc, document: unknown, ifMatch: number[] | null = null) =>
  directory.change({ edit: { type: 'replace', document }, by: 'admin', ifMatch, dryRun: false });

export async function versionAfter(result: Promise<ChangeReply>): Promise<number> {
  const given = await result;
  if (given.type !== 'changed') throw new Error(`Expected a new version, got ${JSON.stringify(given)}`);
  return given.version.version;
}

export const invalidPaths = (result: ChangeReply) =>
  result.type === 'invalid' ? result.errors.map(({ path }) => path) : result;

/** Makes one method fail in every object of a class, until restored. */
export async function breakMethod(stub: DurableObjectStub, method: string) {
  const failing = vi.fn(async () => {
    throw new Error(`Planted: ${method} is unreachable`);
  });
  const prototype = await runInObject(stub, (instance) => Object.getPrototypeOf(instance));
  const original = prototype[method];
  prototype[method] = failing;
  const restore = () => {
    prototype[method] = original;
  };
  return { failing, restore };
}

export async function eventsOf(type: string): Promise<StoredEvent[]> {
  return (await telemetry().events(null, 1_000)).events.filter((event) => event.type === type);
}
