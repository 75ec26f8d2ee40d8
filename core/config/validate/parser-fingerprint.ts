// Computes a fingerprint of the configuration parser, which shows whether a stored, already parsed configuration would
// be parsed the same by this code. It is the result of parsing one document that uses every part of the schema, so it
// changes with every new field or default. The document has conflicting values, so it also changes with the rules that
// adjust defaults.
import { parseConfig } from './parse-config.ts';

const backends = [
  { id: 'a', url: 'http://a.test', binding: 'A' },
  { id: 'b', url: 'https://b.test', tlsServerName: 'a.test' },
];
const check = { path: '/', headers: { 'X-A': 'a' }, expect: { header: { 'X-A': 'a' } } };
const health = { ...check, port: 1, monitors: [check] };

export const DOCUMENT_OF_ALL_PARTS = {
  pools: {
    plain: { backends, affinity: { sameSite: 'None', domain: 'a.test' }, health },
    short: {
      health: { ...health, intervalMs: 50 },
      timeouts: { totalMs: 10 },
      retry: { backoffMaxMs: 1 },
      outlier: { maxEjectionMs: 1 },
    },
    long: { timeouts: { attemptMs: 3_000_000 }, retry: { backoffMs: 59_000 } },
    dns: { discovery: { type: 'dns', name: 'a.test', port: 1, resolvers: ['[::1]:53'] } },
    srv: { discovery: { type: 'srv', name: 'a.test', resolvers: ['[::1]:53'] } },
    kv: { discovery: { type: 'kv', namespace: 'a', urls: ['*'] } },
  },
  routes: [
    {
      id: 'one',
      match: {
        schemes: ['http'],
        clients: ['::1'],
        headers: { a: null },
        cookies: { a: null },
        query: { a: null },
      },
      pool: 'plain',
      mirror: { pool: 'plain' },
      request: {
        setHeaders: { a: { secret: 'A' } },
        trustedHeaders: ['a'],
        removeCookies: ['a'],
        keepCookies: ['b'],
        removeQuery: ['a'],
        bodyBytesMax: 1,
      },
      cache: {
        minTtlSeconds: 1,
        maxTtlSeconds: 2,
        purgeAllow: ['::1'],
        ignoreVary: ['a'],
        sessionCookies: ['a'],
      },
      allow: ['::/0'],
      deny: ['::1'],
      cors: { origins: ['*'] },
      rateLimit: { name: 'a', requests: 1 },
      basicAuth: { users: {} },
      forwardAuth: { pool: 'plain', path: '/', setHeaders: { b: { copy: 'a' } } },
      rewrite: { paths: ['/a'], onStatus: [404] },
      errorPages: { '5xx': {} },
      response: { setHeaders: { a: { template: '{id}' } } },
    },
    { id: 'own', respond: {} },
    { id: 'split', split: [{ pool: 'plain', weight: 1 }] },
  ],
  shards: { replicas: 5, cache: { count: 1, replicas: 1, region: 'oc' } },
  alerts: [{ url: 'https://a.test' }],
  backup: {},
  redis: {},
};

const routeDefaults = { pool: 'plain', response: { setHeaders: { 'X-A': 'a' } } };

let fingerprint: string | null = null;

/** Computed at the first call. */
export function parserFingerprint(): string {
  fingerprint ??= JSON.stringify(parseConfig({ ...DOCUMENT_OF_ALL_PARTS, routeDefaults }));
  return fingerprint;
}
