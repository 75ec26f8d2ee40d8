// The replay of an access log: how its lines are read, what the report says, and the command line.
// @module-tag slow

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readLog } from '../../../../tools/bench/replay/access-log.ts';
import { logText } from '../../../../tools/bench/replay/log-text.ts';
import { replayPlots } from '../../../../tools/bench/replay/replay-plots.ts';
import { replayTable } from '../../../../tools/bench/replay/replay-table.ts';
import type { ReplayReport } from '../../../../tools/bench/replay/run-replay.ts';

const read = (...lines: string[]) => [...readLog(lines.join('\n'), 'my.log', 'default.example')];
const only = (line: string) => {
  const [entry] = read(line);
  if (!entry || !('target' in entry)) throw new Error(`not a request: ${JSON.stringify(entry)}`);
  return entry;
};

describe('an access log', () => {
  const common = '192.0.2.1 - - [10/Oct/2000:13:55:36 -0700] "GET /a?b=1 HTTP/1.0" 200 2326';

  it('may be in the common log format', () => {
    const { clientIp, method, status, bytes, target, fields } = only(common);
    expect({ clientIp, method, status, bytes, fields }).toEqual({
      clientIp: '192.0.2.1',
      method: 'GET',
      status: 200,
      bytes: 2326,
      fields: [],
    });
    expect(target.canonicalUrl).toBe('http://default.example/a?b=1');
  });

  it('may be in the combined log format, with escaped quotes', () => {
    const { fields } = only(String.raw`${common} "http://r.example/\"x\"" "agent 1.0"`);
    expect(fields).toEqual([
      ['referer', 'http://r.example/"x"'],
      ['user-agent', 'agent 1.0'],
    ]);
  });

  it('may name the host before the address, in an absolute URL, or not at all', () => {
    expect(only(`www.example:80 ${common}`).target.host).toBe('www.example');
    expect(only(common.replace('/a?', 'https://other.example/a?')).target.canonicalUrl).toBe(
      'https://other.example/a?b=1',
    );
    const named = only(common.replace('192.0.2.1 - -', '192.0.2.1 - Ann Bo'));
    expect([named.target.host, named.clientIp]).toEqual(['default.example', '192.0.2.1']);
  });

  it('may consist of JSON lines, with the field names of common servers', () => {
    const nginx =
      '{"remote_addr":"2001:db8::1","host":"h.example","request":"POST /x HTTP/2.0","status":"201","body_bytes_sent":7}';
    const own =
      '{"clientIp":"2001:db8::1","url":"http://h.example/x","method":"POST","status":201,"bytes":7,"headers":{"Cookie":"s=1"}}';
    const caddy =
      '{"request":{"remote_ip":"2001:db8::1","method":"post","host":"h.example","uri":"/x","headers":{"Accept":["a","b"]}},"status":201,"size":7}';
    const cloudflare =
      '{"ClientIP":"2001:db8::1","ClientRequestHost":"h.example","ClientRequestMethod":"POST","ClientRequestURI":"/x","EdgeResponseStatus":201,"EdgeResponseBytes":7}';
    for (const line of [nginx, own, caddy, cloudflare]) {
      const { clientIp, method, status, bytes, target } = only(line);
      expect([clientIp, method, status, bytes]).toEqual(['2001:db8::1', 'POST', 201, 7]);
      expect(target.canonicalUrl).toBe('http://h.example/x');
    }
    expect(only(own).fields).toEqual([['cookie', 's=1']]);
    expect(only(caddy).fields).toEqual([
      ['accept', 'a'],
      ['accept', 'b'],
    ]);
  });

  it('may contain a few requests that are not HTTP, which are skipped and reported', () => {
    const entries = read(
      common.replace('GET /a?b=1 HTTP/1.0" 200', String.raw`\x16\x03\x01" 400`),
      '',
      common.replace('GET /a?b=1', 'OPTIONS *'),
      common,
    );
    expect(entries.slice(0, 2)).toEqual([
      { line: 1, reason: 'not an HTTP request' },
      { line: 3, reason: 'its URL must be absolute and start with http:// or https://' },
    ]);
    expect(entries[2]).toMatchObject({ line: 4 });
  });

  it('may contain a few unreadable lines, which are skipped and reported', () => {
    const nine = new Array<string>(9).fill(common);
    expect(read(...nine, 'broken')).toHaveLength(10);
    expect(read(...nine, 'broken').at(-1)).toEqual({
      line: 10,
      reason: 'it is neither in the common or HAProxy log format nor a JSON object: "broken"',
    });
    expect(() => read(...nine, 'broken', '{')).toThrow('line 10 is neither');
    expect(() => read(...nine, 'broken', '{')).toThrow('2 of its 11 lines cannot be read');
  });

  it('is refused if too many successful requests have an invalid URL', () => {
    const lost = common.replace('/a?b=1', '/caf\ufffd');
    expect(read(...new Array<string>(9).fill(common), lost)).toHaveLength(10);
    expect(() => read(common, lost)).toThrow(
      'line 2 names nothing that an edge takes (its URL must not have a "\\" in its path, a space or a control character',
    );
  });

  it("gives the client's address in each common notation of proxies and ports", () => {
    const who = (front: string) => {
      const { clientIp, target } = only(common.replace('192.0.2.1 - -', front));
      return [clientIp, target.host];
    };
    const unnamed = 'default.example';
    expect(who('203.0.113.5, 10.0.0.1 - -')).toEqual(['203.0.113.5', unnamed]);
    expect(who('203.0.113.5,10.0.0.1, 10.0.0.2 192.0.2.9 - ann')).toEqual(['203.0.113.5', unnamed]);
    expect(who('"203.0.113.5, 10.0.0.1" 192.0.2.9 - -')).toEqual(['203.0.113.5', unnamed]);
    expect(who('www.example:80 2001:db8::1, 10.0.0.1 - -')).toEqual(['2001:db8::1', 'www.example']);
    expect(who('unknown, 203.0.113.5 - -')).toEqual(['203.0.113.5', unnamed]);
    expect(who('- 192.0.2.1 - -')).toEqual(['192.0.2.1', unnamed]);
    expect(who('192.0.2.1:4711 - Ann van Bo')).toEqual(['192.0.2.1', unnamed]);
    expect(who('198.51.100.1:8080 192.0.2.1 - -')).toEqual(['192.0.2.1', '198.51.100.1:8080']);
    expect(who('client.example - -')).toEqual(['client.example', unnamed]);
    expect(who('- - -')).toEqual(['', unnamed]);
  });

  it('gives each URL as an edge would receive it', () => {
    const urlOf = (line: string) => only(line).target.canonicalUrl;
    const urlFor = (path: string) => urlOf(common.replace('/a?b=1', path));
    expect(urlOf(`www.example:443 ${common}`)).toBe('https://www.example/a?b=1');
    expect(urlOf(`_ ${common}`)).toBe('http://default.example/a?b=1');
    expect(urlFor(String.raw`/\x22a\x22?q=\"b\"`)).toBe('http://default.example/"a"?q="b"');
    expect(urlFor(String.raw`/caf\xC3\xA9`)).toBe('http://default.example/café');
    expect(urlFor(String.raw`/caf\xE9`)).toBe('http://default.example/caf%E9');
    expect(urlOf(String.raw`{"request":"GET /\x22a HTTP/1.1","scheme":"https"}`)).toBe(
      'https://default.example/"a',
    );
    const raw = logText(Buffer.from(common.replace('/a?b=1', '/café'), 'latin1'));
    expect(urlOf(raw)).toBe('http://default.example/caf%E9');
  });

  it('may have zero bytes from a truncation or in a later line, but may not be an archive', () => {
    expect(logText(Buffer.from(`\0\0\0${common}`))).toBe(common);
    expect(logText(Buffer.from(`${common}\n\0\xe9`, 'latin1'))).toBe(`${common}\n\0%E9`);
    expect(() => logText(Buffer.from(`PK\x03\x04\x14\0${common}\n${common}`))).toThrow('archive');
  });

  it.each([
    ['syslog', (line: string) => `Dec  1 10:00:00 10.0.0.5 nginx[12]: ${line}`],
    ['rsyslog', (line: string) => `2026-12-01T10:00:00.123456+01:00 web1 nginx: ${line}`],
    ['syslog on the wire', (line: string) => `<190>Dec  1 10:00:00 web1 nginx: ${line}`],
    ['RFC 5424', (line: string) => `<190>1 2026-12-01T10:00:00Z web1 nginx 12 - [a@1 b="c"] ${line}`],
    ['Docker', (log: string) => JSON.stringify({ log: `${log}\n`, stream: 'stdout', time: 'now' })],
    ['journald', (MESSAGE: string) => JSON.stringify({ MESSAGE, _PID: '1' })],
    ['Docker Compose', (line: string) => `web-1  | ${line}`],
    ['Kubernetes', (line: string) => `2026-12-01T10:00:00.123Z stdout F ${line}`],
    ['a time in front', (line: string) => `2026-12-01T10:00:00.123Z ${line}`],
  ])('is read the same inside the lines of %s', (_, wrap) => {
    const json = '{"url":"/x","clientIp":"192.0.2.1"}';
    for (const line of [common, `www.example ${common}`, json]) expect(only(wrap(line))).toEqual(only(line));
  });

  it('may have comments, and commas between JSON objects', () => {
    const paths = read('# ours', '// theirs', '{"url":"/a"},', '{"url":"/b"}').map(({ line }) => line);
    expect(paths).toEqual([3, 4]);
  });

  it('may be a single JSON array, and keeps the line number of each object', () => {
    const objects = [{ url: '/a', headers: [] }, { url: '/b' }, { url: '/c', headers: { a: ['b'] } }];
    const ofList = (text: string) => read(text).map((entry) => 'target' in entry && entry.target.path);
    expect(ofList(JSON.stringify(objects.slice(1)))).toEqual(['/b', '/c']);
    expect(read(JSON.stringify(objects.slice(1), null, 1)).map(({ line }) => line)).toEqual([2, 5]);
    expect(() => ofList(JSON.stringify(objects))).toThrow('line 1 has "headers"');
  });

  it('may be in the W3C extended format, with any columns', () => {
    const cloudFront = [
      '#Version: 1.0',
      '#Fields: date time c-ip cs-method cs(Host) cs-uri-stem sc-status cs(User-Agent) cs-uri-query x-host-header cs-protocol sc-bytes',
      '2026-12-01\t10:00:00\t192.0.2.1\tGET\td1.cloudfront.example\t/a\t200\tagent%201.0\tb=1\twww.example\thttps\t2326',
    ];
    const [entry] = read(...cloudFront);
    expect(entry).toMatchObject({
      line: 3,
      clientIp: '192.0.2.1',
      method: 'GET',
      status: 200,
      bytes: 2326,
      fields: [['user-agent', 'agent 1.0']],
      target: { canonicalUrl: 'https://www.example/a?b=1' },
    });
    const urlAfter = (columns: string) => read(`#Fields: cs-uri-stem ${columns}`, '/a%2520b FRA')[0];
    expect(['x-edge-location', 's-sitename'].map(urlAfter)).toMatchObject([
      { target: { canonicalUrl: expect.stringMatching(/a%20b$/) } },
      { target: { canonicalUrl: expect.stringMatching(/a%2520b$/) } },
    ]);
    const iis = ['#Fields: c-ip cs-method cs-uri-stem cs-uri-query s-port', '192.0.2.1 GET /a - 80'];
    expect(read(...iis)).toMatchObject([{ target: { canonicalUrl: 'http://default.example/a' } }]);
  });

  it.each([
    ['broken', 'line 2 is neither in the common or HAProxy log format nor a JSON object: "broken"'],
    ['{"url":', 'line 2 is not JSON'],
    ['{"status":200}', 'line 2 has no "url"'],
    ['{"url":"/","status":"fine"}', 'line 2 has a "status" that is none'],
    ['{"url":"/","bytes":-1}', 'line 2 has a "bytes" that is not an integer'],
    ['{"url":"/","headers":["a"]}', 'line 2 has "headers" that are not an object of texts'],
  ])('is refused with the number of the line: %s', (line, message) => {
    expect(() => read(common, line)).toThrow(message);
  });
});

