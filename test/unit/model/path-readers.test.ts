// The model's origins read paths as real servers do. The responses were recorded from nginx 1.22.1, Apache 2.4.72 and
// Express 5.3.0 (routes, then `express.static`) with default settings. Tomcat and IIS were not recorded.
import { describe, expect, it } from 'vitest';
import { readPath } from '../../model/path-readers.ts';

const ALL = ['nginx', 'apache', 'express'] as const;

describe('the path readers of the access model', () => {
  it.each([
    ['/admin/page', ALL],
    ['/%61dmin/page', ALL],
    ['//admin//page', ALL],
    ['/admin%2Fpage', ['nginx', 'express']],
    ['/admin%252Fpage', []],
    ['/admin%5Cpage', []],
    ['/ADMIN/page', ['express']],
    ['/%41DMIN/page', []],
    ['/admin/page/', ['express']],
    ['/admin/page/.', ['express']],
    ['/admin;v=1/page', []],
    ['/pub/%2e%2e/admin/page', ALL],
    ['/pub//../admin/page', ALL],
    ['/pub%2f..%2fadmin/page', ['nginx', 'express']],
    ['/a%2fb/../admin/page', ['apache']],
    ['/pub/..;/admin/page', []],
    ['/../admin/page', []],
  ])('%s is /admin/page for %j', (path, servers) => {
    expect(ALL.filter((server) => readPath(server, path)?.path === '/admin/page')).toEqual(servers);
  });

  it.each([
    ['tomcat', '/admin;v=1/page'],
    ['tomcat', '/pub/..;/admin/page'],
    ['iis', '/%41DMIN%5Cpage'],
  ] as const)('%s reads %s as /admin/page', (server, path) => {
    expect(readPath(server, path)?.path).toBe('/admin/page');
  });
});
