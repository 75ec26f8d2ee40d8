// The interface of one check of `roundel verify` (the smoke test of a deployment), and the helpers that run checks and
// turn what they return or throw into pass, fail or not-checked.
import { ApiError } from '../../../worker/api/client.ts';
import { Fault, NotChecked } from './run-session.ts';

export interface Check {
  readonly name: string;
  /** The shard or backend, if there is one check for each. */
  readonly subject?: string;
  /** For faults that have no remedy of their own. */
  readonly remedy: string;
  /** Returns what has passed. Throws a Fault, a NotChecked or an ApiError otherwise. */
  run(): Promise<string>;
}

export interface CheckResult {
  readonly name: string;
  readonly subject: string | null;
  readonly result: 'pass' | 'fail' | 'not-checked';
  readonly detail: string;
  readonly remedy: string | null;
}

export async function resultOf({ name, subject, remedy, run }: Check): Promise<CheckResult> {
  const named = { name, subject: subject ?? null };
  try {
    return { ...named, result: 'pass', detail: await run(), remedy: null };
  } catch (error) {
    if (error instanceof ApiError) return { ...named, result: 'fail', detail: error.message, remedy };
    if (!(error instanceof Fault)) throw error;
    const result = error instanceof NotChecked ? 'not-checked' : 'fail';
    return { ...named, result, detail: error.message, remedy: error.remedy ?? remedy };
  }
}

/** Calls `work` for every item, at most `count` at once. The results keep the order of the items. */
export async function inParallel<T, R>(
  items: readonly T[],
  count: number,
  work: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  const queue = items.entries();
  const worker = async () => {
    for (const [index, item] of queue) results[index] = await work(item);
  };
  await Promise.all(Array.from({ length: count }, worker));
  return results;
}
