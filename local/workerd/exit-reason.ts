// Says in one line why a workerd process ended: its signal or exit status, and the line of its output that names the
// cause. The stack trace that follows that line is left to the service log.
import { constants } from 'node:os';

export const REASON_MAX = 300;

/** workerd handles the signals of a crash itself: it prints this and a stack trace, and exits with status 1. */
const HANDLED_SIGNAL = /^\*\*\* Received signal #(\d+)/;
/** Anchored, because the output also has the Worker's console, which may quote anything. */
const FATAL_LINES = [
  /^\S+:\d+: fatal: (.+)/,
  /^\*\*\* (Fatal .+|Uncaught .+|std::terminate.+)/,
  /^# (Fatal .+|Check failed.+)/,
  /^(FATAL ERROR: .+|terminate called .+|memory allocation of \d+ bytes failed)/,
];
/** The exception itself is on the next line. */
const UNCAUGHT = '*** Uncaught exception ***';
const OUT_OF_MEMORY = /out of memory|\bOOM\b|bad_alloc|allocation of \d+ bytes failed/i;

/** `output`: its last lines, oldest first. */
export function exitReason(code: number | null, signal: string | null, output: readonly string[]): string {
  const how = signal ?? handledSignal(output);
  const ending = how === null ? `exit status ${code}` : `signal ${how}`;
  const joined = output.map((line, i) =>
    line === UNCAUGHT && output[i + 1] ? `*** Uncaught exception: ${output[i + 1]}` : line,
  );
  const fatal = firstMatch(joined, FATAL_LINES);
  if (fatal !== null)
    return bounded(`${OUT_OF_MEMORY.test(fatal) ? `out of memory (${ending})` : ending}: ${fatal}`);
  // Other output may explain a failure of its own, but not a signal.
  const last = how === null && code !== 0 ? output.findLast((line) => !/^(stack:|\s)/.test(line)) : undefined;
  return bounded(last === undefined ? ending : `${ending}, after: ${last}`);
}

function handledSignal(output: readonly string[]): string | null {
  const number = firstMatch(output, [HANDLED_SIGNAL]);
  if (number === null) return null;
  return Object.entries(constants.signals).find(([, value]) => value === Number(number))?.[0] ?? number;
}

function firstMatch(lines: readonly string[], patterns: readonly RegExp[]): string | null {
  return lines.flatMap((line) => patterns.flatMap((pattern) => pattern.exec(line)?.[1] ?? []))[0] ?? null;
}

const bounded = (text: string): string =>
  text.length > REASON_MAX ? `${text.slice(0, REASON_MAX - 1)}…` : text;
