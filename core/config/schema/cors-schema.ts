// The schema of CORS: which other origins' scripts may read the responses of a route.

import * as z from 'zod';
import { checkedString } from '../values/checked-string.ts';
import * as rules from '../values/field-rules.ts';
import { getOwn } from '../values/json.ts';
import { integer } from '../values/ranges.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

const ORIGIN =
  /^[a-z][a-z\d+.-]*:\/\/(?:(?:\*\.)?[\w-]+(?:\.[\w-]+)*|\[[\da-f:]+\])(?::(?:[1-9]\d{0,4}|\*))?$/;

/** Browsers send an origin in one form only, so no other could match. */
export function originProblem(origin: string): string | null {
  if (origin === '*' || origin === 'null') return null;
  if (origin.length > 300 || !ORIGIN.test(origin) || origin !== origin.toLowerCase()) {
    return 'must be "*", "null", or an origin in lower-case ASCII without a path or final "/": "https://app.example.com", "https://*.example.com", "http://localhost:*"';
  }
  return /^(?:http:.*:80|https:.*:443)$/.test(origin)
    ? 'must leave out the default port, as browsers do'
    : null;
}

export const corsSchema = z
  .strictObject({
    origins: z
      .array(checkedString(originProblem, 'Origin or pattern.'))
      .min(1)
      .max(1_000)
      .describe(
        'Origins whose scripts may read the responses: `https://app.example.com`, `https://*.example.com` for all subdomains, `http://localhost:*` for all ports, `null`, or `*` for all.',
      ),
    methods: z
      .array(checkedString(rules.methodGlobProblem, 'Method or pattern.').toUpperCase())
      .max(100)
      .default(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'])
      .describe('Methods allowed in preflight requests. `*` matches any characters.'),
    headers: z
      .array(checkedString(rules.headerNameInRequestProblem, 'Header name or pattern.').toLowerCase())
      .max(100)
      .default(['*'])
      .describe('Request headers allowed in preflight requests. `*` matches any characters.'),
    credentials: z
      .boolean()
      .default(false)
      .describe(
        'Allow requests with credentials (cookies or HTTP authentication). Not allowed with the origins `*` and `null`.',
      ),
    maxAgeSeconds: integer(0, 86_400)
      .default(600)
      .describe('How long browsers may cache a preflight response.'),
  })
  .describe(
    'The edge responds to CORS preflight requests, before rate limits and basic auth, and replaces the ' +
      "origin's `Access-Control-*` headers in all responses.",
  );

/**
 * Rejects the origins "*" and "null" together with `credentials`: any page can send `Origin: null`, from a sandboxed
 * frame. `path` leads to `cors`.
 */
export function checkCors(cors: unknown, path: Path, refuse: ReportIssue): void {
  const origins = getOwn(cors, 'origins');
  if (getOwn(cors, 'credentials') !== true || !Array.isArray(origins)) return;
  for (const [index, origin] of origins.entries()) {
    if (origin !== '*' && origin !== 'null') continue;
    refuse(
      [...path, 'origins', index],
      `must not be "${origin}" together with \`credentials\`: every site could read the pages of signed-in users`,
    );
  }
}
