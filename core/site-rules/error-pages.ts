// Selects the custom error page, from a route's `errorPages`, that replaces an error response.

export interface ErrorPage {
  readonly status?: number | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly origin?: boolean | undefined;
}

export type ErrorPages = Readonly<Record<string, ErrorPage | boolean | undefined>>;

/**
 * `404` takes precedence over `4xx`. An origin's own errors are replaced only if `origin` is set for the page, or for
 * all pages.
 */
export function errorPageFor(pages: ErrorPages, status: number, isFromOrigin: boolean): ErrorPage | null {
  const page = pages[String(status)] ?? pages[`${Math.floor(status / 100)}xx`];
  if (typeof page !== 'object') return null;
  return isFromOrigin && !(page.origin ?? pages.origin === true) ? null : page;
}
