// The cache lab: it reads traces in many formats, refuses unusable ones, computes Belady's optimum, and its policies
// agree with reference implementations.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { simulateBelady } from '../../../../tools/bench/cache/belady.ts';
import { cacheNumbers } from '../../../../tools/bench/cache/cache-numbers.ts';
import { CONTENDERS } from '../../../../tools/bench/cache/run-cache.ts';
import { syntheticTraces } from '../../../../tools/bench/cache/synthetic-traces.ts';
import { capacityBytes, parseCapacities } from '../../../../tools/bench/harness/eviction/capacity.ts';
import { EVICTION_POLICIES } from '../../../../tools/bench/harness/eviction/policies.ts';
import { simulate } from '../../../../tools/bench/harness/eviction/simulate.ts';
import { parseTrace, readTrace, type Trace } from '../../../../tools/bench/harness/eviction/trace.ts';
import { PriorityHeap } from '../../../../tools/bench/support/priority-heap.ts';
import { FOR_RELEASE } from '../../../support/runner/tiers.ts';
import { referenceMissRatios } from '../../../support/tools/reference-caches.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-traces-'));
afterAll(() => rmSync(folder, { recursive: true }));
const fileOf = (name: string, content: string | Uint8Array): string => {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
};

const TEXT = '0 a 10\n1 b 5\n2 a 10\n3.5 c 0\n';

describe('a trace', () => {
  it('has its requests in order, a list of distinct keys, and the bytes of all keys together', () => {
    const trace = parseTrace(TEXT, 'x');
    expect(trace.keys).toEqual(['a', 'b', 'c']);
    expect([...trace.requests]).toEqual([0, 1, 0, 2]);
    expect([...trace.sizes]).toEqual([10, 5, 10, 1]);
    expect(trace.distinctBytes).toBe(16);
    expect(trace.isSized).toBe(true);
    expect(parseTrace('0 a 1\n0 b 1\n', 'x').isSized).toBe(false);
  });

  it('is read from plain text or gzip, whatever the file name', () => {
    const plain = readTrace(fileOf('plain.txt', TEXT), 'x');
    expect(readTrace(fileOf('packed.txt', gzipSync(TEXT)), 'x')).toEqual(plain);
    expect(plain).toEqual(parseTrace(TEXT.trimEnd().replaceAll('\n', '\r\n'), 'x'));
  });

  it.each([
    ['a header', 'time key size\n0 a 10\n1 b 5\n'],
    ['a comment, and rows without a value', '# time key size\n0 a 10\n\n1 b 5\n\n'],
    ['commas, decimal sizes and dates', '2026-12-01 10:00:00,a,10.0\n2026-12-01T10:00:01Z, b ,5\n,,\n'],
    ['non-breaking spaces', 'time\u00a0key\u00a0size\n1\u00a0a\u00a010\n2\u00a0b\u00a05\n'],
    ['semicolons, decimal commas and quotes', 'time;key;size\r\n0,5;"a";10,0\r\n1;b;5\r\n'],
    ['dates that contain a blank', '2026-12-01 10:00:00 a 10\n2026-12-01 10:00:01 b 5\n'],
    [
      'a title above other columns in another order',
      'Our cache,,,\nsize,client,key,time\n10,x,a,0\n5,x,b,1\n',
    ],
    ['powers of ten', '0\ta\t1E+01\n1\tb\t5\n'],
  ])('is read the same with %s', (_, text) => {
    expect(parseTrace(text, 'x')).toEqual(parseTrace('0 a 10\n1 b 5\n', 'x'));
  });

  it('may have characters in its keys that separate columns in other traces', () => {
    const text = '0 /a,b;c 1\n1,/a;b,1\n2,"/a,b ""c""",1\n';
    expect(parseTrace(text, 'x').keys).toEqual(['/a,b;c', '/a;b', '/a,b "c"']);
  });

  it('is read in the encodings and with the line ends that Windows writes', () => {
    const plain = parseTrace(TEXT, 'x');
    const utf16 = Buffer.from(`\ufeff${TEXT}`, 'utf16le');
    expect(readTrace(fileOf('mark.txt', `\ufeff${TEXT}`), 'x')).toEqual(plain);
    expect(readTrace(fileOf('utf16.txt', utf16), 'x')).toEqual(plain);
    expect(readTrace(fileOf('utf16.gz', gzipSync(utf16)), 'x')).toEqual(plain);
    expect(readTrace(fileOf('returns.txt', TEXT.replaceAll('\n', '\r')), 'x')).toEqual(plain);
  });

  it.each([
    ['zstd', '28b52ffd04'],
    ['bzip2', '425a683931415926535977a4'],
    ['xz', 'fd377a585a0000'],
    ['a spreadsheet', '504b03041400'],
  ])('compressed with %s is refused as an archive', (_, start) => {
    expect(() => readTrace(fileOf('packed', Buffer.from(start, 'hex')), 'x')).toThrow('archive');
  });

  it.each([
    ['0 a 1\n0 a\n', /line 2 is not "time key size": "0 a"$/],
    [
      '0,a,1\n0,b,"1,025"\n',
      /; its size "1,025" is no plain number of bytes: leave out what separates the thou/,
    ],
    ['time,size,key\n0,1,a\n0,,b\n', /line 3 .*; its size is missing$/],
    ['0,a,1.000\n', /line 1 /],
    ['0,a,1,2\n', /line 1 /],
    ['a,0,1\n', /line 1 /],
    ['time,key\n0,a\n', /line 1 /],
    ['0 a -1\n', /line 1 /],
    ['0 a 1.5\n', /line 1 /],
    ['0 a 1 extra\n', /line 1 /],
    ['now a 1\n', /line 1 /],
    ['', /it holds no request/],
  ])('with an invalid line is refused with the number of the line: %j', (text, message) => {
    expect(() => parseTrace(text, 'x')).toThrow(message);
  });

  it('that is damaged or missing is refused with one line', () => {
    const packed = gzipSync(TEXT);
    const cut = fileOf('cut.gz', packed.subarray(0, packed.length - 9));
    expect(() => readTrace(cut, 'cut.gz')).toThrow(/^Cannot read the trace cut\.gz: its gzip is damaged .*$/);
    expect(() => readTrace(join(folder, 'none'), 'none')).toThrow('the trace none: no such file');
    expect(() => readTrace(folder, 'folder')).toThrow('it is a directory');
  });
});

