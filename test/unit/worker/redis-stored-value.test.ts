// Members of Redis collections as they are stored, today and by earlier releases.
import { expect, it } from 'vitest';
import { decodeValue, replacementOf } from '../../../worker/kv/redis/stored-value.ts';

const meta = { contentType: 'application/json', redis: 'list' } as const;
const listIn = (body: Uint8Array) => decodeValue({ meta, body }).value;

it('keeps any bytes', () => {
  const value = [
    '',
    'a',
    '\xc3\xa4',
    '\xff',
    '\xef\xbb\xbfa',
    '\0base64:',
    '\0base64:?',
    '\0base64:aGk=',
    '\0base64:/w==',
  ];
  const write = replacementOf('key', { kind: 'list', value }, null);
  expect(listIn((write as { value: Uint8Array }).value)).toEqual(value);
});

it('reads what earlier releases wrote for bytes, and for text that begins with their marker', () => {
  const stored = ['ä', '\0base64:/w==', '\0base64:?', '\0base64:aGk=', '\0base64:', '\0base64:a==='];
  expect(listIn(new TextEncoder().encode(JSON.stringify(stored)))).toEqual([
    '\xc3\xa4',
    '\xff',
    ...stored.slice(2),
  ]);
});
