// A new Django project with its default settings and admin site, and the small application in django-blog.
import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Application } from './application.ts';
import { blocksIn, guideTo } from './manual.ts';
import { needsPackages, startServer, temporaryFolder } from './servers.ts';

const SETTINGS = `
DEBUG = False
INSTALLED_APPS += ["blog"]
ROOT_URLCONF = "blog.urls"
MEDIA_ROOT, MEDIA_URL = BASE_DIR / "media", "/media/"
`;
const PROJECT = ['--pythonpath=.', '--settings=project.settings'];

async function addPost(page: Page, title: string, file: Parameters<Page['setInputFiles']>[1] = []) {
  await page.goto('/admin/blog/post/add/');
  await page.fill('#id_title', title);
  await page.setInputFiles('#id_file', file);
  await page.click('[name=_continue]');
  await page.getByText('was added successfully').waitFor();
}

export const django: Application = {
  name: 'Django',
  needs: needsPackages({ 'python3-django': 'django-admin' }),
  withoutTtl: ['pages'],
  link: { name: 'About', text: 'About this site' },
  async start(onStop) {
    const cwd = temporaryFolder(onStop);
    const env = { ...process.env, DJANGO_SUPERUSER_PASSWORD: 'editor-password' };
    const admin = (...args: string[]) => execFileSync('django-admin', args, { cwd, env, stdio: 'pipe' });
    admin('startproject', 'project', '.');
    cpSync(new URL('django-blog', import.meta.url), join(cwd, 'blog'), { recursive: true });
    appendFileSync(join(cwd, 'project/settings.py'), SETTINGS + blocksIn(guideTo('Django'), 'python')[0]);
    admin('migrate', '--run-syncdb', ...PROJECT);
    admin('createsuperuser', '--noinput', '--username=editor', '--email=editor@blog.test', ...PROJECT);
    // With --insecure, it serves static files although DEBUG is off.
    const server = ['django-admin', 'runserver', '--noreload', '--insecure', ...PROJECT];
    return {
      url: await startServer((port) => [...server, `127.0.0.1:${port}`], cwd, onStop),
      configure: (_, purgeCode) => writeFileSync(join(cwd, 'purge.py'), purgeCode ?? 'def purge(): pass'),
      publish: addPost,
    };
  },
  forms: {
    greeting: 'Hello, editor',
    privatePath: '/admin/',
    commentPath: '/comment/',
    async comment(page, text) {
      await page.fill('[name=text]', text);
      await page.click('button');
    },
    async signIn(page) {
      await page.fill('#id_username', 'editor');
      await page.fill('#id_password', 'editor-password');
      await page.click('[type=submit]');
    },
    async upload(page, file) {
      await addPost(page, 'Upload', file);
      return `${await page.getAttribute('.file-upload a', 'href')}`;
    },
    async signOut(page) {
      await page.goto('/admin/');
      await page.getByText('Log out').click();
      await page.getByText('Log in again').waitFor();
    },
  },
};
