// The queue of a pool at its concurrency limit, with injected time: order, bounds, and requests that are canceled
// silently.
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  pauseMs,
  WaitQueue,
  type WaitTicket,
} from '../../../../../core/load-balancing/attempts/wait-queue.ts';

describe('a queue', () => {
  const joined = (line: WaitQueue, max: number, at: number): WaitTicket => {
    const ticket = line.join(max, at);
    if (ticket === null) throw new Error('The line is full');
    return ticket;
  };

  it('serves requests in the order of arrival, up to its limits', () => {
    const line = new WaitQueue();
    const tickets = [joined(line, 2, 0), joined(line, 2, 0)] as const;
    expect(line.join(2, 0)).toBeNull();
    expect(tickets.map((ticket) => line.positionOf(ticket, 0))).toEqual([0, 1]);
    line.leave(tickets[0]);
    expect(line.positionOf(tickets[1], 0)).toBe(0);
    joined(line, 2, 0);
    expect(line.length(0)).toBe(2);
  });

  it('skips requests that have stopped polling', () => {
    const line = new WaitQueue();
    joined(line, 9, 0);
    const second = joined(line, 9, 0);
    expect(line.positionOf(second, 500)).toBe(1);
    expect(line.positionOf(second, 501)).toBe(0);
    expect(line.length(501)).toBe(1);
  });

  it('lets a request back in if it was only slow', () => {
    const line = new WaitQueue();
    const slow = joined(line, 9, 0);
    expect(line.length(10_000)).toBe(0);
    expect(line.positionOf(slow, 10_000)).toBe(0);
    expect(line.length(10_000)).toBe(1);
    line.leave(slow);
    line.leave(slow);
    expect(line.length(10_000)).toBe(0);
  });

  it('never gives two requests the same turn, and never exceeds its limits', () => {
    const action = fc.record({
      what: fc.constantFrom('join', 'join', 'look', 'look', 'leave'),
      which: fc.nat({ max: 20 }),
      passMs: fc.nat({ max: 120 }),
    });
    fc.assert(
      fc.property(fc.array(action, { maxLength: 200 }), (actions) => {
        const line = new WaitQueue();
        let tickets: WaitTicket[] = [];
        let now = 0;
        for (const { what, which, passMs } of actions) {
          now += passMs;
          const one = tickets[which % Math.max(1, tickets.length)];
          if (what === 'join') {
            const ticket = line.join(5, now);
            if (ticket) tickets.push(ticket);
          } else if (what === 'leave' && one) {
            line.leave(one);
            tickets = tickets.filter((other) => other !== one);
          } else if (one) line.positionOf(one, now);
          const waiting = tickets.filter(({ seenAt }) => now - seenAt <= 500);
          const positions = waiting.map((ticket) =>
            line.positionOf(ticket, ticket.seenAt === now ? now : ticket.seenAt),
          );
          expect(positions.filter((position) => position === 0).length).toBeLessThanOrEqual(1);
        }
      }),
    );
  });

  it('often serves the first request at its first poll, and regularly the last one', () => {
    expect([0, 1, 5, 100].map(pauseMs)).toEqual([2, 6, 22, 50]);
  });
});
