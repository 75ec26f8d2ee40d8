// What a backend's response says about its URL.
import { expect, it } from 'vitest';
import {
  addRecord,
  recordOfResponse,
  type UrlRecord,
} from '../../../../../core/monitoring/metrics/url-record.ts';

const SERVED = { servedBy: ['web/a'] };

it.each<[string, number, UrlRecord | null]>([
  ['GET', 200, { workedAs: ['page'], ...SERVED }],
  ['GET', 206, SERVED],
  ['GET', 304, SERVED],
  ['GET', 300, null],
  ['GET', 404, { missingAt: ['web/a'] }],
  ['OPTIONS', 200, null],
  ['POST', 399, { workedAs: ['write'], ...SERVED }],
  ['POST', 400, null],
])('a %s that gets %i without a type', (method, status, expected) => {
  expect(recordOfResponse(method, { status, fields: [] }, 'web/a')).toEqual(expected);
});

it('lists each backend once, and only a few', () => {
  const record: UrlRecord = {};
  for (const backends of [['a'], ['a'], ['a', 'b', 'c'], ['d']])
    addRecord(record, { servedBy: backends, missingAt: backends });
  expect(record).toEqual({ servedBy: ['a', 'b'], missingAt: ['a', 'b', 'c', 'd'] });
});