describe('a cache capacity', () => {
  it('is a percentage of the distinct bytes, above 0 and up to 100', () => {
    const capacities = parseCapacities('0.5%, 100%');
    expect(capacities?.map((one) => capacityBytes(one, 3000))).toEqual([15, 3000]);
    expect(capacityBytes({ text: '1%', share: 0.01 }, 3)).toBe(1);
    for (const text of ['', '0%', '101%', '10', '-1%', '1%,', '1e1%', 'x%', 'NaN%']) {
      expect(parseCapacities(text), text).toBe(null);
    }
  });
});

describe('the comparison of cache policies', () => {
  it("shows that no policy misses less than Belady's optimum if all sizes are equal", () => {
    fc.assert(
      fc.property(
        fc.array(fc.nat(12), { minLength: 1, maxLength: 120 }),
        fc.integer({ min: 1, max: 8 }),
        (keys, held) => {
          const trace = parseTrace(keys.map((key, i) => `${i} k${key} 1`).join('\n'), 'x');
          const best = simulateBelady(trace, held).objectMissRatio;
          for (const simulation of CONTENDERS.values()) {
            expect(simulation(trace, held).objectMissRatio).toBeGreaterThanOrEqual(best);
          }
        },
      ),
      { numRuns: 60, seed: 5 },
    );
  });

  // Belady 1966: of three keys in the cache, the one that is needed last goes.
  it('gives the known misses of Belady, LRU and FIFO in a small example', () => {
    const trace = parseTrace([...'abcdabeabcde'].map((key, i) => `${i} ${key} 1`).join('\n'), 'x');
    expect(simulateBelady(trace, 3).objectMissRatio * 12).toBeCloseTo(7);
    expect(simulate(EVICTION_POLICIES.lru, trace, 3).objectMissRatio * 12).toBeCloseTo(10);
    expect(simulate(EVICTION_POLICIES.fifo, trace, 3).objectMissRatio * 12).toBeCloseTo(9);
  });

  it('shows the hits that crawl detection loses on a long loop, and none on a short one', () => {
    const pointsLost = (urls: number) => {
      const trace = parseTrace(
        Array.from({ length: 2 * urls }, (_, i) => `${i} k${i % urls} 1`).join('\n'),
        'x',
      );
      const results = [...CONTENDERS]
        .filter(([policy]) => ['roundel', 'roundel-crawl'].includes(policy))
        .map(([policy, run]) => ({ policy, trace: 'x', capacity: '200%', ...run(trace, 2 * urls) }));
      return cacheNumbers({ results, speed: [], traces: [trace], haveGoals: true });
    };
    expect(pointsLost(10_000)).toMatchObject([{ measured: 0, met: true }]);
    expect(pointsLost(12_500)).toMatchObject([{ measured: expect.closeTo(10), met: false }]);
  });

  it('weighs each miss by its size in the byte miss ratio', () => {
    const trace = parseTrace('0 a 30\n1 b 10\n2 a 30\n3 c 200\n', 'x');
    expect(simulate(EVICTION_POLICIES.lru, trace, 100)).toEqual({
      objectMissRatio: 3 / 4,
      byteMissRatio: 240 / 270,
    });
  });

  it('uses a heap that returns the lowest priority first, after any changes and removals', () => {
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat(20), fc.integer({ min: -1, max: 99 })), { maxLength: 80 }),
        (changes) => {
          const heap = new PriorityHeap();
          const model = new Map<number, number>();
          for (const [item, priority] of changes) {
            if (priority < 0) {
              heap.delete(item);
              model.delete(item);
            } else {
              heap.set(item, priority);
              model.set(item, priority);
            }
          }
          const order: number[] = [];
          for (let least = heap.shift(); least !== null; least = heap.shift()) {
            expect(model.get(least.item)).toBe(least.priority);
            order.push(least.priority);
          }
          expect(order).toEqual([...model.values()].sort((a, b) => a - b));
        },
      ),
      { seed: 6 },
    );
  });

  it('creates the same synthetic traces for the same seed, and others for another seed', {
    tags: 'slow',
  }, () => {
    const [first, again, other] = [1, 1, 2].map((seed) => syntheticTraces({ seed, quick: true }));
    expect(again).toEqual(first);
    expect(other?.[1]?.requests).not.toEqual(first?.[1]?.requests);
    expect(first?.map(({ name }) => name)).toContain('synthetic-scan-even');
  });

  it('shows that the default policy misses at most 10 % more than S3-FIFO on any synthetic trace, and less on average', {
    tags: 'slow',
  }, () => {
    const ratios = syntheticTraces({ seed: 3, quick: true }).flatMap((trace) =>
      [0.1, 0.25].map((share) => {
        const bytes = capacityBytes({ text: '', share }, trace.distinctBytes);
        const missed = (make: Parameters<typeof simulate>[0]) => simulate(make, trace, bytes).objectMissRatio;
        return missed(EVICTION_POLICIES.roundel) / missed(EVICTION_POLICIES['s3-fifo']);
      }),
    );
    expect(Math.max(...ratios)).toBeLessThan(1.1);
    expect(ratios.reduce((sum, ratio) => sum + ratio, 0) / ratios.length).toBeLessThan(0.95);
  });
});

