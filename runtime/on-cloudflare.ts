// Detects whether the edge runs on Cloudflare's network: only there does a request name its data center.

export interface FromPlatform {
  /** Cloudflare's metadata about the request. */
  readonly cf?: unknown;
}

export function isOnCloudflare({ cf }: FromPlatform): boolean {
  return (cf as { readonly colo?: string } | undefined)?.colo !== undefined;
}

/** The Accept-Encoding that the client sent, before Cloudflare replaced it. Empty if it sent none. */
export function clientAcceptEncoding({ cf }: FromPlatform): string {
  return (cf as { readonly clientAcceptEncoding?: string } | undefined)?.clientAcceptEncoding ?? '';
}
