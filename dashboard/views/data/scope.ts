// The keys that the Data view shows: those of a namespace, or of one group in it. In links: `shop` or `shop:user-7`.

export interface Scope {
  readonly namespace: string;
  readonly group: string | null;
}

export const scopeText = ({ namespace, group }: Scope): string =>
  group === null ? namespace : `${namespace}:${group}`;

/** A namespace has no colon; a group may. */
export function parseScope(text: string): Scope {
  const [namespace = '', ...group] = text.split(':');
  return { namespace, group: group.join(':') || null };
}
