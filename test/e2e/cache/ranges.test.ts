// Range requests: ranges of stored responses, and partial responses (206) from origins.
import { describe, expect, it } from 'vitest';
import { cachedSite } from '../../support/cache/cached-site.ts';
import { waitUntil } from '../../support/wait-until.ts';

const site = cachedSite();
const { request, countConcurrentFetches, origin, fetches, newPath } = site;

describe('a range of a stored response', () => {
  it.each([
    ['inline', 5_000, [1_000, 1_999]],
    ['over a boundary of chunks', 2_500_000, [1_048_570, 1_048_590]],
    ['at the end of the last chunk', 2_500_000, [2_499_990, 2_499_999]],
    ['of more than a chunk', 2_500_000, [500_000, 2_200_000]],
  ])('%s comes from the shard, byte for byte', async (_where, bodyBytes, [first, last]) => {
    const path = newPath('range');
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600\nETag: "r"', bodyBytes });
    const { body: all } = await request('keyed.test', { path });
    const headers = { range: `bytes=${first}-${last}`, 'if-range': '"r"' };
    const part = async () => {
      const response = await request('keyed.test', { path, headers });
      return response.status === 206 && String(response.headers['cache-status']).includes('hit')
        ? response
        : null;
    };
    const response = await waitUntil(part);
    expect(response?.headers['content-range']).toBe(`bytes ${first}-${last}/${bodyBytes}`);
    expect(response?.headers['content-length']).toBe(String((last ?? 0) - (first ?? 0) + 1));
    expect(response?.body.equals(all.subarray(first, (last ?? 0) + 1))).toBe(true);
    expect(all.byteLength).toBe(bodyBytes);
  });

  it.each([5_000, 2_500_000])(
    'of %i bytes: several ranges are sent as multipart, and an unsatisfiable one gets 416',
    async (bodyBytes) => {
      const path = newPath('range');
      origin().script({
        on: path,
        answer: '200\nCache-Control: max-age=600\nContent-Type: text/x',
        bodyBytes,
      });
      const { body: all } = await request('keyed.test', { path });
      await site.product.settled(path);
      const several = await request('keyed.test', { path, headers: { range: 'bytes=10-19,0-4' } });
      const [, boundary] =
        /^multipart\/byteranges; boundary=([\w-]+)$/.exec(String(several.headers['content-type'])) ?? [];
      const part = (from: number, to: number) =>
        `\r\n--${boundary}\r\nContent-Type: text/x\r\nContent-Range: bytes ${from}-${to}/${bodyBytes}\r\n\r\n` +
        all.subarray(from, to + 1).toString('latin1');
      expect(several.status).toBe(206);
      expect(several.body.toString('latin1')).toBe(`${part(10, 19)}${part(0, 4)}\r\n--${boundary}--\r\n`);
      const none = await request('keyed.test', { path, headers: { range: `bytes=${bodyBytes}-` } });
      expect([none.status, none.headers['content-range']]).toEqual([416, `bytes */${bodyBytes}`]);
      expect(fetches(path)).toBe(1);
    },
  );
});

