// Error messages for invalid URLs that a user entered.
import { URL_BYTES_MAX } from '../request-limits.ts';
import type { BadTargetReason } from './target.ts';

const MESSAGES: Readonly<Record<BadTargetReason | 'too-long', string>> = {
  'not-absolute-http': 'must be absolute and start with http:// or https://',
  userinfo: 'must not have a user name or password',
  'bad-host': 'must have a host of letters, digits, "-", "_" and ".", or an IP address',
  'bad-port': 'must have a port of at most 65535',
  'dot-segment': 'must not have ".." next to an escaped "/" or "\\"',
  'forbidden-character': 'must not have a "\\" in its path, a space or a control character',
  fragment: 'must not have a fragment ("#…"): browsers do not send it',
  'too-long': `must have at most ${URL_BYTES_MAX} bytes`,
};

/** Returns text that completes a sentence beginning with "the URL". */
export const targetProblem = (reason: BadTargetReason | 'too-long'): string => MESSAGES[reason];
