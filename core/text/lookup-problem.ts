// Says what is wrong with a pool's service discovery, for the command line and the dashboard.

interface Lookups {
  readonly lastError: string | null;
  readonly emptySince: number | null;
  readonly skipped: readonly string[];
}

/** Empty if nothing is. */
export function lookupProblem({ lastError, emptySince, skipped: [first, ...others] }: Lookups): string {
  if (lastError !== null) return lastError;
  if (first !== undefined) return `skipped ${first}${others.length > 0 ? `, and ${others.length} more` : ''}`;
  return emptySince === null ? '' : 'found nothing; the last list stays for 30 s';
}
