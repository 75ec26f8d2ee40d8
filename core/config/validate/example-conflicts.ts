// Checks an example against the rules between fields, which the field's own schema does not know.
import { withRouteDefaults } from '../route-defaults.ts';
import { formatPath } from '../values/field-error.ts';
import { getOwn, isJsonObject } from '../values/json.ts';
import type { Path } from '../values/refuse.ts';
import { crossFieldErrors } from './cross-field.ts';
import { errorsAsWritten } from './route-defaults-rules.ts';

/** Whether the fields of `example` would be refused in the object at `within`. O(pools + number of routes). */
export function conflicts(document: unknown, within: Path, example: object): boolean {
  const changed = withFields(document, within, example);
  const routes = getOwn(changed, 'routes');
  // One route is enough, and many with their defaults would be slow.
  const kept = within[0] === 'routes' ? within[1] : 0;
  const few = Array.isArray(routes) ? routes.map((route, index) => (index === kept ? route : null)) : [];
  const reduced = { ...changed, routes: few };
  const own = Object.keys(example).map((name) => formatPath([...within, name]));
  return errorsAsWritten(reduced, crossFieldErrors(withRouteDefaults(reduced))).some(
    ({ path, message }) =>
      // An example may name a pool that is still to be written.
      !message.startsWith('unknown pool') &&
      own.some((start) => path === start || path.startsWith(`${start}.`) || path.startsWith(`${start}[`)),
  );
}

function withFields(value: unknown, [key, ...rest]: Path, fields: object): object {
  if (Array.isArray(value)) return value.with(Number(key), withFields(value[Number(key)], rest, fields));
  const inner = key === undefined ? fields : { [key]: withFields(getOwn(value, String(key)), rest, fields) };
  return { ...(isJsonObject(value) ? value : {}), ...inner };
}
