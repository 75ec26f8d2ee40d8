// The request that delivers an alert. Both Telemetry and an edge send it.
import { hexOf } from '../hex.ts';
import { alertBody } from './alert-body.ts';
import type { Alert, Receiver } from './alert-book.ts';

export const WEBHOOK_TIMEOUT_MS = 10_000;

export interface Webhook {
  /** Includes the time, so that a receiver can detect a replay. */
  readonly textToSign: string;
  /** `mac`: the HMAC-SHA-256 of `textToSign`; null without a secret. */
  init(mac: ArrayBuffer | null): {
    method: 'POST';
    redirect: 'manual';
    headers: Record<string, string>;
    body: string;
  };
}

export function webhookOf({ headers }: Receiver, alert: Alert, nowMs: number): Webhook {
  const body = alertBody(alert);
  const seconds = Math.floor(nowMs / 1_000);
  return {
    textToSign: `${seconds}.${body}`,
    init: (mac) => ({
      method: 'POST',
      redirect: 'manual',
      headers: {
        'user-agent': 'Roundel',
        ...headers,
        'content-type': 'application/json',
        ...(mac && { 'roundel-signature': `t=${seconds},v1=${hexOf(new Uint8Array(mac))}` }),
      },
      body,
    }),
  };
}
