// The configuration that `--origin` stands for in `roundel start` and `roundel init`: one balanced, health-checked and
// cached pool. It assumes as little as possible about the origins.
import { type Command, InvalidArgumentError } from 'commander';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { addressRangeProblem } from '../../../core/config/values/field-rules.ts';
import { parseHostAndPort, parseOriginUrl } from '../../../core/config/values/origin-url.ts';
import { hostnameOf, isAddress } from '../../../core/http/origins/transport.ts';
import { StartError } from '../../support/start-error.ts';

export interface Origins {
  readonly urls: readonly string[];
  readonly hostHeader?: string | undefined;
  /** Undefined: each origin's URL decides. */
  readonly passHost?: boolean | undefined;
  readonly ttlSeconds?: number | undefined;
  readonly trustedProxies?: readonly string[] | undefined;
}

export interface OriginFlags {
  readonly origin?: readonly string[];
  readonly hostHeader?: string;
  readonly passHost?: boolean;
  readonly ttl?: number;
  readonly trustedProxy?: readonly string[];
}

/** For a new state directory. Replicas on one disk fail together, and each costs CPU time for every stored response. */
export const ONE_CACHE_REPLICA = { shards: { cache: { replicas: 1 } } } as const;

const TTL_SECONDS_MAX = 31_536_000;
/** Leaves room for a number within the 64 characters of a backend id. */
const ID_LENGTH_MAX = 56;

export const withOriginFlags = (command: Command): Command =>
  command
    .option('--origin <url>', 'a server to balance, health-check and cache; repeat it for each', addOrigin)
    .option('--ttl <seconds>', 'with --origin: TTL of responses that have none', ttlOf)
    .option('--pass-host', "with --origin: send the visitor's Host (default for localhost and IP addresses)")
    .option('--no-pass-host', 'with --origin: send each origin its own Host (default for other names)')
    .option('--host-header <name>', 'with --origin: send this Host instead', hostOf)
    .option(
      '--trusted-proxy <address>',
      'with --origin: IP address or CIDR range of a proxy in front, whose X-Forwarded-* headers count; repeat it for each',
      addProxy,
    );

/** Null without `--origin`. Throws a StartError. */
export function originsOf({ origin, hostHeader, passHost, ttl, trustedProxy }: OriginFlags): Origins | null {
  if (passHost && hostHeader) throw new StartError('Cannot use both --pass-host and --host-header');
  if (origin) return { urls: origin, hostHeader, passHost, ttlSeconds: ttl, trustedProxies: trustedProxy };
  if (trustedProxy) {
    throw new StartError(
      '--trusted-proxy needs --origin. In a configuration file, write ' +
        `"routeDefaults": ${JSON.stringify(trusting(trustedProxy))}`,
    );
  }
  if ((hostHeader ?? passHost ?? ttl) === undefined) return null;
  throw new StartError('--ttl, --pass-host, --no-pass-host and --host-header need --origin');
}

const trusting = (proxies: readonly string[]) => ({ request: { trustedProxies: [...proxies] } });

export function originsConfig(
  { urls, hostHeader, passHost, ttlSeconds, trustedProxies }: Origins,
  routeId: string,
): ConfigDocument {
  // An application compares Host with Origin, and builds links from it. A name, even one under .localhost, may select
  // a virtual host, which would not know the visitor's.
  const getsVisitorsHost = ({ hostname }: URL) =>
    passHost ?? (hostname === 'localhost' || isAddress(hostname));
  const isPassing = !hostHeader && urls.some((url) => getsVisitorsHost(new URL(url)));
  const ids = urls.map((url) => new URL(url).host.replaceAll(/[^\w.-]+/g, '-').replace(/^-/, ''));
  const backends = urls.map((url, i) => {
    const id = ids[i] ?? '';
    const isUsable = id.length <= ID_LENGTH_MAX && ids.indexOf(id) === i;
    const own = new URL(url);
    // `passHost` applies to a whole pool, except to backends with a `hostHeader`.
    const host = isPassing && !getsVisitorsHost(own) ? own.host : hostHeader;
    // Certificates rarely name an address.
    const tlsServerName = own.protocol === 'https:' && isAddress(own.hostname) && host && hostnameOf(host);
    return {
      id: isUsable ? id : `${id.slice(0, ID_LENGTH_MAX)}_${i + 1}`,
      url,
      ...(host && { hostHeader: host }),
      ...(tlsServerName && !isAddress(tlsServerName) && { tlsServerName }),
    };
  });
  return {
    pools: {
      web: {
        backends,
        ...(isPassing && { passHost: true }),
        strategy: { type: 'round-robin' },
        // No path exists everywhere, and a redirect, 401 or 404 shows just as well that the server is up.
        health: {
          path: '/',
          timeoutMs: 5_000,
          expect: { status: ['200-499'] },
          detectMissing: true,
        },
      },
    },
    // Routes that are added later are behind the same proxy.
    ...(trustedProxies && { routeDefaults: trusting(trustedProxies) }),
    routes: [
      {
        id: routeId,
        pool: 'web',
        cache: {
          enabled: true,
          ...(ttlSeconds !== undefined && { defaultTtlSeconds: ttlSeconds }),
          sessionCookies: ['@common'],
        },
      },
    ],
  };
}

function addOrigin(text: string, earlier: readonly string[] = []): string[] {
  const parsed = parseOriginUrl(withScheme(text.trim()));
  if (!parsed.ok && /[,\s]/.test(text.trim()))
    throw new InvalidArgumentError('It must be one server. Repeat --origin for each.');
  if (!parsed.ok) throw new InvalidArgumentError(`It ${parsed.message}. Example: http://localhost:3000`);
  const { scheme, host, port, basePath } = parsed.url;
  const hasOwnPort = port !== null && port !== (scheme === 'https' ? 443 : 80);
  const url = `${scheme}://${host}${hasOwnPort ? `:${port}` : ''}${basePath}`;
  if (!URL.canParse(url)) throw new InvalidArgumentError('It must have a valid host name.');
  if (earlier.includes(url)) throw new InvalidArgumentError('It is given twice.');
  return [...earlier, url];
}

/** A bare domain name is taken for a public site. Anything with an address, a local name or a port is plain HTTP. */
function withScheme(text: string): string {
  if (/^[a-z][a-z\d+.-]*:\/|^https?:/i.test(text)) return text;
  if (/^:?\d+$/.test(text)) return withScheme(`localhost:${text.replace(':', '')}`);
  const parsed = parseHostAndPort(text.split('/')[0] ?? '');
  if (!parsed.ok) return `http://${text}`;
  const { host, port } = parsed;
  const isPublic = host.includes('.') && !isAddress(host) && !/\.(localhost|local|internal|test)$/.test(host);
  return `${port === 443 || (port === null && isPublic) ? 'https' : 'http'}://${text}`;
}

/** Sorted, so that their order does not make another configuration. */
function addProxy(text: string, earlier: readonly string[] = []): string[] {
  if (addressRangeProblem(text) === null) return [...new Set([...earlier, text])].sort();
  throw new InvalidArgumentError(
    'It must be one IP address or CIDR range, such as 127.0.0.1 or 10.0.0.0/8. Repeat --trusted-proxy for each.',
  );
}

function ttlOf(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= TTL_SECONDS_MAX) return Number(text);
  throw new InvalidArgumentError(`It must be a number of seconds, 0–${TTL_SECONDS_MAX}.`);
}

function hostOf(text: string): string {
  if (parseHostAndPort(text).ok) return text;
  throw new InvalidArgumentError('It must be a host name, such as www.example.com.');
}
