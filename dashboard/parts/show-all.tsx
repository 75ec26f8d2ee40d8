// A hook that truncates a long list to its first items, and provides a "Show all" button that expands it.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { formatInteger } from '../words/numbers.ts';

/** `isPinned`: items that are shown wherever they are. `showAll` is the button, or null if nothing is hidden. */
export function useShown<T>(
  items: readonly T[],
  max: number,
  plural: string,
  isPinned: (item: T) => boolean = () => false,
): { readonly shown: readonly T[]; readonly showAll: ComponentChildren } {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded ? items : items.filter((item, index) => index < max || isPinned(item));
  const showAll =
    shown.length === items.length ? null : (
      <button type="button" class="plain" onClick={() => setExpanded(true)}>
        Show all {formatInteger(items.length)} {plural}
      </button>
    );
  return { shown, showAll };
}
