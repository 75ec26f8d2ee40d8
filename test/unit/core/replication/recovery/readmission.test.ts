// Readmission of a replica that lost its storage, message by message. It has no vote before the log has readmitted it,
// and messages of its older incarnation do not count. A group that has lost a majority reports that. Replica 0 is
// primary of view 0, replica 1 of view 1, replica 2 of view 2.
import { describe, expect, it } from 'vitest';
import { createReplica, step } from '../../../../../core/replication/replica.ts';
import type { LogEntry } from '../../../../../core/replication/state/log-entry.ts';
import type { MessageBody } from '../../../../../core/replication/state/messages.ts';
import type { Viewstamp } from '../../../../../core/replication/state/viewstamp.ts';
import { replicaStatus } from '../../../../../core/replication/status.ts';
import { entry, put, Solo } from '../../../../support/solo.ts';

const START: Viewstamp = { view: 0, op: 0 };
const READMISSION_REQUEST: MessageBody = { type: 'askReadmission' };
const SECOND = { incarnation: 2 };

function readmit(op: number, view: number, member: number, incarnation = 2): LogEntry {
  const command = { type: 'readmit', member, incarnation } as const;
  return { op, view, t: 1_000_000 + op * 10 + view, items: [{ reqId: '', digest: 'readmit', command }] };
}

function prepare(prev: Viewstamp, entries: readonly LogEntry[], commit = 0): MessageBody {
  return { type: 'prepare', prev, entries, commit, isHeard: true };
}

const ok = (op: number): MessageBody => ({ type: 'prepareOk', op, commit: 0 });
const typesOf = (bodies: readonly MessageBody[]) => bodies.map(({ type }) => type);
const submit = (primary: Solo, reqId: string) =>
  primary.request({ type: 'command', reqId, command: put('k', reqId) });
const pollAfter = (member: Solo, afterMs: number) => {
  member.now += afterMs;
  member.run({ type: 'timer', name: 'watch' });
};

/** Member 2 on a new storage, after it has booted. */
const lost = (members = 3) => new Solo({ members, member: 2, incarnation: 2 });

