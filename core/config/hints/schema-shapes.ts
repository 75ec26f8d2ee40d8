// Reads the structure of the configuration's zod schemas: which fields there are, and which forms a value may have.
import * as z from 'zod';
import { routeSchema } from '../schema/route-schema.ts';
import { configSchema } from '../schema/schema.ts';
import { getOwn, isJsonObject } from '../values/json.ts';
import type { Path } from '../values/refuse.ts';

export type Schema = z.core.$ZodType;

/** In a field's path, this stands for any item of a list or record. */
export const ANY = '*';

export interface Field {
  readonly path: readonly string[];
  readonly name: string;
  readonly schema: Schema;
  readonly isRecordValue?: boolean;
}

export const accepts = (schema: Schema, value: unknown): boolean => z.safeParse(schema, value).success;

/** The alternatives of a schema, without wrappers such as `optional` and `default`. */
export function shapesOf(schema: Schema): Schema[] {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  if ('innerType' in def) return shapesOf(def.innerType);
  if (def.type === 'pipe') return shapesOf(def.in);
  return def.type === 'union' ? def.options.flatMap(shapesOf) : [schema];
}

export const fieldsOf = (shape: Schema): Readonly<Record<string, Schema>> =>
  shape instanceof z.ZodObject ? shape.shape : {};

export function itemOf(shape: Schema): Schema | undefined {
  if (shape instanceof z.ZodArray) return shape.element;
  return shape instanceof z.ZodRecord ? shape.valueType : undefined;
}

/** The values of an enumeration or a literal. */
export const choicesOf = (shape: Schema): unknown[] => [...(shape._zod.values ?? [])];

/** The alternatives that the `type` of `value` leaves. */
export function shapesFor(schema: Schema, value: unknown): Schema[] {
  const shapes = shapesOf(schema);
  const chosen = shapes.filter((shape) => {
    const { type } = fieldsOf(shape);
    return type !== undefined && accepts(type, getOwn(value, 'type'));
  });
  return chosen.length > 0 ? chosen : shapes;
}

let written: Schema | null = null;

/** The schema of the document as it is written. */
export function documentSchema(): Schema {
  written ??= configSchema.extend({
    $schema: z.string().optional(),
    routeDefaults: routeSchema.omit({ id: true }).optional(),
  });
  return written;
}

export function valueAt(document: unknown, path: Path): unknown {
  return path.reduce<unknown>(
    (value, key) => (Array.isArray(value) ? value[Number(key)] : getOwn(value, String(key))),
    document,
  );
}

/** The field or item at `path` of a document, or undefined if the schema has none there. */
export function fieldAt(document: unknown, path: Path): Field | undefined {
  let field: Field = { path: [], name: '', schema: documentSchema() };
  for (const [depth, key] of path.entries()) {
    const holder = valueAt(document, path.slice(0, depth));
    const next = childrenOf(field, shapesFor(field.schema, holder)).find(({ path: inner }) =>
      inner.at(-1) === ANY ? true : inner.at(-1) === key && isJsonObject(holder),
    );
    if (next === undefined) return undefined;
    field = next;
  }
  return field;
}

/** An item has the name of its list or record. */
export function childrenOf({ path, name, schema }: Field, shapes = shapesOf(schema)): Field[] {
  return shapes.flatMap((shape) => {
    const item = itemOf(shape);
    if (item !== undefined)
      return [{ path: [...path, ANY], name, schema: item, isRecordValue: shape instanceof z.ZodRecord }];
    return Object.entries(fieldsOf(shape)).map(([key, inner]) => ({
      path: [...path, key],
      name: key,
      schema: inner,
    }));
  });
}

/** All named fields below `field`, at any depth. */
export function fieldsBelow(field: Field): Field[] {
  return childrenOf(field).flatMap((child) => [
    ...(child.path.at(-1) === ANY ? [] : [child]),
    ...fieldsBelow(child),
  ]);
}

/** Whether the field's path ends with `suffix`, such as "backends.url". Items are left out of the comparison. */
export function endsWith({ path }: Pick<Field, 'path'>, suffix: string): boolean {
  return `.${path.filter((part) => part !== ANY).join('.')}`.endsWith(`.${suffix}`);
}
