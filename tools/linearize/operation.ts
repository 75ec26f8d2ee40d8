// The model of the data: an operation on one key, and its effect on the value there. The value is a register with
// read, write, append, and compare-and-set.

/** The value of a key; null if the key does not exist. */
export type Value = string | number | boolean | null;

export type Action =
  /** The read returned `value`. */
  | { readonly type: 'read'; readonly value: Value }
  | { readonly type: 'write'; readonly value: Value }
  | { readonly type: 'append'; readonly value: string }
  /** `matched`: whether the value was `from` and was set to `to`; null if unknown. */
  | { readonly type: 'cas'; readonly from: Value; readonly to: Value; readonly matched: boolean | null };

export interface Operation {
  readonly action: Action;
  /** Positions in real time: integers from 0 that order all invocations and returns of the history. */
  readonly invokedAt: number;
  /** Null if the outcome is unknown: the operation took effect at some time after its invocation, or never. */
  readonly returnedAt: number | null;
}

/**
 * The value after the action; undefined if the action cannot have ended this way when the key held `value`. Only text
 * and null can be appended to.
 */
export function effectOf(action: Action, value: Value): Value | undefined {
  switch (action.type) {
    case 'read':
      return action.value === value ? value : undefined;
    case 'write':
      return action.value;
    case 'append':
      return value === null || typeof value === 'string'
        ? `${value ?? ''}${action.value}` || null
        : undefined;
    case 'cas': {
      const matches = action.from === value;
      if (action.matched !== null && action.matched !== matches) return undefined;
      return matches ? action.to : value;
    }
  }
}

/** Whether the action never changes the value. Then its position in the order does not matter to other operations. */
export function onlyObserves(action: Action): boolean {
  return action.type === 'read' || (action.type === 'cas' && action.matched === false);
}

/** Whether the action's effect does not depend on the value before it. */
export function isBlind(action: Action): boolean {
  return action.type === 'write';
}

/** Whether the action always replaces a value other than its own. */
export function alwaysChanges(action: Action): boolean {
  if (action.type === 'cas') return action.matched === true && action.from !== action.to;
  return action.type === 'write' || (action.type === 'append' && action.value !== '');
}
