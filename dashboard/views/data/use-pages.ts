// A hook that loads a cursor-paginated listing of the admin API, and appends a page each time the user asks for more.
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Action, useAction } from '../../parts/use-action.ts';
import { useRetry } from '../../parts/use-retry.ts';

interface Page<T> {
  readonly items: readonly T[];
  readonly cursor: string | null;
}

export interface Pages<T> {
  /** Null until the first page is read. */
  readonly items: readonly T[] | null;
  /** Reads the next page; null at the end. */
  readonly more: (() => void) | null;
  readonly action: Action;
}

/** A page may be empty and still have a cursor. */
const EMPTY_PAGES_MAX = 5;

/** Starts over whenever one of `inputs` changes. */
export function usePages<T>(
  read: (cursor: string | null) => Promise<Page<T>>,
  inputs: readonly unknown[],
): Pages<T> {
  const action = useAction();
  const [known, setKnown] = useState<Page<T> | null>(null);
  const newest = useRef(0);
  const load = async (before: Page<T> | null) => {
    const round = ++newest.current;
    const next = await action.run(async () => {
      let page = await read(before?.cursor ?? null);
      for (let i = 0; i < EMPTY_PAGES_MAX && page.items.length === 0 && page.cursor !== null; i++)
        page = await read(page.cursor);
      return page;
    });
    if (next !== null && round === newest.current)
      setKnown({ items: [...(before?.items ?? []), ...next.items], cursor: next.cursor });
  };
  useEffect(() => void load(null), inputs);
  useRetry(known === null ? action.error : null, () => void load(null));
  return { items: known?.items ?? null, more: known?.cursor == null ? null : () => void load(known), action };
}
