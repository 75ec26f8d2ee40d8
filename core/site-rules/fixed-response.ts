// Builds the fixed responses that the configuration defines: redirects, maintenance pages, robots.txt, error pages.
import type { Fields } from '../http/fields.ts';
import { fillBody, fillHeader, fillLocation, fillsBodyOf, type PlaceholderValues } from './placeholders.ts';

export const REDIRECTS: readonly number[] = [301, 302, 303, 307, 308];

export interface ResponseTemplate {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export interface FixedResponse {
  readonly status: number;
  readonly fields: Fields;
  readonly body: string;
}

/**
 * Without a Content-Type, a body that begins with "<" is HTML, any other is plain text. `sentType` replaces the
 * Content-Type later, so placeholders are encoded for it.
 */
export function fixedResponse(
  { headers, body }: ResponseTemplate,
  filling: PlaceholderValues,
  sentType = '',
): FixedResponse {
  const named = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value] as const);
  const givenType = named.find(([name]) => name === 'content-type')?.[1];
  const type =
    givenType ??
    (body.trimStart().startsWith('<') ? 'text/html; charset=utf-8' : 'text/plain; charset=utf-8');
  const fields = named.map(([name, value]) => {
    const fill = name === 'location' ? fillLocation : fillHeader;
    return [name, fill(value, filling)] as const;
  });
  const isTypeMissing = givenType === undefined && body !== '';
  return {
    status: filling.status,
    fields: isTypeMissing ? [...fields, ['content-type', type]] : fields,
    body: fillBody(body, fillsBodyOf(sentType) ? sentType : type, filling),
  };
}

/** `respond.status` if it is not set: a redirect if there is somewhere to go. */
export function defaultStatus(headers: Readonly<Record<string, string>>): 200 | 302 {
  return locationOf(headers) === undefined ? 200 : 302;
}

export function locationOf(headers: Readonly<Record<string, string>>): string | undefined {
  return Object.entries(headers).find(([name]) => name.toLowerCase() === 'location')?.[1];
}
