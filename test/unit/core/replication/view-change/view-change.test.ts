// From one view to the next, message by message: when members leave a view, which one follows, with which log, and
// what the old primary can still do. Three members: view 0 has member 0 as primary, view 1 member 1, view 2 member 2.
import { describe, expect, it } from 'vitest';
import { relayTarget } from '../../../../../core/replication/backup/relay.ts';
import type { Effect } from '../../../../../core/replication/state/effects.ts';
import type { LogEntry } from '../../../../../core/replication/state/log-entry.ts';
import type { MessageBody } from '../../../../../core/replication/state/messages.ts';
import type { Viewstamp } from '../../../../../core/replication/state/viewstamp.ts';
import { replicaStatus } from '../../../../../core/replication/status.ts';
import { entry, put, Solo } from '../../../../support/solo.ts';

const CLOCK = { s: 1_000_000, nonce: 'b' };
const START: Viewstamp = { view: 0, op: 0 };
const EXIT: MessageBody = { type: 'exitView', isFit: true };

function prepare(prev: Viewstamp, entries: readonly LogEntry[], commit = 0, hasQuorum = true): MessageBody {
  return { type: 'prepare', prev, entries, commit, isHeard: hasQuorum };
}

function confirm(n: number, hasQuorum = true): MessageBody {
  return { type: 'confirm', id: `of-the-primary.${n}`, isHeard: hasQuorum, echo: null };
}

function pollAfter(member: Solo, afterMs: number): readonly Effect[] {
  member.now += afterMs;
  return member.run({ type: 'timer', name: 'watch' });
}

const typesOf = (bodies: readonly MessageBody[]) => bodies.map(({ type }) => type);

/** A backup that has just received a message from its primary. */
function backup(member = 1, members = 3): Solo {
  const solo = new Solo({ members, member });
  solo.receive(0, prepare(START, [entry(1, 0, 'a')], 1));
  return solo;
}

/** Replica 1 after two seconds of silence, and after another replica has also proposed to leave the view. */
function moved(logs: readonly LogEntry[] = [entry(1, 0, 'a')], commit = 1): Solo {
  const member = new Solo({ members: 3, member: 1 });
  member.receive(0, prepare(START, logs, commit));
  pollAfter(member, 2_000);
  member.receive(2, EXIT);
  return member;
}

