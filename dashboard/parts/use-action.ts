// Tracks an API call that the user triggered: whether it is in progress, and its error.
import { useState } from 'preact/hooks';
import { ApiError } from '../../worker/api/client.ts';
import { refreshAll } from '../api/feeds.ts';
import { useSilence } from '../api/hooks.ts';

export interface Action {
  readonly isRunning: boolean;
  /** Buttons should be disabled: the call is in progress, or the edge does not respond. */
  readonly isBlocked: boolean;
  readonly error: ApiError | null;
  /** Resolves to the result of `change`, or to null if it failed. All feeds are refreshed afterwards. */
  run<T>(change: () => Promise<T>): Promise<T | null>;
  clear(): void;
}

export function useAction(): Action {
  const [state, setState] = useState<Pick<Action, 'isRunning' | 'error'>>({ isRunning: false, error: null });
  const isSilent = useSilence() !== null;
  return {
    ...state,
    isBlocked: state.isRunning || isSilent,
    clear: () => setState({ isRunning: false, error: null }),
    async run(change) {
      setState({ isRunning: true, error: null });
      try {
        const result = await change();
        setState({ isRunning: false, error: null });
        return result;
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        setState({ isRunning: false, error });
        return null;
      } finally {
        refreshAll();
      }
    },
  };
}
