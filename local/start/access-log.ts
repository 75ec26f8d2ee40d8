// `--access-log -|FILE`: the lines that the Worker writes for its requests, apart from the other lines of its console.
import { resolve } from 'node:path';
import { StartError, sentenceOf } from '../support/start-error.ts';
import { BUFFER_MAX, LogFile, type LogFileListener } from './log-file.ts';

export type AccessLog = Pick<LogFile, 'write' | 'reopen' | 'close'>;

const STDOUT: AccessLog = {
  write(line) {
    if (process.stdout.writableLength < BUFFER_MAX) process.stdout.write(`${line}\n`);
  },
  reopen: async () => {},
  close: () => new Promise((resolve) => process.stdout.write('', () => resolve())),
};

/** `target`: "-" for stdout, or a file relative to `folder`. Throws a StartError for one that cannot be written. */
export async function openAccessLog(
  target: string,
  folder: string,
  listener: LogFileListener,
): Promise<AccessLog> {
  if (target === '-') return STDOUT;
  const path = resolve(folder, target);
  try {
    return await LogFile.open(path, listener);
  } catch (error) {
    throw new StartError(`Cannot write the access log ${path}: ${sentenceOf(error)}`);
  }
}
