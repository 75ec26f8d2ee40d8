// Sessions of browsers: when they end, and what ends them all.
import { describe, expect, it } from 'vitest';
import type { Secrets } from '../../../../worker/api/auth.ts';
import {
  endSession,
  openSession,
  rolesOfCaller,
  sessionCheck,
} from '../../../../worker/api/browser-session.ts';
import { EndedSessions } from '../../../../worker/isolate/ended-sessions.ts';

const URL = 'http://edge.test:8787/_roundel/session';
const HOUR = 3_600_000;

function edgeWith(tokens: Secrets, nowMs = 0) {
  const ended = new Set<string>();
  const endedSessions = {
    has: async (id: string) => ended.has(id),
    add: async (id: string) => void ended.add(id),
  };
  return { env: tokens, now: () => nowMs, endedSessions };
}

async function cookieFor(tokens: Secrets): Promise<string> {
  const { cookie } = await openSession(new Request(URL), edgeWith(tokens), 'admin', '/_roundel');
  return cookie.split(';')[0] ?? '';
}

describe('a session', () => {
  it('ends after a day', async () => {
    const tokens = { ROUNDEL_ADMIN_TOKEN: 'one' };
    const request = new Request(URL, { headers: { cookie: await cookieFor(tokens) } });
    expect([...(await rolesOfCaller(request, edgeWith(tokens, 23 * HOUR)))]).toEqual(['admin']);
    await expect(rolesOfCaller(request, edgeWith(tokens, 24 * HOUR))).rejects.toMatchObject({
      code: 'unauthorized',
    });
  });

  it('ends when its token is changed, and is nothing where the control plane is closed', async () => {
    const request = new Request(URL, {
      headers: { cookie: await cookieFor({ ROUNDEL_ADMIN_TOKEN: 'one' }) },
    });
    const refused = (tokens: Secrets) => rolesOfCaller(request, edgeWith(tokens));
    await expect(refused({ ROUNDEL_ADMIN_TOKEN: 'two' })).rejects.toMatchObject({ code: 'unauthorized' });
    await expect(refused({ ROUNDEL_READ_TOKEN: 'one' })).rejects.toMatchObject({
      code: 'control-plane-closed',
    });
  });

  it('ends for every copy of its cookie, also those from before it was renewed', async () => {
    const edge = edgeWith({ ROUNDEL_ADMIN_TOKEN: 'one' });
    const holding = (cookie: string) => new Request(URL, { headers: { cookie: cookie.split(';')[0] ?? '' } });
    const first = holding((await openSession(new Request(URL), edge, 'admin', '/_roundel')).cookie);
    const renewed = holding((await openSession(first, edge, 'admin', '/_roundel')).cookie);
    const other = holding((await openSession(new Request(URL), edge, 'admin', '/_roundel')).cookie);
    await endSession(renewed, edge);
    for (const copy of [first, renewed]) {
      await expect(rolesOfCaller(copy, edge)).rejects.toMatchObject({ code: 'unauthorized' });
    }
    expect((await rolesOfCaller(other, edge)).size).toBe(1);
  });

  it('is not ended by those who only know its id', async () => {
    const edge = edgeWith({ ROUNDEL_ADMIN_TOKEN: 'one' });
    const { cookie } = await openSession(new Request(URL), edge, 'admin', '/_roundel');
    const own = cookie.split(';')[0] ?? '';
    await endSession(new Request(URL, { headers: { cookie: `${own.slice(0, -1)}!` } }), edge);
    expect((await rolesOfCaller(new Request(URL, { headers: { cookie: own } }), edge)).size).toBe(1);
  });

  it('is the one of its port: a browser sends those of all', async () => {
    const tokens = { ROUNDEL_ADMIN_TOKEN: 'one' };
    const cookie = await cookieFor(tokens);
    const other = new Request('http://edge.test:8788/_roundel/v1/config', { headers: { cookie } });
    await expect(rolesOfCaller(other, edgeWith(tokens))).rejects.toMatchObject({ code: 'unauthorized' });
  });
});

describe('the memory of ended sessions', () => {
  it('queries the Directory once in half a minute, and lets a session go on while that is silent', async () => {
    const ended = new Set<string>();
    let nowMs = 0;
    let calls = 0;
    let isSilent = false;
    const directory = () => ({
      endSession: async (id: string) => void ended.add(id),
      async isSessionEnded(id: string) {
        calls++;
        if (isSilent) throw new Error('silent');
        return ended.has(id);
      },
    });
    const [here, elsewhere] = [0, 1].map(() => new EndedSessions({ now: () => nowMs, directory }));
    for (let i = 0; i < 10; i++) expect(await elsewhere?.has('a')).toBe(false);
    expect(calls).toBe(1);
    await here?.add('a', 1_000_000);
    expect([await here?.has('a'), calls]).toEqual([true, 1]);
    nowMs = 30_000;
    expect(await elsewhere?.has('a')).toBe(true);
    isSilent = true;
    expect(await elsewhere?.has('b')).toBe(false);
  });
});

it("a session's stream ends when its cookie expires, or the Directory cannot be reached", async () => {
  const request = new Request(URL, { headers: { cookie: await cookieFor({ ROUNDEL_ADMIN_TOKEN: 'one' }) } });
  const check = (hours: number, isSessionEnded: () => Promise<boolean>) => {
    const now = () => hours * HOUR;
    const directory = () => ({ isSessionEnded, endSession: async () => {} });
    return sessionCheck(request, { now, endedSessions: new EndedSessions({ now, directory }) })?.();
  };
  expect(await check(23, async () => false)).toBe(true);
  expect(await check(24, async () => false)).toBe(false);
  expect(await check(23, () => Promise.reject(new Error('Too many subrequests')))).toBe(false);
});
