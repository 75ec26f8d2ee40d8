// What workerd reports by itself when a test plants a fault, or has objects begin anew. It goes past vitest, straight to
// the output, and would hide a report that means something. Each text is exact, and has its reason.
const EXPECTED: readonly string[] = [
  // Whatever an object's method throws is reported, though its caller gets it: here the faults of test/support/faults.
  'uncaught exception; source = Uncaught (in promise); stack = Error: Network connection lost.\n    at networkError (',
  'uncaught exception; source = Uncaught (in promise); stack = Error: Planted: ',
  // The same of a chunk that is refused.
  'uncaught exception; source = Uncaught (in promise); stack = Error: Cannot stage a chunk: its bytes do not have the hash 0000',
  // A test calls `abortAllDurableObjects`, or a replica that needs readmission calls `abort`.
  'failed: jsg.Error: Application called abortAllDurableObjects().',
  "broken.outputGateBroken; jsg.Error: This replica's storage was replaced: it must be readmitted",
  // The same, for a replica whose write a test has made fail.
  'Error: Planted: no room: SQLITE_CONSTRAINT',
  // A test runs an alarm before its time.
  'SQLite alarm handler canceled with requestScheduledAlarm.',
  // A stream whose object was aborted, or whose reader has left.
  'disconnected: abortRead() has been called',
];

/** From here on this process does not pass them on. */
export function hideExpectedReports(output: NodeJS.WriteStream): void {
  const write = output.write.bind(output) as (...args: unknown[]) => boolean;
  output.write = (chunk: unknown, ...rest: unknown[]) =>
    typeof chunk === 'string' && EXPECTED.some((text) => chunk.includes(text)) ? true : write(chunk, ...rest);
}
