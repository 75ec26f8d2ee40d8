// The most expensive Redis requests within the limits of docs/reference/key-value.md.

export type Command = readonly string[];

export interface Workload {
  readonly name: string;
  /** How the commands are sent. */
  readonly via: 'RESP' | 'MULTI' | 'REST pipeline';
  /** Run on an empty database before each round, and not measured. */
  readonly setup?: () => Command[];
  readonly commands: () => Command[];
  /** The commands may exceed the work budget. Any other error ends the lab. */
  readonly mayBeRefused?: true;
}

const MIB = 1_048_576;
const MEMBERS = 10_000;

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const member = (i: number) => `member-${(i * 7_919) % MEMBERS}`;
const addSet = (key: string) => ['SADD', key, ...times(MEMBERS, member)];
const addSortedSet = (key: string) => [
  'ZADD',
  key,
  ...times(MEMBERS, (i) => [`${(i * 31) % 997}`, member(i)]).flat(),
];
const sortedSet = () => [addSortedSet('zset')];
const setKeys = (key: (i: number) => string) => ['MSET', ...times(10_000, (i) => [key(i), 'value']).flat()];
const script = (name: string, text: string, setup?: Workload['setup']): Workload => ({
  name: `Lua: ${name}`,
  via: 'RESP',
  ...(setup && { setup }),
  commands: () => [['EVAL', text, '1', 'zset']],
  mayBeRefused: true,
});
const FEEDS = times(500, (i) => `feed-${i}`);
const POST = `for _, feed in ipairs(KEYS) do
  redis.call('ZADD', feed, 5000, 'post') redis.call('ZREMRANGEBYRANK', feed, 0, -1001) end`;
const SUM = 'local sum = 0 for i = 1, 200000 do sum = sum + i end return sum';