describe('a silent primary', () => {
  it('a silent primary is probed after a second, and counts as gone after two', () => {
    const member = backup();
    pollAfter(member, 999);
    expect(member.sent()).toEqual([]);
    pollAfter(member, 1);
    expect(member.sent(0)).toEqual([{ type: 'probe' }]);
    pollAfter(member, 999);
    expect(typesOf(member.sent())).not.toContain('exitView');
    pollAfter(member, 1);
    expect(member.sent(0)).toContainEqual(EXIT);
    expect(member.sent(2)).toContainEqual(EXIT);
    expect(member.state.view).toBe(0);
  });

  it('a primary that passes the probe counts as alive', () => {
    const member = backup();
    pollAfter(member, 1_500);
    member.receive(0, { type: 'probeOk', state: 'normal' });
    pollAfter(member, 1_999);
    expect(typesOf(member.sent())).not.toContain('exitView');
  });

  it('a recovering primary gets no more time than a silent one, and one that cannot lead gets none', () => {
    const slow = backup();
    pollAfter(slow, 1_500);
    slow.receive(0, { type: 'probeOk', state: 'recovering' });
    pollAfter(slow, 500);
    expect(typesOf(slow.sent())).toContain('exitView');
    const unfit = backup();
    pollAfter(unfit, 1_000);
    unfit.receive(0, { type: 'probeOk', state: 'unfit' });
    expect(typesOf(unfit.sent())).toContain('exitView');
  });

  it('messages from a primary that gets no replies are no evidence that it works', () => {
    const member = backup();
    for (let i = 0; i < 4; i++) {
      member.now += 500;
      member.receive(0, confirm(i, false));
    }
    expect(typesOf(member.sent())).toContain('exitView');
    const withQuorum = backup();
    for (let i = 0; i < 4; i++) {
      withQuorum.now += 500;
      withQuorum.receive(0, confirm(i));
      expect(typesOf(withQuorum.sent())).not.toContain('exitView');
    }
  });

  it('if an edge could not reach the primary, it is probed at once, and left only if it does not reply', () => {
    const member = backup();
    expect(member.request({ type: 'suspect', view: 0 })).toEqual({ type: 'suspected', view: 0, primary: 0 });
    expect(member.sent(0)).toEqual([{ type: 'probe' }]);
    member.receive(0, { type: 'probeOk', state: 'normal' });
    pollAfter(member, 1_000);
    member.receive(0, confirm(1));
    pollAfter(member, 1_000);
    expect(typesOf(member.sent())).not.toContain('exitView');

    member.request({ type: 'suspect', view: 0 });
    for (let i = 0; i < 4; i++) {
      member.now += 500;
      member.receive(0, confirm(i));
    }
    // The primary's messages arrive, but it does not reply, so clients cannot write either.
    expect(typesOf(member.sent())).toContain('exitView');
  });

  it('a primary that sends but does not reply is probed again and again, at most twice a second', () => {
    const member = backup();
    member.request({ type: 'suspect', view: 0 });
    let probes = 0;
    for (let ms = 0; ms < 10_000; ms += 50) {
      member.now += 50;
      if (ms % 500 === 0) member.receive(0, confirm(ms));
      else member.run({ type: 'timer', name: 'watch' });
      const probesSent = typesOf(member.sent(0)).filter((type) => type === 'probe').length;
      probes += probesSent;
      if (probesSent > 0) member.receive(0, { type: 'probeOk', state: 'recovering' });
      expect(typesOf(member.sent(0))).not.toContain('probe');
    }
    expect(probes).toBeGreaterThanOrEqual(18);
    expect(probes).toBeLessThanOrEqual(21);
    member.receive(0, { type: 'probeOk', state: 'normal' });
    pollAfter(member, 500);
    expect(typesOf(member.sent())).not.toContain('exitView');
  });

  it('a primary that wants to leave its view is left at once', () => {
    const ofAnother = backup();
    ofAnother.receive(2, EXIT);
    expect([ofAnother.state.view, typesOf(ofAnother.sent(0))]).toEqual([0, ['probe']]);
    const ofThePrimary = backup();
    ofThePrimary.receive(0, EXIT);
    expect(ofThePrimary.state.view).toBe(1);
    // Before its view has started, the primary is left only if it cannot lead.
    for (const [isFit, view] of [
      [false, 2],
      [true, 1],
    ] as const) {
      const joining = backup(2);
      joining.receive(1, { type: 'exitView', isFit }, { view: 1 });
      expect(joining.state.view).toBe(view);
    }
  });

  it('a primary that lost its storage is left; another replica reports a loss only for itself', () => {
    const member = backup();
    member.receive(2, { type: 'refuse', reason: 'lost' });
    expect(typesOf(member.sent())).not.toContain('exitView');
    member.receive(0, { type: 'refuse', reason: 'lost' });
    expect(typesOf(member.sent())).toContain('exitView');
  });

  it('a suspicion about an old view has no effect', () => {
    const member = moved();
    member.receive(0, { type: 'joinView', last: START });
    expect(member.request({ type: 'suspect', view: 0 })).toEqual({ type: 'suspected', view: 1, primary: 1 });
    expect(typesOf(member.sent())).not.toContain('probe');
  });
});