describe('a member on a new storage', () => {
  it('the replica repeatedly requests readmission, and quiesces if that fails', () => {
    const member = lost();
    expect(member.sent(0)).toEqual([READMISSION_REQUEST]);
    expect(member.sent(1)).toEqual([READMISSION_REQUEST]);
    pollAfter(member, 499);
    expect(member.sent()).toEqual([]);
    pollAfter(member, 1);
    expect(member.sent(0)).toEqual([READMISSION_REQUEST]);
    pollAfter(member, 30_000);
    expect(member.sent()).toEqual([]);
    expect(member.effects).toContainEqual({ type: 'setAlarm', atMs: member.now + 60_000 });
    member.now += 60_000;
    member.run({ type: 'alarm' });
    expect(member.sent(0)).toEqual([READMISSION_REQUEST]);
  });

  it('the member takes the log in without a vote, until it has applied its readmission', () => {
    const member = lost();
    expect(typesOf(member.receive(0, prepare(START, [entry(1, 0, 'a'), readmit(2, 0, 2)])))).toEqual([
      'learnt',
    ]);
    expect(member.sent(0)).toEqual([{ type: 'learnt', op: 2, commit: 0 }]);
    expect(replicaStatus(member.state).state).toBe('lost');
    expect(member.receive(0, { type: 'confirm', id: 'r.1', isHeard: true, echo: null })).toEqual([]);
    // It is written in this very step, before it counts, so a reboot finds it.
    expect(member.receive(0, prepare({ view: 0, op: 2 }, [], 2))).toEqual([ok2(2)]);
    expect(member.written()).toContain('applied');
    expect(replicaStatus(member.state).state).toBe('normal');
    expect(typesOf(member.receive(0, { type: 'confirm', id: 'r.2', isHeard: true, echo: null }))).toEqual([
      'confirmOk',
    ]);
  });

  const ok2 = (op: number): MessageBody => ({ type: 'prepareOk', op, commit: op });

  it('the member knows after a reboot that it was readmitted, although applied rows wait in memory', () => {
    const limits = { overlayOpsMax: 128 };
    const member = new Solo({ members: 3, member: 2, incarnation: 2, limits });
    member.receive(0, prepare(START, [readmit(1, 0, 2), entry(2, 0, 'b')], 1));
    member.boot();
    expect(typesOf(member.receive(0, prepare({ view: 0, op: 2 }, [], 0)))).toEqual(['prepareOk']);
  });

  it('the member neither joins nor leads a view, and is not a source of logs or snapshots', () => {
    const member = lost();
    expect(member.receive(0, { type: 'joinView', last: START }, { view: 2 })).toEqual([
      { type: 'refuse', reason: 'lost' },
    ]);
    expect(member.state.view).toBe(2);
    pollAfter(member, 1_000);
    expect(typesOf(member.sent())).not.toContain('joinView');
    expect(typesOf(member.sent())).not.toContain('exitView');
    expect(member.receive(0, { type: 'pull', after: 0 })).toEqual([{ type: 'refuse', reason: 'lost' }]);
    expect(member.receive(0, { type: 'snapshotAsk', id: null, after: null, atLeast: 0 })).toEqual([
      { type: 'refuse', reason: 'lost' },
    ]);
    expect(member.receive(0, { type: 'probe' })).toEqual([{ type: 'probeOk', state: 'unfit' }]);
  });

  it('the member is not the primary of the very first view, although its log is as empty as that view', () => {
    const member = new Solo({ members: 3, member: 0, incarnation: 2 });
    expect(replicaStatus(member.state)).toMatchObject({ role: 'backup', state: 'lost' });
    expect(submit(member, 'a')).toEqual({ type: 'not-ready', reason: 'lost' });
  });

  it('the member follows the others to another view without taking part in the change', () => {
    const member = lost();
    member.receive(0, { type: 'exitView', isFit: true });
    expect(member.sent(0)).toContainEqual({ type: 'exitViewOk', isFit: false });
    member.receive(1, { type: 'exitView', isFit: true });
    expect(member.state.view).toBe(0);
  });

  it('a replica that is alone in its group needs a shard reset', () => {
    const member = new Solo({ members: 1, incarnation: 2 });
    expect(submit(member, 'a')).toEqual({ type: 'not-ready', reason: 'majority-lost' });
    expect(member.effects).toEqual([{ type: 'reply', id: member.lastId, reply: expect.anything() }]);
  });
});

