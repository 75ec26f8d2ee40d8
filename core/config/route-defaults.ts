// Merges `routeDefaults` under each route: objects by key, lists replaced, null removes. The route's schema defines
// which fields there are and where null is a value, so a new field needs nothing here.

import { formsOf, type JsonSchema, routeJsonSchema } from './schema/route-json-schema.ts';
import { getOwn, isJsonObject, type JsonObject } from './values/json.ts';
import type { Path } from './values/refuse.ts';

/**
 * For each field that a route may set itself, the defaults that it then does not inherit, because they would conflict.
 */
const EXCLUDED_BY = {
  respond: ['pool', 'split', 'mirror', 'rewrite'],
  pool: ['respond'],
  split: ['respond'],
  rewrite: ['respond'],
};

/**
 * The document with effective routes and without `routeDefaults`. It need not be valid: mistakes stay in it for the
 * schema to find. Changes nothing; unchanged parts are shared. O(size of the result).
 *
 * @param onRedundantNull called for each null that removes nothing
 */
export function withRouteDefaults(
  document: unknown,
  onRedundantNull: (path: Path) => void = () => {},
): unknown {
  if (!isJsonObject(document) || !Object.hasOwn(document, 'routeDefaults')) return document;
  const { routeDefaults, ...others } = document;
  if (!isJsonObject(routeDefaults) || !Array.isArray(others.routes)) return others;
  const routes = others.routes.map((route: unknown, index) => {
    const excluded = Object.entries(EXCLUDED_BY).flatMap(([field, names]) =>
      (getOwn(route, field) ?? null) === null ? [] : names.filter((name) => getOwn(route, name) !== null),
    );
    const inherited = without(routeDefaults, (name) => name === 'id' || excluded.includes(name));
    return merge(inherited, route, routeJsonSchema(), ['routes', index], onRedundantNull);
  });
  return { ...others, routes };
}

function merge(
  inherited: unknown,
  own: unknown,
  schema: JsonSchema,
  path: Path,
  onRedundantNull: (path: Path) => void,
): unknown {
  const forms = formsOf(schema).filter(({ type }) => type === 'object');
  if (!isJsonObject(own) || forms.length === 0) return own;
  const ignoresCase = /^(?:set)?headers$/i.test(String(path.at(-1)));
  const fold = (name: string) => (ignoresCase ? name.toLowerCase() : name);
  const base = isJsonObject(inherited) ? inherited : {};
  const inheritedNames = new Set(Object.keys(base).map(fold));
  const ownNames = new Set(Object.keys(own).map(fold));
  // Of alternatives such as `include` and `exclude`, the route's choice stays.
  const chosen = forms.find((form) =>
    Object.keys(own).some((name) => own[name] !== null && fieldOf(form, name)),
  );
  const isOfOtherForm = (name: string) => forms.length > 1 && chosen !== undefined && !fieldOf(chosen, name);
  const merged = Object.entries(without(base, (name) => ownNames.has(fold(name)) || isOfOtherForm(name)));
  for (const [name, value] of Object.entries(own)) {
    const field = forms.map((form) => fieldOf(form, name)).find(Boolean);
    if (field === undefined) merged.push([name, value]);
    else if (value !== null || formsOf(field).some(({ type }) => type === 'null')) {
      merged.push([name, merge(getOwn(base, name), value, field, [...path, name], onRedundantNull)]);
    } else if (!inheritedNames.has(fold(name))) onRedundantNull([...path, name]);
  }
  return Object.fromEntries(merged);
}

function fieldOf({ properties, additionalProperties }: JsonSchema, name: string): JsonSchema | undefined {
  const field = getOwn(properties, name) ?? additionalProperties;
  return isJsonObject(field) ? field : undefined;
}

function without(object: JsonObject, isLeftOut: (name: string) => boolean): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !isLeftOut(name)));
}

/**
 * Maps a path in the merged document to the path at which the author wrote the value. A missing field keeps the path of
 * its object.
 */
export function pathAsWritten(document: unknown, path: Path): Path {
  const [top, index, ...inRoute] = path;
  const routes = getOwn(document, 'routes');
  if (top !== 'routes' || typeof index !== 'number' || !Array.isArray(routes)) return path;
  let own: unknown = routes[index];
  let inherited = getOwn(document, 'routeDefaults');
  for (const name of inRoute) {
    if (!isJsonObject(own) || name === 'id') break;
    own = getOwn(own, String(name));
    inherited = getOwn(inherited, String(name));
    if (own === undefined && inherited !== undefined) return ['routeDefaults', ...inRoute];
  }
  return path;
}
