// What the page knows of the edge: whether it responds, what time it is there, what a session may see, where links
// lead.
import { describe, expect, it } from 'vitest';
import { Connection, SILENCE_MS } from '../../../dashboard/api/connection.ts';
import { EdgeClock } from '../../../dashboard/api/edge-clock.ts';
import { rightsOf } from '../../../dashboard/api/rights.ts';
import { Store } from '../../../dashboard/api/store.ts';
import { linkOfSubject, linkTo, parseRoute, viewsFor } from '../../../dashboard/browser/route.ts';

describe('the connection', () => {
  it('counts as lost after some seconds without any response, not at the first missed one', () => {
    const connection = new Connection();
    connection.recordRequest(1_000);
    connection.recordRequest(3_000);
    expect(connection.silentFor(1_000 + SILENCE_MS)).toBeNull();
    expect(connection.silentFor(1_001 + SILENCE_MS)).toBe(SILENCE_MS + 1);
    connection.recordResponse();
    expect(connection.silentFor(60_000)).toBeNull();
  });

  it('is not lost while nothing is requested, as in a tab that slept', () => {
    const connection = new Connection();
    connection.recordRequest(0);
    connection.recordResponse();
    expect(connection.silentFor(3_600_000)).toBeNull();
  });
});

it('the clock follows the edge, whatever the browser guessed', () => {
  const clock = new EdgeClock(5_000_000, 100);
  expect(clock.now(150)).toBe(5_000_050);
  clock.sync(9_000_000, 200);
  expect(clock.now(1_200)).toBe(9_001_000);
});

it('a store notifies of changes only, and not after the end of a subscription', () => {
  const store = new Store(1);
  let notifications = 0;
  const end = store.subscribe(() => notifications++);
  store.set(1);
  store.set(2);
  end();
  store.set(3);
  expect([notifications, store.value, store.isWatched]).toEqual([1, 3, false]);
});

describe('routes', () => {
  it('carry any name there and back', () => {
    for (const name of ['a b', 'a/b', '<script>', '%', '\u202eabc', 'ä#?']) {
      expect(parseRoute(linkTo('pools', 'shop', name))).toEqual({ view: 'pools', chosen: ['shop', name] });
    }
  });

  it('lead to the overview when they name nothing', () => {
    for (const hash of ['', '#', '#constructor', '#nowhere/x']) {
      expect(parseRoute(hash)).toEqual({ view: 'overview', chosen: [] });
    }
    expect(parseRoute('#pools/%zz')).toEqual({ view: 'pools', chosen: ['%zz'] });
  });

  it('lead from a problem to the view that explains it', () => {
    const links = ['shop/a/b', 'shop', 'shard-3', 'config', 'traffic', 'gone'].map((one) =>
      linkOfSubject(one, ['shop']),
    );
    expect(links).toEqual([
      '#pools/shop/a%2Fb',
      '#pools/shop',
      '#shards/3',
      '#configuration',
      '#traffic',
      null,
    ]);
  });
});

it('each token sees the views that it may use', () => {
  const seen = (role: Parameters<typeof rightsOf>[0][number]) => viewsFor(rightsOf([role]));
  expect(seen('admin')).toHaveLength(8);
  expect(seen('read')).toEqual([
    'overview',
    'traffic',
    'pools',
    'cache',
    'shards',
    'configuration',
    'explain',
  ]);
  expect(seen('purge')).toEqual(['cache']);
  expect(seen('kv')).toEqual(['data']);
});
