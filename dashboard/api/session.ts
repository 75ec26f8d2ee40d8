// The dashboard user's session: signing in and out, restoring it on page load, and renewing it hourly. Its roles decide
// which views and buttons are shown.

import type { Session } from '../../core/control-plane/api/common.ts';
import { ApiError } from '../../worker/api/client.ts';
import { api, authorizationOf, sendSession, whenSignedOut } from './call.ts';
import { Store } from './store.ts';

export type SessionState =
  | { readonly type: 'signed-in'; readonly session: Session }
  /** `why` explains a sign-out that the user did not request. */
  | { readonly type: 'signed-out'; readonly why: string };

export const session = new Store<SessionState>({ type: 'signed-out', why: '' });

const RENEW_EVERY_MS = 3_600_000;

/** Unlike a cookie, the storage belongs to one origin, port included. It gets the session, never the token. */
const STORAGE_KEY = 'roundel-session';

function setSignedIn(opened: Session): void {
  storeSession(opened);
  session.set({ type: 'signed-in', session: opened });
}

function storeSession(opened: Session | null): void {
  sendSession(opened?.credential ?? null);
  try {
    if (opened === null) localStorage.removeItem(STORAGE_KEY);
    else localStorage.setItem(STORAGE_KEY, JSON.stringify(opened));
  } catch {
    // Without storage, each page load prompts for the token.
  }
}

function storedSession(): Session | null {
  try {
    const opened = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? 'null') as Session | null;
    return opened !== null && opened.expiresAt > Date.now() && opened.credential ? opened : null;
  } catch {
    return null;
  }
}

whenSignedOut(() => {
  storeSession(null);
  if (session.value.type === 'signed-out') return;
  session.set({ type: 'signed-out', why: 'Your session has expired.' });
});

async function renew(): Promise<void> {
  if (session.value.type !== 'signed-in') return;
  // A rejected renewal signs the user out by itself; while the edge does not respond, the session continues.
  const opened = await api.openSession().catch(() => null);
  if (opened !== null && session.value.type === 'signed-in') setSignedIn(opened);
}

export function resumeSession(): void {
  const opened = storedSession();
  if (opened !== null) setSignedIn(opened);
  void renew();
  setInterval(() => void renew(), RENEW_EVERY_MS);
}

/** Rejects with an ApiError when the token is refused. */
export async function signIn(token: string): Promise<void> {
  // `fetch` would refuse to send it, which looks like a lost connection.
  if (/[^ -\xff]/.test(token)) throw new ApiError(401, 'No token has such characters');
  setSignedIn(await api.openSession(token));
}

export async function signOut(): Promise<void> {
  if (session.value.type !== 'signed-in') return;
  const headers = authorizationOf(session.value.session.credential);
  // The views are unmounted first, or their remaining requests would be rejected.
  storeSession(null);
  session.set({ type: 'signed-out', why: '' });
  await api.request('/session', { method: 'DELETE', headers }).catch((error: Error) => {
    session.set({
      type: 'signed-out',
      why: `This browser has dropped the session, but the edge may still accept it: ${error.message}.`,
    });
  });
}
