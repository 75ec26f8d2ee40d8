// Finds what the schema of the configuration allows at the caret: which fields can be added, and what the current one
// means.
import {
  applyEdits,
  findNodeAtLocation,
  getLocation,
  type JSONPath,
  modify,
  type Node,
  parseTree,
} from 'jsonc-parser';

/** The subset of JSON Schema that the configuration's schema uses. */
export interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
}

export interface Possible {
  /** Path of the object that encloses the caret: `pools.shop`; empty for the document. */
  readonly object: JSONPath;
  /** The fields that the object does not have yet. */
  readonly fields: readonly { readonly name: string; readonly schema: Schema }[];
  /** The field at the caret. */
  readonly current: { readonly name: string; readonly schema: Schema } | null;
}

export function possibleAt(text: string, offset: number, schema: Schema): Possible {
  const { path } = getLocation(text, offset);
  // A field that is only being written has an empty name.
  const full = path.filter((part) => part !== '');
  const tree = parseTree(text, [], { allowTrailingComma: true });
  const current = schemaAt(schema, full);
  for (let length = full.length; length >= 0; length--) {
    const object = full.slice(0, length);
    const objectSchema = schemaAt(schema, object);
    const node = tree && (length === 0 ? tree : findNodeAtLocation(tree, object));
    if (objectSchema?.properties === undefined || node?.type !== 'object') continue;
    const present = new Set(namesIn(node));
    const fields = Object.entries(objectSchema.properties)
      .filter(([name]) => !present.has(name))
      .map(([name, one]) => ({ name, schema: one }));
    const name = full.at(-1);
    return {
      object,
      fields,
      current: current && typeof name === 'string' ? { name, schema: current } : null,
    };
  }
  return { object: [], fields: [], current: null };
}

const namesIn = (node: Node): string[] =>
  (node.children ?? []).map((property) => String(property.children?.[0]?.value));

function schemaAt(schema: Schema, path: JSONPath): Schema | null {
  let at: Schema | undefined = schema;
  for (const part of path) {
    if (at === undefined) return null;
    if (typeof part === 'number') at = at.items;
    else if (at.properties !== undefined && Object.hasOwn(at.properties, part)) at = at.properties[part];
    else at = typeof at.additionalProperties === 'object' ? at.additionalProperties : undefined;
  }
  return at ?? null;
}

/** Returns the text with the field added, and the range of its value, to be overwritten. */
export function withField(
  text: string,
  object: JSONPath,
  name: string,
  schema: Schema,
): { readonly text: string; readonly from: number; readonly to: number } {
  const formattingOptions = { insertSpaces: true, tabSize: 2, eol: '\n' };
  const path = [...object, name];
  const next = applyEdits(text, modify(text, path, firstValue(schema), { formattingOptions }));
  const tree = parseTree(next, [], { allowTrailingComma: true });
  const node = tree && findNodeAtLocation(tree, path);
  const from = node?.offset ?? 0;
  return { text: next, from, to: from + (node?.length ?? 0) };
}

function firstValue({ default: given, type, enum: values, properties, required }: Schema): unknown {
  if (given !== undefined) return given;
  if (values !== undefined) return values[0];
  if (type === 'object') {
    return Object.fromEntries((required ?? []).map((name) => [name, firstValue(properties?.[name] ?? {})]));
  }
  if (type === 'array') return [];
  return type === 'boolean' ? false : type === 'integer' || type === 'number' ? 0 : '';
}
