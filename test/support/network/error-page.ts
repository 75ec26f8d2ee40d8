// The body of an error that Cloudflare generates, in the format that the request accepts
// (fundamentals/reference/error-responses).

const TYPE_BY_RANGE = new Map([
  ['application/json', 'application/json'],
  ['application/problem+json', 'application/problem+json'],
  ['text/markdown', 'text/markdown'],
  ['text/*', 'text/markdown'],
  ['text/html', 'text/html'],
  ['*/*', 'text/html'],
]);

/** The highest quality wins, and the first wins a tie. */
function typeFor(accept: string): string {
  const offers = accept.split(',').flatMap((range) => {
    const type = TYPE_BY_RANGE.get(range.split(';')[0]?.trim().toLowerCase() ?? '');
    const quality = Number(/;\s*q=([\d.]+)/.exec(range)?.[1] ?? 1);
    return type !== undefined && quality > 0 ? [{ type, quality }] : [];
  });
  return offers.sort((a, b) => b.quality - a.quality)[0]?.type ?? 'text/html';
}

export function errorPage(status: number, code: number, accept = ''): { type: string; body: string } {
  const type = typeFor(accept);
  const members = { error_code: code, status, cloudflare_error: true };
  if (type === 'text/markdown') {
    const lines = Object.entries(members).map(([name, value]) => `${name}: ${value}\n`);
    return { type, body: `---\n${lines.join('')}---\n\n# Error ${code}\n` };
  }
  if (type !== 'text/html') return { type, body: JSON.stringify({ title: `Error ${code}`, ...members }) };
  const heading = `<h1><span data-translate="error">Error</span>\n<span>${code}</span></h1>`;
  return {
    type,
    body: `<!DOCTYPE html><title>Error | Cloudflare</title><div id="cf-error-details">${heading}</div>`,
  };
}
