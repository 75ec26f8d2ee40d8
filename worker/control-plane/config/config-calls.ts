// The admin API endpoints for the whole configuration: read, replace, patch, dry run, history and rollback. The
// Directory (the Durable Object that stores the configuration) validates and applies each change.

import * as z from 'zod';
import { asSavedVersion } from '../../../core/config/read-document.ts';
import { withRouteDefaults } from '../../../core/config/route-defaults.ts';
import {
  type ConfigHistory,
  configVersionSchema,
  historySchema,
} from '../../../core/control-plane/api/config.ts';
import { callDirectory } from '../../api/call-object.ts';
import { asTime } from '../../api/instants.ts';
import { json, type Operation, operation } from '../../api/operation.ts';
import { Problem } from '../../api/problem.ts';
import { visibleVersion } from '../../api/redaction.ts';
import { flag } from '../../api/validate.ts';
import { CHANGE, changeConfig } from './change-config.ts';
import { notModified, versionTag } from './version-tags.ts';

const documentResponses = {
  ...CHANGE.responses,
  409: { description: 'It would change the shards while a job runs.' },
};

/** The configuration in a body. The body may also be the response to a GET, which names its version. */
function contentOf(body: unknown): { readonly content: unknown; readonly version?: number } {
  const saved = asSavedVersion(body);
  return saved ? { content: saved.config, version: saved.version } : { content: body };
}

export const CONFIG_CALLS: readonly Operation[] = [
  operation({
    method: 'GET',
    path: '/v1/config',
    allowed: ['read'],
    summary: 'The current configuration as it was written. Secrets are redacted for the role read.',
    responses: { 200: { description: 'The current version.', schema: configVersionSchema } },
    async handle(call) {
      const current = await callDirectory(call, 'read the configuration', (directory) => directory.current());
      return (
        notModified(call.request, current.version) ??
        json(visibleVersion(call, current), versionTag(current.version))
      );
    },
  }),

  operation({
    ...CHANGE,
    method: 'PUT',
    path: '/v1/config',
    summary:
      'Replaces the configuration. An unchanged document creates no new version. The response of GET ' +
      'is also accepted: without If-Match, its version must still be the current one.',
    body: { type: 'document', describedBy: 'Config', mergePatch: false },
    responses: documentResponses,
    handle(call) {
      const { content, version } = contentOf(call.body);
      return changeConfig(call, { type: 'replace', document: content }, version);
    },
  }),

  operation({
    ...CHANGE,
    method: 'PATCH',
    path: '/v1/config',
    summary:
      'Changes the configuration by a merge patch (RFC 7396). A list in `routes` replaces all routes; ' +
      'an object patches the routes whose ids are its keys.',
    body: { type: 'document', describedBy: 'Config', mergePatch: true },
    responses: documentResponses,
    handle(call) {
      const { content, version } = contentOf(call.body);
      return changeConfig(call, { type: 'merge', patch: content }, version);
    },
  }),

  operation({
    method: 'GET',
    path: '/v1/config/versions',
    allowed: ['read'],
    summary: 'The history, newest first.',
    responses: {
      200: {
        description: 'The versions that are kept.',
        schema: historySchema,
      },
    },
    async handle(call) {
      const versions = await callDirectory(call, 'read the history', (directory) => directory.versions());
      return json<ConfigHistory>({
        versions: versions.map((one) => ({ ...one, createdTime: asTime(one.createdAt) })),
      });
    },
  }),

  operation({
    method: 'GET',
    path: '/v1/config/versions/{version}',
    allowed: ['read'],
    summary: 'One version.',
    query: z.object({
      effective: flag.optional().meta({ description: '1: with `routeDefaults` merged into the routes.' }),
    }),
    responses: { 200: { description: 'That version.', schema: configVersionSchema } },
    async handle(call) {
      const text = call.path.version ?? '';
      const number = /^[1-9]\d{0,14}$/.test(text) ? Number(text) : null;
      const found =
        number === null
          ? null
          : await callDirectory(call, 'read the history', (directory) => directory.version(number));
      if (!found) throw new Problem('not-found', `Configuration version ${text} not found`);
      const config = call.query.effective
        ? (withRouteDefaults(found.config) as typeof found.config)
        : found.config;
      return (
        notModified(call.request, found.version) ??
        json(visibleVersion(call, { ...found, config }), versionTag(found.version))
      );
    },
  }),

  operation({
    ...CHANGE,
    method: 'POST',
    path: '/v1/config/rollback',
    summary: 'Rolls back: creates a new version with the content of an old one.',
    body: { type: 'json', schema: z.strictObject({ version: z.int().min(1) }).meta({ id: 'Rollback' }) },
    handle: (call) => changeConfig(call, { type: 'rollback', version: call.body.version }),
  }),
];
