// Tells `status` and `verify` whether the running configuration differs from its file. The edge knows only the content
// that it was last given, so the file of a local edge is read here.
import { access } from 'node:fs/promises';
import { meaningDigest } from '../../../core/config/content-digest.ts';
import { asSavedVersion, readDocument } from '../../../core/config/read-document.ts';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { redactConfig, redactionErrors } from '../../../core/config/secrets.ts';
import type { ConfigFileStatus, Status, StatusProblem } from '../../../core/control-plane/api/status.ts';
import type { CliInvocation } from '../../../core/monitoring/status/status-text.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { sentence } from '../../../core/support/text/sentences.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import { applyAdvice, saveAdvice } from '../../start/config/config-warnings.ts';
import { fileInUse } from '../../start/config/file-in-use.ts';
import { readNamedFile } from '../../support/named-file.ts';
import { shellQuoted } from '../../support/shell-quoted.ts';
import type { Connection } from '../support/connection.ts';

/** Returns the status with `configFile` as it is on the disk, and a warning if that differs. */
export async function withDrift(
  status: Status,
  { api, output }: { readonly api: ApiClient; readonly output: CliInvocation },
  { state }: Connection,
): Promise<{ readonly status: Status; readonly drift: StatusProblem[] }> {
  const known = status.configFile;
  if (known === undefined) return { status, drift: [] };
  if (state === undefined) return { status, drift: known.differs ? [remoteDrift(known, output)] : [] };
  const path = fileInUse(state);
  if (path === null) return { status: { ...status, configFile: undefined }, drift: [] };
  if (await isMissing(path))
    return {
      status,
      drift: [
        warning(
          `${path}, which is missing`,
          `Write it again with \`${output.roundel} config get${output.flags}\``,
        ),
      ],
    };
  // The user of the command may not be allowed to read the file.
  const differs = await differsOnDisk(api, path).catch(() => known.differs);
  const { roundel, flags } = output;
  const advice = known.differs
    ? sentence(saveAdvice(roundel, shellQuoted(path), flags))
    : applyAdvice(path, flags);
  return {
    status: { ...status, configFile: { ...known, differs } },
    drift: differs ? [warning(path, advice)] : [],
  };
}

const isMissing = (path: string): Promise<boolean> =>
  access(path).then(
    () => false,
    ({ code }) => code === 'ENOENT',
  );

async function differsOnDisk(api: ApiClient, path: string): Promise<boolean> {
  const read = readDocument(readNamedFile(path));
  if (!('value' in read)) return true;
  const document = (asSavedVersion(read.value)?.config ?? read.value) as ConfigDocument;
  const { config } = await api.config();
  // The read token gets the configuration without its secrets.
  const isRedacted = redactionErrors(config).length > 0;
  return meaningDigest(config) !== meaningDigest(isRedacted ? redactConfig(document) : document);
}

function remoteDrift(
  { name, isShipped }: ConfigFileStatus,
  { roundel, flags }: CliInvocation,
): StatusProblem {
  return warning(isShipped ? 'the deployed file' : name, sentence(saveAdvice(roundel, 'FILE', flags)));
}

function warning(file: string, todo: string): StatusProblem {
  const what = `The running configuration differs from ${plain(file)}`;
  return { severity: 'warning', subject: 'config', since: null, sinceTime: null, what, todo, event: null };
}
