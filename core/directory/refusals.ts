// Why an empty Directory does not serve. Errors cross calls between objects as text, so these are recognized by it.

const EMPTY = "the Directory's storage is empty";

export const NO_MAP = `${EMPTY} and no witness has a copy, but shards have data`;

export const waitsFor = (silent: readonly string[]): string =>
  `${EMPTY}, and it needs both witnesses to recover or to start afresh: no response from ${silent.join(' and ')}`;

/** The refusal in an error of the Directory; null for other errors, which may quote the configuration. */
export function refusalIn(error: unknown): string | null {
  const text = String(error);
  return text.includes(EMPTY) ? text.slice(text.indexOf(EMPTY)) : null;
}
