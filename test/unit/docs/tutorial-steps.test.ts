// How the test of docs/getting-started.md reads the page and compares output.
import { expect, it } from 'vitest';
import { isAsShown, stepsOf } from '../../tutorial/steps.ts';

const fenced = (language: string, ...lines: string[]) => [`\`\`\`${language}`, ...lines, '```\n'].join('\n');

it('reads scripts, and commands with their output', () => {
  const session = ['$ serve &', 'up', '$ ask    # exits with 1; may take a moment', 'a', 'b', '$ quiet'];
  const page = `# Title\n## One\n${fenced('sh', 'cd a', 'make')}## Two\n${fenced('console', ...session)}`;
  expect(stepsOf(page).map((step) => Object.values(step))).toEqual([
    ['One', 'cd a\nmake', null, false, false, 0],
    ['Two', 'serve &', 'up', true, false, 0],
    ['Two', 'ask    # exits with 1; may take a moment', 'a\nb', false, true, 1],
    ['Two', 'quiet', '', false, false, 0],
  ]);
});

it('refuses a block that it would not run', () => {
  expect(() => stepsOf(`## One\n${fenced('bash', 'make')}`)).toThrow('Cannot run this block of "One"');
});

it.each([
  ['hit; ttl=57\r\n', 'hit; ttl=…', true],
  ['\none\ntwo\nthree\n', '…\nthree\n…', true],
  ['', '', true],
  ['miss\n', 'hit…', false],
  ['hit\nwarning\n', 'hit…', false],
  ['warning\nhit\n', 'hit', false],
  ['warning\n', '', false],
  ['two\none\n', 'one\n…\ntwo', false],
  ['axb\n', 'a.b', false],
])('compares %j with %j: %s', (output, shown, isSame) => {
  expect(isAsShown(output, shown)).toBe(isSame);
});
