// Parses, formats and matches IP addresses and CIDR ranges, for access rules and trusted proxies. An IPv4 address and
// its IPv4-mapped IPv6 form are the same address here: sockets may show either, and the other form must not evade a
// rule.

/** 128 bits in eight groups of 16, most significant first; IPv4 as ::ffff:a.b.c.d (RFC 4291 §2.5.5.2). */
export type IpAddress = readonly number[];

export interface Network {
  readonly address: IpAddress;
  /** Out of 128 bits; an IPv4 /24 is 120. */
  readonly prefixBits: number;
}

const V4_MAPPED = [0, 0, 0, 0, 0, 0xffff];

/** A connection to the unspecified address reaches this machine too. */
export const THIS_MACHINE = ['127.0.0.0/8', '0.0.0.0', '::1', '::'];
/** RFC 1918, RFC 3927, RFC 4193 and RFC 4291. */
export const PRIVATE_NETWORKS = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '169.254.0.0/16',
  'fc00::/7',
  'fe80::/10',
];

/**
 * Accepts dotted decimals without leading zeros, or IPv6 (RFC 4291 §2.2) without zone or brackets. Otherwise null.
 */
export function parseIp(text: string): IpAddress | null {
  if (!text.includes(':')) {
    const low = parseV4(text);
    return low && [...V4_MAPPED, ...low];
  }
  return parseV6(text);
}

/** The canonical text of an address, or '' if it is not one. IPv4, the most frequent form, is returned unchanged. */
export function canonicalIp(text: string): string {
  if (isV4(text)) return text;
  const address = parseIp(text);
  return address === null ? '' : formatIp(address);
}

/** "127.0.0.1:39742", "[::1]:39742", "::1" → the address alone. */
export function withoutPort(address: string): string {
  if (address.startsWith('[')) return address.slice(1, address.indexOf(']'));
  const colon = address.indexOf(':');
  const isPort = colon !== -1 && colon === address.lastIndexOf(':');
  return isPort ? address.slice(0, colon) : address;
}

/** Accepts "10.0.0.0/8", "fd00::/8" or a single address; otherwise null. Bits beyond the prefix are ignored. */
export function parseNetwork(text: string): Network | null {
  const [host = '', bits, ...more] = text.split('/');
  const address = parseIp(host);
  if (address === null || more.length > 0) return null;
  if (bits === undefined) return { address, prefixBits: 128 };
  if (!/^(0|[1-9]\d{0,2})$/.test(bits)) return null;
  const offset = host.includes(':') ? 0 : 96;
  const prefixBits = offset + Number(bits);
  return prefixBits > 128 ? null : { address, prefixBits };
}

/** O(1). */
export const isInNetwork = (address: IpAddress, network: Network): boolean =>
  compareWithNetwork(address, network) === 0;

/** Negative if the address is below the network, 0 if it is in it, and positive if it is above. */
function compareWithNetwork(address: IpAddress, network: Network): number {
  for (let i = 0; i < 8; i++) {
    const mask = maskOf(network.prefixBits, i);
    const order = ((address[i] ?? 0) & mask) - ((network.address[i] ?? 0) & mask);
    if (order !== 0) return order;
  }
  return 0;
}

/** The bits of the nth group that belong to the prefix. */
const maskOf = (prefixBits: number, group: number): number =>
  ~(0xffff >> Math.min(16, Math.max(0, prefixBits - 16 * group))) & 0xffff;

/** True if every address of `inner` is in `outer`. O(1). */
export function coversNetwork(outer: Network, inner: Network): boolean {
  return outer.prefixBits <= inner.prefixBits && isInNetwork(inner.address, outer);
}

const compiled = new WeakMap<readonly string[], readonly Network[]>();

/**
 * `networks` are addresses and CIDR ranges as configured, compiled once for each list. False if `ip` is not an
 * address. O(log networks).
 */
export function isInNetworks(ip: string, networks: readonly string[]): boolean {
  if (networks.length === 0) return false;
  const address = parseIp(ip);
  if (address === null) return false;
  let list = compiled.get(networks);
  if (list === undefined) {
    list = sortedAndDisjoint(networks.map(parseNetwork).filter((network) => network !== null));
    compiled.set(networks, list);
  }
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = compareWithNetwork(address, list[middle] as Network);
    if (order === 0) return true;
    if (order < 0) high = middle;
    else low = middle + 1;
  }
  return false;
}