describe('npm run bench -- --config --access-log', () => {
  const root = fileURLToPath(new URL('../../../..', import.meta.url));
  const folder = mkdtempSync(join(tmpdir(), 'roundel-replay-'));
  afterAll(() => rmSync(folder, { recursive: true }));

  const config = (ids: readonly string[], strategy: object, route: object = {}) =>
    JSON.stringify({
      pools: { web: { strategy, backends: ids.map((id) => ({ id, url: `http://${id}.example` })) } },
      routes: [{ id: 'all', pool: 'web', ...route }],
    });
  const KEYS = 60;
  const REPEATS = 4;

  beforeAll(() => {
    const byUrl = { type: 'consistent-hash', key: ['path'] };
    const cached = { cache: { enabled: true } };
    const files = {
      'three.json': config(['a', 'b', 'c'], byUrl, cached),
      'two.json': config(['a', 'b'], byUrl, cached),
      'turns.json': config(['a', 'b', 'c'], { type: 'round-robin' }),
      'elsewhere.json': config(['a'], byUrl, { match: { hosts: ['shop.example'] } }),
      'bad.json': config(['a', 'a'], byUrl),
      'broken.log': 'this is no log\n',
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    const line = (i: number) =>
      `192.0.2.${i} - - [10/Oct/2000:13:55:36 -0700] "GET /${i} HTTP/1.1" 200 1000 "-" "-"\n`;
    const log = Array.from({ length: KEYS * REPEATS }, (_, i) => line(i % KEYS)).join('');
    writeFileSync(join(folder, 'access.log.gz'), gzipSync(log + line(7).repeat(20)));
  });

  const bench = (...args: string[]) =>
    spawnSync(process.execPath, ['tools/bench/main.ts', ...args], {
      cwd: root,
      encoding: 'utf8',
      env: { ...process.env, INIT_CWD: folder },
    });
  const replay = (...args: string[]): ReplayReport => {
    const { stdout, stderr, status } = bench('--access-log', 'access.log.gz', '--json', ...args);
    expect(status, stderr).toBe(0);
    return JSON.parse(stdout);
  };

  it('reports shares, hot keys, cache hits, and how many requests a second configuration moves', () => {
    const report = replay('--config', 'three.json', '--against', 'two.json', '--capacity', '100%');
    const total = KEYS * REPEATS + 20;
    const [pool] = report.pools;
    expect(report.requests).toBe(total);
    expect([pool?.keys, pool?.usesKey]).toEqual([KEYS, true]);
    expect(pool?.backends.reduce((sum, { requests }) => sum + requests, 0)).toBe(total);
    expect(pool?.hotKeys[0]).toMatchObject({ key: '/7', requests: REPEATS + 20 });
    expect(report.hotUrls[0]).toMatchObject({ key: 'http://localhost/7', requests: REPEATS + 20 });
    // An object that is never evicted is missed once.
    expect(report.cache).toMatchObject({ requests: total, objects: KEYS, distinctBytes: KEYS * 1000 });
    expect(report.cache?.sizes).toEqual([
      {
        capacity: '100%',
        bytes: KEYS * 1000,
        hitRatio: 1 - KEYS / total,
        byteHitRatio: 1 - KEYS / total,
      },
    ]);
    // Only the keys of the removed backend move, and all of them.
    const gone = pool?.backends.find(({ id }) => id === 'c');
    expect(gone?.requests).toBeGreaterThan(0);
    expect(report.moved).toMatchObject([{ pool: 'web', keys: KEYS, requests: total, unpinned: 0 }]);
    expect(report.moved?.[0]?.requestsMovedRatio).toBeCloseTo(gone?.share ?? 0, 12);
  });

  it('leads its text and its page with the answer, and plots no keys of a pool that does not hash', () => {
    const { stdout } = bench(
      '--config',
      'turns.json',
      '--access-log',
      'access.log.gz',
      '--html',
      'lead.html',
    );
    const [headline] = stdout.split('\n');
    expect(headline).toMatch(
      /^In pool web, the busiest backend is a, with 33\.\d % of the requests and 33\.3 % of/,
    );
    const html = readFileSync(join(folder, 'lead.html'), 'utf8');
    expect(html).toContain(`against turns.json</p><h1>${headline}</h1><ul><li>No request is cacheable.</li>`);
    expect(html).not.toContain('hottest keys');
    const report = replay('--config', 'three.json', '--against', 'two.json');
    const moved = (100 * (report.moved?.[0]?.requestsMovedRatio ?? 0)).toFixed(1);
    expect(replayTable(report).split('\n')[0]).toBe(
      `In pool web, ${moved} % of the requests with a fixed backend would move.`,
    );
  });

  it('reports the proposed configuration as a replay of it alone would', () => {
    const { requests, staticResponses, unrouted, pools, cache } = replay('--config', 'two.json');
    const { proposed } = replay('--config', 'turns.json', '--against', 'two.json');
    expect(proposed).toEqual({ requests, staticResponses, unrouted, pools, cache });
  });

  it('shows both shares of a backend in one row, and what moves if only one side hashes', () => {
    const report = replay('--config', 'two.json', '--against', 'turns.json');
    const [moved] = report.moved ?? [];
    expect(moved).toMatchObject({
      keysMovedRatio: null,
      requestsMovedRatio: null,
      pinnedInOne: report.requests,
    });
    // Round robin sends a third of the requests to any given backend.
    expect(Math.abs((moved?.pinnedInOneMovedRatio ?? 0) - 2 / 3)).toBeLessThan(0.1);
    const table = replayTable(report);
    const share = (100 * (report.pools[0]?.backends[0]?.share ?? 0)).toFixed(2);
    expect(table).toMatch(new RegExp(`│ a .* ${share} % │ +33\\.\\d\\d % `));
    expect(table).toMatch(/│ c .* – │ +33\.\d\d % /);
    expect(table).toContain(`${(100 * (moved?.pinnedInOneMovedRatio ?? 0)).toFixed(2)} %`);
    expect(table.slice(table.indexOf('Moved'))).not.toContain(' 0.00 %');
    expect(table.split('\n').filter((line) => line.length > 100)).toEqual([]);
    const movement = replayPlots(report).filter(({ title }) => title.startsWith('Moved'));
    expect(movement).toMatchObject([{ rows: [{ values: [moved?.pinnedInOneMovedRatio] }] }]);
  });

  it('counts every request as moved if the proposed configuration has no route for it', () => {
    const report = replay('--config', 'turns.json', '--against', 'elsewhere.json');
    expect(report.moved).toMatchObject([{ pinnedInOneMovedRatio: 1 }]);
    expect(report.proposed).toMatchObject({ unrouted: report.requests, pools: [] });
    expect(replayTable(report) + JSON.stringify(replayPlots(report))).not.toMatch(/NaN|undefined|Infinity/);
  });

  it('has no keys to compare under round-robin, and reports that nothing is cached', () => {
    const report = replay('--config', 'turns.json', '--against', 'three.json');
    expect(report.moved).toMatchObject([{ keys: 0, requests: 0, unpinned: KEYS * REPEATS + 20 }]);
    expect(report.cache).toBeNull();
    const hashing = { ...report, pools: report.pools.map((pool) => ({ ...pool, usesKey: true })) };
    expect(
      [report, hashing].map((one) => replayTable({ ...one, proposed: null }).includes('Hottest keys')),
    ).toEqual([false, true]);
    expect(report.pools[0]?.backends.map(({ share }) => share.toFixed(2))).toEqual(['0.33', '0.33', '0.33']);
  });

  it.each([
    [['--config', 'three.json', '--access-log', 'none.log'], 'no such file'],
    [['--config', 'bad.json', '--access-log', 'access.log.gz'], 'pools.web.backends'],
    [['--config', 'broken.log', '--access-log', 'access.log.gz'], 'it is not JSON'],
    // Before the log is read.
    [
      ['--config', 'three.json', '--access-log', 'broken.log', '--html', 'three.html'],
      'three.json, which is not',
    ],
    [
      ['--config', 'three.json', '--access-log', 'broken.log'],
      'Cannot read the access log broken.log: line 1',
    ],
    [['--config', 'three.json'], 'without --access-log FILE'],
    [
      ['--config', 'three.json', '--access-log', 'access.log.gz', '--html', 'nowhere/report.html'],
      'Cannot write the report nowhere/report.html: there is no such folder',
    ],
    [
      ['--config', 'elsewhere.json', '--access-log', 'access.log.gz'],
      'no route takes any of its requests, the first on line 1: GET localhost/0',
    ],
  ])('refuses %j with one line on stderr', (args, message) => {
    const { stdout, stderr, status } = bench(...args);
    expect(status).not.toBe(0);
    expect(stdout).toBe('');
    const errors = stderr.split('\n').filter((line) => line !== '' && !line.startsWith('replay: '));
    expect(errors).toHaveLength(1);
    expect(errors[0]).toContain(message);
  });

  it('takes the host for requests without one from --host', () => {
    const report = replay('--config', 'elsewhere.json', '--host', 'shop.example');
    expect(report.unrouted).toBe(0);
  });
});
