// A reload while the edge is down. With real processes, timing decides whether it meets the outage.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { reloadConfig } from '../../../local/start/config/reload-config.ts';

it('reports once that it is waiting, and applies the file when the edge responds', async (test) => {
  const statePath = mkdtempSync(join(tmpdir(), 'roundel-reload-'));
  test.onTestFinished(() => rmSync(statePath, { recursive: true }));
  const path = join(statePath, 'config.json');
  const config = { routes: [{ id: 'all', respond: { body: 'two' } }] };
  writeFileSync(path, JSON.stringify(config));
  const [sent, lines, events]: [unknown[], string[], string[]] = [[], [], []];
  await reloadConfig({
    path,
    statePath,
    async control(_path, { body = '' } = {}) {
      if (body === '') return { status: 200, body: JSON.stringify({ config }) };
      if (sent.push(JSON.parse(body)) < 3) throw new Error('connect ECONNREFUSED');
      return { status: 200, body: '{"file":"changed"}' };
    },
    events: { post: (type) => void events.push(type) },
    notify: (line) => lines.push(line),
  });
  // Three tries to compare the file, and its upload.
  expect(sent).toEqual([config, config, config, config]);
  expect(lines).toEqual([expect.stringMatching(/waiting.*ECONNREFUSED/), `reloaded ${path}`]);
  expect(events).toEqual(['reload-succeeded']);
});
