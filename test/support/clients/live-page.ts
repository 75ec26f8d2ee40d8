// What makes a browser test of the dashboard lifelike: visitors in the background, and refreshes between its steps.
import type { Page } from 'playwright-core';
import { waitUntil } from '../wait-until.ts';

/** Requests `url` again and again. Returns a function that ends it. */
export function visitAllAlong(url: string): () => Promise<void> {
  let isOver = false;
  const visits = waitUntil(
    async () => {
      await fetch(url)
        .then((response) => response.text())
        .catch(() => '');
      return isOver;
    },
    { timeoutMs: Number.POSITIVE_INFINITY, pollMs: 100 },
  );
  return async () => {
    isOver = true;
    await visits;
  };
}

/** Waits until the page has shown a new status. The second poll begins only after the first is rendered. */
export async function refreshesOf(page: Page): Promise<void> {
  for (let i = 0; i < 2; i++) await page.waitForResponse('**/v1/status');
}
