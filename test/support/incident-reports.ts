// Reads the status, the events and the metrics as an operator would.

import type { StoredEvent } from '../../core/events/event.ts';
import type { Judgement } from '../../core/status/judge.ts';
import type { Problem } from '../../core/status/known.ts';

export interface IncidentReports {
  status(): Promise<Judgement>;
  problem(subject: string): Promise<Problem | undefined>;
  events(type: string): Promise<StoredEvent[]>;
  /** By its name after "roundel_"; NaN if it is missing. */
  metric(name: string): Promise<number>;
}

export function incidentReports(admin: (path: string) => Promise<Response>): IncidentReports {
  const status = async () => (await (await admin('/v1/status')).json()) as Judgement;
  return {
    status,
    problem: async (subject) => (await status()).problems.find((problem) => problem.subject === subject),
    async events(type) {
      const { events } = (await (await admin('/v1/events?limit=1000')).json()) as { events: StoredEvent[] };
      return events.filter((event) => event.type === type);
    },
    async metric(name) {
      const text = await (await admin('/metrics')).text();
      return Number(new RegExp(`^roundel_${name} (.+)$`, 'm').exec(text)?.[1]);
    },
  };
}
