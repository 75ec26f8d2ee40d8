// What the supervisor reports when something happens to the state directory of a running deployment.
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { monitorState } from '../../../local/supervision/state-monitor.ts';
import { waitUntil } from '../../support/wait-until.ts';

const CLASS_FOLDER = 'objects/ShardReplica';
const remove = (path: string) => rmSync(path, { recursive: true });
const create = (path: string) => mkdirSync(join(path, CLASS_FOLDER), { recursive: true });

/** The events, with one check after each change. */
async function eventsAfter(...changes: ((path: string) => void)[]): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-state-'));
  onTestFinished(() => remove(folder));
  const path = join(folder, 'state');
  create(path);
  const events: string[] = [];
  const waits: (() => void)[] = [];
  const wait = () => new Promise<void>((resolve) => waits.push(resolve));
  const state = { path, objectsFolder: join(path, 'objects') };
  void monitorState(state, { post: (type) => events.push(type) }, () => {}, wait);
  for (const change of changes) {
    const resume = await waitUntil(() => waits.shift());
    change(path);
    resume();
  }
  await waitUntil(() => waits.shift());
  return events;
}

it.each<[string, (path: string) => void]>([
  ['removed', remove],
  ['emptied', (path) => remove(join(path, 'objects'))],
  ['left without the shards', (path) => remove(join(path, CLASS_FOLDER))],
  ['created again', (path) => [remove(path), create(path)]],
  ['replaced by a file', (path) => [remove(path), writeFileSync(path, '')]],
  [
    'replaced by a copy',
    (path) => [renameSync(path, `${path}.old`), cpSync(`${path}.old`, path, { recursive: true })],
  ],
])('reports once that the state directory was %s', async (_, change) => {
  expect(await eventsAfter(change, () => {})).toEqual(['state-present', 'state-removed']);
});

it('ends the report when the same directory is moved back', async () => {
  const events = await eventsAfter(
    (path) => renameSync(path, `${path}.old`),
    (path) => renameSync(`${path}.old`, path),
  );
  expect(events).toEqual(['state-present', 'state-removed', 'state-present']);
});

it('ignores files that come and go', async () => {
  const file = (path: string) => join(path, CLASS_FOLDER, 'a.sqlite');
  const events = await eventsAfter(
    (path) => writeFileSync(file(path), ''),
    (path) => remove(file(path)),
  );
  expect(events).toEqual(['state-present']);
});
