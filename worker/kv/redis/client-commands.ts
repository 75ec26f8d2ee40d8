// What clients ask about the server and their own connection.
import { OK, RedisError, type Reply } from '../../../core/redis/commands/reply.ts';

export const VERSION = '7.4.0';

/** CLIENT: what changes nothing here is confirmed, and nothing that clients would rely on. */
export function answerClient([what = '', ...args]: readonly string[]): Reply {
  switch (what.toUpperCase()) {
    case 'SETINFO':
    case 'SETNAME':
    case 'NO-EVICT':
    case 'NO-TOUCH':
    case 'MAINT_NOTIFICATIONS':
      return OK;
    case 'GETNAME':
      return null;
    case 'ID':
      return 1;
    case 'TRACKING':
      if (args[0]?.toUpperCase() === 'OFF') return OK;
  }
  throw new RedisError(`ERR unknown subcommand '${what.replace(/[^\x20-\x7e]/g, '?').slice(0, 128)}'`);
}

export const answerInfo = (): Reply =>
  `# Server\r\nredis_version:${VERSION}\r\nredis_mode:standalone\r\n# Persistence\r\nloading:0\r\n`;

export function answerSelect([index]: readonly string[]): Reply {
  if (index === '0') return OK;
  throw new RedisError(
    'ERR DB index is out of range: each namespace is one database, named by the user name',
  );
}
