// A purge must not wait for a scan of a large shard, only to report how many entries it has covered.
// @module-tag slow
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    mocks: [
      {
        name: 'a',
        scripts: [
          { on: '/news/*', answer: '200\nCache-Control: max-age=600\nCache-Tag: news\n\npage' },
          { on: '/other/*', answer: '200\nCache-Control: max-age=600\n\npage' },
        ],
      },
    ],
    config: ([origin]) => ({
      pools: { web: { backends: [{ id: 'a', url: origin?.url ?? '' }] } },
      routes: [{ id: 'site', pool: 'web', cache: { enabled: true } }],
      shards: { count: 1, replicas: 1 },
    }),
  });
});
afterAll(() => product?.stop());

/** Stores a page, and returns the count of the purge that removes it. */
async function matchedBy(selection: object): Promise<number | null> {
  const { api, url } = product;
  await (await fetch(`${url}/news/today`)).text();
  await waitUntil(async () => (await api.previewPurge(selection)).matched === 1);
  const { matched } = await api.purge(selection);
  expect((await api.previewPurge(selection)).matched).toBe(0);
  return matched;
}

it('counts every purge in a small shard, and only URLs and dry runs in a large one', async () => {
  const counts = async () => [
    await matchedBy({ urls: [`${product.url}/news/today`] }),
    await matchedBy({ tags: ['news'] }),
    await matchedBy({ prefixes: [`${product.url}/news/`] }),
  ];
  expect(await counts()).toEqual([1, 1, 1]);
  const store = async (n: number) => (await fetch(`${product.url}/other/${n}`)).text();
  for (let batch = 0; batch < 101; batch++)
    await Promise.all(Array.from({ length: 20 }, (_, n) => store(20 * batch + n)));
  await waitUntil(async () => (await product.api.previewPurge({ all: true })).matched === 2_020);
  expect(await counts()).toEqual([1, null, null]);
});
