// What a pool's log of attempts keeps.
import { expect, it } from 'vitest';
import { AttemptLog, type LoggedAttempt } from '../../../../../core/load-balancing/health/attempt-log.ts';

const requested = (name: string) => ({
  method: 'GET',
  target: { path: `/${name}`, canonicalUrl: `/${name}` },
  client: name,
  pin: '',
});

/** Each letter of `names` is a request. */
function logOf(...runs: [backend: string, result: LoggedAttempt['result'], names: string][]): AttemptLog {
  const log = new AttemptLog();
  for (const [backend, result, names] of runs)
    for (const name of names) log.add(backend, result, 0, () => requested(name), 2);
  return log;
}

it('has the keys of 32 attempts from one that has failed', () => {
  const { attempts } = logOf(['a', 'failed', 'x'], ['a', 'served', 'x'.repeat(60)]);
  expect(attempts.flatMap(({ keys }, index) => (keys ? index : []))).toEqual([...Array(32).keys()]);
});

it('drops its oldest quarter when it is full, except for a backend that serves nothing', () => {
  const { attempts } = logOf(['canary', 'failed', 'x'], ['a', 'served', 'x'.repeat(512)]);
  expect([attempts[0]?.backend, attempts.length]).toEqual(['canary', 513 - 127]);
});
