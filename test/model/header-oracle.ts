// What `response.setHeaders` and placeholders promise: every response has the route's headers, filled for its own request.
import type { Case, Faults } from './cases.ts';
import { filled } from './route-meaning.ts';

export function* routeHeaders(one: Case, all: readonly Case[]): Faults {
  const { request, route, status, headers, deliveries, isHit } = one;
  // A bad target may have no route.
  if (status === 400 && !headers['x-route']) return;
  const { 'x-id': withId, 'x-cache': withCache, ...others } = route.response.setHeaders;
  for (const [name, value] of Object.entries(filled(others, request))) {
    if (headers[name] !== value) yield `wrong route header: ${name} is ${headers[name]}, not ${value}`;
  }
  if (withCache && (!headers['x-cache'] || (headers['x-cache'] === 'hit') !== isHit)) {
    yield `wrong cache result: ${headers['x-cache']}`;
  }
  const id = headers['x-id'];
  if (withId && (!id || all.some((other) => other !== one && other.headers['x-id'] === id))) {
    yield `no id of its own: ${id}`;
  }
  // The origins echo this header.
  const echo = headers['x-request-id'];
  if (echo !== undefined && echo !== id) yield `got another request's id: ${echo}`;
  const greeting = headers['x-greeting'];
  if (greeting && !greeting.includes(` ${request.user.address},`))
    yield `got another client's address: ${greeting}`;
  for (const sent of deliveries) {
    const right = route.request.setHeaders?.['x-request-id'] && id;
    if (sent.headers['x-request-id'] !== right)
      yield `wrong id: ${sent.pool} got ${sent.headers['x-request-id']}`;
  }
}