describe('a partial response from an origin', () => {
  /** The origin's response to a request for these bytes of `whole`. */
  const part = (path: string, whole: string, first: number, last: number | '') => ({
    on: path,
    when: [`Range: bytes=${first}-${last}`],
    answer:
      `206\nCache-Control: max-age=600\nETag: "p"\n` +
      `Content-Range: bytes ${first}-${last || whole.length - 1}/${whole.length}\n\n` +
      whole.slice(first, last === '' ? whole.length : last + 1),
  });
  const get = (path: string, range?: string, edge = 0, more = {}) =>
    request(
      'keyed.test',
      { path, headers: range === undefined ? more : { range: `bytes=${range}`, ...more } },
      edge,
    );
  /** Uses only-if-cached, so that nothing is fetched while an earlier response is being stored. */
  const isHit = async (path: string, range?: string, edge = 0) => {
    const response = await get(path, range, edge, { 'cache-control': 'only-if-cached' });
    return String(response.headers['cache-status']).includes('; hit') ? response : null;
  };

  it('is not stored, so the ranges of a replaced file are all of the new version', async () => {
    const path = newPath('part');
    // The full response that is fetched in the background is not storable.
    origin().script({ ...part(path, '0123456789', 0, 1), times: 1 });
    origin().script({ on: path, times: 1, answer: '200\nCache-Control: private\n\nmine' });
    const first = await get(path, '0-1');
    expect([first.status, first.body.toString()]).toEqual([206, '01']);
    await waitUntil(() => fetches(path) === 2);
    await site.product.settled(path);
    origin().script(part(path, 'abcdefghijkl', 0, 1));
    const { body, headers } = await get(path, '0-1');
    expect([body.toString(), headers['content-range']]).toEqual(['ab', 'bytes 0-1/12']);
  });

  it('is followed by the full response, which serves every range at every edge', async () => {
    const path = newPath('part');
    origin().script(part(path, '0123456789', 4, 9));
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600\n\n0123456789' });
    const first = await get(path, '4-9');
    expect([first.status, first.body.toString()]).toEqual([206, '456789']);
    expect(first.headers['cache-status']).not.toContain('stored');
    const { status, body, headers } = await waitUntil(() => isHit(path, '2-5', 1));
    expect([status, body.toString(), headers['content-range']]).toEqual([206, '2345', 'bytes 2-5/10']);
    expect(fetches(path)).toBe(2);
  });

  it.each([
    ['a small file', 10, [200, 'abcdefghij']],
    ['a file that is too large for the cache', 100_000_000, [503, '']],
  ])('ends the use of a stale version that %s has replaced', async (_, bytes, inOutage) => {
    const path = newPath('part');
    const serve = (answer: string, when: string[] = []) =>
      origin().script({ on: path, when, times: 1, answer });
    const control = 'Cache-Control: max-age=0, stale-if-error=600';
    const settled = (range?: string) => get(path, range).finally(() => site.product.settled(path));
    serve(`200\n${control}\nETag: "1"\n\nold`);
    await settled();
    serve('503');
    expect((await settled()).body.toString()).toBe('old');

    serve(`206\n${control}\nETag: "2"\nContent-Range: bytes 0-1/${bytes}\n\nab`, ['Range: bytes=0-1']);
    if (bytes === 10) serve(`200\n${control}\nETag: "2"\n\nabcdefghij`);
    expect((await settled('0-1')).body.toString()).toBe('ab');
    origin().script({ on: path, answer: '503' });
    const { status, body } = await get(path);
    expect([status, body.toString()]).toEqual(inOutage);
  });

  it.each(['Content-Range: bytes 2-4/10\n', ''])(
    'with status 200 and "%s" reaches only its client, and the full response is cached',
    async (header) => {
      const path = newPath('part');
      const head = '200\nCache-Control: max-age=600\n';
      origin().script({ on: path, when: ['Range: bytes=2-4'], answer: `${head}${header}\n234` });
      origin().script({ on: path, answer: `${head}\n0123456789` });
      expect((await get(path, '2-4')).body.toString()).toBe('234');
      expect((await waitUntil(() => isHit(path, undefined, 1))).body.toString()).toBe('0123456789');
    },
  );

  it('with status 200 and all bytes is cached without its Content-Range', async () => {
    const path = newPath('part');
    const answer = '200\nCache-Control: max-age=600\nContent-Range: bytes 0-9/10\n\n0123456789';
    origin().script({ on: path, when: ['Range: bytes=0-'], answer });
    await get(path, '0-');
    await waitUntil(() => isHit(path, '0-4'));
    const { body, headers } = await get(path);
    expect([body.toString(), headers['content-range']]).toEqual(['0123456789', undefined]);
  });

  it('makes no other request wait', async () => {
    const path = newPath('part');
    origin().script({ ...part(path, '0123456789', 0, 1), when: [] });
    const send = () => [...['0-1', '2-3', '4-5'].map((range) => get(path, range)), get(path)];
    expect(await countConcurrentFetches(path, send)).toBe(4);
  });
});
