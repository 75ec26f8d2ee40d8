// Finds the position of a field path, such as "pools.shop.backends[1].url", in the text of the document.
import { findNodeAtLocation, type JSONPath, parseTree } from 'jsonc-parser';

/** The inverse of how core/config/values/field-error.ts formats paths. */
export function parsePath(path: string): JSONPath {
  const parts: (string | number)[] = [];
  for (const [, quoted, index, name] of path.matchAll(/\[("(?:[^"\\]|\\.)*")\]|\[(\d+)\]|([^.[\]]+)/g)) {
    if (quoted !== undefined) parts.push(JSON.parse(quoted) as string);
    else if (index !== undefined) parts.push(Number(index));
    else if (name !== undefined) parts.push(name);
  }
  return parts;
}

/** Offset of the field, or of its nearest ancestor that exists. */
export function offsetOf(text: string, path: string): number {
  const tree = parseTree(text, [], { allowTrailingComma: true });
  const parts = parsePath(path);
  for (let length = parts.length; tree && length > 0; length--) {
    const node = findNodeAtLocation(tree, parts.slice(0, length));
    if (node) return (node.parent?.type === 'property' ? node.parent : node).offset;
  }
  return 0;
}

export const lineAt = (text: string, offset: number): number => text.slice(0, offset).split('\n').length - 1;
