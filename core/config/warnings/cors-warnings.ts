// Warns about `cors` settings that share too much, or that do nothing.
import { CORS_HEADERS } from '../../site-rules/cors.ts';
import type { Route } from '../schema/schema.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

/** `path` leads to the route. */
export function warnAboutCors({ cors, match, response }: Route, path: Path, warn: ReportIssue): void {
  if (cors === undefined) return;
  for (const [index, origin] of cors.origins.entries()) {
    if (!/\/\*\.(?!localhost\b|test\b|internal\b)[^.]+$/.test(origin)) continue;
    warn([...path, 'cors', 'origins', index], 'allows every site of a top-level domain');
  }
  if (match.methods.length > 0 && match.methods.every((method) => method.toUpperCase() === 'OPTIONS')) {
    warn([...path, 'cors'], 'has no effect: set it on the routes of the actual requests');
  }
  for (const name of Object.keys(response.setHeaders)) {
    if (!CORS_HEADERS.includes(name.toLowerCase())) continue;
    warn([...path, 'response', 'setHeaders', name], 'has no effect: `cors` decides this header');
  }
}
