// What a start or a reload says about the running configuration: its warnings, and that it differs from the file.
import { meaningDigest } from '../../../core/config/content-digest.ts';
import { ROUNDEL } from '../../support/repository.ts';
import { shellQuoted } from '../../support/shell-quoted.ts';
import { sentenceOf } from '../../support/start-error.ts';
import { type Control, clientOf } from '../../workerd/call-edge.ts';

/** For a file that was edited. `flags` select the server in commands. */
export const applyAdvice = (path: string, flags: string): string =>
  `\`${ROUNDEL} config diff ${shellQuoted(path)}${flags}\` shows the difference, and \`${ROUNDEL} reload${flags}\` applies the file`;

/** For a change through the API, such as a blue-green switch, which applying the file would undo. */
export const saveAdvice = (roundel: string, file: string, flags: string): string =>
  `it was changed through the API, and applying the file would undo that. \`${roundel} config diff ${file}${flags}\` shows the difference. ` +
  `To keep the change, copy it into the file: \`${roundel} config get${flags}\` prints the running configuration`;

export const secretsAdvice = (names: readonly string[], flags: string): string =>
  `a reload does not apply the change of ${names.join(', ')} in .dev.vars: run \`${ROUNDEL} restart${flags}\``;

/** Never rejects. */
export async function driftWarnings(
  control: Control,
  { path, text }: { readonly path: string; readonly text: string },
  flags: string,
): Promise<string[]> {
  try {
    const api = clientOf(control);
    const { config } = await api.config();
    if (meaningDigest(config) === meaningDigest(JSON.parse(text))) return [];
    const isChanged = (await api.status()).configFile?.differs;
    const advice = isChanged ? saveAdvice(ROUNDEL, shellQuoted(path), flags) : applyAdvice(path, flags);
    return [`warning: the running configuration differs from ${path}: ${advice}`];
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
