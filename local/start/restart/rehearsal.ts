// A successor's trial start on a copy of the stored configuration. It has no visitors and no network, and the predecessor
// serves undisturbed, so a release that cannot become ready is refused before it gets a port.
import { lacksRoomToStart, tryWriting } from '../../support/measure-disk.ts';
import { StartError, sentenceOf } from '../../support/start-error.ts';
import type { Control } from '../../workerd/call-edge.ts';
import { type ServeOptions, serveEdge } from '../../workerd/serve-edge.ts';
import { copyState } from '../../workerd/state-copy.ts';
import { UnusableConfig } from '../../workerd/unusable-config.ts';

/** Throws a StartError. `needsFile`: the release becomes ready only after the changed file is applied. */
export async function rehearse(
  { state, variables, bundle }: ServeOptions,
  isChangedAt: (control: Control) => Promise<boolean>,
  applyFile: ServeOptions['prepare'],
): Promise<{ readonly isChanged: boolean; readonly needsFile: boolean }> {
  const unwritable = (await lacksRoomToStart(state.path))
    ? new Error('no space left on device')
    : await tryWriting(state.path, 0);
  if (unwritable)
    throw new StartError(`Cannot write the state directory ${state.path}: ${sentenceOf(unwritable)}`);
  const copy = await copyState(state);
  const start = async (prepare: ServeOptions['prepare'] = null) => {
    const trial = await serveEdge({
      state: { ...copy.state, recordWorkerds() {} },
      host: '127.0.0.1',
      ports: [0],
      variables: { ...variables, ...copy.variables },
      bundle,
      network: () => ({ worker: 'globalOutbound = "nothing"' }),
      prepare,
    });
    return isChangedAt(trial.control).finally(trial.workerd.kill9);
  };
  try {
    return { isChanged: await start(), needsFile: false };
  } catch (error) {
    if (!(error instanceof UnusableConfig)) throw error;
    await start(async (control) => {
      if (!(await isChangedAt(control)))
        throw new StartError(`${error.message}. Remove that from the running configuration first`);
      await applyFile?.(control);
    });
    return { isChanged: true, needsFile: true };
  } finally {
    copy.remove();
  }
}
