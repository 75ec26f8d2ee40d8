// Which credentials of a request the edge recognizes, by the manual.
import { IDENTITY_HEADER, KEY_HEADERS, SIGNATURES, TENANT_HEADER } from './credential-names.ts';
import type { Delivery, Route } from './types.ts';

/** Returns the headers that count as credentials, except those that the route sets to one value for all clients. */
export function credentialHeaders({ rateLimit, request }: Route): string[] {
  const names = ['authorization', IDENTITY_HEADER, ...KEY_HEADERS];
  if (rateLimit?.key?.includes(`header:${TENANT_HEADER}`)) names.push(TENANT_HEADER);
  return names.filter((name) => typeof request.setHeaders?.[name] !== 'string');
}

/** The client's recognizable credentials that reached the origin, as `[name, value]`. */
export function credentialsOf(route: Route, { headers, target }: Delivery): string[][] {
  const names = credentialHeaders(route);
  return [
    ...Object.entries(headers).filter(([name]) => names.includes(name)),
    ...[...new URLSearchParams(target.split('?')[1])].filter(([name]) => SIGNATURES.includes(name)),
  ];
}

/** A parameter must be named in the key. That the whole query is part of it shows no intent. */
export function isNamedInKey({ cache: { key } }: Route, { reply }: Delivery, name: string): boolean {
  const included = typeof key.query === 'object' && 'include' in key.query ? key.query.include : [];
  const varied = reply.headers.vary?.split(', ') ?? [];
  return [...included, ...varied, ...(key.headers ?? []).map((one) => one.toLowerCase())].includes(name);
}
