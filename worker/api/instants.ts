// Times as text for people, beside the epoch milliseconds for programs.
import { z } from '@hono/zod-openapi';

export const timeForPeople = z.string().describe('The same time as text: `2026-05-01T12:00:00.000Z`.');

export const asTime = (epochMs: number): string => new Date(epochMs).toISOString();