describe('leaving a view', () => {
  it('a view is left only if a majority wants to, each member by its own evidence', () => {
    const member = backup();
    member.receive(2, EXIT);
    expect(member.state.view).toBe(0);
    // Another replica's suspicion is a reason to probe, not to leave.
    expect(member.sent(0)).toEqual([{ type: 'probe' }]);
    pollAfter(member, 2_000);
    expect(member.state.view).toBe(1);
  });

  it('a proposal to leave counts for two seconds and must then be repeated', () => {
    const member = backup();
    member.receive(2, EXIT);
    member.receive(0, { type: 'probeOk', state: 'normal' });
    member.now += 1_000;
    member.receive(0, confirm(1));
    pollAfter(member, 2_000);
    expect(member.state.view).toBe(0);
    member.receive(2, EXIT);
    expect(member.state.view).toBe(1);
  });

  it('a replica withdraws its proposal when the primary responds again', () => {
    const member = backup();
    pollAfter(member, 2_000);
    member.receive(0, confirm(1));
    member.receive(2, EXIT);
    expect(member.state.view).toBe(0);
  });

  it('the next view is the lowest higher one whose primary replied and can lead', () => {
    const member = new Solo({ members: 5, member: 4 });
    member.receive(0, prepare(START, [entry(1, 0, 'a')], 1));
    pollAfter(member, 2_000);
    member.receive(2, { type: 'exitView', isFit: false });
    member.receive(3, EXIT);
    expect(member.state.view).toBe(3);
    expect(member.sent(3)).toEqual([
      { type: 'exitViewOk', isFit: true },
      { type: 'joinView', last: { view: 0, op: 1 } },
    ]);
  });

  it('the promise is on the disk before it is sent, and holds after a reboot', () => {
    const member = backup(2);
    pollAfter(member, 2_000);
    member.receive(1, EXIT);
    expect(member.effects[0]).toMatchObject({ type: 'persist', writes: [{ type: 'view', view: 1 }] });
    expect(member.sent(1)).toContainEqual({ type: 'joinView', last: { view: 0, op: 1 } });
    expect(member.receive(0, prepare({ view: 0, op: 1 }, [entry(2, 0, 'b')]), { view: 0 })).toEqual([
      { type: 'refuse', reason: 'old-view' },
    ]);
    member.boot();
    expect(member.state.view).toBe(1);
    // R0: it is repeated only after a write of this very step.
    expect(member.written()).toEqual(['touch']);
    expect(member.sent(1)).toContainEqual({ type: 'joinView', last: { view: 0, op: 1 } });
  });

  it('the promise is resent until it is acknowledged', () => {
    const member = backup(2);
    pollAfter(member, 2_000);
    member.receive(1, EXIT);
    pollAfter(member, 200);
    expect(typesOf(member.sent(1))).toEqual(['joinView']);
    member.receive(1, { type: 'joinViewOk' });
    pollAfter(member, 200);
    expect(member.sent(1)).toEqual([]);
  });

  it('if the next view does not start within a second, its members leave it too', () => {
    const member = backup(2);
    pollAfter(member, 2_000);
    member.receive(1, EXIT);
    member.receive(1, { type: 'joinViewOk' });
    pollAfter(member, 999);
    expect(typesOf(member.sent())).toEqual([]);
    pollAfter(member, 1);
    expect(member.sent(0)).toEqual([EXIT]);
    member.receive(0, EXIT);
    expect(member.state.view).toBe(2);
  });

  it('a member follows a higher promise in any message', () => {
    const member = backup(2);
    member.receive(0, { type: 'refuse', reason: 'old-view' }, { view: 4 });
    expect(member.written()).toContain('view');
    expect(member.sent(1)).toEqual([{ type: 'joinView', last: { view: 0, op: 1 } }]);
  });
});

