// Classifies the load-balancing strategies: those that hash a key, and those that ignore weights. Not in
// strategy-schema.ts, so that the callers need not load the schema.

/** These send requests with the same key to the same backend. */
export const HASHING: readonly unknown[] = ['consistent-hash', 'maglev', 'rendezvous'];

/** These treat all weights above 0 alike. */
export const UNWEIGHTED: readonly unknown[] = ['round-robin', 'random', 'first-available'];