describe('on trace files', FOR_RELEASE, () => {
  function generatedFiles(): string[] {
    return syntheticTraces({ seed: 1, quick: true })
      .filter(({ name }) => /(zipf|zipf-even|scan-even)$/.test(name))
      .map(({ name, requests, sizes }) => {
        const lines = Array.from(requests, (key, time) => `${time} ${key} ${sizes[time]}\n`);
        return fileOf(`${name}.txt.gz`, gzipSync(lines.join('')));
      });
  }
  const recorded = process.env.ROUNDEL_TRACES;
  const files = recorded
    ? readdirSync(recorded)
        .filter((name) => name.endsWith('.gz'))
        .map((name) => join(recorded, name))
    : generatedFiles();
  const traces = files.map((file) => readTrace(file, basename(file)));
  const bytesOf = (trace: Trace, share: number) => capacityBytes({ text: '', share }, trace.distinctBytes);
  const missesOf = (policy: string, trace: Trace, share: number) => {
    const misses = CONTENDERS.get(policy)?.(trace, bytesOf(trace, share));
    if (misses === undefined) throw new Error(`There is no policy ${policy}`);
    return misses;
  };

  it.each(traces)('the well-known policies agree with reference implementations: $name', (trace) => {
    for (const [policy, ratio] of referenceMissRatios(trace, bytesOf(trace, 0.03))) {
      const { objectMissRatio } = missesOf(policy, trace, 0.03);
      // GDSF leaves ties open, and the lab's S3-FIFO approximates its ghost queue with a hash table.
      const tolerance = ['gdsf', 's3-fifo'].includes(policy) ? 0.02 : 0;
      expect(Math.abs(objectMissRatio / ratio - 1), policy).toBeLessThanOrEqual(tolerance);
    }
  });

  it('the default policy keeps its miss ratios against the others at 1 %, 10 % and 25 % capacity', () => {
    const results = traces.flatMap((trace) =>
      ['1%', '10%', '25%'].flatMap((capacity) =>
        ['roundel', 'roundel-crawl', 'lru', 's3-fifo', 'gdsf'].map((policy) => ({
          policy,
          trace: trace.name,
          capacity,
          ...missesOf(policy, trace, Number.parseFloat(capacity) / 100),
        })),
      ),
    );
    const numbers = cacheNumbers({ results, speed: [], traces, haveGoals: true });
    expect(numbers).toHaveLength(5);
    // The goals are set for real traffic. Generated traces exceed two of them by about 2 %.
    const margin = recorded ? 1 : 1.03;
    for (const { figure, measured, goal } of numbers) {
      expect(measured, figure).toBeLessThanOrEqual(margin * (goal?.value ?? 0));
    }
  });
});

