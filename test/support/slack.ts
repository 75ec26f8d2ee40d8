// Measures how much slack to add to timing assertions on a busy machine.

/** How long ten rounds of some small work take here and now, ms: next to nothing where the machine is quiet. */
export async function slackMs(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  for (let i = 0; i < 10; i++) await work();
  return performance.now() - startedAt;
}