describe('the primary of a new view', () => {
  it('the new primary begins once a majority has promised, and is normal when its first op has committed', () => {
    const member = moved();
    expect(member.state.view).toBe(1);
    expect(member.state.primary).toBeNull();
    member.receive(2, { type: 'joinView', last: { view: 0, op: 1 } });
    expect(member.store.logEntries(2, 1)).toMatchObject([
      { op: 2, view: 1, items: [{ command: { type: 'viewStart' } }] },
    ]);
    expect(member.sent(0)).toMatchObject([
      { type: 'prepare', prev: { view: 0, op: 1 }, entries: [{ op: 2 }] },
    ]);
    expect(replicaStatus(member.state)).toMatchObject({ role: 'primary', state: 'recovering' });
    member.receive(2, { type: 'prepareOk', op: 2, commit: 1 });
    expect(replicaStatus(member.state)).toMatchObject({ state: 'normal', commit: 2 });
  });

  it('the new primary serves no request before that', () => {
    const member = moved();
    const write = () => member.request({ type: 'command', reqId: 'r', command: put('k', 'b') });
    expect(write()).toEqual({ type: 'not-ready', reason: 'recovering' });
    member.receive(2, { type: 'joinView', last: { view: 0, op: 1 } });
    expect(write()).toBeUndefined();
    expect(member.state.log.last.op).toBe(2);
  });

  it('the best log is the one whose last entry has the latest view, not the longest one', () => {
    const member = moved([entry(1, 0, 'a'), entry(2, 0, 'x'), entry(3, 0, 'y')], 1);
    member.receive(2, { type: 'joinView', last: { view: 3, op: 2 } }, { view: 4 });
    expect(member.state.view).toBe(4);
    expect(member.sent(2)).toContainEqual({ type: 'pull', after: 2 });
    member.receive(2, { type: 'pulled', prev: { view: 3, op: 2 }, entries: [] });
    // The logs do not agree there, so it pulls again from what is committed, which is the same everywhere.
    expect(member.sent(2)).toEqual([{ type: 'pull', after: 1 }]);
    member.receive(2, { type: 'pulled', prev: { view: 0, op: 1 }, entries: [entry(2, 3, 'z')] });
    expect(member.store.logEntries(1, 1e6).map(({ op, view }) => `${view}.${op}`)).toEqual([
      '0.1',
      '3.2',
      '4.3',
    ]);
  });

  it('the new primary keeps its own log if it is the best, with its uncommitted entries', () => {
    const member = moved([entry(1, 0, 'a'), entry(2, 0, 'open')], 1);
    member.receive(2, { type: 'joinView', last: { view: 0, op: 1 } });
    expect(member.state.log.last).toEqual({ view: 1, op: 3 });
    expect(member.state.head.commit).toBe(1);
    // An entry of an older view commits with one of this view, never by count.
    member.receive(2, { type: 'prepareOk', op: 2, commit: 1 });
    expect(member.state.head.commit).toBe(1);
    member.receive(2, { type: 'prepareOk', op: 3, commit: 1 });
    expect(member.state.head.commit).toBe(3);
  });

  it('a batch from a source that has promised a higher view since does not count', () => {
    const member = moved();
    member.receive(2, { type: 'joinView', last: { view: 0, op: 3 } });
    expect(member.sent(2)).toContainEqual({ type: 'pull', after: 1 });
    const entries = [entry(2, 0, 'b'), entry(3, 0, 'c')];
    member.receive(2, { type: 'pulled', prev: { view: 0, op: 1 }, entries }, { view: 2 });
    expect(member.state).toMatchObject({ view: 2, election: null, log: { last: { op: 1 } } });
  });

  it('the new primary repeats its request if a message got lost', () => {
    const member = moved();
    member.receive(2, { type: 'joinView', last: { view: 0, op: 2 } });
    pollAfter(member, 200);
    expect(member.sent(2)).toEqual([{ type: 'pull', after: 1 }]);
  });

  it('the chunks of the adopted log are fetched before it counts', () => {
    const item = {
      reqId: 'big',
      digest: 'd',
      command: put('k', '', { value: { meta: 'big', body: { type: 'chunks', hashes: ['h1'], bytes: 9 } } }),
    };
    const member = moved();
    member.receive(2, { type: 'joinView', last: { view: 0, op: 2 } });
    const entries = [{ op: 2, view: 0, t: 1_000_020, items: [item] }];
    member.receive(2, { type: 'pulled', prev: { view: 0, op: 1 }, entries });
    expect(member.sent(2)).toEqual([{ type: 'fetchChunk', hash: 'h1' }]);
    expect(member.state.log.last.op).toBe(1);
    member.receive(2, { type: 'fetchedChunk', hash: 'h1', bytes: new Uint8Array(9) });
    expect(member.sent(2)).toEqual([{ type: 'pull', after: 1 }]);
    member.receive(2, { type: 'pulled', prev: { view: 0, op: 1 }, entries });
    expect(member.state.log.last).toEqual({ view: 1, op: 3 });
  });

  it('the new primary leaves its view if no majority comes', () => {
    const member = moved();
    pollAfter(member, 1_000);
    expect(member.sent(0)).toEqual([EXIT]);
  });
});

describe('a backup that gets a request to relay to the primary', () => {
  it('the backup relays it while the primary is responsive, even if the caller suspects the primary', () => {
    const member = backup(2);
    expect(relayTarget(member.state, member.now)).toBe(0);
    member.request({ type: 'suspect', view: 0 });
    expect(relayTarget(member.state, member.now + 499)).toBe(0);
    expect(relayTarget(member.state, member.now + 500)).toBeNull();
    member.receive(0, { type: 'probeOk', state: 'normal' });
    member.now += 999;
    expect(relayTarget(member.state, member.now)).toBe(0);
    expect(relayTarget(member.state, member.now + 1)).toBeNull();
  });

  it('the backup does not if the primary has stepped down, if a view begins, or if it is the primary itself', () => {
    const member = backup(2);
    member.receive(0, { type: 'probeOk', state: 'unfit' });
    expect(relayTarget(member.state, member.now)).toBeNull();
    const joining = backup(2);
    joining.receive(1, { type: 'exitView', isFit: true }, { view: 1 });
    expect(relayTarget(joining.state, joining.now)).toBeNull();
    const primary = new Solo({ members: 3 });
    expect(relayTarget(primary.state, primary.now)).toBeNull();
  });
});

describe('the source of a log', () => {
  it('the source gives the entries after the requested position, and their chunks', () => {
    const member = backup(2);
    member.receive(0, { type: 'chunk', hash: 'h1', bytes: new Uint8Array(3) });
    const pulled = member.receive(1, { type: 'pull', after: 0 }, { view: 1 });
    expect(pulled).toMatchObject([
      { type: 'pulled', prev: START, entries: [{ op: 1 }] },
      { type: 'joinView' },
    ]);
    expect(member.receive(1, { type: 'pull', after: 7 })).toEqual([
      { type: 'pulled', prev: null, entries: [], after: 7 },
    ]);
    expect(member.receive(1, { type: 'fetchChunk', hash: 'h1' })).toMatchObject([
      { bytes: { byteLength: 3 } },
    ]);
    expect(member.receive(1, { type: 'fetchChunk', hash: 'h2' })).toMatchObject([{ bytes: null }]);
  });
});