describe('a primary that gets a readmission request', () => {
  const primaryWithRequest = () => {
    const primary = new Solo({ members: 3 });
    submit(primary, 'a');
    primary.receive(2, ok(1));
    primary.receive(1, ok(1));
    primary.receive(2, READMISSION_REQUEST, SECOND);
    return primary;
  };

  it('the primary logs the readmission once, and commits it with the other members alone', () => {
    const primary = primaryWithRequest();
    expect(primary.state.log.last.op).toBe(2);
    primary.receive(2, READMISSION_REQUEST, SECOND);
    primary.receive(2, { type: 'learnt', op: 2, commit: 0 }, SECOND);
    expect(primary.state.head.commit).toBe(1);
    primary.receive(1, ok(2));
    expect(primary.state.head.commit).toBe(2);
    expect(primary.state.head.incarnations).toEqual([1, 1, 2]);
    expect(primary.effects).toContainEqual({
      type: 'event',
      name: 'member-readmitted',
      subject: 'g1',
      detail: { shard: 0, member: 2, incarnation: 2 },
    });
    expect(primary.state.log.last.op).toBe(2);
  });

  it('what the replica holds counts only once it sends it as a vote', () => {
    const primary = primaryWithRequest();
    primary.receive(1, ok(2));
    submit(primary, 'b');
    primary.receive(2, { type: 'learnt', op: 3, commit: 0 }, SECOND);
    expect(primary.state.head.commit).toBe(2);
    primary.receive(2, ok(3), SECOND);
    expect(primary.state.head.commit).toBe(3);
  });

  it('what the older incarnation had verified is forgotten as soon as the newer one sends a message', () => {
    const primary = new Solo({ members: 5 });
    submit(primary, 'a');
    primary.receive(2, ok(1));
    primary.receive(2, READMISSION_REQUEST, SECOND);
    primary.receive(1, ok(1));
    // Of five members, the primary and member 1 hold the op. What member 2 held is lost.
    expect(primary.state.head.commit).toBe(0);
    primary.receive(2, { type: 'learnt', op: 1, commit: 0 }, SECOND);
    primary.receive(1, ok(1));
    expect(primary.state.head.commit).toBe(0);
    primary.receive(3, ok(1));
    expect(primary.state.head.commit).toBe(1);
  });

  it('votes of an incarnation that the log does not readmit do not count', () => {
    const primary = new Solo({ members: 3 });
    submit(primary, 'a');
    primary.receive(2, ok(1), SECOND);
    expect(primary.state.head.commit).toBe(0);
  });

  it('old and late messages of the older incarnation do not count', () => {
    const primary = primaryWithRequest();
    expect(primary.receive(2, ok(2))).toEqual([]);
    // What the new incarnation takes in does not count as verified by the old one either.
    primary.receive(2, { type: 'learnt', op: 2, commit: 0 }, SECOND);
    submit(primary, 'b');
    expect(primary.state.head.commit).toBe(1);
    expect(primary.receive(2, { type: 'probe' })).toEqual([{ type: 'refuse', reason: 'old-incarnation' }]);
  });

  it('the same holds after a reboot with the readmission only in the log', () => {
    const primary = primaryWithRequest();
    primary.boot();
    expect(primary.state.head.incarnations).toEqual([]);
    expect(primary.receive(2, { type: 'probe' })).toEqual([{ type: 'refuse', reason: 'old-incarnation' }]);
    primary.receive(2, ok(2));
    expect(primary.state.head.commit).toBe(1);
  });
});

describe('an election', () => {
  /** Member 1 has promised view 1 and has the given log. */
  function candidate(entries: readonly LogEntry[], commit: number, members = 3): Solo {
    const member = new Solo({ members, member: 1 });
    member.receive(0, prepare(START, entries, commit));
    pollAfter(member, 2_000);
    for (const other of [0, 3, 4].filter((one) => one < members))
      member.receive(other, { type: 'exitView', isFit: true });
    expect(member.state.view).toBe(1);
    return member;
  }
  const join = (last: Viewstamp): MessageBody => ({ type: 'joinView', last });

  it('joins of an incarnation that a logged readmission replaces do not count', () => {
    const member = candidate([entry(1, 0, 'a'), readmit(2, 0, 2)], 1);
    expect(member.receive(2, join({ view: 0, op: 1 }), { view: 1 })).toEqual([
      { type: 'refuse', reason: 'old-incarnation' },
    ]);
    expect(member.state.primary).toBeNull();
    // The join of the readmitted incarnation counts.
    member.receive(2, join({ view: 0, op: 2 }), { view: 1, ...SECOND });
    expect(replicaStatus(member.state).role).toBe('primary');
  });

  it('the joins are counted again by the adopted log', () => {
    const member = candidate([entry(1, 0, 'a')], 1, 5);
    member.receive(2, join({ view: 0, op: 1 }), { view: 1 });
    member.receive(3, join({ view: 0, op: 2 }), { view: 1 });
    expect(member.sent(3)).toContainEqual({ type: 'pull', after: 1 });
    member.receive(
      3,
      { type: 'pulled', prev: { view: 0, op: 1 }, entries: [readmit(2, 0, 2)] },
      { view: 1, protocol: 3 },
    );
    expect(member.state.log.last.op).toBe(2);
    expect(member.state.primary).toBeNull();
    member.receive(4, join({ view: 0, op: 1 }), { view: 1 });
    expect(replicaStatus(member.state).role).toBe('primary');
  });

  it('joins of an incarnation that the adopted log does not readmit do not count', () => {
    const member = candidate([entry(1, 0, 'a')], 1);
    member.receive(2, join({ view: 0, op: 1 }), { view: 1, ...SECOND });
    expect(member.state.primary).toBeNull();
  });

  it('the new primary takes no log from another incarnation than the one that joined', () => {
    const member = candidate([entry(1, 0, 'a')], 1);
    member.receive(2, join({ view: 0, op: 3 }), { view: 1 });
    member.receive(2, { type: 'pulled', prev: null, entries: [] }, { view: 1, ...SECOND });
    expect(member.state.isInstalling).toBe(false);
    expect(member.state.election?.joins.size).toBe(0);
  });
});