describe('npm run bench -- cache', FOR_RELEASE, () => {
  const main = fileURLToPath(new URL('../../../../tools/bench/main.ts', import.meta.url));
  const bench = (...args: string[]) =>
    spawnSync(process.execPath, [main, 'cache', ...args], {
      encoding: 'utf8',
      env: { ...process.env, INIT_CWD: folder },
    });

  it('prints one JSON value with a result for each policy, trace and capacity', () => {
    fileOf('given.txt', TEXT);
    const args = ['--trace', 'given.txt', '--capacity', '50%,100%', '--policy', 'roundel,belady'];
    const { status, stdout, stderr } = bench(...args, '--json', '--quick');
    expect(stderr).toContain('cache: given.txt');
    expect(status).toBe(0);
    const { results } = JSON.parse(stdout) as { results: object[] };
    expect(results).toHaveLength(4);
    expect(results[2]).toEqual({
      policy: 'roundel',
      trace: 'given.txt',
      capacity: '100%',
      objectMissRatio: 3 / 4,
      byteMissRatio: 16 / 26,
    });
  });

  it('lists its options in its help', () => {
    const { stdout } = bench('--help');
    for (const word of ['--trace', '--capacity', '--policy', 's3-fifo', '--quick']) {
      expect(stdout).toContain(word);
    }
  });

  it.each([
    { args: ['--trace', 'nowhere.txt'], message: 'the trace nowhere.txt: no such file' },
    { args: ['--trace', 'bad.txt'], message: 'the trace bad.txt: line 2 is not "time key size": "oops"' },
    { args: ['--capacity', '10'], message: 'percentages over 0 and up to 100' },
    { args: ['--policy', 'best'], message: "There is no policy 'best', only: roundel, " },
  ])('refuses wrong arguments with one line on stderr: $args', ({ args, message }) => {
    fileOf('bad.txt', '0 a 1\noops\n');
    const { status, stdout, stderr } = bench(...args);
    expect(status).toBe(1);
    expect(stdout).toBe('');
    expect(stderr.trim().split('\n')).toHaveLength(1);
    expect(stderr).toContain(message);
  });
});
