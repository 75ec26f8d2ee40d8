// The schema of a purge request, and its conversion into a selection: the cache keys, tags and prefixes that shards
// delete by. It also checks that the caller's role may purge them.
//
// URLs and prefixes select both schemes. Whoever purges cannot know which one a page is stored under: behind a TLS proxy
// that is not listed, that is http although visitors see https.
import * as z from 'zod';
import { anyQueryMark } from '../../core/cache/purging/purge-marks.ts';
import { rewrittenUnder, rewrittenUrls } from '../../core/config/routing/rewritten-urls.ts';
import type { Config } from '../../core/config/schema/schema.ts';
import type { FieldError } from '../../core/config/values/field-error.ts';
import { routesUnder } from '../../core/control-plane/purge-method/concerned-routes.ts';
import type { PurgeSelection } from '../../core/control-plane/purging/purge-selection.ts';
import { inBothSchemes, parseTarget, type Target } from '../../core/http/url/target.ts';
import { targetProblem } from '../../core/http/url/target-messages.ts';
import { PREFIX_SEGMENTS_MAX, parseUrlPrefix, type UrlPrefix } from '../../core/http/url/url-prefix.ts';
import { escapedBeyondAscii, usualSpelling } from '../../core/http/url/url-spelling.ts';
import { namespacedTag } from '../../core/replication/state/purge-scope.ts';
import { NAMESPACE, NAMESPACE_MESSAGE } from '../../core/sharding/entry-key.ts';
import type { Role } from '../api/auth.ts';
import { invalid, Problem } from '../api/problem.ts';
import { keysOfUrl } from '../data-plane/cache/fill/keys-of-url.ts';

const SELECTED_MAX = 1_000;

const listOf = (item: z.ZodType<string>) => z.array(item).max(SELECTED_MAX).default([]);

/** The name of an origin's cache group (response-tags.ts), which may contain commas. */
const GROUP = /^https?:\/\/\S+ /;

const tag = z
  .string()
  .regex(
    /^(?! )[^\p{Cc}\p{Cs}\ufffd]{1,1024}(?<! )$/u,
    'must be 1–1024 characters without control characters, no space at an end',
  )
  .refine(
    (text) => !text.includes(',') || GROUP.test(text),
    'must be a single tag: list several tags separately',
  )
  // The generator would copy the flag of the expression above into the pattern.
  .meta({
    pattern: '^[^\\x00-\\x20\\x7f-\\x9f]([^\\x00-\\x1f\\x7f-\\x9f]*[^\\x00-\\x20\\x7f-\\x9f])?$',
    maxLength: 1024,
  });
const namespace = z.string().regex(NAMESPACE, NAMESPACE_MESSAGE);

export const purgeSchema = z
  .strictObject({
    urls: listOf(z.string()).describe(
      'Absolute URLs. All their variants are purged, for both http and https.',
    ),
    tags: listOf(tag).describe('Purges every response that has one of these tags. Never deletes keys.'),
    prefixes: listOf(z.string()).describe(
      'Absolute URL prefixes, up to the "/" after a path segment, for both http and https. Only for responses.',
    ),
    all: z.boolean().default(false).describe('All cached responses.'),
    namespaces: listOf(namespace).describe(
      'Deletes the keys of these key-value namespaces. Cannot be combined with a purge of responses.',
    ),
    keyTags: z
      .array(tag)
      .min(1, 'must not be empty: leave it out to delete all keys of the namespaces')
      .max(SELECTED_MAX)
      .optional()
      .describe('With `namespaces`: deletes only the keys that have one of these tags.'),
    soft: z
      .boolean()
      .default(false)
      .describe('Soft purge: responses are marked stale, and can still be revalidated.'),
    dryRun: z
      .boolean()
      .optional()
      .describe(
        'Only count what would be purged. Safer than the query parameter: the first ' +
          'release rejects this field, but ignores the parameter and purges.',
      ),
    purgeId: z
      .string()
      .regex(/^[A-Za-z0-9._-]{1,128}$/, 'must be 1–128 of A–Z, a–z, 0–9, ".", "_" and "-"')
      .optional()
      .describe('Idempotency key: repeating it reports on the same purge.'),
    guarantee: z
      .enum(['committed', 'strict'])
      .default('committed')
      .describe(
        '`strict` takes about five seconds longer. After it, only reads of level `any` may show what was there before.',
      ),
  })
  .meta({ id: 'Purge' });

export type PurgeOptions = z.infer<typeof purgeSchema>;

export interface Selection extends PurgeSelection {
  /** One sentence for each rewrite whose responses the selection does not cover. */
  readonly warnings: readonly string[];
}

