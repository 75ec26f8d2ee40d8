// Types for the entries of a shard's replicated log. An entry has an op (its log index), the view (term) in which it
// was created, a timestamp, and a batch of commands as its items.
import type { Command } from './commands.ts';
import type { Viewstamp } from './viewstamp.ts';

export interface LogItem {
  /** '' if the item is not deduplicated, as for commands of the primary itself, of transactions and of handovers. */
  readonly reqId: string;
  /** `commandDigest` of the command. The primary that logs it computes it once. */
  readonly digest: string;
  readonly command: Command;
}

/** One group commit: all commands that were queued together share one op and one logged time. */
export interface LogEntry {
  readonly op: number;
  readonly view: number;
  /** Logged time, epoch ms: max(last t + 1, the group's time). */
  readonly t: number;
  readonly items: readonly LogItem[];
}

/** The position of a command in the log: its entry, and its index among the entry's items. */
export interface ApplyPoint {
  readonly stamp: Viewstamp;
  readonly item: number;
  readonly t: number;
}

export interface LoggedReadmission {
  readonly op: number;
  readonly replica: number;
  readonly incarnation: number;
}
