// Generates workerd's Cap'n Proto configuration for self-hosting: one Worker service for each listening address (an
// "edge"), all from the same bundle and sharing the first one's Durable Objects, whose storage is SQLite on disk.
// Secrets stay in the environment.
import { getServers } from 'node:dns';
import { relative } from 'node:path';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import type { Bundle } from '../bundle/build-bundle.ts';
import type { WranglerConfig } from '../bundle/wrangler-config.ts';
import type { LoopbackService } from '../support/http.ts';
import { text } from './capnp-text.ts';
import { BUCKET_SERVICE, bucketSocket, type ClusterConfig, clusterField } from './cluster-config.ts';
import {
  extensionOf,
  gatewayService,
  type MultiProcessConfig,
  multiProcessSockets,
  namespace,
  otherServices,
  othersBinding,
  sharedNamespace,
} from './multi-process-config.ts';
import { originServices } from './origin-services.ts';
import type { SliceKeeper } from './slice-keeper.ts';
import { uniqueKeyOf } from './stored-objects.ts';

export interface WorkerdConfigInput {
  readonly bundle: Pick<Bundle, 'folder' | 'modules'>;
  readonly wrangler: WranglerConfig;
  readonly preventEviction?: boolean | undefined;
  /** Addresses to listen on, one per edge: "127.0.0.1:8787". */
  readonly addresses: readonly string[];
  /** Where the first edge listens besides. */
  readonly otherAddresses?: readonly string[];
  /** Where Redis clients connect. */
  readonly redisAddresses?: readonly string[];
  /** Absolute folder of the Durable Objects' storage. */
  readonly objectsFolder: string;
  /** Without it, large responses are not cached. */
  readonly slices?: SliceKeeper;
  /** Folder in which the configuration will lie: module files are named relative to it. */
  readonly configFolder: string;
  /** Where to read a file of the release from. */
  readonly sourceOf?: ((path: string) => string) | undefined;
  /** Names of environment variables that become bindings of the same name. */
  readonly variables: readonly string[];
  /** Unix socket of `--backups` (local/backup/backup-folder.ts). */
  readonly backupsSocket?: string | undefined;
  /** local/disk/disk-service.ts. Without it, nothing checks the disk. */
  readonly disk?: LoopbackService | undefined;
  /** local/start/config/file-service.ts. Without it, no put counts as the server's file. */
  readonly configFile?: LoopbackService | undefined;
  /** Without it, the access log goes to the console. */
  readonly log?: LoopbackService;
  /** Without it, a waiting request ends only if its client resets the connection. */
  readonly closedClients?: LoopbackService;
  /** The script of worker/processes/byte-echo.ts. Without it, headers and WebSockets are treated as on Cloudflare. */
  readonly echo?: string | undefined;
  /** The script of the connection pool. Without it, each request over a socket has a connection of its own. */
  readonly connections?: string | undefined;
  /** The configuration that the edge will probably serve. It only decides which backends get a service. */
  readonly document?: ConfigDocument | undefined;
  /** For one of several processes. */
  readonly multiProcess?: MultiProcessConfig | undefined;
  /** For a server of a cluster. Only its process with the objects joins. */
  readonly cluster?: ClusterConfig | undefined;
  /** What lies between each edge and the world. Default: the network of this machine. */
  readonly network?: ((edge: number) => EdgeNetwork) | undefined;
}

/** Cap'n Proto text to put in for one edge. */
export interface EdgeNetwork {
  readonly services?: readonly string[];
  /** Fields of its Worker. */
  readonly worker?: string;
  /** Options of its socket. */
  readonly socket?: string;
  readonly bindings?: readonly string[];
}

/**
 * V8 collects late, and does not see the native memory that finished requests hold until then: with its defaults a process
 * grows to twice the size. These make it collect sooner. A heap limit would too, but aborts a process that needs more.
 */
const V8_FLAGS = ['--heap-growing-percent=50', '--max-semi-space-size=16'];

export const redisSocketName = (address = 0): string => (address === 0 ? 'redis' : `redis-${address}`);
/** Serves nothing. With no connection to keep it open, it closes when workerd stops accepting (refuse-connections.ts). */
export const CANARY_SOCKET = 'canary';
/** `address`: a host may have several. */
export const socketName = (edge: number, address = 0): string =>
  address === 0 ? `edge-${edge}` : `edge-${edge}-${address}`;

