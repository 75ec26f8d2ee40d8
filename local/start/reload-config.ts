// Reads `--config` again and applies it as a restart would: only if it differs from the file last given.
import type { EventPoster } from '../supervision/event-poster.ts';
import { sentenceOf } from '../support/start-error.ts';
import type { Control } from '../workerd/serve-edge.ts';
import { adoptionOf, readConfigFile } from './initial-config.ts';

export interface ReloadOptions {
  /** Absolute. */
  readonly path: string;
  readonly statePath: string;
  readonly control: Control;
  readonly events: Pick<EventPoster, 'post'>;
  readonly say: (line: string) => void;
}

/** Never rejects. */
export async function reloadConfig({ path, statePath, control, events, say }: ReloadOptions): Promise<void> {
  // The read token sees events, and a validation error may quote a secret.
  let reason = 'the file is unreadable or invalid';
  try {
    const adopt = adoptionOf(readConfigFile(path, '/'), statePath, say);
    reason = 'the edge did not accept it';
    await adopt?.(control);
    say(`reloaded ${path}${adopt ? '' : ', which is unchanged'}`);
  } catch (error) {
    say(`reload failed: ${sentenceOf(error)}`);
    events.post('reload-failed', path, { reason: `${reason}; stderr has the details` });
  }
}
