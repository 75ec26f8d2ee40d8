// The failure of a start whose release cannot use the stored configuration, as after a rollback.
import { StartError } from '../support/start-error.ts';
import { type Control, clientOf } from './call-edge.ts';

export class UnusableConfig extends StartError {
  /** The stored one. */
  readonly document: object;

  constructor(message: string, document: object) {
    super(message);
    this.document = document;
  }
}

/** Asks the admin API for the fields, since the readiness probe is public and names none. */
export async function unusableConfigOf(control: Control): Promise<UnusableConfig> {
  const api = clientOf(control);
  const [{ version, config }, { errors }] = await Promise.all([
    api.config(),
    api.patchConfig({}, { dryRun: true }),
  ]);
  const fields = errors.map(({ path, message }) => `${path}: ${message}`).join('; ');
  return new UnusableConfig(
    `This release cannot use the stored configuration (version ${version}): ${fields}`,
    config,
  );
}
