// Reads the entry point, compatibility settings and Durable Object bindings from wrangler.toml, so that self-hosting on
// plain workerd uses the same values as a Cloudflare deployment.
import { resolve } from 'node:path';
import { parse, TomlError } from 'smol-toml';
import * as z from 'zod';
import { decodeText } from '../../core/decode-text.ts';
import { readNamedFile } from '../support/named-file.ts';
import { repository } from '../support/repository.ts';
import { StartError, sentenceOf } from '../support/start-error.ts';

export interface DurableObjectBinding {
  /** Name in the Worker's env. */
  readonly name: string;
  readonly className: string;
}

export interface WranglerConfig {
  /** Entry of the Worker, relative to the repository. */
  readonly main: string;
  readonly compatibilityDate: string;
  readonly compatibilityFlags: readonly string[];
  readonly durableObjects: readonly DurableObjectBinding[];
}

const fields = z.object({
  main: z.string(),
  compatibility_date: z.iso.date('must be a date in quotes, such as "2026-10-20"'),
  compatibility_flags: z.array(z.string()).default([]),
  durable_objects: z
    .object({ bindings: z.array(z.object({ name: z.string(), class_name: z.string() })) })
    .default({ bindings: [] }),
});

/** `file` is relative to the repository. Throws a StartError that names the file, and the line or the field. */
export function readWranglerConfig(file = 'wrangler.toml'): WranglerConfig {
  const path = resolve(repository, file);
  try {
    const decoded = decodeText(readNamedFile(path));
    if (!decoded.ok) throw new Error(`it ${decoded.why}`);
    const { main, compatibility_date, compatibility_flags, durable_objects } = fields.parse(
      parse(decoded.text),
    );
    return {
      main,
      compatibilityDate: compatibility_date,
      compatibilityFlags: compatibility_flags,
      durableObjects: durable_objects.bindings.map(({ name, class_name }) => ({
        name,
        className: class_name,
      })),
    };
  } catch (error) {
    throw new StartError(`Cannot read ${path}: ${causeOf(error)}`);
  }
}

function causeOf(error: unknown): string {
  // The lines after the first quote the file.
  if (error instanceof TomlError)
    return `line ${error.line}, column ${error.column}: ${error.message.split('\n')[0]}`;
  if (!(error instanceof z.ZodError)) return sentenceOf(error);
  return error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ');
}
