// IP addresses and networks: the parser is strict, and all spellings of an address are equal.
import { BlockList, isIP } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  canonicalIp,
  formatIp,
  isInNetwork,
  isInNetworks,
  parseIp,
  parseNetwork,
  withoutPort,
} from '../../../../core/http/ip.ts';

const SEEDED = { seed: 5952, numRuns: 250 };

describe('parseIp', () => {
  it('accepts exactly the texts that the platform accepts as an address', () => {
    const soup = fc
      .array(fc.constantFrom('0', '1', '255', '256', 'f', 'ffff', 'g', ':', '::', '.', '1.2.3.4', '01'), {
        maxLength: 14,
      })
      .map((parts) => parts.join(''));
    fc.assert(
      fc.property(fc.oneof(soup, fc.ipV4(), fc.ipV6(), fc.string()), (text) => {
        const isAddress = isIP(text) !== 0 && !text.includes('%');
        expect(parseIp(text) !== null).toBe(isAddress);
      }),
      SEEDED,
    );
  });

  it('accepts "::" once, and only for at least one group', () => {
    for (const text of ['1:2:3:4::5:6:7:8', '1:2:3:4:5:6:7:8::', '::1::', ':::', '1:2:3:4:5:6:1.2.3.4::']) {
      expect(parseIp(text)).toBeNull();
    }
    expect(parseIp('1:2:3::5:6:7:8')).toEqual([1, 2, 3, 0, 5, 6, 7, 8]);
  });

  it('reads an IPv4 address and its IPv4-mapped IPv6 form as equal', () => {
    expect(parseIp('::ffff:10.1.2.3')).toEqual(parseIp('10.1.2.3'));
    expect(parseIp('::ffff:a01:203')).toEqual(parseIp('10.1.2.3'));
  });
});

describe('canonicalIp', () => {
  it('gives the same text as parsing and formatting, on its fast path too', () => {
    const nearly = fc
      .array(fc.constantFrom('0', '1', '9', '10', '99', '255', '256', '01', '.', '..', ':', 'a', ' '), {
        maxLength: 9,
      })
      .map((parts) => parts.join(''));
    const dotted = fc.array(fc.nat(300), { minLength: 3, maxLength: 5 }).map((parts) => parts.join('.'));
    fc.assert(
      fc.property(fc.oneof(nearly, dotted, fc.ipV4(), fc.ipV6(), fc.string()), (text) => {
        const address = parseIp(text);
        expect(canonicalIp(text)).toBe(address === null ? '' : formatIp(address));
      }),
      { ...SEEDED, numRuns: 2_000 },
    );
  });
});

describe('formatIp (RFC 5952)', () => {
  it('writes each address in one way, the same as a URL parser', () => {
    fc.assert(
      fc.property(fc.ipV6(), (text) => {
        const address = parseIp(text);
        if (address === null) return;
        const formatted = formatIp(address);
        expect(parseIp(formatted)).toEqual(address);
        if (!formatted.includes('.')) expect(`[${formatted}]`).toBe(new URL(`http://[${text}]/`).hostname);
      }),
      SEEDED,
    );
  });

  it.each([
    ['2001:db8:0:0:1:0:0:1', '2001:db8::1:0:0:1'],
    ['2001:db8:0:1:1:1:1:1', '2001:db8:0:1:1:1:1:1'],
    ['0:0:0:0:0:0:0:0', '::'],
    ['1:0:0:0:0:0:0:0', '1::'],
    ['::FFFF:1.2.3.4', '1.2.3.4'],
  ])('writes %s as %s', (text, formatted) => {
    expect(formatIp(parseIp(text) ?? [])).toBe(formatted);
  });
});

describe('networks of addresses', () => {
  it.each([
    ['10.0.0.0/8', '10.255.0.1', true],
    ['10.0.0.0/8', '11.0.0.1', false],
    ['10.0.0.0/8', '::ffff:10.0.0.1', true],
    ['192.168.1.128/25', '192.168.1.127', false],
    ['192.168.1.128/25', '192.168.1.128', true],
    ['0.0.0.0/0', '255.255.255.255', true],
    ['0.0.0.0/0', '2001:db8::1', false],
    ['::/0', '1.2.3.4', true],
    ['fd00::/8', 'fdff::1', true],
    ['fd00::/8', 'fe00::1', false],
    ['2001:db8::/33', '2001:db8:7fff::', true],
    ['2001:db8::/33', '2001:db8:8000::', false],
    ['127.0.0.1', '127.0.0.1', true],
    ['127.0.0.1', '127.0.0.2', false],
  ])('whether %s contains %s: %s', (networkText, addressText, expected) => {
    const network = parseNetwork(networkText);
    const address = parseIp(addressText);
    expect(network && address && isInNetwork(address, network)).toBe(expected);
  });

  it.each([
    '10.0.0.0/33',
    '10.0.0.0/',
    '10.0.0.0/08',
    '10.0.0.0/8/8',
    '::/129',
    'x/8',
    '/8',
    '10/8',
    '10.0.0.0/-1',
  ])('parseNetwork refuses %s', (text) => {
    expect(parseNetwork(text)).toBeNull();
  });

  it.each([
    ['ipv4', (n: number) => `10.0.${n >> 4}.${(n & 15) << 4}`, 18, 32],
    ['ipv6', (n: number) => `2001:db8:${(n >> 4).toString(16)}:${((n & 15) << 12).toString(16)}::`, 42, 54],
  ] as const)(
    'a list of nested and unordered %s networks contains what the platform says',
    (family, textOf, min, max) => {
      const address = fc.nat(255).map(textOf);
      const networks = fc.array(fc.tuple(address, fc.integer({ min, max })), { maxLength: 12 });
      fc.assert(
        fc.property(networks, fc.array(address), (list, addresses) => {
          const expected = new BlockList();
          for (const [first, bits] of list) expected.addSubnet(first, bits, family);
          const texts = list.map((network) => network.join('/'));
          for (const one of addresses) expect(isInNetworks(one, texts)).toBe(expected.check(one, family));
        }),
        SEEDED,
      );
    },
  );

  it('an empty list of networks contains nothing, and no network contains an invalid address', () => {
    expect(isInNetworks('10.0.0.1', [])).toBe(false);
    expect(isInNetworks('', ['::/0'])).toBe(false);
    expect(isInNetworks('unknown', ['::/0'])).toBe(false);
    expect(isInNetworks('10.0.0.1', ['fd00::/8', '10.0.0.0/8'])).toBe(true);
  });
});

describe('withoutPort', () => {
  it.each([
    ['127.0.0.1:39742', '127.0.0.1'],
    ['[2001:db8::1]:39742', '2001:db8::1'],
    ['2001:db8::1', '2001:db8::1'],
    ['198.51.100.7', '198.51.100.7'],
  ])('turns %s into %s', (text, address) => {
    expect(withoutPort(text)).toBe(address);
  });
});
