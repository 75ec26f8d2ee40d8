// How an origin announces that a POST has changed another page. The request says so in `X-Changes: HEADER PATH`.
import { RESOURCES, type Resource } from './resources.ts';
import type { HeaderMap } from './types.ts';

export const ANNOUNCEMENTS = ['location', 'content-location', 'cache-group-invalidation'];

/** RFC 9875. The pages of one name form a group. */
export const groupOfPage = ({ name }: Resource): string => `"${name}"`;

export function announcementFor({ 'x-changes': changes = '' }: HeaderMap): HeaderMap {
  const [header = '', path] = changes.split(' ');
  const page = RESOURCES.find((resource) => resource.path === path);
  if (!page) return {};
  return { [header]: header === 'cache-group-invalidation' ? groupOfPage(page) : page.path };
}
