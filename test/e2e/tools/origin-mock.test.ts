// The scripted test origin over real sockets: the same behaviour in Node and as a Worker on miniflare, and in Node also
// the faults that need direct access to sockets.
// @module-tag slow
// @module-tag release
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { patternBytes } from '../../../origin-mock/reply.ts';
import type { ScriptInput } from '../../../origin-mock/script.ts';
import { type RunningOrigin, startOrigin } from '../../../origin-mock/start-origin.ts';
import { openRaw, rawExchange } from '../../support/clients/raw-http.ts';
import { startOrigins } from '../../support/origins/start-origins.ts';
import { onMiniflare } from '../../support/product/on-miniflare.ts';
import { waitUntil } from '../../support/wait-until.ts';

const sha256 = (bytes: Uint8Array | string) => createHash('sha256').update(bytes).digest('hex');

interface Started {
  readonly url: string;
  stop(): Promise<void>;
}

const runtimes: [name: string, start: () => Promise<Started>][] = [
  ['in Node', () => startOrigin({ name: 'a' })],
  [
    'as a Worker',
    () =>
      onMiniflare({
        entry: 'origin-mock/worker.ts',
        config: 'origin-mock/wrangler.toml',
        variables: { ORIGIN_NAME: 'a' },
      }),
  ],
];

describe.each(runtimes)('a scripted origin %s', (_, start) => {
  let origin: Started;
  beforeAll(async () => {
    origin = await start();
  });
  afterAll(() => origin.stop());
  afterEach(async () => {
    await fetch(`${origin.url}/__origin/scripts`, { method: 'DELETE' });
    await fetch(`${origin.url}/__origin/ledger`, { method: 'DELETE' });
  });

  const script = async (...scripts: ScriptInput[]) => {
    const response = await fetch(`${origin.url}/__origin/scripts`, {
      method: 'PUT',
      body: JSON.stringify(scripts),
    });
    expect(response.status).toBe(200);
  };
  const wire = async (query = '') =>
    (await (await fetch(`${origin.url}/__origin/ledger/wire${query}`)).text()).trimEnd().split('\n\n');

  it('responds as scripted, then as the path says, and records the requests', async () => {
    await script({ on: 'GET /x', times: 1, answer: 'HTTP/1.1 503\nRetry-After: 7\n\nnot now' });
    const first = await fetch(`${origin.url}/x`, { headers: { 'X-Test': '1' } });
    expect([first.status, first.headers.get('retry-after'), await first.text()]).toEqual([
      503,
      '7',
      'not now',
    ]);
    const second = await fetch(`${origin.url}/x`);
    expect([second.status, await second.text()]).toEqual([200, 'Hello from origin a: GET /x\n']);
    expect((await wire('?field=x-test')).map((line) => line.toLowerCase())).toEqual([
      'get /x\nx-test: 1',
      'get /x',
    ]);
  });

  it('records the length and the digest of request bodies', async () => {
    const body = patternBytes(0, 300_000);
    await fetch(`${origin.url}/in`, { method: 'POST', body });
    const [entry] = (await (await fetch(`${origin.url}/__origin/ledger?on=/in`)).json()) as unknown[];
    expect(entry).toMatchObject({
      method: 'POST',
      bodyBytes: 300_000,
      bodySha256: sha256(body),
      status: 200,
    });
  });

  it('sends large bodies with their length', async () => {
    const response = await fetch(`${origin.url}/bytes/5000000`);
    expect(response.headers.get('content-length')).toBe('5000000');
    expect(sha256(new Uint8Array(await response.arrayBuffer()))).toBe(sha256(patternBytes(0, 5_000_000)));
  });

  it('responds to HEAD without a body, and to a matching validator with 304', async () => {
    const head = await fetch(`${origin.url}/etag/v1`, { method: 'HEAD' });
    expect([head.status, head.headers.get('etag'), await head.text()]).toEqual([200, '"v1"', '']);
    const again = await fetch(`${origin.url}/etag/v1`, { headers: { 'If-None-Match': '"v1"' } });
    expect([again.status, await again.text()]).toEqual([304, '']);
  });

  it('streams Server-Sent Events one by one', async () => {
    const response = await fetch(`${origin.url}/sse?events=3&intervalMs=30`);
    expect(response.headers.get('content-type')).toBe('text/event-stream');
    expect(await response.text()).toBe(
      'id: 1\ndata: event 1\n\nid: 2\ndata: event 2\n\nid: 3\ndata: event 3\n\n',
    );

    // A busy client gets events that are close together in one read, so these are a minute apart.
    const slow = await fetch(`${origin.url}/sse?events=3&intervalMs=60000`);
    const reader = slow.body?.getReader();
    const first = await reader?.read();
    await reader?.cancel();
    expect(Buffer.from(first?.value ?? []).toString()).toBe('id: 1\ndata: event 1\n\n');
  });

  it('echoes text and binary WebSocket messages', async () => {
    const socket = new WebSocket(`${origin.url.replace('http', 'ws')}/socket`);
    socket.binaryType = 'arraybuffer';
    const messages: unknown[] = [];
    const closed = new Promise<number>((resolve) => {
      socket.addEventListener('close', ({ code }) => resolve(code));
    });
    socket.addEventListener('message', ({ data }) => {
      messages.push(typeof data === 'string' ? data : [...new Uint8Array(data as ArrayBuffer)]);
      if (messages.length === 2) socket.close(1000);
    });
    socket.addEventListener('open', () => {
      socket.send('hello');
      socket.send(Uint8Array.of(1, 2, 255));
    });
    expect(await closed).toBe(1000);
    expect(messages).toEqual(['hello', [1, 2, 255]]);
    expect(await wire('?on=/socket')).toEqual(['GET /socket']);
  });

  it('delays its headers and pauses within a body as scripted', async () => {
    await script({
      on: '*',
      latency: { type: 'fixed', ms: 120 },
      bodyBytes: 30,
      chunkBytes: 10,
      chunkIntervalMs: 60,
    });
    const startedAt = performance.now();
    const response = await fetch(`${origin.url}/slow`);
    const headersMs = performance.now() - startedAt;
    expect((await response.arrayBuffer()).byteLength).toBe(30);
    // Timers may be early by less than a millisecond.
    expect(headersMs).toBeGreaterThan(118);
    expect(performance.now() - startedAt).toBeGreaterThan(235);
  });

  it('can hang before the headers or in the middle of a body', async () => {
    await script({ on: '/hang', fault: 'hang' }, { on: '/stall', bodyBytes: 100, fault: 'stall-mid-body' });
    const withTimeout = { signal: AbortSignal.timeout(300) };
    await expect(fetch(`${origin.url}/hang`, withTimeout)).rejects.toThrow(/timeout/i);
    const stalled = await fetch(`${origin.url}/stall`, { signal: AbortSignal.timeout(300) });
    await expect(stalled.text()).rejects.toThrow(/timeout/i);
  });

  it.each([
    ['reset-mid-body', 'length'],
    ['reset-mid-body', 'chunked'],
    ['short-body', 'length'],
    ['short-body', 'chunked'],
  ] as const)('never makes a %s (%s) look complete', async (fault, framing) => {
    await script({ on: '/cut', bodyBytes: 100_000, fault, framing });
    // How much arrives before the end, headers included, is up to the runtime.
    const whole = fetch(`${origin.url}/cut`).then((response) => response.arrayBuffer());
    await expect(whole).rejects.toThrow();
  });

  it('refuses a script that it does not understand', async () => {
    const response = await fetch(`${origin.url}/__origin/scripts`, { method: 'POST', body: '{"fault":"x"}' });
    expect(response.status).toBe(400);
    expect(await response.text()).toContain('fault');
  });
});

