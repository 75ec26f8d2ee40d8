// Emulates Cloudflare's purge API on top of Roundel's cache, so that existing clients and plugins work by changing
// their base URL. It never calls Cloudflare. https://developers.cloudflare.com/api/resources/cache/methods/purge/
import * as z from 'zod';
import { anyCaseMark } from '../../core/cache/purging/purge-marks.ts';
import type { Config } from '../../core/config/schema/schema.ts';
import { parseTarget } from '../../core/http/url/target.ts';
import type { Role } from '../api/auth.ts';
import { snapshotOf } from '../api/call-object.ts';
import { type Call, json, type Operation, operation } from '../api/operation.ts';
import { invalid, type Problem, statusOf } from '../api/problem.ts';
import { validated } from '../api/validate.ts';
import { asSent, purgeSchema, type Selection, selectionOf, servedAt, withAnyQuery } from './purge-options.ts';
import { purgeSelection } from './run-purge.ts';

const texts = z.array(z.string()).optional();

const cloudflarePurgeSchema = z
  .strictObject({
    files: z.array(z.union([z.string(), z.object({ url: z.string() })])).optional(),
    tags: texts,
    hosts: texts,
    prefixes: texts.describe('Without a scheme: "www.example.com/foo".'),
    purge_everything: z.boolean().optional(),
  })
  .meta({ id: 'CloudflarePurge' });

const notices = z.array(z.object({ code: z.int(), message: z.string() }));

const purgedSchema = z
  .object({
    success: z.literal(true),
    errors: notices,
    messages: notices,
    result: z.object({ id: z.string() }),
  })
  .meta({ id: 'CloudflarePurged' });

const refusalSchema = z
  .object({ success: z.literal(false), errors: notices, messages: notices, result: z.null() })
  .meta({ id: 'CloudflareError' });

type CloudflarePurge = z.infer<typeof cloudflarePurgeSchema>;

type Name = 'purge_cache' | 'invalidate_cache';

const ZONE = '/cloudflare/client/v4/zones/{zone}';

const call = (method: 'POST' | 'DELETE', basePath: string, name: Name): Operation =>
  operation({
    method,
    path: `${basePath}/${name}`,
    allowed: ['purge', 'cache-purge'],
    summary: `Cloudflare's ${name}, for its clients. Any zone stands for the whole cache.`,
    body: { type: 'json', schema: cloudflarePurgeSchema },
    responses: { 200: { description: 'Purged in every shard.', schema: purgedSchema } },
    refusal,
    refusalSchema,
    handle: (apiCall) => handlePurge(apiCall, name === 'invalidate_cache'),
  });

export const CLOUDFLARE_PURGE_CALLS: readonly Operation[] = [
  ...[ZONE, `${ZONE}/environments/{environment}`].flatMap((basePath) => [
    call('POST', basePath, 'purge_cache'),
    call('POST', basePath, 'invalidate_cache'),
  ]),
  // Older clients, such as plugins of content management systems.
  call('DELETE', ZONE, 'purge_cache'),
];

async function handlePurge(apiCall: Call<unknown, CloudflarePurge>, soft: boolean): Promise<Response> {
  const selected = Object.values(apiCall.body).filter(
    (list) => list === true || (Array.isArray(list) && list.length > 0),
  );
  if (selected.length === 0) {
    const message = 'Nothing is selected: give "files", "tags", "hosts", "prefixes" or "purge_everything"';
    throw invalid([{ path: '', message }]);
  }
  const role = apiCall.role ?? 'admin';
  const selection = selectionFor(apiCall.body, soft, (await snapshotOf(apiCall)).config, role);
  const { purgeId } = await purgeSelection(apiCall, role, selection);
  // Its clients expect a numeric code in each message.
  const messages = selection.warnings.map((message) => ({ code: 1000, message }));
  return json<z.infer<typeof purgedSchema>>({ success: true, errors: [], messages, result: { id: purgeId } });
}

function refusal({ code, message, extras }: Problem): Response {
  const status = statusOf(code);
  // Their clients know our "urls" as "files".
  const errors = [{ code: status, message: message.replaceAll(/\burls\b/g, 'files') }];
  return json<z.infer<typeof refusalSchema>>(
    { success: false, errors, messages: [], result: null },
    extras.headers,
    status,
  );
}

/**
 * Cloudflare has no wildcards, so it would confirm such a purge and remove nothing. A file's name may contain a "*",
 * as in "/wiki/Sagittarius_A*".
 */
function refuseWildcards(lists: Record<string, readonly string[]>): void {
  const message = 'must have no wildcard: to purge a directory, name it in "prefixes" without "*"';
  const errors = Object.entries(lists).flatMap(([name, list]) => {
    const wildcard = name === 'files' ? /[/.?=&]\*/ : /\*/;
    return list.flatMap((text, i) => (wildcard.test(text) ? [{ path: `${name}[${i}]`, message }] : []));
  });
  if (errors.length > 0) throw invalid(errors);
}

function selectionFor(body: CloudflarePurge, soft: boolean, config: Config, role: Role): Selection {
  const { files = [], tags = [], hosts = [], prefixes = [], purge_everything: all = false } = body;
  const urls = files.map((file) => (typeof file === 'string' ? file : file.url));
  const names = [...prefixes, ...hosts].map((name) => name.replace(/^https?:\/\//i, '').replace(/\/$/, ''));
  refuseWildcards({ files: urls, prefixes, hosts });
  const directories = names.map((name) => `https://${name}/`);
  const options = validated(purgeSchema, { urls, tags, prefixes: directories, all, soft });
  const given = selectionOf(options, config, role);
  // "www.example.com/foo" is all below it, and the page of that name with any query.
  const named = directories.flatMap((directory) => {
    const page = parseTarget(asSent(directory.slice(0, -1)));
    return page.type === 'target' && page.path !== '/' ? servedAt(config, page) : [];
  });
  const pages = withAnyQuery(config, named);
  // Tags in lower case are stored without a mark, and so are those that earlier releases stored.
  const lowerCase = tags.map((tag) => tag.toLowerCase()).filter((tag) => !tags.includes(tag));
  return {
    ...given,
    keys: [...given.keys, ...pages.keys],
    responseTags: [...(given.responseTags ?? []), ...lowerCase, ...tags.map(anyCaseMark), ...pages.marks],
  };
}
