// Finds paraphrases of standard terms in texts that users read. Codes and field names in backticks are exempt.

const STANDARD_TERMS: Readonly<Record<string, RegExp>> = {
  response: /\banswer(s|ed)?\b/i,
  'key or entry': /\bpairs?\b/i,
  TTL: /(?<!freshness )\blifetimes?\b/i,
  replica: /\bmembers?\b/i,
  'shard reset': /\b(rebirth|reborn)\b/i,
  header: /\bheader fields?\b/i,
  integer: /\bwhole numbers?\b/i,
  'health status': /\bverdicts?\b/i,
  isolate: /\b((an|each|one) edge|edges)\b/i,
  'admin API': /\bcontrol plane\b/i,
  'logged, returned or sent': /\btold\b/i,
};

/** Every `description` and `summary`, at any depth. */
export function descriptionsIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    typeof inner === 'string' && (key === 'description' || key === 'summary') ? inner : descriptionsIn(inner),
  );
}

export function paraphrasesIn(text: string): string[] {
  const prose = text.replace(/`[^`]*`|\]\([^)]*\)/g, '');
  return Object.entries(STANDARD_TERMS).flatMap(([term, paraphrase]) => {
    const found = paraphrase.exec(prose)?.[0];
    return found === undefined ? [] : `write "${term}", not "${found}": ${text}`;
  });
}
