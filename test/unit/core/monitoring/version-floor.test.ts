// What a cluster's list of servers says about the versions by which they route.
import { expect, it } from 'vitest';
import type { ServerList } from '../../../../core/monitoring/cluster/server-list.ts';
import { newestVersionIn, serversBelow } from '../../../../core/monitoring/cluster/version-floor.ts';

const listOf = (servers: Record<string, Partial<ServerList[string]>>) => servers as ServerList;

it('finds the newest version or floor, except at a server that has lost the configuration', () => {
  const lost = { version: 90, isConfigLost: true };
  expect(newestVersionIn({})).toBe(0);
  expect(newestVersionIn(listOf({ a: { version: 4 }, b: { version: 2, floor: 3 }, lost }))).toBe(4);
  expect(newestVersionIn(listOf({ a: { version: 4 }, b: { version: 2, floor: 5 } }))).toBe(5);
});

it('lists the servers that may still route by an older version', () => {
  const list = listOf({
    refusing: { version: 4, floor: 5 },
    behind: { version: 5, floor: 4 },
    starting: {},
  });
  expect(serversBelow(5, list)).toEqual(['behind', 'starting']);
});
