// `roundel config check` without a running Roundel: validates a configuration file by the same rules as the server, and
// lists the checks that need a deployment.

import { secretNamesOf } from '../../../core/config/credential-fields.ts';
import { asSavedVersion } from '../../../core/config/read-document.ts';
import { unsignedAffinities } from '../../../core/config/schema/affinity-schema.ts';
import { redactionErrors } from '../../../core/config/secrets.ts';
import { sizeErrors } from '../../../core/config/validate/document-size.ts';
import { type ParsedConfig, parseConfig } from '../../../core/config/validate/parse-config.ts';
import { hiddenRuleErrors } from '../../../core/config/warnings/route-order-warnings.ts';
import { warningsAbout } from '../../../core/config/warnings/warnings.ts';
import { listed, plain } from '../../../core/support/text/plain-text.ts';
import { passWarnings } from '../support/connection.ts';
import type { FieldErrors } from '../support/failure.ts';
import { type Output, show } from '../support/output.ts';
import { contentOf, faultLines, parseFile } from './config.ts';
import { bundlingProblems, isInBuild, unreachableFromCloudflare } from './project-checks.ts';
import { upgradeNotice } from './upgrade-notice.ts';

interface Checked {
  readonly errors: FieldErrors;
  readonly warnings?: FieldErrors;
  readonly notChecked?: readonly string[];
  readonly parsed?: ParsedConfig;
}

/** Whether the file is valid. */
export function checkOffline(output: Output, file: string): boolean {
  const { errors, warnings, notChecked = [], parsed } = check(file);
  const valid = errors.length === 0;
  const upgrade = upgradeNotice(parsed);
  const result = { valid, errors, warnings, offline: true, notChecked, ...upgrade.field };
  passWarnings(result, output.warn);
  const verdict = valid
    ? `is valid\nNot checked without an edge:${notChecked.map((what) => `\n  ${what}`).join('')}`
    : `is not valid:${faultLines(errors)}`;
  show(output, result, () => `${plain(file)} ${verdict}\n${upgrade.text}`);
  return valid;
}

function check(file: string): Checked {
  const bytes = contentOf(file);
  const read = parseFile(bytes);
  if (read.errors.length > 0) return { errors: read.errors };
  const saved = asSavedVersion(read.value);
  const document = saved?.config ?? read.value;
  const redacted = redactionErrors(document);
  if (redacted.length > 0) return { errors: redacted };
  const parsed = parseConfig(document);
  if (!parsed.ok) return { errors: parsed.errors };
  const errors = [...sizeErrors(document), ...hiddenRuleErrors(parsed.config.routes)];
  if (errors.length > 0) return { errors, parsed };
  const unbundled = bundlingProblems(file, bytes);
  // The build would fail in its next step. Elsewhere the file may well be meant for `roundel start` alone.
  if (unbundled.length > 0 && isInBuild(process.env)) return { errors: unbundled };

  const backends = Object.values(parsed.config.pools).flatMap((pool) => pool.backends);
  const bindings = [...new Set(backends.flatMap(({ binding }) => binding ?? []))];
  // Offline it is unknown whether the bindings exist, so assume that they do.
  const env = Object.fromEntries([...bindings, 'ROUNDEL_SLICES'].map((name) => [name, { fetch() {} }]));
  const warnings = [
    ...warningsAbout(parsed, env),
    ...unbundled,
    ...unreachableFromCloudflare(parsed.config, process.env),
  ];
  const secrets = secretNamesOf(parsed.config);
  const notChecked = [
    'the differences from the configuration in use',
    saved && `whether version ${saved.version} is still in use`,
    bindings.length > 0 && `whether the Worker has the bindings ${listed(bindings)}`,
    secrets.length > 0 && `whether the Worker has the secrets ${listed(secrets)}`,
    unsignedAffinities(parsed.config).length > 0 &&
      'whether ROUNDEL_AFFINITY_SECRET is set, which sticky sessions need on Cloudflare and in a cluster',
    parsed.document.shards && 'whether `shards` starts a resize, and whether the data fits',
  ].filter((what) => typeof what === 'string');
  return { errors, ...(warnings.length > 0 && { warnings }), notChecked, parsed };
}
