// The admin API endpoints for parts of the configuration: pools, their backends, and a backend's state. The Directory
// (the Durable Object that stores the configuration) applies each edit to the latest version, so concurrent requests do
// not undo each other.

import * as z from 'zod';
import type { ConfigVersion } from '../../../core/api/config.ts';
import type { BackendState, PoolDocument } from '../../../core/config/schema/schema.ts';
import { callDirectory } from '../../api/call-object.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import { Problem } from '../../api/problem.ts';
import { visibleVersion } from '../../api/redaction.ts';
import { changeConfig, changeHeaders, changeQuery, versionResponses } from './change-config.ts';
import { notModified, versionTag } from './version-tags.ts';

const POOL = '/v1/pools/{pool}';
const BACKEND = '/v1/pools/{pool}/backends/{backend}';

async function readCurrent(call: Call<unknown, unknown>): Promise<ConfigVersion> {
  const current = await callDirectory(call, 'read the configuration', (directory) => directory.current());
  return visibleVersion(call, current);
}

function poolIn(current: ConfigVersion, name: string): PoolDocument {
  const pools = current.config.pools ?? {};
  const pool = Object.hasOwn(pools, name) ? pools[name] : undefined;
  if (!pool) throw new Problem('not-found', `Pool "${name}" not found`);
  return pool;
}

const poolOf = (call: Call<unknown, unknown>): string => call.path.pool ?? '';
const backendOf = (call: Call<unknown, unknown>) => ({
  pool: poolOf(call),
  backend: call.path.backend ?? '',
});

const STATE_BY_ACTION: Readonly<Record<string, BackendState>> = {
  drain: 'draining',
  enable: 'active',
  disable: 'disabled',
};

export const POOL_CALLS: readonly Operation[] = [
  operation({
    method: 'GET',
    path: '/v1/pools',
    allowed: ['read'],
    summary: 'All pools as they were written.',
    responses: {
      200: {
        description: 'Pools by name.',
        schema: z.object({ version: z.int(), pools: z.record(z.string(), z.unknown()) }),
      },
    },
    async handle(call) {
      const { version, config } = await readCurrent(call);
      return (
        notModified(call.request, version) ??
        json({ version, pools: config.pools ?? {} }, versionTag(version))
      );
    },
  }),

  operation({
    method: 'GET',
    path: POOL,
    allowed: ['read'],
    summary: 'One pool as it was written.',
    responses: { 200: { description: 'The pool.', schema: z.unknown() } },
    async handle(call) {
      const current = await readCurrent(call);
      const pool = poolIn(current, poolOf(call));
      return notModified(call.request, current.version) ?? json(pool, versionTag(current.version));
    },
  }),
  operation({
    method: 'PUT',
    path: POOL,
    allowed: [],
    summary: 'Creates or replaces a pool.',
    query: changeQuery,
    headers: changeHeaders,
    body: { type: 'document', describedBy: 'Pool', mergePatch: false },
    responses: versionResponses,
    handle: (call) => changeConfig(call, { type: 'putPool', pool: poolOf(call), value: call.body }),
  }),
  operation({
    method: 'PATCH',
    path: POOL,
    allowed: [],
    summary: 'Changes a pool by a merge patch (RFC 7396).',
    query: changeQuery,
    headers: changeHeaders,
    body: { type: 'document', describedBy: 'Pool', mergePatch: true },
    responses: versionResponses,
    handle: (call) => changeConfig(call, { type: 'mergePool', pool: poolOf(call), patch: call.body }),
  }),
  operation({
    method: 'DELETE',
    path: POOL,
    allowed: [],
    summary: 'Removes a pool. No route and no other pool may refer to it.',
    query: changeQuery,
    headers: changeHeaders,
    responses: versionResponses,
    handle: (call) => changeConfig(call, { type: 'deletePool', pool: poolOf(call) }),
  }),

  operation({
    method: 'GET',
    path: BACKEND,
    allowed: ['read'],
    summary: 'One backend as it was written.',
    responses: { 200: { description: 'The backend.', schema: z.unknown() } },
    async handle(call) {
      const current = await readCurrent(call);
      const { pool, backend: id } = backendOf(call);
      const backend = poolIn(current, pool).backends?.find((candidate) => candidate.id === id);
      if (!backend) throw new Problem('not-found', `Backend "${id}" not found in pool "${pool}"`);
      return notModified(call.request, current.version) ?? json(backend, versionTag(current.version));
    },
  }),
  operation({
    method: 'PUT',
    path: BACKEND,
    allowed: [],
    summary: 'Creates or replaces a backend; "id" may be left out.',
    query: changeQuery,
    headers: changeHeaders,
    body: { type: 'document', describedBy: 'Backend', mergePatch: false },
    responses: versionResponses,
    handle: (call) => changeConfig(call, { type: 'putBackend', ...backendOf(call), value: call.body }),
  }),
  operation({
    method: 'PATCH',
    path: BACKEND,
    allowed: [],
    summary: 'Changes a backend by a merge patch (RFC 7396).',
    query: changeQuery,
    headers: changeHeaders,
    body: { type: 'document', describedBy: 'Backend', mergePatch: true },
    responses: versionResponses,
    handle: (call) => changeConfig(call, { type: 'mergeBackend', ...backendOf(call), patch: call.body }),
  }),
  operation({
    method: 'DELETE',
    path: BACKEND,
    allowed: [],
    summary: 'Removes a backend.',
    query: changeQuery,
    headers: changeHeaders,
    responses: versionResponses,
    handle: (call) => changeConfig(call, { type: 'deleteBackend', ...backendOf(call) }),
  }),

  ...Object.entries(STATE_BY_ACTION).map(([verb, state]) =>
    operation({
      method: 'POST',
      path: `${BACKEND}/${verb}`,
      allowed: [],
      summary: `Sets the backend's state to "${state}".`,
      query: changeQuery,
      headers: changeHeaders,
      responses: versionResponses,
      handle: (call) => changeConfig(call, { type: 'setBackendState', ...backendOf(call), state }),
    }),
  ),
];
