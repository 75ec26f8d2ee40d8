// Describes every kind of configuration change as data, and applies one to a document. The Directory (the singleton
// object that stores the configuration) then validates the result and stores it as a new version, in the same step.

import { mergePatch } from './merge-patch.ts';
import type { BackendDocument, BackendState, ConfigDocument, PoolDocument } from './schema/schema.ts';
import type { FieldError } from './values/field-error.ts';
import { formatPath } from './values/field-error.ts';
import { DEPTH_MAX, getOwn, isJsonObject, isNestedTooDeep } from './values/json.ts';

export type ConfigEdit =
  | { readonly type: 'replace'; readonly document: unknown }
  /** A JSON Merge Patch (RFC 7396). Its `routes` may also be an object, with a patch for each route id. */
  | { readonly type: 'merge'; readonly patch: unknown }
  | { readonly type: 'putPool'; readonly pool: string; readonly value: unknown }
  | { readonly type: 'mergePool'; readonly pool: string; readonly patch: unknown }
  | { readonly type: 'deletePool'; readonly pool: string }
  | { readonly type: 'putBackend'; readonly pool: string; readonly backend: string; readonly value: unknown }
  | {
      readonly type: 'mergeBackend';
      readonly pool: string;
      readonly backend: string;
      readonly patch: unknown;
    }
  | { readonly type: 'deleteBackend'; readonly pool: string; readonly backend: string }
  | {
      readonly type: 'setBackendState';
      readonly pool: string;
      readonly backend: string;
      readonly state: BackendState;
    }
  | { readonly type: 'rollback'; readonly version: number };

export type EditedDocument =
  /** The edited document has not been validated yet. */
  | { readonly type: 'edited'; readonly document: unknown }
  | { readonly type: 'not-found'; readonly what: string }
  | { readonly type: 'invalid'; readonly errors: readonly FieldError[] };

/**
 * Returns the document after the edit and leaves the given one unchanged. A backend keeps its position in the list; a
 * new one is added at the end. `id` may be missing in a backend's own document. O(size of the document).
 */
export function applyEdit(
  document: ConfigDocument,
  edit: ConfigEdit,
  lookupVersion: (version: number) => ConfigDocument | null,
): EditedDocument {
  switch (edit.type) {
    case 'replace':
      return edited(edit.document);
    case 'merge':
      return depthError(edit.patch, []) ?? mergeDocument(document, edit.patch);
    case 'putPool':
      return edited(withPool(document, edit.pool, edit.value));
    case 'mergePool': {
      const pool = poolOf(document, edit.pool);
      if (pool === undefined) return poolNotFound(edit.pool);
      return (
        depthError(edit.patch, ['pools', edit.pool]) ??
        edited(withPool(document, edit.pool, mergePatch(pool, edit.patch)))
      );
    }
    case 'deletePool':
      if (poolOf(document, edit.pool) === undefined) return poolNotFound(edit.pool);
      return edited({
        ...document,
        pools: Object.fromEntries(
          Object.entries(document.pools ?? {}).filter(([name]) => name !== edit.pool),
        ),
      });
    case 'putBackend':
      return editBackend(document, edit, 'may-be-new', () => edit.value);
    case 'mergeBackend':
      return (
        depthError(edit.patch, ['pools', edit.pool]) ??
        editBackend(document, edit, 'must-exist', (backend) => mergePatch(backend, edit.patch))
      );
    case 'deleteBackend':
      return editBackend(document, edit, 'must-exist', () => REMOVED);
    case 'setBackendState':
      return editBackend(document, edit, 'must-exist', (backend) =>
        (backend?.state ?? 'active') === edit.state ? backend : { ...backend, state: edit.state },
      );
    case 'rollback': {
      const earlier = lookupVersion(edit.version);
      return earlier === null
        ? { type: 'not-found', what: `configuration version ${edit.version}` }
        : edited(earlier);
    }
    default:
      edit satisfies never;
      throw new Error(`Cannot apply an edit: unknown type ${JSON.stringify(edit)}`);
  }
}

/** A merge patch replaces a list whole, so with a list of routes it drops every field that it does not repeat. */
function mergeDocument(document: ConfigDocument, patch: unknown): EditedDocument {
  const byId = getOwn(patch, 'routes');
  const isById = isJsonObject(byId) && Object.values(byId).every((one) => one === null || isJsonObject(one));
  if (!isById || !isJsonObject(patch)) return edited(mergePatch(document, patch));
  const { routes = [] } = document;
  const ids = new Set(routes.map(({ id }) => id));
  const unknown = Object.keys(byId).find((id) => !ids.has(id));
  if (unknown !== undefined) return { type: 'not-found', what: `route "${unknown}"` };
  const patched = routes
    .map((route) => (Object.hasOwn(byId, route.id) ? mergePatch(route, byId[route.id]) : route))
    .filter((route) => route !== null);
  return edited(mergePatch(document, { ...patch, routes: patched }));
}

const REMOVED = Symbol('removed');

function editBackend(
  document: ConfigDocument,
  at: { readonly pool: string; readonly backend: string },
  presence: 'must-exist' | 'may-be-new',
  change: (backend: BackendDocument | undefined) => unknown,
): EditedDocument {
  const pool = poolOf(document, at.pool);
  if (pool === undefined) return poolNotFound(at.pool);
  const backends = pool.backends ?? [];
  const index = backends.findIndex((backend) => backend.id === at.backend);
  if (index < 0 && presence === 'must-exist') {
    return { type: 'not-found', what: `backend "${at.backend}" in pool "${at.pool}"` };
  }
  const changed = change(backends[index]);
  const position = index < 0 ? backends.length : index;
  const next: unknown[] = [...backends];
  if (changed === REMOVED) next.splice(position, 1);
  else {
    const id = getOwn(changed, 'id');
    if (isJsonObject(changed) && id !== undefined && id !== at.backend) {
      const path = formatPath(['pools', at.pool, 'backends', position, 'id']);
      return { type: 'invalid', errors: [{ path, message: `must be "${at.backend}", as in the URL` }] };
    }
    next[position] = isJsonObject(changed) ? { id: at.backend, ...changed } : changed;
  }
  return edited(withPool(document, at.pool, { ...pool, backends: next }));
}

function edited(document: unknown): EditedDocument {
  return { type: 'edited', document };
}

function poolNotFound(name: string): EditedDocument {
  return { type: 'not-found', what: `pool "${name}"` };
}

function poolOf(document: ConfigDocument, name: string): PoolDocument | undefined {
  const pools = document.pools ?? {};
  return Object.hasOwn(pools, name) ? pools[name] : undefined;
}

/** The Map makes a pool called `__proto__` an own member, which the schema then refuses. */
function withPool(document: ConfigDocument, name: string, pool: unknown): unknown {
  const pools = new Map<string, unknown>(Object.entries(document.pools ?? {}));
  return { ...document, pools: Object.fromEntries(pools.set(name, pool)) };
}

function depthError(patch: unknown, path: readonly PropertyKey[]): EditedDocument | null {
  if (!isNestedTooDeep(patch)) return null;
  return {
    type: 'invalid',
    errors: [{ path: formatPath(path), message: `must not be nested deeper than ${DEPTH_MAX} levels` }],
  };
}
