// Removes what syslog, containers and their tools add before the lines of a server.

const DAY_AND_TIME =
  '(?:[A-Z][a-z]{2} [ \\d]\\d \\d\\d:\\d\\d:\\d\\d|\\d{4}-\\d\\d-\\d\\d[T ]\\d\\d:\\d\\d:\\d\\d)(?:[.,]\\d+)?(?:Z|[+-]\\d\\d:?\\d\\d)?';

const WRAPPERS = [
  // Docker Compose: the container's name.
  '[\\w.-]+ +\\| ?',
  // syslog by RFC 5424: machine, program, process, message, structured data.
  `<\\d{1,3}>\\d ${DAY_AND_TIME}(?: \\S+){4} (?:-|(?:\\[(?:[^\\]\\\\]|\\\\.)*\\])+) ?`,
  // Kubernetes: the stream, and whether the line is whole.
  `${DAY_AND_TIME} (?:stdout|stderr) [FP] `,
  // syslog by RFC 3164, and journald's output: machine and program.
  `(?:<\\d{1,3}>)?${DAY_AND_TIME} (?:\\S+ )?[^\\s:[\\]]+(?:\\[\\d+\\])?: `,
  `${DAY_AND_TIME} `,
  // The priority alone, for systemd.
  '<\\d{1,3}>',
].map((pattern) => new RegExp(`^${pattern}`));

/** The members that contain the logged line in another program's JSON. */
const INNER = ['log', 'message', 'MESSAGE', 'msg', 'line'] as const;

/** The line as the server wrote it. */
export function unwrapped(line: string): string {
  for (const wrapper of WRAPPERS) {
    const found = wrapper.exec(line);
    if (found) return unwrapped(line.slice(found[0].length));
  }
  return line;
}

/** The line inside a JSON object from Docker or journald; null if there is none. */
export function innerLine(object: Readonly<Record<string, unknown>>): string | null {
  const inner = INNER.map((name) => object[name]).find((value) => typeof value === 'string');
  return typeof inner === 'string' ? inner.trim() : null;
}
