// The request with which a run of the simulated world purges.
import type { WorldTarget } from '../meter/world-protocol.ts';
import { TOKEN } from './testbed.ts';

export function purgeOf(selection: object): WorldTarget {
  return {
    method: 'POST',
    url: 'https://shop.test/_roundel/v1/purge',
    headers: { Authorization: `Bearer ${TOKEN}`, 'Content-Type': 'application/json' },
    body: JSON.stringify(selection),
  };
}
