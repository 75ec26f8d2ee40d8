// The IPC messages between a test and the process of its Cloudflare emulator.
import type { NameRecord } from './name-table.ts';

/** The emulator's settings, which a test can override. */
export interface Behaviour {
  /** The scheme of the clients' connections. */
  readonly scheme: 'http' | 'https';
  /** The zone's setting "Normalize incoming URLs", which an operator can turn off. */
  readonly normalizesUrls: boolean;
  /** Backends may be named by 127.0.0.1, as on plain workerd: for tests that are not about names. */
  readonly addressesAllowed: boolean;
  /** The Worker's zone has a rule "cache everything". */
  readonly cacheEverything: boolean;
  /** The Workers behind service bindings have `cache.enabled`, as Cloudflare recommends. */
  readonly boundWorkersCache: boolean;
  /** How long Cloudflare waits for a connection (522) and for the head of a response (524). */
  readonly connectWithinMs: number;
  readonly headWithinMs: number;
}

export const BEHAVIOUR: Behaviour = {
  scheme: 'http',
  normalizesUrls: true,
  addressesAllowed: true,
  cacheEverything: false,
  boundWorkersCache: true,
  connectWithinMs: 19_000,
  headWithinMs: 125_000,
};

export interface StartArguments {
  readonly edges: number;
  readonly behaviour: Behaviour;
}

export interface PortsOfEdge {
  readonly door: number;
  readonly outbound: number;
  readonly caches: number;
}

export type EmulatorCommand =
  | { readonly type: 'name'; readonly name: string; readonly record: NameRecord | null }
  | { readonly type: 'leadTo'; readonly workerPorts: readonly number[] }
  | { readonly type: 'bind'; readonly port: number }
  | { readonly type: 'forgetResponses' }
  | { readonly type: 'log' };

/**
 * The first reply has the ports. Then each command gets one reply, in order, with the log or a port if it requested
 * one.
 */
export type Reply =
  | { readonly ports: readonly PortsOfEdge[] }
  | { readonly log: readonly string[] }
  | { readonly port: number };
