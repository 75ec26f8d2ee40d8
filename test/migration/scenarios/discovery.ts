// The scenario for the rows about backends from DNS.
import { expect } from 'vitest';
import { waitUntil } from '../../support/wait-until.ts';
import type { Scenario } from '../scenario.ts';

/** `resolver`: ADDRESS:PORT of a name server that gives "app.test" the address 127.0.0.1. */
export const discovering = (resolver: () => string): Scenario => ({
  rows: ['app.test:8080 resolve', 'dynamic a'],
  needs: 'dnsmasq',
  edit: (text, { c }) =>
    text.replace('127.0.0.1:53"', `${resolver()}"`).replaceAll('8080', new URL(c.url).port),
  async run(site) {
    await waitUntil(async () => (await site.served(3)).includes('c'));
    expect([...(await site.served(3))].sort()).toEqual(['a', 'b', 'c']);
  },
});