describe('a scripted origin with direct access to sockets', () => {
  let origin: RunningOrigin;
  beforeAll(async () => {
    origin = await startOrigin();
  });
  afterEach(() => origin.reset());
  afterAll(() => origin.stop());

  const send = (target: string) =>
    rawExchange(origin.url, `GET ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`);

  it('records the target and the header lines byte for byte', async () => {
    await rawExchange(
      origin.url,
      'PUT /a%2fb//..;?%zz HTTP/1.1\r\nhOsT: X\r\nX-A: 1\r\nx-a:  2 \r\nContent-Length: 3\r\nConnection: close\r\n\r\nabc',
    );
    expect(origin.ledger.wire({ fields: ['host', 'x-a'] })).toEqual([
      'PUT /a%2fb//..;?%zz\nhOsT: X\nX-A: 1\nx-a: 2',
    ]);
    expect(origin.ledger.entries()[0]).toMatchObject({ body: 'abc', bodySha256: sha256('abc') });
  });

  it('writes repeated header lines, and the case of their names, as scripted', async () => {
    origin.script({ on: '*', answer: '200\nset-COOKIE: a=1\nset-COOKIE: b=2\n\nok' });
    expect(await send('/')).toMatch(
      /^HTTP\/1\.1 200 OK\r\nset-COOKIE: a=1\r\nset-COOKIE: b=2\r\nContent-Length: 2\r\n/,
    );
  });

  it.each([
    ['reset', /^$/, true],
    ['close', /^$/, false],
    ['garbage', /this is not HTTP/, false],
  ] as const)('fails with "%s" before the headers', async (fault, expected, reset) => {
    origin.script({ on: '/x', fault });
    const connection = await openRaw(origin.url);
    connection.send('GET /x HTTP/1.1\r\nHost: x\r\n\r\n');
    const end = await connection.end();
    expect(end.received).toMatch(expected);
    expect(end.reset).toBe(reset);
    await waitUntil(() => origin.ledger.entries()[0]?.outcome === 'fault');
  });

  it.each([
    ['short-body', 'length', false],
    ['short-body', 'chunked', false],
    ['reset-mid-body', 'length', true],
  ] as const)('fails with "%s" (%s) after the requested number of bytes', async (fault, framing, reset) => {
    origin.script({ on: '*', bodyBytes: 50, framing, fault, faultAfterBytes: 20 });
    const connection = await openRaw(origin.url);
    connection.send('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    const sent = Buffer.from(patternBytes(0, 20)).toString('latin1');
    // A reset may overtake bytes that the reader has not taken yet.
    if (!reset) expect(await connection.until(sent)).toContain(sent);
    const end = await connection.end();
    expect(end.reset).toBe(reset);
    expect(end.received).not.toContain(Buffer.from(patternBytes(0, 21)).toString('latin1'));
    expect(end.received.endsWith('0\r\n\r\n')).toBe(false);
  });

  it('can end a body by closing the connection', async () => {
    origin.script({ on: '*', answer: '200\n\nuntil the end', framing: 'close' });
    const received = await send('/');
    expect(received).not.toMatch(/content-length|transfer-encoding/i);
    expect(received.endsWith('\r\n\r\nuntil the end')).toBe(true);
  });

  it('records that a client has left', async () => {
    origin.script({ on: '*', latency: { type: 'fixed', ms: 60_000 } });
    const connection = await openRaw(origin.url);
    connection.send('GET /left HTTP/1.1\r\nHost: x\r\n\r\n');
    await waitUntil(() => origin.ledger.entries().length === 1);
    connection.destroy();
    await waitUntil(() => origin.ledger.entries()[0]?.outcome === 'client-left');
  });

  it('can refuse or break a WebSocket handshake', async () => {
    origin.script({ on: '/no', answer: '403' }, { on: '/cut', fault: 'reset' });
    for (const path of ['/no', '/cut']) {
      const socket = new WebSocket(`${origin.url.replace('http', 'ws')}${path}`);
      const event = await new Promise<string>((resolve) => {
        socket.addEventListener('open', () => resolve('open'));
        socket.addEventListener('error', () => resolve('error'));
      });
      expect(event).toBe('error');
    }
    expect(origin.ledger.entries().map(({ status, outcome }) => [status, outcome])).toEqual([
      [403, 'answered'],
      [null, 'fault'],
    ]);
  });

  it('reserves no path if its control interface has a port of its own', async () => {
    const apart = await startOrigin({ controlPort: 0 });
    try {
      expect(await (await fetch(`${apart.url}/__origin`)).text()).toBe(
        'Hello from origin a: GET /__origin\n',
      );
      const wire = await fetch(`${apart.controlUrl}/__origin/ledger/wire`);
      expect(await wire.text()).toBe('GET /__origin\n');
    } finally {
      await apart.stop();
    }
  });

  it('can be started several times, each with its own name and port', async () => {
    const origins = await startOrigins(3);
    try {
      expect(new Set(origins.map(({ port }) => port)).size).toBe(3);
      const responses = origins.map(async ({ url }) => (await fetch(url)).text());
      expect(await Promise.all(responses)).toEqual(
        ['a', 'b', 'c'].map((n) => `Hello from origin ${n}: GET /\n`),
      );
    } finally {
      await Promise.all(origins.map((each) => each.stop()));
    }
  });

  it('can run as a program, which states with one line why it cannot start', async () => {
    const run = (...args: string[]) =>
      spawn(process.execPath, [join(repository, 'origin-mock/server.ts'), ...args]);
    const program = run('--port', '0', '--name', 'z');
    try {
      const line = await new Promise<string>((resolve) =>
        program.stdout.once('data', (data) => resolve(String(data))),
      );
      const url = /http:\S+/.exec(line)?.[0] ?? '';
      expect(await (await fetch(`${url}/hi`)).text()).toBe('Hello from origin z: GET /hi\n');
      const second = run('--port', new URL(url).port);
      let output = '';
      second.stderr.on('data', (data) => {
        output += data;
      });
      expect(await new Promise((resolve) => second.on('close', resolve))).toBe(1);
      expect(output).toMatch(/^origin-mock: .*EADDRINUSE.*\n$/);
    } finally {
      program.kill('SIGKILL');
    }
  });
});
