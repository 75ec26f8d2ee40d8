// The edge's own errors as responses, and the memory of keys that cannot be stored.
import { describe, expect, it } from 'vitest';
import {
  EDGE_ERRORS,
  type EdgeErrorCode,
  edgeError,
  forVisitor,
  prefersHtml,
} from '../../../../worker/data-plane/request/edge-error.ts';

describe('edgeError', () => {
  const request = (headers: Record<string, string> = {}, method = 'GET') =>
    new Request('http://edge.example/x', { headers, method });

  it.each(Object.entries(EDGE_ERRORS))('renders %s as problem+json', async (code, { status, title }) => {
    const response = edgeError(request(), 'id-1', { code: code as EdgeErrorCode, detail: 'Cannot do it' });
    expect(response.status).toBe(status);
    expect(response.headers.get('content-type')).toBe('application/problem+json');
    expect(await response.json()).toEqual({
      type: `urn:roundel:problem:${code}`,
      title,
      status,
      detail: 'Cannot do it',
      requestId: 'id-1',
    });
  });

  it('hides causes from visitors, but not errors of their own request', () => {
    const hides = (code: string) => {
      const error = { code: code as EdgeErrorCode, detail: 'web/db7 is down', retryAfterSeconds: 3 };
      const shown = forVisitor(error, 'id-1');
      expect([shown.code, shown.retryAfterSeconds]).toEqual([code, 3]);
      if (shown.detail !== error.detail) expect(shown.detail).toMatch(/^(?!.*(web|db7)).*id-1$/);
      return shown.detail !== error.detail;
    };
    expect(Object.keys(EDGE_ERRORS).filter(hides)).toEqual([
      'origin-unreachable',
      'origin-protocol',
      'no-backend',
      'overloaded',
      'auth-unavailable',
      'origin-timeout',
      'cannot-revalidate',
    ]);
  });

  it('has Retry-After, and forbids caches to keep it', () => {
    const response = edgeError(request(), 'id', { code: 'no-backend', detail: '', retryAfterSeconds: 3 });
    expect(response.headers.get('retry-after')).toBe('3');
    expect(response.headers.get('cache-control')).toBe('no-store');
  });

  it('is a page if the client prefers HTML, and escapes the request’s text', async () => {
    const detail = 'Cannot route GET http://a/<script>"&';
    const response = edgeError(request({ accept: 'text/html,*/*;q=0.8' }), 'id', {
      code: 'no-route',
      detail,
    });
    expect(response.headers.get('content-type')).toBe('text/html; charset=utf-8');
    const page = await response.text();
    expect(page).toContain('no');
    expect(page).not.toContain('<script>');
    expect(page).toContain('&#60;script&#62;&#34;&#38;');
  });

  it('has no body in response to HEAD', async () => {
    expect(await edgeError(request({}, 'HEAD'), 'id', { code: 'no-route', detail: '' }).text()).toBe('');
  });
});

describe('prefersHtml', () => {
  it.each([
    [null, false],
    ['*/*', false],
    ['text/html', true],
    ['text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8', true],
    ['application/json, text/html', false],
    ['application/json;q=0.5, text/html', true],
    ['text/html;q=0', false],
    ['text/html;q=0.3, application/problem+json;q=0.2', true],
    ['TEXT/HTML ; Q=0.9, */*;q=0.1', true],
    ['text/html;q=high', false],
  ])('%j: %s', (accept, expected) => {
    expect(prefersHtml(accept)).toBe(expected);
  });
});
