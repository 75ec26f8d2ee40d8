// Finds response headers in which the origin echoes a per-request value that the route sent to it (the request id or
// the client's IP address), so that the cache does not pass it on to other clients. Such a header goes only to the
// request's own client; if it is essential, the whole response is private.
import { isTagsHeader } from '../cache/purging/response-tags.ts';
import { isControl } from '../http/caching/keep-private.ts';
import type { Fields } from '../http/fields.ts';
import { echoTest, type RequestHeaderSettings, type TemplateValues } from './header-templates.ts';

/** The parts of a route that matter here. */
interface EchoSettings {
  readonly request: RequestHeaderSettings;
  readonly cache: { readonly tagsHeader: string; readonly setCookie?: string | undefined };
}

export interface Echoes {
  /** The headers that only the request's own client gets. */
  readonly aside: Fields;
  /** An echo is in a header that other clients cannot do without, so the whole response is this client's. */
  readonly isPrivate: boolean;
}

/** Without these, a redirect has no target, a page loses its policy, or a body cannot be read. */
const ESSENTIAL = /^(?:location|refresh|www-authenticate|vary|content-.*|access-control-.*)$/;

/** Null if there is no echo. O(length). */
export function echoesIn(
  fields: Fields,
  { request, cache }: EchoSettings,
  values: TemplateValues,
): Echoes | null {
  const isEcho = echoTest(request, values);
  if (isEcho === null) return null;
  // Cookies are stored only with `keep`, and the cache must see them to decide.
  const echoes = fields.filter(
    ([name, value]) => (name !== 'set-cookie' || cache.setCookie === 'keep') && isEcho(value),
  );
  if (echoes.length === 0) return null;
  const isEssential = (name: string): boolean =>
    ESSENTIAL.test(name) || name === 'set-cookie' || isControl(name) || isTagsHeader(name, cache.tagsHeader);
  const aside = echoes.filter(([name]) => !isEssential(name));
  return { aside, isPrivate: aside.length < echoes.length };
}
