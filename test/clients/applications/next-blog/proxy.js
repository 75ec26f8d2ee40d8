// Only this middleware keeps /account private. As a static page, it has a TTL of a year and no Vary: Cookie.
import { NextResponse } from 'next/server';

export const config = { matcher: '/account' };

export function proxy({ cookies, url }) {
  if (!cookies.get('session')?.value) return NextResponse.redirect(new URL('/login', url));
}
