// Two cheap hashes. `commandDigest` detects whether a request id came back with another command. `mixHash` adds to a
// rolling hash of what is applied, so that replicas can compare their states. Both guard against mistakes, not attacks:
// a client that forges a digest only gets the first result of its own request.
//
// They use two multiplicative 32-bit lanes over UTF-16 units or 32-bit words, like the cyrb53 family. SHA-256 is not
// available here: the core has no crypto, and a step cannot wait for it.
import type { Command, Condition, PurgeSelector, Value } from './commands.ts';

interface Lanes {
  a: number;
  b: number;
}

function eat(lanes: Lanes, word: number): void {
  lanes.a = Math.imul(lanes.a ^ word, A);
  lanes.b = Math.imul(lanes.b ^ word, B);
  lanes.a ^= lanes.b >>> 15;
  lanes.b ^= lanes.a >>> 13;
}

const A = 0x9e3779b1;
const B = 0x5f356495;

// The loops below repeat `eat` with both lanes in local variables, which is faster.

/** The length comes first, so that two texts in a row cannot be mistaken for two others. */
function eatText(lanes: Lanes, text: string): void {
  eat(lanes, text.length);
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

function eatBytes(lanes: Lanes, bytes: Uint8Array): void {
  const { length } = bytes;
  eat(lanes, length);
  let { a, b } = lanes;
  const whole = length & ~3;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  for (let i = 0; i < whole; i += 4) {
    const word = view.getInt32(i, true);
    a = Math.imul(a ^ word, A);
    b = Math.imul(b ^ word, B);
    a ^= b >>> 15;
    b ^= a >>> 13;
  }
  lanes.a = a;
  lanes.b = b;
  for (let i = whole; i < length; i++) eat(lanes, view.getUint8(i));
}

function finish(lanes: Lanes): string {
  eat(lanes, 0x2545f491);
  eat(lanes, 0x1b873593);
  const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, '0');
  return hex(lanes.a) + hex(lanes.b);
}

function eatValue(lanes: Lanes, value: Value): void {
  eatText(lanes, value.meta);
  if (value.body.type === 'inline') eatBytes(lanes, value.body.bytes);
  else eatText(lanes, value.body.hashes.join());
}

function conditionText(condition: Condition | null): string {
  if (condition === null) return '';
  if (condition.type === 'absentSince') return `absent ${condition.groupId} ${condition.op}`;
  return condition.type === 'etag' ? JSON.stringify(condition.etags) : condition.type;
}

function selectorText(selector: PurgeSelector): string {
  switch (selector.type) {
    case 'all':
      return 'all';
    case 'url':
      return `url:${selector.key}`;
    case 'tag':
      return `tag:${selector.tag}`;
    case 'response-tag':
      return `response-tag:${selector.tag}`;
    case 'prefix':
      return `prefix:${selector.prefix}`;
    case 'namespace':
      return `namespace:${selector.namespace}`;
  }
}

/**
 * 16 hex digits. Equal commands have equal digests, whatever the order of their properties. O(bytes of the command).
 */
export function commandDigest(command: Command): string {
  const lanes: Lanes = { a: 0x1f83d9ab, b: 0x5be0cd19 };
  eatText(lanes, command.type);
  switch (command.type) {
    case 'put':
      eatText(lanes, command.key);
      eatValue(lanes, command.value);
      eatText(
        lanes,
        JSON.stringify([conditionText(command.condition), command.ttlMs, command.tags]) +
          (command.hold ? ' hold' : ''),
      );
      break;
    case 'delete':
      eatText(lanes, command.key);
      eatText(lanes, conditionText(command.condition));
      break;
    case 'increment':
      eatText(lanes, command.key);
      eatText(lanes, command.meta);
      eatText(
        lanes,
        JSON.stringify([conditionText(command.condition), command.by, command.ttlMs, command.tags]),
      );
      break;
    case 'touch':
      eatText(lanes, command.key);
      eatText(lanes, `${conditionText(command.condition)} ${command.ttlMs}`);
      break;
    case 'atomic':
      for (const write of command.writes) eatText(lanes, commandDigest(write));
      break;
    case 'prepare':
    case 'commit':
      eatText(lanes, JSON.stringify([command.attempt, 'part' in command && command.part]));
      for (const write of command.writes) eatText(lanes, commandDigest(write));
      break;
    case 'finish':
      eatText(lanes, `${command.attempt}.${command.part}:${command.committedOp}`);
      break;
    case 'settle':
      eatText(lanes, command.attempt);
      break;
    case 'forget':
      eatText(lanes, command.attempts.join());
      break;
    case 'fill': {
      const { token } = command;
      eatText(lanes, command.key);
      eatText(lanes, command.variant);
      eatValue(lanes, command.value);
      eatText(lanes, JSON.stringify([token.groupId, token.view, token.op, token.t]));
      eatText(lanes, JSON.stringify([command.ttlMs, command.tags]) + (command.purges ? ' purges' : ''));
      break;
    }
    case 'purge':
      eatText(lanes, selectorText(command.selector) + (command.soft ? ' soft' : ''));
      break;
    case 'floor':
      eatText(lanes, `${command.upTo.view}:${command.upTo.op}:${command.t}`);
      break;
    case 'expire':
    case 'evict':
    case 'discard':
      eatText(lanes, command.address.key);
      eatText(lanes, command.address.variant);
      eatText(lanes, `${command.viewstamp.view}:${command.viewstamp.op}`);
      break;
    case 'bound':
      eatText(lanes, `${command.boundMs}:${command.since}`);
      break;
    case 'boundSettled':
      eatText(lanes, String(command.since));
      break;
    case 'readmit':
      eatText(lanes, `${command.member}:${command.incarnation}`);
      break;
    case 'take':
      eatText(lanes, `${command.source}:${command.after}:${command.page.cursor}`);
      break;
    case 'cede':
      eatText(lanes, String(command.upTo));
      break;
    case 'seal':
    case 'unseal':
      eatText(lanes, String(command.attempt));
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
  eatText(lanes, text);
  return (lanes.a ^ lanes.b) >>> 0;
}
