// What `roundel events` prints for an event without a message of its own.
import { expect, it } from 'vitest';
import { lineOf } from '../../../local/admin/events.ts';

it.each([
  ['server-started', /server: [^`]*started\n$/],
  ['error-page-served', /server: [^`]*5xx[^`]*\n$/],
  ['of-a-later-release', /server: of-a-later-release\n$/],
])('describes %s without the notes on its fields', (type, line) => {
  const event = {
    id: 1,
    at: 0,
    time: '',
    type,
    subject: 'server',
    detail: {},
    words: null,
    isTrouble: false,
  };
  expect(lineOf(event)).toMatch(line);
});
