// What INFO and CONFIG GET tell: the fields by which clients decide how to use a server.
import { compilePattern } from './commands/pattern.ts';
import { RedisError, type Reply, wrongArguments } from './commands/reply.ts';
import { DATABASES, type MaxmemoryPolicy } from './databases.ts';

export const REDIS_VERSION = '7.4.0';

export function infoOf(asked: readonly string[], policy: MaxmemoryPolicy): string {
  const sections = {
    Server: [`redis_version:${REDIS_VERSION}`, 'redis_mode:standalone'],
    Memory: [`maxmemory_policy:${policy}`],
    Persistence: ['loading:0'],
    Replication: ['role:master'],
    Cluster: ['cluster_enabled:0'],
  };
  const names = asked.map((name) => name.toLowerCase());
  const isAll = names.length === 0 || ['all', 'default', 'everything'].some((name) => names.includes(name));
  return Object.entries(sections)
    .filter(([name]) => isAll || names.includes(name.toLowerCase()))
    .map(([name, lines]) => [`# ${name}`, ...lines, ''].join('\r\n'))
    .join('\r\n');
}

export function configOf([what, ...patterns]: readonly string[], policy: MaxmemoryPolicy): Reply {
  if (what === undefined) throw wrongArguments('config');
  if (what.toUpperCase() !== 'GET') throw unknownSubcommand(what);
  if (patterns.length === 0) throw wrongArguments('config|get');
  const matchers = patterns.map((pattern) => compilePattern(pattern.toLowerCase()));
  const settings = { databases: String(DATABASES), 'maxmemory-policy': policy };
  return {
    pairs: Object.entries(settings)
      .filter(([name]) => matchers.some((matches) => matches(name)))
      .flat(),
  };
}

export const unknownSubcommand = (what: string): RedisError =>
  new RedisError(`ERR unknown subcommand '${what.replace(/[^\x20-\x7e]/g, '?').slice(0, 128)}'`);