describe('a primary that is left behind', () => {
  function primary(): Solo {
    const solo = new Solo({ members: 3 });
    solo.request({ type: 'command', reqId: 'a', command: put('k', 'a') });
    solo.receive(1, { type: 'prepareOk', op: 1, commit: 0 });
    solo.confirmFrom(1);
    return solo;
  }

  it('callers of logged commands get an unknown outcome, and the others get the new primary', () => {
    const solo = primary();
    for (let i = 0; i < 5; i++) solo.request({ type: 'command', reqId: `${i}`, command: put('k', `${i}`) });
    const logged = solo.lastId - 4;
    const queued = solo.lastId;
    solo.receive(1, { type: 'refuse', reason: 'old-view' }, { view: 1 });
    expect(solo.replyTo(logged)).toEqual({ type: 'deposed', view: 1, primary: 1 });
    expect(solo.replyTo(queued)).toEqual({ type: 'not-primary', view: 1, primary: 1 });
  });

  it('the old primary can neither commit nor confirm anything', () => {
    const solo = primary();
    solo.request({ type: 'command', reqId: 'b', command: put('k', 'b') });
    solo.request({ type: 'read', key: 'k', lease: 'none' });
    const id = `${solo.state.nonce}.${solo.state.primary?.lastRound}`;
    solo.receive(1, { type: 'refuse', reason: 'old-view' }, { view: 1 });
    solo.receive(2, { type: 'prepareOk', op: 2, commit: 1 }, { view: 0 });
    expect(solo.state.head.commit).toBe(1);
    expect(solo.receive(2, { type: 'confirmOk', id, clock: CLOCK }, { view: 0 })).toEqual([]);
    expect(solo.state.primary).toBeNull();
  });

  it('a primary that has lost its quorum detects and reports it, and proposes to leave', () => {
    const solo = primary();
    solo.now += 2_000;
    solo.run({ type: 'timer', name: 'heartbeat' });
    expect(solo.sent(1)).toContainEqual(EXIT);
    expect(solo.sent(1)).toContainEqual(expect.objectContaining({ type: 'confirm', isHeard: false }));
    solo.confirmFrom(2);
    solo.now += 500;
    solo.run({ type: 'timer', name: 'heartbeat' });
    expect(typesOf(solo.sent(1))).toEqual(['confirm']);
    expect(solo.sent(1)).toMatchObject([{ isHeard: true }]);
  });

  it('a primary passes a probe only while it may serve clients', () => {
    const solo = primary();
    expect(solo.receive(1, { type: 'probe' })).toContainEqual({ type: 'probeOk', state: 'normal' });
    solo.now += 2_000;
    expect(solo.receive(1, { type: 'probe' })).toContainEqual({ type: 'probeOk', state: 'recovering' });
    solo.request({ type: 'command', reqId: 'b', command: put('k', 'b') });
    solo.boot();
    expect(solo.receive(1, { type: 'probe' })).toContainEqual({ type: 'probeOk', state: 'recovering' });
  });
});

describe('the time of a new view', () => {
  const join = (t?: number): MessageBody => ({
    type: 'joinView',
    last: START,
    ...(t !== undefined && { t }),
  });
  const begunAt = (member: Solo): number | undefined => {
    const [prepare] = member.sent(2).filter((body) => body.type === 'prepare');
    return prepare?.entries[0]?.t;
  };

  it('continues the time of the joining replicas if the new primary has not received it since it booted', () => {
    const member = new Solo({ members: 3, member: 1 });
    member.receive(2, join(member.now - 7_000), { view: 1 });
    expect(begunAt(member)).toBe(member.now - 7_000);
  });

  it('is that of the new primary itself if it has received it, or if none of the others knows it', () => {
    const informed = new Solo({ members: 3, member: 1 });
    informed.receive(0, { ...prepare(START, []), t: informed.now - 3_000 } as MessageBody);
    informed.receive(2, join(informed.now - 7_000), { view: 1 });
    expect(begunAt(informed)).toBe(informed.now - 3_000);
    const alone = new Solo({ members: 3, member: 1 });
    alone.receive(2, join(), { view: 1 });
    expect(begunAt(alone)).toBe(alone.now);
  });
});
