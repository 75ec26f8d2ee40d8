// The light or dark theme. It follows the system until the user chooses one.
import { Store } from '../api/store.ts';

export type Theme = 'light' | 'dark';

const STORAGE_KEY = 'roundel-theme';
const system = matchMedia('(prefers-color-scheme: dark)');

export const theme = new Store<Theme>(storedTheme() ?? systemTheme());

function systemTheme(): Theme {
  return system.matches ? 'dark' : 'light';
}

/** A browser may deny access to storage. */
function storedTheme(): Theme | null {
  try {
    const kept = localStorage.getItem(STORAGE_KEY);
    return kept === 'light' || kept === 'dark' ? kept : null;
  } catch {
    return null;
  }
}

export function followTheme(): void {
  const apply = () => {
    const stored = storedTheme();
    if (stored === null) delete document.documentElement.dataset.theme;
    else document.documentElement.dataset.theme = stored;
    theme.set(stored ?? systemTheme());
  };
  system.addEventListener('change', apply);
  apply();
}

export function switchTheme(): void {
  const next = theme.value === 'dark' ? 'light' : 'dark';
  document.documentElement.dataset.theme = next;
  theme.set(next);
  try {
    localStorage.setItem(STORAGE_KEY, next);
  } catch {
    // Without storage, the choice lasts until the page is closed.
  }
}
