// Estimates the sizes of rows, commands and log entries for a replica's limits and totals: close to the real size, the
// same on every replica, and cheap to compute. A character counts as one byte, although it takes up to three in a row
// and six in a log entry. So whatever a client can make long must count here, or no limit keeps it within Cloudflare's
// 2 MB a row and 32 MiB a message.
import type {
  Body,
  CarriedRequest,
  Command,
  Condition,
  EntryWrite,
  HandoverPage,
  PurgeSelector,
  RowAddress,
  Value,
} from './commands.ts';
import type { LogEntry, LogItem } from './log-entry.ts';

/** What a row, an item or an entry takes besides its texts and bodies. */
const OVERHEAD_BYTES = 64;

/** Bytes of the body, inline or in chunks. */
export function bodyBytes(body: Body): number {
  return body.type === 'inline' ? body.bytes.byteLength : body.bytes;
}

/** What a row counts for in the byte totals: address, meta and the whole body. O(1). */
export function rowBytes(address: RowAddress, value: Value): number {
  return (
    OVERHEAD_BYTES + address.key.length + address.variant.length + value.meta.length + bodyBytes(value.body)
  );
}

/** What the tags of a row take besides `rowBytes`. O(tags). */
export function tagsBytes(tags: readonly string[]): number {
  let bytes = 0;
  for (const tag of tags) bytes += tag.length;
  return bytes;
}

/** One etag of a stored row is part of the overhead. */
function conditionBytes(condition: Condition | null): number {
  if (condition?.type !== 'etag') return 0;
  return Math.max(0, tagsBytes(condition.etags) + condition.etags.length - OVERHEAD_BYTES);
}

/** What a command takes in a message. Chunks count only by their hashes. O(tags + etags). */
export function commandBytes(command: Command): number {
  switch (command.type) {
    case 'put':
    case 'fill': {
      const { key, value, tags } = command;
      const held = value.body.type === 'inline' ? value.body.bytes.byteLength : 64 * value.body.hashes.length;
      const own = command.type === 'put' ? conditionBytes(command.condition) : command.variant.length;
      return OVERHEAD_BYTES + key.length + value.meta.length + held + tagsBytes(tags) + own;
    }
    case 'increment': {
      const { key, meta, tags, condition } = command;
      return OVERHEAD_BYTES + key.length + meta.length + tagsBytes(tags) + conditionBytes(condition);
    }
    case 'delete':
    case 'touch':
      return OVERHEAD_BYTES + command.key.length + conditionBytes(command.condition);
    case 'atomic':
      return command.writes.reduce((bytes, write) => bytes + commandBytes(write), OVERHEAD_BYTES);
    case 'prepare':
      return command.writes.reduce((bytes, write) => bytes + preparedBytes(write), homeBytes(command));
    case 'commit': {
      const { writes, votes, parts, reqId } = command;
      const count = writes.length + 2 * parts.length + (votes.type === 'all-done' ? votes.results.length : 1);
      return (
        commandBytes({ type: 'atomic', writes }) + homeBytes(command) + reqId.length + VOTE_BYTES * count
      );
    }
    case 'settle':
      return homeBytes(command);
    case 'finish':
      return 2 * OVERHEAD_BYTES + tagsBytes(command.keys) + command.keys.length;
    case 'forget':
      return OVERHEAD_BYTES + tagsBytes(command.attempts) + command.attempts.length;
    case 'purge':
      return OVERHEAD_BYTES + selectorLength(command.selector);
    case 'expire':
    case 'evict':
    case 'discard':
      return OVERHEAD_BYTES + command.address.key.length + command.address.variant.length;
    case 'take':
      return pageBytes(command.page);
    case 'seal':
    case 'unseal':
    case 'open':
    case 'retire':
    case 'cede':
    case 'floor':
    case 'bound':
    case 'boundSettled':
    case 'readmit':
    case 'timedEtags':
    case 'viewStart':
      return OVERHEAD_BYTES;
  }
}

function pageBytes({ purged, pairs, gone, requests, committed = [], cursor }: HandoverPage): number {
  let bytes = OVERHEAD_BYTES + cursor.length + tagsBytes(purged) + tagsBytes(gone);
  for (const { key, value, tags } of pairs) {
    const held = value.body.type === 'inline' ? value.body.bytes.byteLength : 64 * value.body.hashes.length;
    bytes += 2 * OVERHEAD_BYTES + key.length + value.meta.length + held + tagsBytes(tags);
  }
  for (const { parts } of committed) bytes += OVERHEAD_BYTES * (1 + parts.length);
  for (const request of requests) bytes += requestBytes(request);
  return bytes;
}

/** O(1). */
export function requestBytes({ reqId, result }: CarriedRequest): number {
  return OVERHEAD_BYTES * (2 + (result.type === 'all-done' ? result.results.length : 0)) + reqId.length;
}

/** What the result of one write counts for in a commit. */
export const VOTE_BYTES = 40;

/** An intent is one row of JSON, where a character may take six bytes. So all but an inline body counts twice. */
export function preparedBytes(write: EntryWrite): number {
  const isInline = write.type === 'put' && write.value.body.type === 'inline';
  return 2 * commandBytes(write) - (isInline ? bodyBytes(write.value.body) : 0);
}

function homeBytes({ attempt, home }: Extract<Command, { home: object }>): number {
  return 2 * OVERHEAD_BYTES + attempt.length + home.key.length;
}

function selectorLength(selector: PurgeSelector): number {
  switch (selector.type) {
    case 'all':
      return 0;
    case 'url':
      return selector.key.length;
    case 'tag':
    case 'response-tag':
      return selector.tag.length;
    case 'prefix':
      return selector.prefix.length;
    case 'namespace':
      return selector.namespace.length;
  }
}

export function itemBytes(item: LogItem): number {
  return OVERHEAD_BYTES + item.reqId.length + commandBytes(item.command);
}

/**
 * What an entry counts for in the log's limits: its items, and the chunks that it keeps from being swept, so that the
 * limits also hold for the disk. O(items).
 */
export function entryBytes(entry: LogEntry): number {
  let bytes = OVERHEAD_BYTES;
  for (const item of entry.items) {
    bytes += itemBytes(item);
    const { command } = item;
    if ((command.type === 'put' || command.type === 'fill') && command.value.body.type === 'chunks') {
      bytes += command.value.body.bytes;
    } else if (command.type === 'take') {
      for (const { value } of command.page.pairs) if (value.body.type === 'chunks') bytes += value.body.bytes;
    }
    for (const write of command.type === 'prepare' ? command.writes : []) {
      if (write.type === 'put' && write.value.body.type === 'chunks') bytes += write.value.body.bytes;
    }
  }
  return bytes;
}

/**
 * Every chunk of a large body but the last has this size. So a range is found without reading what comes before it.
 */
export const CHUNK_BYTES = 1_048_576;
