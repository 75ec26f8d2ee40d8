// How the isolates of a data center agree through their cache, which has no atomic update. To elect one that makes a call
// for all, each that found the entry unclaimed writes its id, and the last one wins. An election only saves calls: if the
// cache misbehaves, several win, or the others call when the claim has expired.

export interface Ballot {
  claim(id: string): Promise<unknown>;
  /** The id in the entry, if there is one. */
  claimant(): Promise<string | undefined>;
}

export interface ElectionClock {
  now(): number;
  sleep(ms: number): Promise<void>;
}

/** A candidate that has no result after this time has won. With calls of 10 ms, an election takes a quarter of it. */
export const ELECTION_MS_MAX = 200;
const MARGIN_MS = 10;

/** Call right after finding the entry unclaimed. */
export function winsElection(id: string, ballot: Ballot, clock: ElectionClock): Promise<boolean> {
  const stand = async (): Promise<boolean> => {
    const startedAt = clock.now();
    await ballot.claim(id);
    // A rival that read the entry just before this claim takes two calls to write its own.
    await clock.sleep(2 * (clock.now() - startedAt) + MARGIN_MS);
    return ((await ballot.claimant()) ?? id) === id;
  };
  return Promise.race([stand(), clock.sleep(ELECTION_MS_MAX).then(() => true)]);
}