const CONNECTIONS_BINDING =
  '(name = "ROUNDEL_CONNECTIONS", durableObjectNamespace = (className = "ConnectionPool", serviceName = "connections"))';

/** worker/data-plane/origin/connection-pool.ts */
const connectionsService = (script: string, wrangler: WranglerConfig) => `(name = "connections", worker = (
      compatibilityDate = ${text(wrangler.compatibilityDate)},
      compatibilityFlags = [${wrangler.compatibilityFlags.map(text).join(', ')}],
      modules = [(name = "connections.js", esModule = ${text(script)})],
      durableObjectNamespaces = [(className = "ConnectionPool", ephemeralLocal = void, preventEviction = true)]
    ))`;

const echoService = (script: string, wrangler: WranglerConfig) => `(name = "byte-echo", worker = (
      compatibilityDate = ${text(wrangler.compatibilityDate)},
      compatibilityFlags = ["experimental"],
      modules = [(name = "byte-echo.js", esModule = ${text(script)})],
      bindings = [(name = "ITSELF", service = "byte-echo")]
    ))`;

const SLICE_BINDINGS = [
  '(name = "ROUNDEL_SLICE_FOLDER", service = "slices")',
  '(name = "ROUNDEL_SLICE_KEEPER", service = "slice-keeper")',
];

const keyedService = (name: string, { address, key }: LoopbackService) =>
  `(name = ${text(name)}, external = (address = ${text(address)}, http = (injectRequestHeaders = [(name = "Authorization", value = ${text(key)})])))`;

const sliceServices = ({ folder, ...keeper }: NonNullable<WorkerdConfigInput['slices']>) => [
  `(name = "slices", disk = (path = ${text(folder)}, writable = true))`,
  keyedService('slice-keeper', keeper),
];

/** The variable that holds a binding's value. The shell that starts workerd would overwrite a secret named `PWD`. */
export const bindingVariable = (name: string): string => `ROUNDEL_BINDING_${name}`;

