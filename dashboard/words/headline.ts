// Splits the status's sentences into a headline, and into text, code and commands to paste.

/** The summary without its reason, which stands below: "Backend demo/b is unhealthy, and 2 more problems". */
export function headlineOf(summary: string): string {
  const [, more = ''] = / (\(and \d+ more \w+\))$/.exec(summary) ?? [];
  const all = more === '' ? summary : summary.slice(0, -more.length - 1);
  // A URL's path is enough here.
  const [claim = ''] = all.replaceAll(/https?:\/\/[^/\s]+(?=\/)|, such as \S+,/g, '').split(': ', 1);
  const warnings = claim.endsWith('with a warning') && /\d+/.exec(more)?.[0];
  if (warnings) return claim.replace('a warning', `${Number(warnings) + 1} warnings`);
  return more === '' ? claim : `${claim}, ${more.slice(1, -1)}`;
}

/** Such as "the command (POST config/rollback)". */
export function commandName(command: string): string {
  const [, method = 'GET', path] = /^curl (?:-X (\w+) )?.*?\/v1\/([^"]*)"/.exec(command) ?? [];
  return path === undefined ? command : `the command (${method} ${path})`;
}

/** The pool whose health checks this command runs, if it does. */
export const probedPool = (command: string): string | undefined =>
  /\/v1\/pools\/([^/"]+)\/probe"/.exec(command)?.[1];

export interface Piece {
  readonly type: 'text' | 'code' | 'command';
  readonly text: string;
}

/** Text between backticks is code, or a command for pasting. */
export function piecesOf(todo: string): Piece[] {
  return todo
    .split('`')
    .map((text, index): Piece => {
      if (index % 2 === 0) return { type: 'text', text };
      return { type: /^(curl|npx) /.test(text) ? 'command' : 'code', text };
    })
    .filter(({ text }) => text !== '');
}
