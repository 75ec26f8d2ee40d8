// Measures how much slack to add to timing assertions on a busy machine.

/** Returns how many milliseconds ten rounds of a small task take, which is almost zero on an idle machine. */
export async function slackMs(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  for (let i = 0; i < 10; i++) await work();
  return performance.now() - startedAt;
}