/** Cap'n Proto text. The unique keys must never change: storage is found by them. */
export function workerdConfig(input: WorkerdConfigInput): string {
  const {
    wrangler,
    bundle,
    multiProcess,
    cluster,
    backupsSocket,
    disk,
    configFile,
    log,
    closedClients,
    slices,
    echo,
    connections,
    sourceOf = (path) => path,
    network = (): EdgeNetwork => ({}),
  } = input;
  const hasObjects = multiProcess?.hasObjects ?? true;
  const joining = hasObjects ? cluster : undefined;
  const embedded = (path: string) => text(relative(input.configFolder, sourceOf(path)).replaceAll('\\', '/'));
  const origins = originServices(input.document);
  const modules = bundle.modules.map((name) => {
    const file = embedded(`${bundle.folder}/${name}`);
    return `(name = ${text(name)}, ${name.endsWith('.wasm') ? 'wasm' : 'esModule'} = embed ${file})`;
  });
  const namespaces = wrangler.durableObjects.map(
    ({ className }) =>
      `(className = ${text(className)}, uniqueKey = ${text(uniqueKeyOf(className))}, enableSql = true${input.preventEviction ? ', preventEviction = true' : ''})`,
  );
  // On Cloudflare nothing stands beside the Worker.
  const isPlain = (edge: number) => network(edge).worker === undefined;
  const isOnlyEdge = input.addresses.length === 1 && !cluster && !multiProcess?.otherSockets.length;
  const onlyEdge = isOnlyEdge ? ['(name = "ROUNDEL_ONLY_EDGE", text = "yes")'] : [];
  const bindings = (edge: number) => [
    ...wrangler.durableObjects.map((object) =>
      multiProcess ? sharedNamespace(object, edge, multiProcess) : namespace(object, edge === 0),
    ),
    ...input.variables.map(
      (name) => `(name = ${text(name)}, fromEnvironment = ${text(bindingVariable(name))})`,
    ),
    ...(isPlain(edge)
      ? [
          '(name = "ROUNDEL_SOCKETS_TELL", text = "yes")',
          '(name = "ROUNDEL_ONE_MACHINE", text = "yes")',
          ...onlyEdge,
          `(name = "ROUNDEL_SYSTEM_RESOLVERS", text = ${text(getServers().join(' '))})`,
        ]
      : []),
    ...(isPlain(edge) && echo ? ['(name = "BYTE_ECHO", service = "byte-echo")'] : []),
    ...(isPlain(edge) && connections ? [CONNECTIONS_BINDING, ...origins.bindings] : []),
    ...(backupsSocket ? ['(name = "BACKUP_FOLDER", service = "backups")'] : []),
    ...(disk ? ['(name = "ROUNDEL_DISK", service = "disk-space")'] : []),
    ...(configFile ? ['(name = "ROUNDEL_CONFIG_FILE", service = "config-file")'] : []),
    ...(isPlain(edge) && log ? ['(name = "ROUNDEL_LOG", service = "log")'] : []),
    ...(isPlain(edge) && closedClients
      ? ['(name = "ROUNDEL_CLOSED_CLIENTS", service = "closed-clients")']
      : []),
    ...(cluster ? ['(name = "ROUNDEL_CLUSTER_STATUS", service = "cluster-status")'] : []),
    ...(slices ? SLICE_BINDINGS : []),
    ...(network(edge).bindings ?? []),
    ...(multiProcess && multiProcess.otherSockets.length > 0 ? [othersBinding(multiProcess)] : []),
  ];
  const worker = (edge: number) => `(
      compatibilityDate = ${text(wrangler.compatibilityDate)},
      compatibilityFlags = [${wrangler.compatibilityFlags.map(text).join(', ')}],
      modules = [${modules.join(', ')}],${network(edge).worker ? `\n      ${network(edge).worker},` : ''}
      bindings = [
        ${bindings(edge).join(',\n        ')}
      ],${
        edge === 0 && hasObjects
          ? `
      durableObjectNamespaces = [
        ${namespaces.join(',\n        ')}
      ],
      durableObjectStorage = (localDisk = "objects")`
          : ''
      }
    )`;
  const edges = input.addresses.flatMap((_, edge) => [
    `(name = ${text(socketName(edge))}, worker = ${worker(edge)})`,
    ...(network(edge).services ?? []),
  ]);
  const socketOf = (name: string, address: string, edge: number) =>
    `(name = ${text(name)}, address = ${text(address)}, http = (${network(edge).socket ?? ''}), service = ${text(socketName(edge))})`;
  const sockets = multiProcess?.isPrivate
    ? []
    : [
        ...input.addresses.map((address, edge) => socketOf(socketName(edge), address, edge)),
        ...(input.otherAddresses ?? []).map((address, i) => socketOf(socketName(0, i + 1), address, 0)),
      ];
  for (const [i, address] of (input.redisAddresses ?? []).entries()) {
    sockets.push(
      `(name = ${text(redisSocketName(i))}, address = ${text(address)}, tcp = (), service = ${text(socketName(0))})`,
    );
  }
  if (multiProcess) sockets.push(...multiProcessSockets(multiProcess));
  if (joining) sockets.push(bucketSocket(joining));
  sockets.push(`(name = ${text(CANARY_SOCKET)}, address = "127.0.0.1:0", http = (), service = "nothing")`);
  const beside = [
    ...(echo ? [echoService(echo, wrangler)] : []),
    ...(connections ? [connectionsService(connections, wrangler), ...origins.services] : []),
    ...(backupsSocket
      ? [`(name = "backups", external = (address = ${text(`unix:${backupsSocket}`)}, http = ()))`]
      : []),
    ...(disk ? [keyedService('disk-space', disk)] : []),
    ...(configFile ? [keyedService('config-file', configFile)] : []),
    ...(log ? [keyedService('log', log)] : []),
    ...(closedClients ? [keyedService('closed-clients', closedClients)] : []),
    ...(cluster ? [keyedService('cluster-status', cluster.statusService)] : []),
    ...(joining ? [BUCKET_SERVICE] : []),
    ...(slices ? sliceServices(slices) : []),
    ...(multiProcess ? [gatewayService(multiProcess, wrangler), ...otherServices(multiProcess)] : []),
  ];
  const storage = `(name = "objects", disk = (path = ${text(input.objectsFolder)}, writable = true))`;
  return `using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (${joining ? `\n  ${clusterField(joining)},` : ''}
  v8Flags = [${V8_FLAGS.map(text).join(', ')}],
  services = [
    (name = "internet", network = (allow = ["public", "private"], tlsOptions = (trustBrowserCas = true))),
    (name = "nothing", network = (allow = [])),
    ${[...(hasObjects ? [storage] : []), ...beside, ...edges].join(',\n    ')}
  ],
  sockets = [
    ${sockets.join(',\n    ')}
  ]${multiProcess ? `,\n  extensions = [${extensionOf(multiProcess)}]` : ''}
);
`;
}
