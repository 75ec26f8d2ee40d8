// The error that ends an admin command of the CLI, with a machine-readable code for `--json`, and a check that refuses
// names which cannot be part of a URL path.
import { StartError } from '../../support/start-error.ts';

export type FieldErrors = readonly { readonly path: string; readonly message: string }[];

export class Failure extends StartError {
  /**
   * A problem code of the API, or one of the CLI's own, such as `usage`, `no-edge`, `unreachable`, `not-an-edge` or
   * `failed`.
   */
  readonly code: string;
  readonly errors: FieldErrors | undefined;

  constructor(code: string, message: string, errors?: FieldErrors) {
    super(message);
    this.code = code;
    this.errors = errors;
  }
}

/** `fetch` resolves "." and ".." in a path, so the request would reach another resource. */
export function refuseDotSegments(...names: readonly string[]): void {
  const name = names.find((one) => /^\.{0,2}$/.test(one));
  if (name !== undefined) throw new Failure('usage', `Cannot use ${JSON.stringify(name)} as a name in a URL`);
}
