// Adds an example to the API's refusal of a URL that was typed as a path, or without its scheme.
import { plain } from '../../core/support/text/plain-text.ts';
import { shellQuoted } from '../support/shell-quoted.ts';
import { type Connection, toFailure } from './support/connection.ts';
import { Failure } from './support/failure.ts';

/**
 * The URL is only suggested. Visitors may use another host than the admin API, and a purge for the wrong host would
 * succeed without removing anything.
 */
export async function suggestingFullUrl<T>(
  call: Promise<T>,
  typed: readonly string[],
  connection: Connection,
): Promise<T> {
  try {
    return await call;
  } catch (error) {
    const failure = toFailure(error, connection);
    const partial = typed.find((url) => !/^[a-z][a-z\d+.-]*:\//i.test(url));
    if (partial === undefined || !(failure instanceof Failure) || failure.code !== 'invalid') throw failure;
    const { origin, protocol } = new URL(connection.control);
    const hasHost = /^[^/?]+[.:]/.test(partial);
    const full = hasHost ? `${protocol}//${partial}` : `${origin}/${partial.replace(/^\//, '')}`;
    const advice = `give the full URL that visitors request, such as ${plain(shellQuoted(full))}`;
    throw new Failure(failure.code, `${failure.message}; ${advice}`, failure.errors);
  }
}
