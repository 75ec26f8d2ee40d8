// Posts one alert to a webhook.
import type { Alert, Receiver } from '../../core/alerts/alert-book.ts';
import { WEBHOOK_TIMEOUT_MS, webhookOf } from '../../core/alerts/webhook.ts';

/** Returns why the delivery failed, or null. Never rejects. */
export async function postAlert(
  receiver: Receiver,
  alert: Alert,
  secret: string | undefined,
): Promise<string | null> {
  try {
    const { textToSign, init } = webhookOf(receiver, alert, Date.now());
    const mac = secret ? await sign(textToSign, secret) : null;
    const response = await fetch(receiver.url, {
      ...init(mac),
      signal: AbortSignal.timeout(WEBHOOK_TIMEOUT_MS),
    });
    await response.body?.cancel();
    return response.ok ? null : `it answered ${response.status}`;
  } catch (error) {
    return error instanceof Error && error.name === 'TimeoutError'
      ? `no answer within ${WEBHOOK_TIMEOUT_MS / 1_000} s`
      : 'no connection';
  }
}

async function sign(text: string, secret: string): Promise<ArrayBuffer> {
  const encoder = new TextEncoder();
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const key = await crypto.subtle.importKey('raw', encoder.encode(secret), algorithm, false, ['sign']);
  return crypto.subtle.sign('HMAC', key, encoder.encode(text));
}