describe('a group that has lost a majority', () => {
  const bereft = () => {
    const primary = new Solo({ members: 3 });
    submit(primary, 'a');
    primary.receive(1, ok(1));
    primary.receive(2, READMISSION_REQUEST, SECOND);
    primary.receive(1, READMISSION_REQUEST, SECOND);
    return primary;
  };

  it('a group without a majority refuses writes with that reason, reports one event, and shows it in its status', () => {
    const primary = bereft();
    const event = { type: 'event', name: 'majority-lost', subject: 'g1', detail: { shard: 0, member: 0 } };
    expect(primary.effects).toContainEqual(event);
    expect(submit(primary, 'b')).toEqual({ type: 'not-ready', reason: 'majority-lost' });
    expect(primary.request({ type: 'read', key: 'k', lease: 'none' })).toEqual({
      type: 'not-ready',
      reason: 'majority-lost',
    });
    expect(primary.metas('k')).toEqual(['a']);
    expect(replicaStatus(primary.state).isMajorityLost).toBe(true);
    primary.receive(1, READMISSION_REQUEST, SECOND);
    expect(primary.effects).not.toContainEqual(event);
    // Neither is readmitted, since no majority could commit it.
    expect(primary.state.log.last.op).toBe(2);
  });

  it('the members that lost their storage know it too', () => {
    const member = lost();
    member.receive(1, READMISSION_REQUEST, SECOND);
    expect(submit(member, 'b')).toEqual({ type: 'not-ready', reason: 'majority-lost' });
  });
});

