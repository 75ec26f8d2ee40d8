// What a start or a reload says about the running configuration: its warnings, and that it differs from the file.
import { meaningDigest } from '../../../core/config/content-digest.ts';
import { ROUNDEL } from '../../support/repository.ts';
import { shellQuoted } from '../../support/shell-quoted.ts';
import { sentenceOf } from '../../support/start-error.ts';
import { type Control, clientOf } from '../../workerd/call-edge.ts';

/** `flags` select the server in commands. */
export const driftAdvice = (path: string, flags: string): string =>
  `\`${ROUNDEL} config diff ${shellQuoted(path)}${flags}\` shows the difference, and \`${ROUNDEL} reload${flags}\` applies the file`;

export const secretsAdvice = (names: readonly string[], flags: string): string =>
  `a reload does not apply the change of ${names.join(', ')} in .dev.vars: run \`${ROUNDEL} restart${flags}\``;

/** Never rejects. */
export async function driftWarnings(
  control: Control,
  { path, text }: { readonly path: string; readonly text: string },
  flags: string,
): Promise<string[]> {
  try {
    const { config } = await clientOf(control).config();
    if (meaningDigest(config) === meaningDigest(JSON.parse(text))) return [];
    return [`warning: the running configuration differs from ${path}: ${driftAdvice(path, flags)}`];
  } catch (error) {
    return [`warning: cannot compare the running configuration with ${path}: ${sentenceOf(error)}`];
  }
}

/** The dry run of an empty patch applies this release's rules to what an earlier one may have stored. Never rejects. */
export async function configWarnings(control: Control): Promise<string[]> {
  try {
    const { errors, warnings = [] } = await clientOf(control).patchConfig({}, { dryRun: true });
    return [...errors, ...warnings].map(({ path, message }) => `warning: ${path}: ${message}`);
  } catch (error) {
    return [`warning: cannot check the running configuration: ${sentenceOf(error)}`];
  }
}
