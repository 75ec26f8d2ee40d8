// Builds the HTTP request that delivers an alert to a webhook, and classifies the response as delivered, retryable or
// permanently failed. Used by the Telemetry object, and by an edge that sends alerts in its place.

import { decodedOnce } from '../../http/named-values.ts';
import { retryAfterMs } from '../../http/retry-after.ts';
import { hexOf } from '../../support/bytes/hex.ts';
import { formatOf } from '../../support/formats/alert-formats.ts';
import { VERSION } from '../../version.ts';
import type { Alert } from './alert.ts';
import { alertBody } from './alert-body.ts';
import type { DeliveryFailure } from './alert-tracker.ts';
import type { ResolvedReceiver } from './receiver.ts';

declare const TextEncoder: new () => { encode(text: string): Uint8Array };

export const WEBHOOK_TIMEOUT_MS = 10_000;

export interface Webhook {
  readonly url: string;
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

/** The runtime's `fetch` drops the credentials of a URL, which curl and Alertmanager send. */
const USERINFO = /^(https?:\/\/)([^/?#]*)@(.*)$/is;

function basicAuthOf(userinfo: string): string {
  const credentials = decodedOnce(`${userinfo}${userinfo.includes(':') ? '' : ':'}`.replaceAll('+', '%2B'));
  return `Basic ${new TextEncoder().encode(credentials).toBase64()}`;
}

export function webhookOf(receiver: ResolvedReceiver, alert: Alert, nowMs: number): Webhook {
  const body = alertBody(alert, receiver);
  const seconds = Math.floor(nowMs / 1_000);
  const isDiscord = formatOf(receiver) === 'discord';
  const customHeaders = Object.entries(receiver.headers).map(([name, value]) => [name.toLowerCase(), value]);
  const [, scheme = '', userinfo, rest = ''] = USERINFO.exec(receiver.url) ?? [];
  return {
    url: deliveryUrlOf(userinfo === undefined ? receiver : { ...receiver, url: scheme + rest }),
    textToSign: `${seconds}.${body}`,
    init: (mac) => ({
      method: 'POST',
      redirect: 'manual',
      headers: {
        // Discord may block clients that name themselves in another form.
        'user-agent': isDiscord ? `DiscordBot (Roundel, ${VERSION})` : 'Roundel',
        ...(userinfo && { authorization: basicAuthOf(userinfo) }),
        ...Object.fromEntries(customHeaders),
        'content-type': 'application/json',
        ...(mac && { 'roundel-signature': `t=${seconds},v1=${hexOf(new Uint8Array(mac))}` }),
      },
      body,
    }),
  };
}

/**
 * Discord hands out URLs without an API version. They get version 6, whose `Retry-After` is in milliseconds, and only
 * version 8 and later use seconds. Its endpoint for Slack's format has the same versions.
 */
const OLD_DISCORD_API = /^(https?:\/\/[^/?#]+\/api)(?:\/v[67])?(?=\/webhooks\/)/i;

function deliveryUrlOf(receiver: ResolvedReceiver): string {
  const { url } = receiver;
  const format = formatOf(receiver);
  const current = url.replace(OLD_DISCORD_API, '$1/v10');
  if (format === 'discord') return withWait(current);
  return format === 'slack' && /\/webhooks\/\d+\/[^/?#]+\/slack\b/.test(url) ? current : url;
}

/** Without `wait`, Discord reports success for a message that it has not saved. */
function withWait(url: string): string {
  const [target = ''] = url.split('#');
  return /[?&]wait=/.test(target) ? target : `${target}${target.includes('?') ? '&' : '?'}wait=true`;
}

export interface DeliveryOutcome extends DeliveryFailure {
  readonly isDelivered: boolean;
}

/** `body` is the beginning of the response body. */
export function evaluateResponse(
  receiver: ResolvedReceiver,
  { status, retryAfter, body }: { status: number; retryAfter: string | null; body: string },
  nowMs: number,
): DeliveryOutcome {
  const format = formatOf(receiver);
  // A Teams connector reports failures, throttling included, in the body of a 200.
  if (status >= 200 && status < 300)
    return { isDelivered: !(format === 'teams' && body.includes('returned HTTP error')) };
  if (status === 429)
    return { isDelivered: false, retryAfterMs: retryAfterMs(retryAfter ?? undefined, nowMs) };
  // The hosted services document that a 4xx must not be retried. A custom receiver may just be in the middle of a
  // deployment.
  return {
    isDelivered: false,
    isPermanent: format !== 'json' && status >= 400 && status < 500 && status !== 408,
  };
}
