// Cloudflare's own purge API over this cache, so that its clients and plugins work with another base URL:
// https://developers.cloudflare.com/api/resources/cache/methods/purge/
import * as z from 'zod';
import { type Call, json, type Operation, operation } from '../api/operation.ts';
import { invalid, type Problem, statusOf } from '../api/problem.ts';
import { validated } from '../api/validate.ts';
import { type PurgeWish, purgeSchema } from './purge-wish.ts';
import { runPurge } from './run-purge.ts';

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

type CloudflarePurge = z.infer<typeof cloudflarePurgeSchema>;

type Name = 'purge_cache' | 'invalidate_cache';

const ZONE = '/cloudflare/client/v4/zones/{zone}';

const call = (method: 'POST' | 'DELETE', place: string, name: Name): Operation =>
  operation({
    method,
    path: `${place}/${name}`,
    allowed: ['purge', 'cache-purge'],
    summary: `Cloudflare's ${name}, for its clients. Any zone stands for the whole cache.`,
    body: { type: 'json', schema: cloudflarePurgeSchema },
    answers: { 200: { description: 'Purged in every shard.', schema: z.unknown() } },
    refusal,
    handle: (asked) => answer(asked, name === 'invalidate_cache'),
  });

export const CLOUDFLARE_PURGE_CALLS: readonly Operation[] = [
  ...[ZONE, `${ZONE}/environments/{environment}`].flatMap((place) => [
    call('POST', place, 'purge_cache'),
    call('POST', place, 'invalidate_cache'),
  ]),
  // Older clients, such as plugins of content management systems.
  call('DELETE', ZONE, 'purge_cache'),
];

async function answer(asked: Call<unknown, CloudflarePurge>, soft: boolean): Promise<Response> {
  const selected = Object.values(asked.body).filter(
    (list) => list === true || (Array.isArray(list) && list.length > 0),
  );
  if (selected.length === 0) {
    const message = 'Nothing is selected: give "files", "tags", "hosts", "prefixes" or "purge_everything"';
    throw invalid([{ path: '', message }]);
  }
  const wish = validated(purgeSchema, wishOf(asked.body, soft));
  const { purgeId } = await runPurge(asked, asked.role ?? 'admin', wish);
  return json({ success: true, errors: [], messages: [], result: { id: purgeId } });
}

function refusal({ code, message, extras }: Problem): Response {
  const status = statusOf(code);
  // Their clients know our "urls" as "files".
  const errors = [{ code: status, message: message.replaceAll(/\burls\b/g, 'files') }];
  return json({ success: false, errors, messages: [], result: null }, extras.headers, status);
}

function wishOf(asked: CloudflarePurge, soft: boolean): Partial<PurgeWish> {
  const { files = [], tags = [], hosts = [], prefixes = [], purge_everything: all = false } = asked;
  const ofBothSchemes = (rest: string) => [`https://${rest}`, `http://${rest}`];
  const names = prefixes.map((prefix) => prefix.replace(/^https?:\/\//, '').replace(/\/$/, ''));
  return {
    urls: [
      ...files.map((file) => (typeof file === 'string' ? file : file.url)),
      // "www.example.com/foo" is the page of that name, and all below it.
      ...names.filter((name) => name.includes('/')).flatMap(ofBothSchemes),
    ],
    tags,
    prefixes: [...hosts, ...names].flatMap((name) => ofBothSchemes(`${name}/`)),
    all,
    soft,
  };
}
