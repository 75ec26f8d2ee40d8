// How the paragraphs of reports are wrapped.
import { expect, it } from 'vitest';
import { COLUMNS, linesOf, wrapped } from '../../../../tools/bench/report/terminal-text.ts';

it('keeps a figure with its sign and unit', () => {
  expect(linesOf('to ± 5 % in 20 ms', 1)).toEqual(['to', '± 5 %', 'in', '20 ms']);
});

it('hangs a paragraph from its label, within the columns', () => {
  const word = 'x'.repeat(COLUMNS - 'Note: a '.length);
  expect(wrapped(`a ${word} b`, 'Note: ')).toEqual([`Note: a ${word}`, '      b']);
});