/** Two networks overlap only if one covers the other, so only the outermost ones stay. O(n log n). */
function sortedAndDisjoint(networks: readonly Network[]): Network[] {
  const firstAddressOf = ({ address, prefixBits }: Network) =>
    address.map((group, i) => group & maskOf(prefixBits, i));
  const sorted = networks
    .map((network) => ({ ...network, address: firstAddressOf(network) }))
    .sort((a, b) => compareWithNetwork(a.address, { ...b, prefixBits: 128 }) || a.prefixBits - b.prefixBits);
  const outermost: Network[] = [];
  for (const network of sorted) {
    const last = outermost.at(-1);
    if (last === undefined || !coversNetwork(last, network)) outermost.push(network);
  }
  return outermost;
}

/** The canonical text of an address: IPv4 dotted (also if mapped), IPv6 by RFC 5952 §4. */
export function formatIp(address: IpAddress): string {
  if (V4_MAPPED.every((group, i) => address[i] === group)) {
    const [high = 0, low = 0] = address.slice(6);
    return `${high >> 8}.${high & 0xff}.${low >> 8}.${low & 0xff}`;
  }
  const { start, length } = longestZeroRun(address);
  const text = (groups: IpAddress): string => groups.map((group) => group.toString(16)).join(':');
  if (length < 2) return text(address);
  return `${text(address.slice(0, start))}::${text(address.slice(start + length))}`;
}

function longestZeroRun(address: IpAddress): { start: number; length: number } {
  let best = { start: 0, length: 0 };
  let start = 0;
  for (let i = 0; i < 8; i++) {
    if (address[i] !== 0) start = i + 1;
    else if (i + 1 - start > best.length) best = { start, length: i + 1 - start };
  }
  return best;
}

/** True for what `parseV4` accepts, but without parsing. O(n); allocates nothing. */
function isV4(text: string): boolean {
  if (text.length > 15) return false;
  let parts = 1;
  let value = -1;
  for (let i = 0; i < text.length; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit === DOT) {
      if (value < 0 || ++parts > 4) return false;
      value = -1;
    } else if (digit < 0 || digit > 9 || value === 0) return false;
    else {
      value = value < 0 ? digit : value * 10 + digit;
      if (value > 255) return false;
    }
  }
  return parts === 4 && value >= 0;
}

/** "." relative to "0". */
const DOT = 46 - 48;

function parseV4(text: string): number[] | null {
  if (!/^(?:(?:0|[1-9]\d{0,2})\.){3}(?:0|[1-9]\d{0,2})$/.test(text)) return null;
  const [a = 0, b = 0, c = 0, d = 0] = text.split('.').map(Number);
  if (Math.max(a, b, c, d) > 255) return null;
  return [a * 256 + b, c * 256 + d];
}

function parseV6(text: string): IpAddress | null {
  if (text.length > 45) return null;
  const halves = text.split('::');
  if (halves.length > 2) return null;
  const [head, tail] = halves.map((half, i) => parseGroups(half, i === halves.length - 1));
  if (!head || tail === null) return null;
  if (tail === undefined) return head.length === 8 ? head : null;
  // "::" stands for at least one group of zeros.
  const zeros = 8 - head.length - tail.length;
  return zeros < 1 ? null : [...head, ...new Array<number>(zeros).fill(0), ...tail];
}

/** The groups on one side of "::". Only the very last may be a dotted IPv4 address. */
function parseGroups(text: string, mayEndInV4: boolean): number[] | null {
  if (text === '') return [];
  const groups: number[] = [];
  const parts = text.split(':');
  for (const [i, part] of parts.entries()) {
    if (/^[0-9a-fA-F]{1,4}$/.test(part)) {
      groups.push(Number.parseInt(part, 16));
      continue;
    }
    const low = mayEndInV4 && i === parts.length - 1 ? parseV4(part) : null;
    if (low === null) return null;
    groups.push(...low);
  }
  return groups;
}
