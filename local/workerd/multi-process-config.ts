// The additions to workerd's configuration when several processes of this machine share the Durable Objects of one: the
// gateway to those objects, and the bindings that lead there.
import type { ProcessShare } from '../../core/config/process-share.ts';
import type { ProcessScripts } from '../bundle/build-scripts.ts';
import type { DurableObjectBinding, WranglerConfig } from '../bundle/wrangler-config.ts';
import { text } from './capnp-text.ts';

export interface MultiProcessConfig {
  readonly scripts: Pick<ProcessScripts, 'gateway' | 'elsewhere'>;
  /** Path of the Unix socket at which the process with the objects is called. */
  readonly gateway: string;
  /** True if this process has the objects. */
  readonly hasObjects: boolean;
  /** True if it does not listen where clients connect. */
  readonly isPrivate: boolean;
  /** This process's share of the limits that every edge counts by itself; null if only one process serves clients. */
  readonly part: ProcessShare | null;
  /** Path of a Unix socket that leads to the first edge of this process, whichever others have the same port. */
  readonly ownSocket: string;
  /** The own sockets of the other processes that serve the same port. */
  readonly otherSockets: readonly string[];
}

const ELSEWHERE = 'roundel:objects-elsewhere';
/** Options of a socket, and of a service, for calls between Workers. */
const RPC = 'http = (capnpConnectHost = "objects")';

/** A binding. `isOwn`: of the Worker that has the classes. */
export function namespace({ name, className }: DurableObjectBinding, isOwn: boolean): string {
  const target = isOwn ? text(className) : `(className = ${text(className)}, serviceName = "edge-0")`;
  return `(name = ${text(name)}, durableObjectNamespace = ${target})`;
}

/** The same where there are several processes: worker/processes/objects-elsewhere.ts. */
export function sharedNamespace(
  object: DurableObjectBinding,
  edge: number,
  { hasObjects, part }: MultiProcessConfig,
): string {
  const isDirectory = object.name === 'DIRECTORY';
  if (hasObjects && !(isDirectory && part)) return namespace(object, edge === 0);
  const inner = hasObjects
    ? [namespace({ ...object, name: 'namespace' }, edge === 0)]
    : ['(name = "gateway", service = "gateway")', `(name = "binding", text = ${text(object.name)})`];
  if (isDirectory && part) inner.push(`(name = "part", json = ${text(JSON.stringify(part))})`);
  const made = `moduleName = "${ELSEWHERE}", entrypoint = "${hasObjects ? 'near' : 'far'}"`;
  return `(name = ${text(object.name)}, wrapped = (${made}, innerBindings = [${inner.join(', ')}]))`;
}

/** The binding through which this process notifies the others of its purges. */
export const othersBinding = ({ otherSockets }: MultiProcessConfig): string => {
  const inner = otherSockets.map((_, i) => `(name = "${i}", service = "other-${i}")`);
  const made = `moduleName = "${ELSEWHERE}", entrypoint = "others"`;
  return `(name = "ROUNDEL_OTHERS", wrapped = (${made}, innerBindings = [${inner.join(', ')}]))`;
};

export const otherServices = ({ otherSockets }: MultiProcessConfig): string[] =>
  otherSockets.map(
    (path, i) => `(name = "other-${i}", external = (address = ${text(`unix:${path}`)}, http = ()))`,
  );

export const extensionOf = ({ scripts }: MultiProcessConfig): string =>
  `(modules = [(name = "${ELSEWHERE}", internal = true, esModule = ${text(scripts.elsewhere)})])`;

/** The gateway service: a Worker if this process has the objects, otherwise the address of that process. */
export function gatewayService(
  { hasObjects, gateway, scripts }: MultiProcessConfig,
  wrangler: WranglerConfig,
): string {
  if (!hasObjects) return `(name = "gateway", external = (address = ${text(`unix:${gateway}`)}, ${RPC}))`;
  const bindings = wrangler.durableObjects.map((object) => namespace(object, false));
  return `(name = "gateway", worker = (
      compatibilityDate = ${text(wrangler.compatibilityDate)},
      modules = [(name = "gateway.js", esModule = ${text(scripts.gateway)})],
      bindings = [${bindings.join(', ')}]
    ))`;
}

export const multiProcessSockets = ({ hasObjects, gateway, ownSocket }: MultiProcessConfig): string[] => [
  `(name = "own", address = ${text(`unix:${ownSocket}`)}, http = (), service = "edge-0")`,
  ...(hasObjects
    ? [`(name = "gateway", address = ${text(`unix:${gateway}`)}, ${RPC}, service = "gateway")`]
    : []),
];
