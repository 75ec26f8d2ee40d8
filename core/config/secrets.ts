// Redacts the fields of a configuration that may hold credentials as plain text, for API callers other than the admin,
// and rejects writes that contain the redaction marker. References to the Worker's secrets are handled in
// credential-fields.ts.

import type { ConfigDocument } from './schema/schema.ts';
import { type FieldError, formatPath } from './values/field-error.ts';
import { isJsonObject } from './values/json.ts';

/** Writes that contain it are refused, so it must not be a value that a real configuration has, as "[redacted]" may be. */
export const REDACTED = '[redacted-by-roundel]';

type Path = readonly (string | number)[];
type Redactor = (value: string, path: Path) => string;

/** Any other header may carry a credential, whatever its name. */
const PUBLIC_HEADERS = new Set(['accept', 'cache-control', 'content-type', 'host', 'retry-after', 'vary']);

const entireValue: Redactor = (value) => (value === '' || value === '*' ? value : REDACTED);
const header: Redactor = (value, path) =>
  PUBLIC_HEADERS.has(String(path.at(-1)).toLowerCase()) ? value : entireValue(value, path);
const query: Redactor = (value) => value.replace(/\?.+/s, `?${REDACTED}`);
const webhookUrl: Redactor = (value) => `${/^https?:\/\/[\w.:-]+\//.exec(value)?.[0] ?? ''}${REDACTED}`;

/** `*` is any key or index. A test requires every string field of the schema to be listed here or declared public. */
export const SECRET_FIELDS: Readonly<Record<string, Redactor>> = {
  // The path of a DNS-over-HTTPS URL may identify an account.
  'pools.*.discovery.resolvers.*': (value, path) => (value.includes('/') ? webhookUrl(value, path) : value),
  'pools.*.health.path': query,
  'pools.*.health.headers.*': header,
  'pools.*.health.expect.header.*': header,
  'pools.*.health.expect.body': entireValue,
  'pools.*.health.monitors.*.path': query,
  'pools.*.health.monitors.*.headers.*': header,
  'pools.*.health.monitors.*.expect.header.*': header,
  'pools.*.health.monitors.*.expect.body': entireValue,
  'routes.*.match.headers.*': entireValue,
  'routes.*.match.headers.*.*': entireValue,
  'routes.*.match.cookies.*': entireValue,
  'routes.*.match.cookies.*.*': entireValue,
  'routes.*.match.query.*': entireValue,
  'routes.*.match.query.*.*': entireValue,
  'routes.*.basicAuth.users.*': entireValue,
  'routes.*.forwardAuth.path': query,
  'routes.*.forwardAuth.setHeaders.*': header,
  'routes.*.forwardAuth.setHeaders.*.template': entireValue,
  'routes.*.request.setHeaders.*': header,
  'routes.*.request.setHeaders.*.template': entireValue,
  // Clients receive these, but perhaps only clients that passed an access rule.
  'routes.*.response.setHeaders.*': header,
  'routes.*.response.setHeaders.*.template': entireValue,
  'routes.*.respond.headers.*': header,
  'routes.*.respond.body': entireValue,
  'routes.*.errorPages.*.headers.*': header,
  'routes.*.errorPages.*.body': entireValue,
  'alerts.*.url': webhookUrl,
  'alerts.*.routingKey': entireValue,
  'alerts.*.headers.*': header,
};

/** What is secret in a route is secret in `routeDefaults`. */
const REDACTORS = Object.entries(SECRET_FIELDS).flatMap(([field, redact]) =>
  [...new Set([field, field.replace(/^routes\.\*/, 'routeDefaults')])].map(
    (path) => [path.split('.'), redact] as const,
  ),
);

/** Returns a copy with the same structure, in which the secret values are replaced. O(size). */
export function redactConfig(document: ConfigDocument): ConfigDocument {
  let redacted: unknown = document;
  for (const [field, redact] of REDACTORS) redacted = mapField(redacted, field, redact);
  return redacted as ConfigDocument;
}

/** Warnings quote parts of a field's value. `path` is as `formatPath` writes it. */
export function redactWarning({ path, message }: FieldError): string {
  const keys = path.match(/"(?:\\.|[^"\\])*"|[\w-]+/g) ?? [];
  const isSecret = REDACTORS.some(([field]) => field.every((step, i) => step === '*' || step === keys[i]));
  return isSecret ? message.replace(/".*"/s, REDACTED) : message;
}

const ERRORS_MAX = 100;

/** The redacted values in an unvalidated document or merge patch. Storing one would overwrite the secret. O(size). */
export function redactionErrors(document: unknown): FieldError[] {
  const errors: FieldError[] = [];
  const message = 'is redacted: read the configuration with the admin token, or fill in the real value';
  for (const [field] of REDACTORS) {
    mapField(document, field, (value, path) => {
      if (value.includes(REDACTED) && errors.length < ERRORS_MAX)
        errors.push({ path: formatPath(path), message });
      return value;
    });
  }
  return errors;
}

function mapField(value: unknown, field: readonly string[], map: Redactor, path: Path = []): unknown {
  const step = field[path.length];
  if (step === undefined) return typeof value === 'string' ? map(value, path) : value;
  const mapChild = (child: unknown, key: string | number) => mapField(child, field, map, [...path, key]);
  if (Array.isArray(value)) return step === '*' ? value.map(mapChild) : value;
  if (!isJsonObject(value)) return value;
  if (step !== '*')
    return Object.hasOwn(value, step) ? { ...value, [step]: mapChild(value[step], step) } : value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, mapChild(child, key)]));
}
