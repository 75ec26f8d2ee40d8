// Other ways to write a path or a host, which some server takes for the same.
import type { Dice } from './dice.ts';

const escaped = (character: string) => `%${character.charCodeAt(0).toString(16)}`;
const otherCase = (text: string) => (text === text.toLowerCase() ? text.toUpperCase() : text.toLowerCase());

/** Not part of a percent-escape. */
const LITERAL = /(?<!%.?)[^%/]/g;
const INNER_SLASH = /(?<!^)\//g;

/** One match of the pattern is replaced by one of the alternatives. */
const EDITS: readonly (readonly [RegExp, (found: string) => string[]])[] = [
  [LITERAL, (found) => [escaped(found), escaped(found).toUpperCase()]],
  [/(?<=^\/)[^%/]/g, (found) => [escaped(found), escaped(otherCase(found))]],
  [/%[0-9a-f]{2}/gi, (found) => [otherCase(found), found.replace('%', '%25'), found.replace('A9', '89')]],
  [/[a-z]+/gi, (found) => [otherCase(found)]],
  [/\//g, () => ['//', '///', '/%2F']],
  [
    /\//g,
    () => ['/./', '/%2e/', '/pub/../', '/pub/%2E%2e/', '/pub//../', '/.%2f', '/pub%2f..%2f', '/a%2fb/../'],
  ],
  [/\//g, () => ['/;/', '/.;/', '/pub/..;/', '/help/%2e%2e;v=1/', '/pub//..;/', '/pub%5c..;/']],
  [INNER_SLASH, () => ['%2F', '%2f', '%5C', '%5c', '\\']],
  [INNER_SLASH, () => [';v=1/', ';/', ';a%2Fb/', '%3Bv=1/']],
  [/$/g, () => ['/', '/', '/.', '%2F', ';jsessionid=1', ';.txt']],
];

export function respellPath(path: string, dice: Dice): string {
  const [pattern, alternatives] = dice.pick(EDITS.filter(([pattern]) => path.match(pattern)));
  const { index, 0: found } = dice.pick([...path.matchAll(pattern)]);
  const edited = path.slice(0, index) + dice.pick(alternatives(found)) + path.slice(index + found.length);
  return dice.chance(0.35) ? respellPath(edited, dice) : edited;
}

export function respellHost(host: string, { pick }: Dice): string {
  return pick([host, host.toUpperCase()]) + pick(['', '.']) + pick(['', ':80', ':8443']);
}
