// Wherever a configuration lists names, "*" stands for any run of characters.
import { describe, expect, it } from 'vitest';
import { keyPartsOf } from '../../../../core/cache/cache-key.ts';
import { tagsOf } from '../../../../core/cache/purging/response-tags.ts';
import { directiveSeconds } from '../../../../core/http/caching/cache-control.ts';
import { responseControl } from '../../../../core/http/caching/targeted-control.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { ownFieldsToOrigin } from '../../../../core/http/forwarding/forward-fields.ts';
import { parseTarget } from '../../../../core/http/url/target.ts';
import { strategyKey } from '../../../../core/load-balancing/strategies/strategy-key.ts';
import { applyLiterals, compileHeaderRules } from '../../../../core/site-rules/response-headers.ts';
import { responseProblem } from '../../../../durable-objects/health-monitor/check-response.ts';

const names = (fields: Fields) => fields.map(([name]) => name);
const target = parseTarget('http://h.test/?x=1&uid_b=2&uid_a=3');
if (target.type !== 'target') throw new Error(target.type);

describe('a pattern in a list of names', () => {
  it('distinguishes responses by all cookies and fields that it covers, in any order, and by no others', () => {
    const key = {
      query: 'all',
      sortQuery: false,
      headers: ['X-Ab-*'],
      cookies: ['ab_*'],
      device: false,
    } as const;
    const partsOf = (cookie: string, ...fields: Fields) =>
      JSON.stringify(keyPartsOf(key, [['cookie', cookie], ...fields]));
    const before = partsOf('ab_1=x; ab_2=y; s=1', ['x-ab-c', '1']);
    expect(partsOf('s=2; ab_2=y; ab_1=x', ['x-other', '2'], ['x-ab-c', '1'])).toBe(before);
    expect(partsOf('ab_1=x; ab_2=z', ['x-ab-c', '1'])).not.toBe(before);
    expect(partsOf('ab_1=x; ab_2=y', ['x-ab-c', '2'])).not.toBe(before);
  });

  it('gives the key parts that stored responses have, also for repeated and empty values', () => {
    const key = { query: 'all', sortQuery: false, headers: ['X-*'], cookies: ['*'], device: false } as const;
    const fields: Fields = [
      ['x-b', '1 , 2'],
      ['cookie', 'b=; bare; a = 1 ; b=2; c='],
      ['x-a', ''],
      ['cookie', 'a=3; =4; b=5'],
      ['x-b', '3'],
    ];
    expect(keyPartsOf(key, fields)).toEqual([
      ['cookie:*', '[["","4"],["a","1"],["b","2"],["c",""]]'],
      ['x-*', '[["x-a",""],["x-b","1,2,3"]]'],
    ]);
  });

  it('removes the fields that it covers, both ways', () => {
    const fields: Fields = [
      ['x-internal-a', '1'],
      ['x-public', '2'],
      ['date', 'x'],
    ];
    const changes = { setHeaders: {}, removeHeaders: ['X-Internal-*'] };
    expect(names(ownFieldsToOrigin(fields, changes))).toEqual(['x-public', 'date']);
    const headers = new Headers(Object.fromEntries(fields));
    applyLiterals(headers, compileHeaderRules(changes, []), {
      isTransient: false,
      hasOwnBody: false,
      nowMs: 0,
    });
    expect([...headers.keys()]).toEqual(['date', 'x-public']);
  });

  it('names fields of responses', () => {
    const control = responseControl([['my-cdn-cache-control', 'max-age=7']], ['*-CDN-Cache-Control']);
    expect(directiveSeconds(control.control, 'max-age')).toBe(7);
    const tagged = tagsOf([['x-shop-tags', 'a']], target, { tagsHeader: 'X-*-Tags', cacheGroups: false });
    expect(tagged).toEqual({ type: 'tags', tags: ['a'] });
  });

  it('names headers that a health check expects, of which one must have the value', () => {
    const fields = new Map([
      ['x-db-1', 'down'],
      ['x-db-2', 'up'],
      ['x-app', 'ready'],
    ]);
    const problemOf = (header: Record<string, string>) =>
      responseProblem({ status: 200, fields, body: '' }, { status: ['200'], header });
    expect(problemOf({ 'X-Db-*': 'up' })).toBeNull();
    expect(problemOf({ 'X-Db-*': 'ready' })).toBe('header X-Db-* is "down", expected "ready"');
    expect(problemOf({ 'X-Queue-*': 'up' })).toBe('missing header X-Queue-*');
  });

  it('names what a strategy hashes: the first in order that the request has', () => {
    const received: Fields = [
      ['cookie', 'sess_b=1; sess_a=2'],
      ['x-user-id', 'u'],
    ];
    const keyOf = (part: string) => strategyKey({ target, received, clientIp: '' }, [part, 'path']);
    expect(['query:uid_*', 'cookie:sess_*', 'header:X-User-*', 'cookie:none*'].map(keyOf)).toEqual([
      '3',
      '2',
      'u',
      '/',
    ]);
  });

  it('skips empty values in a hash key, and takes the first value of a repeated name', () => {
    const repeated = parseTarget('http://h.test/?u_c=3&u_a=&u%5Fb=1+1&u_b=2&u_a');
    if (repeated.type !== 'target') throw new Error(repeated.type);
    const received: Fields = [
      ['cookie', 'u_c=3; u_a=; u_b=; u_b=1; u_b=2'],
      ['u-c', '3'],
      ['u-a', ''],
      ['u-b', '1'],
      ['u-b', '2'],
    ];
    const keyOf = (part: string) => strategyKey({ target: repeated, received, clientIp: '' }, [part]);
    expect(['query:u_*', 'cookie:u_*', 'header:U-*'].map(keyOf)).toEqual(['1 1', '1', '1, 2']);
  });
});
