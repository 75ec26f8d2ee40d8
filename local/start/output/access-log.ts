// Writes the access log of a self-hosted server to stdout or a file (`--access-log -|FILE`), and reopens the file for
// log rotation. While the file cannot be written, lines wait in a bounded buffer and the write is retried from the byte
// where it stopped, so no line is torn.

import { type FileHandle, open } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isDiskFull } from '../../support/measure-disk.ts';
import { StartError, sentenceOf } from '../../support/start-error.ts';

export type AccessLog = Pick<LogFile, 'write' | 'reopen' | 'close'>;

function logToStdout({ notify }: LogFileListener): AccessLog {
  let dropped = 0;
  process.stdout.on('drain', () => {
    if (dropped > 0) notify(`the access log has resumed; ${dropped} lines were dropped`);
    dropped = 0;
  });
  return {
    write(line) {
      if (process.stdout.writableLength < BUFFER_MAX) process.stdout.write(`${line}\n`);
      else dropped++;
    },
    reopen: async () => {},
    close: () => new Promise((resolve) => process.stdout.write('', () => resolve())),
  };
}

/** `target`: "-" for stdout, or a file relative to `folder`. Throws a StartError for one that cannot be written. */
export async function openAccessLog(
  target: string,
  folder: string,
  listener: LogFileListener,
): Promise<AccessLog> {
  if (target === '-') return logToStdout(listener);
  const path = resolve(folder, target);
  try {
    return await LogFile.open(path, listener);
  } catch (error) {
    throw new StartError(`Cannot write the access log ${path}: ${sentenceOf(error)}`);
  }
}

export interface LogFileListener {
  notify(line: string): void;
  /** Called when the disk fills up or recovers, and after the first write. */
  onDisk(type: 'disk-full' | 'disk-recovered', path: string): void;
}

/** Characters that may wait. Further lines are dropped. */
export const BUFFER_MAX = 8 * 1024 * 1024;
const RETRY_MS = 1_000;
const NEWLINE = 10;

const openToAppend = (path: string) => open(path, 'a', 0o600);

export class LogFile {
  readonly #path: string;
  readonly #listener: LogFileListener;
  #file: FileHandle;
  /** Writes and reopenings take turns. */
  #queue = Promise.resolve();
  #waiting = '';
  /** Goes out before `#waiting`. */
  #unwritten: Buffer = Buffer.alloc(0);
  #isMidLine = false;
  #dropped = 0;
  #state: 'new' | 'working' | 'failing' = 'new';
  #retry: NodeJS.Timeout | undefined;

  static async open(path: string, listener: LogFileListener): Promise<LogFile> {
    return new LogFile(path, await openToAppend(path), listener);
  }

  private constructor(path: string, file: FileHandle, listener: LogFileListener) {
    this.#path = path;
    this.#file = file;
    this.#listener = listener;
  }

  write(line: string): void {
    if (this.#waiting === '') void this.#flush();
    if (this.#waiting.length < BUFFER_MAX) this.#waiting += `${line}\n`;
    else this.#dropped++;
  }

  /** Writes what it can first. Never rejects. */
  async close(): Promise<void> {
    await this.#flush();
    clearTimeout(this.#retry);
    await this.#file.close().catch(() => {});
  }

  #flush(): Promise<void> {
    this.#queue = this.#queue.then(() => this.#writeAll()).catch((error: unknown) => this.#fail(error));
    return this.#queue;
  }

  /** Keeps the old file if the path cannot be opened. Never rejects. */
  reopen(): Promise<void> {
    this.#queue = this.#queue
      .then(() => this.#switchFile())
      .catch((error: unknown) =>
        this.#listener.notify(`cannot reopen the access log ${this.#path}: ${sentenceOf(error)}`),
      );
    return this.#queue;
  }

  async #switchFile(): Promise<void> {
    const old = this.#file;
    this.#file = await openToAppend(this.#path);
    await old.close();
  }

  async #writeAll(): Promise<void> {
    // The file may have been deleted to free space, which frees nothing while it is open.
    if (this.#state === 'failing' && (await this.#file.stat()).nlink === 0) await this.#switchFile();
    if (this.#isMidLine && (await this.#file.stat()).size === 0) {
      this.#unwritten = this.#unwritten.subarray(this.#unwritten.indexOf(NEWLINE) + 1);
      this.#isMidLine = false;
      this.#dropped++;
    }
    await this.#writeUnwritten();
    this.#unwritten = Buffer.from(this.#waiting);
    this.#waiting = '';
    await this.#writeUnwritten();
    if (this.#state === 'failing' || this.#dropped > 0) {
      this.#listener.notify(`the access log has resumed; ${this.#dropped} lines were dropped`);
    }
    if (this.#state !== 'working') this.#listener.onDisk('disk-recovered', this.#path);
    this.#state = 'working';
    this.#dropped = 0;
  }

  async #writeUnwritten(): Promise<void> {
    while (this.#unwritten.length > 0) {
      const { bytesWritten } = await this.#file.write(this.#unwritten);
      this.#isMidLine = this.#unwritten[bytesWritten - 1] !== NEWLINE;
      this.#unwritten = this.#unwritten.subarray(bytesWritten);
    }
  }

  #fail(error: unknown): void {
    clearTimeout(this.#retry);
    this.#retry = setTimeout(() => void this.#flush(), RETRY_MS).unref();
    if (this.#state === 'failing') return;
    this.#state = 'failing';
    this.#listener.notify(`cannot write the access log ${this.#path}: ${sentenceOf(error)}; retrying`);
    if (isDiskFull(error)) this.#listener.onDisk('disk-full', this.#path);
  }
}