export const WORKLOADS: readonly Workload[] = [
  {
    name: '10,000 HSET on one hash',
    via: 'MULTI',
    commands: () => times(10_000, (i) => ['HSET', 'hash', member(i), 'value']),
  },
  {
    name: '1,000 ZINCRBY on 10,000 members',
    via: 'MULTI',
    setup: sortedSet,
    commands: () => times(1_000, (i) => ['ZINCRBY', 'zset', '1', member(i)]),
  },
  {
    name: '1,000 ZREVRANK on 10,000 members',
    via: 'MULTI',
    setup: sortedSet,
    commands: () => times(1_000, (i) => ['ZREVRANK', 'zset', member(i)]),
  },
  {
    name: '1,000 ZINCRBY and ZREVRANK in turn',
    via: 'MULTI',
    setup: sortedSet,
    commands: () =>
      times(1_000, (i) => [
        ['ZINCRBY', 'zset', '9', member(i)],
        ['ZREVRANK', 'zset', member(i)],
      ]).flat(),
    mayBeRefused: true,
  },
  {
    name: 'SUNION of one set, 9,999 times',
    via: 'RESP',
    setup: () => [addSet('set')],
    commands: () => [['SUNION', ...times(9_999, () => 'set')]],
    mayBeRefused: true,
  },
  {
    name: 'ZUNIONSTORE of 100 sorted sets',
    via: 'RESP',
    setup: () => times(100, (i) => addSortedSet(`zset-${i}`)),
    commands: () => [['ZUNIONSTORE', 'union', '100', ...times(100, (i) => `zset-${i}`)]],
    mayBeRefused: true,
  },
  {
    name: 'KEYS with a pattern of 4 MB',
    via: 'RESP',
    setup: () => [setKeys((i) => `key-${i}`)],
    commands: () => [['KEYS', `*[${'ab'.repeat(2_000_000)}]x`]],
    mayBeRefused: true,
  },
  {
    name: 'KEYS that backtracks in 10,000 long keys',
    via: 'RESP',
    setup: () => [setKeys((i) => `${i}`.padEnd(500, 'a'))],
    commands: () => [['KEYS', `*${'a?'.repeat(120)}b*`]],
    mayBeRefused: true,
  },
  {
    name: 'HSCAN with a pattern of 2 KB on a field of 100 KB',
    via: 'RESP',
    setup: () => [['HSET', 'hash', 'a'.repeat(100_000), 'value']],
    commands: () => [['HSCAN', 'hash', '0', 'MATCH', `*${'a?'.repeat(1_000)}b*`]],
    mayBeRefused: true,
  },
  {
    name: '100 scripts',
    via: 'RESP',
    commands: () => times(100, (i) => ['EVAL', SUM, '1', `key-${i}`]),
  },
  {
    name: '100 scripts',
    via: 'REST pipeline',
    commands: () => times(100, () => ['EVAL', SUM, '0']),
  },
  {
    name: '1,000 ZRANGE on 10,000 members',
    via: 'REST pipeline',
    setup: sortedSet,
    commands: () => times(1_000, () => ['ZRANGE', 'zset', '0', '9']),
  },
  {
    name: '50 ZRANGE of all 10,000 members',
    via: 'REST pipeline',
    setup: sortedSet,
    commands: () => times(50, () => ['ZRANGE', 'zset', '0', '-1', 'WITHSCORES']),
  },
  { name: '100,000 PING', via: 'RESP', commands: () => times(100_000, () => ['PING']) },
  { name: 'MSET of 10,000 keys', via: 'RESP', commands: () => [setKeys((i) => `key-${i}`)] },
  {
    name: 'MGET and DEL of 10,000 keys',
    via: 'RESP',
    setup: () => [setKeys((i) => `key-${i}`)],
    commands: () => ['MGET', 'DEL'].map((name) => [name, ...times(10_000, (i) => `key-${i}`)]),
  },
  {
    name: 'SET, APPEND and GET of 25 MiB, binary',
    via: 'RESP',
    commands: () => [
      ['SET', 'large', '\xff'.repeat(25 * MIB - 1)],
      ['APPEND', 'large', 'x'],
      ['GET', 'large'],
    ],
  },
  {
    name: 'SET of 9 MiB',
    via: 'REST pipeline',
    commands: () => [['SET', 'large', 'é'.repeat(4.5 * MIB)]],
  },
  {
    name: 'HSET and HGETALL on a hash of 24 MB',
    via: 'RESP',
    setup: () => [['HSET', 'hash', ...times(MEMBERS, (i) => [member(i), 'x'.repeat(2_400)]).flat()]],
    commands: () => [
      ['HSET', 'hash', 'field', 'value'],
      ['HGETALL', 'hash'],
    ],
  },
  script('endless arithmetic', 'local sum = 0 while true do sum = sum + 1 end'),
  script('endless calls', 'local function f(a) return a end while true do pcall(f, 1) end'),
  script('endless errors', "while true do pcall(error, 'x') end"),
  script('endless patterns', "local s = ('a'):rep(5000) while true do s:find('.-.-b') end"),
  script(
    'endless JSON',
    "local s = '[' .. ('1.5,'):rep(999) .. '1]' while true do cjson.encode(cjson.decode(s)) end",
  ),
  script(
    'endless JSON objects',
    "local t = { id = 12345, name = 'Alice', tags = { 'a', 'b' }, score = 12.5 } while true do cjson.encode(t) end",
  ),
  script('endless string.format', "for i = 1, 1e9 do string.format('%g %08x', i / 7, i) end"),
  script(
    'endless commands',
    "while true do redis.call('ZINCRBY', KEYS[1], 1, 'x') redis.call('ZRANK', KEYS[1], 'x') end",
    sortedSet,
  ),
  script('endless ranges', "while true do redis.call('ZRANGE', KEYS[1], 0, 0) end", sortedSet),
  script(
    'endless nested errors',
    'local function f(n) f(n > 0 and n - 1) end while true do pcall(f, 300) end',
  ),
  script(
    'a sort that sends commands',
    `local function rank(member) return redis.call('ZRANK', KEYS[1], member) end
    table.sort(redis.call('ZREVRANGE', KEYS[1], 0, -1), function(a, b) return rank(a) < rank(b) end)`,
    sortedSet,
  ),
  {
    name: 'Lua: a post to 500 feeds of 1,000 entries',
    via: 'RESP',
    setup: () => FEEDS.map((feed) => ['ZADD', feed, ...times(1_000, (i) => [`${i}`, `${i}`]).flat()]),
    commands: () => [['EVAL', POST, `${FEEDS.length}`, ...FEEDS]],
  },
  {
    name: '10 endless scripts',
    via: 'MULTI',
    commands: () => times(10, () => ['EVAL', 'while true do end', '0']),
    mayBeRefused: true,
  },
];

export const titleOf = ({ name, via }: Workload): string => (via === 'RESP' ? name : `${via}: ${name}`);
