// `roundel reload`: applies the configuration file of the local edge. Unlike a restart or SIGUSR2, it does so even if the
// file is unchanged, and so discards changes made through the API.

import { FILE_DIGEST_FIELD, FILE_FORCE_FIELD } from '../../../core/config/file-headers.ts';
import { documentDigest, nameHeader } from '../../start/config/adopt-config.ts';
import { configFile } from '../../start/config/config-file.ts';
import { secretsAdvice } from '../../start/config/config-warnings.ts';
import { fileInUse } from '../../start/config/file-in-use.ts';
import { describeServer } from '../../start/restart/description.ts';
import { sentenceOf } from '../../support/start-error.ts';
import type { Connection } from '../support/connection.ts';
import { Failure } from '../support/failure.ts';
import type { Cli } from '../support/output.ts';
import { replaceConfig } from './config.ts';

export async function reload(cli: Cli, { state }: Connection): Promise<void> {
  const { api, output } = cli;
  const path = state && fileInUse(state);
  if (!state || !path) {
    const why = state
      ? 'the edge was started without a configuration file'
      : 'that needs the state directory (--state) of a server on this machine';
    throw new Failure(
      'usage',
      `Cannot reload: ${why}. Use \`${output.roundel} config put FILE${output.flags}\``,
    );
  }
  const text = JSON.stringify(configFile(path, path).document);
  const headers = { [FILE_DIGEST_FIELD]: documentDigest(text), [FILE_FORCE_FIELD]: '1', ...nameHeader(path) };
  const secrets = (await describeServer(state))?.changedSecrets ?? [];
  if (secrets.length > 0) output.warn('', secretsAdvice(secrets, output.flags));
  await replaceConfig(cli, path, text, { headers, wait: true });
  const events = [{ at: Date.now(), type: 'reload-succeeded', subject: 'config' }];
  await api
    .text('/v1/events', { method: 'POST', json: { events } })
    .catch((error: unknown) =>
      output.warn('', `the status may still show an earlier failed reload: ${sentenceOf(error)}`),
    );
}
