// Emulates the URL normalization that a Cloudflare zone applies before the Worker, unless the operator disables it
// (rules/normalization/how-it-works and settings; RFC 3986, sections 5.2.4 and 6.2.2).

export function normalizedTarget(target: string): string {
  const path = target.split('?', 1)[0] ?? '';
  const query = target.slice(path.length);
  return withoutDotSegments(normalizedEscapes(path)) + normalizedEscapes(query);
}

const UNRESERVED = /[A-Za-z0-9._~-]/;

/** Decodes unreserved characters, encodes illegal ones, and writes every escape in upper case. */
function normalizedEscapes(text: string): string {
  return text.replace(/%[0-9a-f]{2}|[^\w.~:/?#[\]@!$&'()*+,;=%-]/gi, (found) => {
    if (found.length === 1) return `%${found.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
    const character = String.fromCharCode(Number.parseInt(found.slice(1), 16));
    return UNRESERVED.test(character) ? character : found.toUpperCase();
  });
}

function withoutDotSegments(path: string): string {
  const kept: string[] = [];
  const segments = path.split('/').slice(1);
  for (const segment of segments) {
    if (segment === '..') kept.pop();
    else if (segment !== '.') kept.push(segment);
  }
  const endsInDots = /^\.\.?$/.test(segments.at(-1) ?? '');
  return `/${kept.join('/')}${endsInDots && kept.length > 0 ? '/' : ''}`;
}
