// The counts of a backend's trial (core/load-balancing/health/trial.ts), as the API shows them.
import * as z from 'zod';

export const trialCountsSchema = z.object({
  requests: z.int().describe('The requests of the trial that the backend itself has got.'),
  failed: z.int(),
  peerRequests: z.int().describe('Those that its peers have got instead.'),
  peerFailed: z.int(),
});
