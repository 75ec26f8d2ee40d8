// Keeps what the user has typed and not yet saved while another view is open, or while the user signs in again after a
// session has expired. It may hold secrets, so it stays in memory, and the page asks before it is lost.
import { useState } from 'preact/hooks';
import { session } from '../api/session.ts';

const drafts = new Map<string, unknown>();

/** Like `useState`, but the value outlives the component for as long as `isUnsaved` holds for it. */
export function useUnsaved<T>(
  name: string,
  initial: () => T,
  isUnsaved: (value: T) => boolean,
): [T, (next: T) => void] {
  const [value, setValue] = useState(() => (drafts.get(name) as T | undefined) ?? initial());
  const write = (next: T) => {
    if (isUnsaved(next)) drafts.set(name, next);
    else drafts.delete(name);
    setValue(next);
  };
  return [value, write];
}

/** Asks if anything is unsaved, and discards it if the user agrees. */
export function mayDiscardUnsaved(): boolean {
  if (drafts.size > 0 && !confirm(`Discard your unsaved changes to ${[...drafts.keys()].join(' and ')}?`))
    return false;
  drafts.clear();
  return true;
}

export function guardUnsaved(): void {
  addEventListener('beforeunload', (event) => drafts.size > 0 && event.preventDefault());
  let roles = '';
  session.subscribe(() => {
    if (session.value.type !== 'signed-in') return;
    // Another token may not be allowed to see them.
    if (roles !== session.value.session.roles.join()) drafts.clear();
    roles = session.value.session.roles.join();
  });
}
