// The system calls on TCP sockets that Node lacks, made through `node:ffi`. They need Linux, and do nothing elsewhere.
// The numbers and layouts are those of x64 and arm64, the only architectures that workerd runs on.
import { read, write } from 'node:fs';
import { promisify } from 'node:util';
import { canonicalIp } from '../../core/http/ip.ts';
import { numberIn } from './process-table.ts';

const CALLS = {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  connect: { arguments: ['i32', 'buffer', 'u32'], return: 'i32' },
  getsockname: { arguments: ['i32', 'buffer', 'buffer'], return: 'i32' },
  getsockopt: { arguments: ['i32', 'i32', 'i32', 'buffer', 'buffer'], return: 'i32' },
  setsockopt: { arguments: ['i32', 'i32', 'i32', 'buffer', 'u32'], return: 'i32' },
  shutdown: { arguments: ['i32', 'i32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
} as const;

/** Level and name, from socket(7) and tcp(7). */
const OPTIONS = {
  SO_KEEPALIVE: [1, 9],
  SO_LINGER: [1, 13],
  SO_SNDTIMEO: [1, 21],
  SO_ATTACH_REUSEPORT_CBPF: [1, 51],
  TCP_MAXSEG: [6, 2],
  TCP_KEEPIDLE: [6, 4],
  TCP_KEEPINTVL: [6, 5],
  TCP_KEEPCNT: [6, 6],
  TCP_DEFER_ACCEPT: [6, 9],
  TCP_INFO: [6, 11],
} as const;
const [AF_INET, AF_INET6, AF_NETLINK] = [2, 10, 16];
const [SOCK_STREAM, SOCK_DGRAM, SOCK_CLOEXEC, NETLINK_SOCK_DIAG] = [1, 2, 0x80000, 4];

function load() {
  const { emitWarning } = process;
  // Node warns that the module is experimental, which an operator can do nothing about.
  process.emitWarning = () => {};
  try {
    const ffi = process.getBuiltinModule('node:ffi') as typeof import('node:ffi');
    return { ...ffi.dlopen('libc.so.6', CALLS).functions, addressOf: ffi.getRawPointer };
  } catch {
    return null;
  } finally {
    process.emitWarning = emitWarning;
  }
}

const libc = process.platform === 'linux' ? load() : null;

export const canCallOnSockets = libc !== null;

const ints = (...values: number[]): Buffer => Buffer.from(Int32Array.from(values).buffer);

function set(fd: number, option: keyof typeof OPTIONS, value: Buffer): boolean {
  const [level, name] = OPTIONS[option];
  return libc?.setsockopt(fd, level, name, value, value.length) === 0;
}

/** Returns the integer at `offset` of the option's value, or 0. */
function get(fd: number, option: keyof typeof OPTIONS, offset = 0): number {
  const [[level, name], value] = [OPTIONS[option], Buffer.alloc(offset + 4)];
  libc?.getsockopt(fd, level, name, value, ints(value.length));
  return value.readUInt32LE(offset);
}

/** Ends listening for all who hold the socket. */
export const stopListening = (fd: number): boolean => libc?.shutdown(fd, 0) === 0;

/** How many connections wait to be accepted. For a listening socket, Linux reports that as `tcpi_unacked`. */
export const queueLengthOf = (fd: number): number => get(fd, 'TCP_INFO', 24);

/**
 * Has the kernel keep a new connection until its first bytes arrive, for up to an hour, and end one whose client has
 * been unreachable for 45 s. Connections inherit the second from the listening socket.
 */
export function setListenerOptions(fd: number): void {
  // Silent connections wait in the SYN queue. Without SYN cookies, a full one would drop all new connections.
  if (numberIn('/proc/sys/net/ipv4/tcp_syncookies') !== 0) set(fd, 'TCP_DEFER_ACCEPT', ints(3_600));
  set(fd, 'TCP_KEEPIDLE', ints(15));
  set(fd, 'TCP_KEEPINTVL', ints(5));
  set(fd, 'TCP_KEEPCNT', ints(6));
  set(fd, 'SO_KEEPALIVE', ints(1));
}

/** Opcodes of classic BPF, and the address at which a load reads a random number. */
const BPF = { load: 0x20, modulo: 0x94, skipUnlessEqual: 0x0100_0015, return: 0x06, random: -4_096 + 56 };

/** Sends each new connection to one of the SO_REUSEPORT sockets with these numbers. With none, it goes to any. */
export function selectNumbers(fd: number, numbers: readonly number[]): boolean {
  const choices = numbers.flatMap((number, i) => [BPF.skipUnlessEqual, i, BPF.return, number]);
  const code = ints(BPF.load, BPF.random, BPF.modulo, numbers.length || 1, ...choices, BPF.return, -1);
  // The code follows its descriptor in one buffer, which the call keeps from being collected.
  const program = Buffer.alloc(16 + code.length);
  program.writeUInt16LE(code.length / 8);
  program.writeBigUInt64LE((libc?.addressOf(program) ?? 0n) + 16n, 8);
  code.copy(program, 16);
  return set(fd, 'SO_ATTACH_REUSEPORT_CBPF', program.subarray(0, 16));
}

/** Segment sizes above those of any network but loopback, and far enough apart for TCP's options. */
const MARKS = { first: 10_000, step: 64 };
const CONNECT_TIMEOUT_US = 10_000;

/**
 * Returns the numbers of the listening sockets of one address, by descriptor, except for those whose queue is full.
 * `selectNumbers` must follow.
 *
 * The kernel does not tell a socket's number, which changes when another socket closes. So each socket announces a
 * segment size of its own for a moment, and a connection to each number shows whose it is.
 */
export function findNumbers(fds: readonly number[]): Map<number, number> {
  const [fd = -1] = fds;
  const numbers = new Map<number, number>();
  for (const [i, one] of fds.entries()) set(one, 'TCP_MAXSEG', ints(MARKS.first + i * MARKS.step));
  // A number that no socket has leads to any of them, so the search ends with the last socket.
  for (let number = 0, sockets = fds.length; number < sockets && selectNumbers(fd, [number]); number++) {
    const size = segmentSizeAt(fd);
    const found = fds[Math.round((size - MARKS.first) / MARKS.step)];
    if (found !== undefined) numbers.set(found, number);
    // In a restart, another supervisor has sockets there too.
    else if (size > 0 && sockets < 3 * fds.length) sockets++;
  }
  for (const one of fds) set(one, 'TCP_MAXSEG', ints(0));
  return numbers;
}

/** Connects to the address of a listening socket, and resets the connection. 0 if it does not open. */
function segmentSizeAt(listener: number): number {
  const [address, length] = [Buffer.alloc(28), ints(28)];
  if (libc?.getsockname(listener, address, length) !== 0) return 0;
  const fd = libc.socket(address.readUInt16LE(), SOCK_STREAM, 0);
  set(fd, 'SO_SNDTIMEO', ints(0, 0, CONNECT_TIMEOUT_US, 0));
  set(fd, 'SO_LINGER', ints(1, 0));
  const size = libc.connect(fd, address, length.readUInt32LE()) === 0 ? get(fd, 'TCP_MAXSEG') : 0;
  libc.close(fd);
  return size;
}

const STATES = { open: 1 << 1, 'closed-by-peer': 1 << 8 };
const [SOCK_DIAG_BY_FAMILY, NLMSG_DONE, DUMP_REQUEST, IPPROTO_TCP] = [20, 3, 0x301, 6];
const REPLY_BYTES_MAX = 32_768;

/**
 * Calls `visit` for each accepted connection to a local port, with a function that returns its peer as "IP:PORT".
 * Returns false if the system does not tell. It asks sock_diag(7), because /proc/net/tcp lists every socket of the
 * machine, and takes up to a second to read during a surge.
 */
export async function forEachConnection(
  port: number,
  states: readonly (keyof typeof STATES)[],
  visit: (peer: () => string) => void,
): Promise<boolean> {
  const fd = libc?.socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG) ?? -1;
  if (fd < 0) return false;
  const mask = states.reduce((all, state) => all | STATES[state], 0);
  const reply = Buffer.alloc(REPLY_BYTES_MAX);
  // The kernel searches during these writes and reads, which Node makes in another thread.
  const dump = async (family: number): Promise<boolean> => {
    const head = ints(
      72,
      SOCK_DIAG_BY_FAMILY | (DUMP_REQUEST << 16),
      0,
      0,
      family | (IPPROTO_TCP << 8),
      mask,
    );
    const request = Buffer.concat([head], 72);
    request.writeUInt16BE(port, head.length);
    await promisify(write)(fd, request);
    for (;;) {
      const { bytesRead } = await promisify(read)(fd, reply, 0, reply.length, null);
      for (let at = 0; at < bytesRead; at += reply.readUInt32LE(at)) {
        const type = reply.readUInt16LE(at + 4);
        if (type !== SOCK_DIAG_BY_FAMILY) return type === NLMSG_DONE;
        // A connection gets its inode when it is accepted.
        if (reply.readUInt32LE(at + 84) !== 0) visit(() => peerIn(reply.subarray(at), family));
      }
    }
  };
  const isTold = await dump(AF_INET).catch(() => false);
  // A kernel without IPv6 has no such connections.
  await dump(AF_INET6).catch(() => {});
  libc?.close(fd);
  return isTold;
}

function peerIn(message: Buffer, family: number): string {
  const bytes = message.subarray(40, family === AF_INET ? 44 : 56);
  const ip = family === AF_INET ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  return `${canonicalIp(ip)}:${message.readUInt16BE(22)}`;
}