describe('a storage that was set back', () => {
  const SEEN = { incarnation: 1, view: 0, op: 2 };
  const booted = () => {
    const member = new Solo({ members: 3, member: 1 });
    member.receive(0, prepare(START, [entry(1, 0, 'a')], 1));
    member.boot();
    return member;
  };

  it('a peer that has seen a later state notifies the replica, which then sends nothing more', () => {
    const member = booted();
    expect(member.sent(0)).toContainEqual({ type: 'hello' });
    member.receive(0, { type: 'helloOk', seen: SEEN });
    expect(member.effects.map(({ type }) => type)).toEqual(['persist', 'event', 'lost']);
    member.receive(0, prepare({ view: 0, op: 1 }, [entry(2, 0, 'b')], 1));
    expect(member.effects).toEqual([]);
  });

  it('the replica still knows it after a restart, if it stopped before it got another incarnation', () => {
    const member = booted();
    member.receive(0, { type: 'helloOk', seen: SEEN });
    member.boot();
    expect(member.effects).toEqual([{ type: 'lost' }]);
    member.receive(0, prepare({ view: 0, op: 1 }, [entry(2, 0, 'b')], 1));
    expect(member.effects).toEqual([]);
    // With its next incarnation, the same storage requests readmission.
    const store = member.store.clone({ ...member.store.identity, incarnation: 2 });
    const effects = step(createReplica(store), store, { type: 'boot', nonce: 'n' }, member.now);
    const sentBodies = effects.flatMap((effect) => (effect.type === 'send' ? [effect.message.body] : []));
    expect(sentBodies).toEqual([READMISSION_REQUEST, READMISSION_REQUEST]);
  });

  it('the replica gives no vote in the step in which it is notified, even if the reply is of a later view', () => {
    const member = booted();
    member.receive(2, { type: 'helloOk', seen: { ...SEEN, view: 3, op: 0 } }, { view: 3 });
    expect(member.effects.map(({ type }) => type)).toEqual(['persist', 'event', 'lost']);
    expect(member.written()).toEqual(['forsaken']);
  });

  it('the replica gets a reply whichever view it believes to be in', () => {
    const other = new Solo({ members: 3, member: 2 });
    other.receive(0, prepare(START, [entry(1, 3, 'a')], 1), { view: 3 });
    expect(other.receive(1, { type: 'hello' }, { view: 0 })).toEqual([{ type: 'helloOk', seen: null }]);
    expect(other.receive(0, { type: 'hello' }, { view: 0 })).toEqual([
      { type: 'helloOk', seen: { incarnation: 1, view: 3, op: 1 } },
    ]);
  });

  it.each([
    ['nobody saw it', null],
    ['it was seen where it is', { ...SEEN, op: 1 }],
    ['another incarnation was seen', { ...SEEN, incarnation: 2 }],
  ])('is not believed when %s', (_, seen) => {
    const member = booted();
    member.receive(0, { type: 'helloOk', seen });
    expect(member.effects).toEqual([]);
    expect(typesOf(member.receive(0, prepare({ view: 0, op: 1 }, [entry(2, 0, 'b')], 1)))).toEqual([
      'prepareOk',
    ]);
  });

  it('the others remember what the replica vouched for, and reply without waking', () => {
    const primary = new Solo({ members: 3 });
    submit(primary, 'a');
    primary.receive(1, ok(1));
    expect(primary.receive(1, { type: 'hello' })).toEqual([
      { type: 'helloOk', seen: { incarnation: 1, view: 0, op: 1 } },
    ]);
    const sleeper = booted();
    expect(sleeper.state.isQuiesced).toBe(true);
    expect(sleeper.receive(0, { type: 'hello' })).toEqual([{ type: 'helloOk', seen: null }]);
    expect(sleeper.state.isQuiesced).toBe(true);
  });

  it('the primary notices that the member lacks what it had verified', () => {
    const primary = new Solo({ members: 3 });
    submit(primary, 'a');
    primary.receive(1, ok(1));
    submit(primary, 'b');
    expect(primary.receive(1, { type: 'prepareNack', lastOp: 0, missingChunks: [] })).toContainEqual({
      type: 'helloOk',
      seen: { incarnation: 1, view: 0, op: 1 },
    });
  });

  it('a storage is given up if its member was readmitted on another one meanwhile', () => {
    const member = booted();
    member.receive(0, { type: 'refuse', reason: 'old-incarnation' });
    expect(member.effects.map(({ type }) => type)).toEqual(['persist', 'lost']);
  });
});

describe('messages between old and new code', () => {
  it('only messages with a readmission use the later protocol', () => {
    const primary = new Solo({ members: 3 });
    submit(primary, 'timed etags begin');
    for (const member of [1, 2]) primary.receive(member, ok(1));
    primary.run({ type: 'timer', name: 'batch' });
    submit(primary, 'a');
    const protocols = () =>
      primary.effects.flatMap((effect) => (effect.type === 'send' ? [effect.message.protocol] : []));
    expect(new Set(protocols())).toEqual(new Set([2]));
    primary.receive(1, ok(2));
    primary.receive(2, READMISSION_REQUEST, SECOND);
    expect(protocols()).toContain(3);
  });
});
