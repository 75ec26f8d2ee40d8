// A production build of the Next.js application in next-blog: static pages, middleware and server actions.
import { execFileSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Application } from './application.ts';
import { startServer, temporaryFolder } from './servers.ts';

const CLIENTS = fileURLToPath(new URL('..', import.meta.url));
const NEXT = [
  'NEXT_TELEMETRY_DISABLED=1',
  'NODE_ENV=production',
  process.execPath,
  join(CLIENTS, 'node_modules/next/dist/bin/next'),
];

export const nextjs: Application = {
  name: 'Next.js',
  needs: {},
  withoutTtl: [],
  link: { name: 'About', text: 'About this site' },
  async start(onStop) {
    // Turbopack follows no link out of its root, so the copy must be beside node_modules.
    const cwd = temporaryFolder(onStop, CLIENTS);
    writeFileSync(join(cwd, '.gitignore'), '*');
    cpSync(new URL('next-blog', import.meta.url), cwd, { recursive: true });
    writeFileSync(join(cwd, 'title.txt'), 'First post');
    execFileSync('env', [...NEXT, 'build'], { cwd, stdio: 'pipe' });
    return {
      url: await startServer(
        (port) => ['env', ...NEXT, 'start', '-H', '127.0.0.1', '-p', `${port}`],
        cwd,
        onStop,
      ),
      async publish(page, title) {
        await page.goto('/account');
        await page.fill('[name=title]', title);
        await page.click('text=Publish');
        await page.waitForURL('/about');
      },
    };
  },
  forms: {
    greeting: 'Hello, editor',
    privatePath: '/account',
    commentPath: '/comment',
    async comment(page, text) {
      await page.fill('[name=text]', text);
      await page.click('button');
    },
    async signIn(page) {
      await page.fill('[name=password]', 'editor-password');
      await page.click('button');
    },
    async upload(page, file) {
      await page.goto('/account');
      await page.setInputFiles('[name=file]', file);
      await page.click('text=Upload');
      await page.waitForURL('/about');
      return `/files/${file.name}`;
    },
    async signOut(page) {
      await page.click('text=Sign out');
      await page.waitForURL('/login');
    },
  },
};
