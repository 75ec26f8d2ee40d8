// The item whose panel is open. If the user has chosen none, it is the most urgent one when the view opens, and stays
// that one: a refresh must not replace the panel under somebody who reads it or types in it.
import { useRef } from 'preact/hooks';

/** `chosen` comes from the URL, and may name nothing. `ids` are all items, the most urgent first. */
export function useChoice(chosen: string | undefined, ids: readonly string[]): string | undefined {
  const shown = useRef<string>(undefined);
  shown.current = chosen ?? (ids.some((id) => id === shown.current) ? shown.current : ids[0]);
  return shown.current;
}