/** Throws 422 that names each part that cannot select anything, and 403 if the role may not purge a part. */
export function selectionOf(body: PurgeOptions, config: Config, role: Role): Selection {
  const { urls, tags, prefixes, all, namespaces, keyTags, soft } = body;
  if (namespaces.length > 0 || keyTags) return selectionOfKeys(body, role);
  if (!all && [urls, tags, prefixes].every((list) => list.length === 0)) {
    const message = 'Nothing is selected: give "urls", "tags", "prefixes", "all" or "namespaces"';
    throw invalid([{ path: '', message }]);
  }
  const errors: FieldError[] = [];
  const keys = urls.flatMap((url, i) => keysOf(config, url, `urls[${i}]`, errors));
  const canonical = prefixes.flatMap((prefix, i) => prefixesOf(prefix, `prefixes[${i}]`, errors));
  if (errors.length > 0) throw invalid(errors);
  const served = canonical.map((prefix) => servedUnder(config, prefix));
  const responseTags = [...tags, ...served.flatMap(({ marks }) => marks)];
  return {
    keys: [...keys, ...served.flatMap(({ keys }) => keys)],
    tags: [],
    ...(responseTags.length > 0 && { responseTags }),
    prefixes: served.flatMap(({ prefixes }) => prefixes),
    all,
    namespaces,
    soft,
    warnings: all ? [] : [...new Set(served.flatMap(({ warnings }) => warnings))],
  };
}

function selectionOfKeys(body: PurgeOptions, role: Role): Selection {
  const { namespaces, keyTags = [] } = body;
  if (role === 'cache-purge') {
    throw new Problem(
      'forbidden',
      'Cannot delete keys: requires the role "admin" or "purge", but the token has "cache-purge"',
    );
  }
  const errors: FieldError[] = [];
  const refuse = (path: string, message: string) => errors.push({ path, message });
  const apart = 'selects pages, so it cannot be combined with "namespaces": send two purges';
  if (namespaces.length === 0)
    refuse('keyTags', 'needs "namespaces": name those whose keys are to be deleted');
  else {
    for (const field of ['urls', 'prefixes'] as const) if (body[field].length > 0) refuse(field, apart);
    if (body.all) refuse('all', apart);
    if (body.tags.length > 0) refuse('tags', `${apart}. To delete only the keys with a tag, use "keyTags"`);
    if (body.soft) refuse('soft', 'cannot be combined with "namespaces": key-value data is never stale');
  }
  if (namespaces.length * keyTags.length > SELECTED_MAX)
    refuse('keyTags', `must be at most ${SELECTED_MAX}, counted once for each namespace`);
  if (errors.length > 0) throw invalid(errors);
  return {
    keys: [],
    tags: namespaces.flatMap((name) => keyTags.map((tag) => namespacedTag(name, tag))),
    prefixes: [],
    all: false,
    namespaces: keyTags.length > 0 ? [] : namespaces,
    soft: false,
    warnings: [],
  };
}

/** What is under a canonical prefix, and what rewrites serve there. */
function servedUnder(config: Config, prefix: string) {
  const target = parseTarget(prefix) as Target;
  const routes = routesUnder(config, { target, requested: target }, target.path);
  const under = (one: Target) => rewrittenUnder(config, one, routes, 'with-fallbacks');
  const warnings = under(target).unmapped.map(
    ({ route, directory }) =>
      `Not purged: route "${route.id}" rewrites URLs under ${prefix} to paths that no prefix selects. ` +
      `Purge them by URL or by tag, or purge all of ${directory.canonicalUrl}`,
  );
  const [pages, prefixes]: [Target[], string[]] = [[], []];
  for (const one of inBothSchemes(target)) {
    const found = under(one);
    pages.push(...found.pages);
    prefixes.push(...[one, ...found.directories].map(({ canonicalUrl }) => usualSpelling(canonicalUrl)));
  }
  return { ...withAnyQuery(config, pages), prefixes, warnings };
}

/** The keys and the marks that select these pages with any query. */
export function withAnyQuery(config: Config, pages: readonly Target[]): { keys: string[]; marks: string[] } {
  return {
    keys: pages.flatMap((page) => keysOfUrl(config, page)),
    marks: pages.map(({ canonicalUrl }) => anyQueryMark(usualSpelling(canonicalUrl))),
  };
}

/** The URL in both schemes, and those from which rewrites serve it. */
export const servedAt = (config: Config, target: Target): Target[] =>
  inBothSchemes(target).flatMap((one) => [one, ...rewrittenUrls(config, one, 'with-fallbacks')]);

function keysOf(config: Config, url: string, path: string, errors: FieldError[]): readonly string[] {
  const target = parseTarget(asSent(url));
  if (target.type === 'target') return servedAt(config, target).flatMap((one) => keysOfUrl(config, one));
  errors.push({ path, message: targetProblem(target.type === 'too-long' ? 'too-long' : target.reason) });
  return [];
}

function prefixesOf(text: string, path: string, errors: FieldError[]): string[] {
  const parsed = parseUrlPrefix(asSent(text));
  if (parsed.type === 'prefix') return [usualSpelling(parsed.prefix)];
  errors.push({ path, message: prefixRefusal(parsed.reason) });
  return [];
}

function prefixRefusal(reason: Extract<UrlPrefix, { type: 'refused' }>['reason']): string {
  if (reason === 'not-at-segment-end') return 'must end with "/": a prefix ends where a path segment does';
  if (reason === 'query') return 'must have no query: a prefix ends where a path segment does';
  if (reason === 'too-deep') return `must have at most ${PREFIX_SEGMENTS_MAX - 1} path segments`;
  return targetProblem(reason);
}

/**
 * Browsers escape what people write raw. Without this, a purge of "/ä b" would be confirmed, and "/%C3%A4%20b" would
 * stay.
 */
export function asSent(url: string): string {
  return escapedBeyondAscii(url).replaceAll(' ', '%20');
}
