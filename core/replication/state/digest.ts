// Two cheap hashes. `commandDigest` detects whether a request id came back with another command. `mixHash` adds to a
// rolling hash of what is applied, so that replicas can compare their states. Both guard against mistakes, not attacks:
// a client that forges a digest only gets the first result of its own request.
//
// They use two multiplicative 32-bit lanes over UTF-16 units or 32-bit words, like the cyrb53 family. SHA-256 is not
// available here: the core has no crypto, and a step cannot wait for it.

import type { Command, Condition, PurgeSelector, Value } from './commands.ts';
import { scopeOf } from './purge-scope.ts';

interface Lanes {
  a: number;
  b: number;
}

function absorb(lanes: Lanes, word: number): void {
  lanes.a = Math.imul(lanes.a ^ word, A);
  lanes.b = Math.imul(lanes.b ^ word, B);
  lanes.a ^= lanes.b >>> 15;
  lanes.b ^= lanes.a >>> 13;
}

const A = 0x9e3779b1;
const B = 0x5f356495;

// The loops below repeat `absorb` with both lanes in local variables, which is faster.

/** The length comes first, so that two texts in a row cannot be mistaken for two others. */
function absorbText(lanes: Lanes, text: string): void {
  absorb(lanes, text.length);
  let { a, b } = lanes;
  for (let i = 0; i < text.length; i++) {
    const word = text.charCodeAt(i);
    a = Math.imul(a ^ word, A);
    b = Math.imul(b ^ word, B);
    a ^= b >>> 15;
    b ^= a >>> 13;
  }
  lanes.a = a;
  lanes.b = b;
}

function absorbBytes(lanes: Lanes, bytes: Uint8Array): void {
  const { length } = bytes;
  absorb(lanes, length);
  let { a, b } = lanes;
  const alignedLength = length & ~3;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  for (let i = 0; i < alignedLength; i += 4) {
    const word = view.getInt32(i, true);
    a = Math.imul(a ^ word, A);
    b = Math.imul(b ^ word, B);
    a ^= b >>> 15;
    b ^= a >>> 13;
  }
  lanes.a = a;
  lanes.b = b;
  for (let i = alignedLength; i < length; i++) absorb(lanes, view.getUint8(i));
}

function finish(lanes: Lanes): string {
  absorb(lanes, 0x2545f491);
  absorb(lanes, 0x1b873593);
  const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, '0');
  return hex(lanes.a) + hex(lanes.b);
}

function absorbValue(lanes: Lanes, value: Value): void {
  absorbText(lanes, value.meta);
  if (value.body.type === 'inline') absorbBytes(lanes, value.body.bytes);
  else absorbText(lanes, value.body.hashes.join());
}

function conditionText(condition: Condition | null): string {
  if (condition === null) return '';
  if (condition.type === 'absentSince') return `absent ${condition.groupId} ${condition.op}`;
  return condition.type === 'etag' ? JSON.stringify(condition.etags) : condition.type;
}

function selectorText(selector: PurgeSelector): string {
  if (selector.type === 'all') return 'all';
  return selector.type === 'url' ? `url:${selector.key}` : scopeOf(selector);
}

/**
 * 16 hex digits. Equal commands have equal digests, whatever the order of their properties. O(bytes of the command).
 */
export function commandDigest(command: Command): string {
  const lanes: Lanes = { a: 0x1f83d9ab, b: 0x5be0cd19 };
  absorbText(lanes, command.type);
  switch (command.type) {
    case 'put':
      absorbText(lanes, command.key);
      absorbValue(lanes, command.value);
      absorbText(
        lanes,
        JSON.stringify([conditionText(command.condition), command.ttlMs, command.tags]) +
          (command.hold ? ' hold' : ''),
      );
      break;
    case 'delete':
      absorbText(lanes, command.key);
      absorbText(lanes, conditionText(command.condition));
      break;
    case 'increment':
      absorbText(lanes, command.key);
      absorbText(lanes, command.meta);
      absorbText(
        lanes,
        JSON.stringify([conditionText(command.condition), command.by, command.ttlMs, command.tags]),
      );
      break;
    case 'touch':
      absorbText(lanes, command.key);
      absorbText(lanes, `${conditionText(command.condition)} ${command.ttlMs}`);
      break;
    case 'atomic':
      for (const write of command.writes) absorbText(lanes, commandDigest(write));
      break;
    case 'prepare':
    case 'commit':
      absorbText(lanes, JSON.stringify([command.attempt, 'part' in command && command.part]));
      for (const write of command.writes) absorbText(lanes, commandDigest(write));
      break;
    case 'finish':
      absorbText(lanes, `${command.attempt}.${command.part}:${command.committedOp}`);
      break;
    case 'settle':
      absorbText(lanes, command.attempt);
      break;
    case 'forget':
      absorbText(lanes, command.attempts.join());
      break;
    case 'fill': {
      const { token } = command;
      absorbText(lanes, command.key);
      absorbText(lanes, command.variant);
      absorbValue(lanes, command.value);
      absorbText(lanes, JSON.stringify([token.groupId, token.view, token.op, token.t]));
      absorbText(lanes, JSON.stringify([command.ttlMs, command.tags]) + (command.purges ? ' purges' : ''));
      break;
    }
    case 'purge':
      absorbText(lanes, selectorText(command.selector) + (command.soft ? ' soft' : ''));
      break;
    case 'floor':
      absorbText(lanes, `${command.upTo.view}:${command.upTo.op}:${command.t}`);
      break;
    case 'expire':
    case 'evict':
    case 'discard':
      absorbText(lanes, command.address.key);
      absorbText(lanes, command.address.variant);
      absorbText(lanes, `${command.viewstamp.view}:${command.viewstamp.op}`);
      break;
    case 'bound':
      absorbText(lanes, `${command.boundMs}:${command.since}`);
      break;
    case 'boundSettled':
      absorbText(lanes, String(command.since));
      break;
    case 'readmit':
      absorbText(lanes, `${command.member}:${command.incarnation}`);
      break;
    case 'take':
      absorbText(lanes, `${command.source}:${command.after}:${command.page.cursor}`);
      break;
    case 'cede':
      absorbText(lanes, String(command.upTo));
      break;
    case 'seal':
    case 'unseal':
      absorbText(lanes, String(command.attempt));
      break;
    case 'open':
    case 'retire':
    case 'timedEtags':
    case 'viewStart':
      break;
    default:
      command satisfies never;
  }
  return finish(lanes);
}

/** The rolling hash after one more text, an unsigned 32-bit number. O(length). */
export function mixHash(hash: number, text: string): number {
  const lanes: Lanes = { a: hash | 0, b: 0x3c6ef372 };
  absorbText(lanes, text);
  return (lanes.a ^ lanes.b) >>> 0;
}
