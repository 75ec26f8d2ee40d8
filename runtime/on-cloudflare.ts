// Reads Cloudflare's metadata about a request (`request.cf`): whether the Worker runs on Cloudflare's network rather
// than self-hosted (only there does a request name its data center), and the client's original Accept-Encoding.

export interface FromPlatform {
  /** Cloudflare's metadata about the request. */
  readonly cf?: unknown;
}

export function dataCenterOf({ cf }: FromPlatform): string | null {
  return (cf as { readonly colo?: string } | undefined)?.colo ?? null;
}

export const isOnCloudflare = (request: FromPlatform): boolean => dataCenterOf(request) !== null;

/** The Accept-Encoding that the client sent, before Cloudflare replaced it. Empty if it sent none. */
export function clientAcceptEncoding({ cf }: FromPlatform): string {
  return (cf as { readonly clientAcceptEncoding?: string } | undefined)?.clientAcceptEncoding ?? '';
}
