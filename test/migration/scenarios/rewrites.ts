// Scenarios for the rows that serve a request from another path. Both products must give the same status and body.
import { expect } from 'vitest';
import { NGINX_ROOT } from '../configs.ts';
import type { Scenario } from '../scenario.ts';
import { type Site, SORRY } from '../site.ts';

/** The origins hold the files of nginx's document root, as a bucket would. */
function serveRoot({ origins }: Site): void {
  for (const origin of Object.values(origins)) {
    for (const [name, body] of Object.entries(NGINX_ROOT))
      origin.script({ on: `/${name}`, answer: `200\n\n${body}` });
    origin.script({ answer: '404\n\nno such key' });
  }
}

async function pages(site: Site, ...paths: string[]): Promise<string[]> {
  const replies: string[] = [];
  for (const path of paths) {
    const { status, body } = await site.send({ path });
    // Each has a page of its own for this status.
    replies.push(status === 404 ? '404' : `${status} ${body}`);
  }
  return replies;
}

export const REWRITES: readonly Scenario[] = [
  {
    rows: ['try_files $uri /index.html'],
    async run(site) {
      serveRoot(site);
      const paths = ['/orders/7?tab=1', '/about.html', '/assets/app.js', '/assets/gone.js'];
      expect(await pages(site, ...paths)).toEqual(['200 home', '200 about', '200 script', '404']);
    },
  },
  {
    rows: ['try_files $uri $uri.html'],
    async run(site) {
      serveRoot(site);
      const paths = ['/about', '/docs', '/docs/', '/', '/gone'];
      expect(await pages(site, ...paths)).toEqual(['200 about', '200 docs', '200 docs', '200 home', '404']);
    },
  },
  {
    rows: ['rewrite ^/dl-'],
    async run(site) {
      site.script('/files/*', '200\n\narchive');
      for (const method of ['GET', 'POST']) {
        const { status, body, reached } = await site.send({ method, path: '/dl-a/b.zip?v=2' });
        expect([status, body, reached.map(({ target }) => target)]).toEqual([
          200,
          'archive',
          ['/files/a/b.zip?v=2'],
        ]);
      }
    },
  },
  {
    rows: ['/errors/down.html'],
    async run(site) {
      site.script('/page', '503\n\nits own');
      site.origins.c.script({ on: '/errors/down.html', answer: `200\n\n${SORRY}` });
      expect(await pages(site, '/page')).toEqual([`503 ${SORRY}`]);
      for (const origin of [site.origins.a, site.origins.b]) {
        origin.scripts.clear();
        origin.script({ fault: 'reset' });
      }
      expect(await pages(site, '/page')).toEqual([`502 ${SORRY}`]);
    },
  },
];
