// Explains why a check failed. A test connection to the backend can tell more than the runtime's error.
import { connect } from 'cloudflare:sockets';
import { findCause } from '../../core/origins/failure-cause.ts';
import { sleep } from '../../runtime/waiting.ts';

export type CauseOfError = (said: string, backendUrl: string, limitMs: number) => Promise<string>;

/**
 * Not for Cloudflare, whose sockets tell nothing. May take up to half the check's time limit in addition. Never
 * rejects.
 */
export const lookForCause: CauseOfError = async (said, backendUrl, limitMs) => {
  const origin = /^https?:\/\/[^/]+/.exec(backendUrl)?.[0] ?? '';
  const fetchHead = (url: string) => fetch(url, { method: 'HEAD', redirect: 'manual' });
  const { cause } = await findCause({ connect, sleep, fetchHead }, said, origin, limitMs);
  return cause;
};
