// The list of all mutants: deliberate bugs that the simulator's checks must catch.
import { APPLY_MUTANTS } from './apply-mutants.ts';
import { CEDE_MUTANTS } from './cede-mutants.ts';
import { COALESCING_MUTANTS } from './coalescing-mutants.ts';
import { COPY_MUTANTS } from './copy-mutants.ts';
import { GROWTH_MUTANTS } from './growth-mutants.ts';
import { LOCK_MUTANTS } from './lock-mutants.ts';
import { LOG_MUTANTS } from './log-mutants.ts';
import { LOSS_MUTANTS } from './loss-mutants.ts';
import { MAINTENANCE_MUTANTS } from './maintenance-mutants.ts';
import type { Mutant } from './mutant.ts';
import { OVERLOAD_MUTANTS } from './overload-mutants.ts';
import { PURGE_MUTANTS } from './purge-mutants.ts';
import { SNAPSHOT_MUTANTS } from './snapshot-mutants.ts';
import { TRANSACTION_MUTANTS } from './transaction-mutants.ts';
import { VIEW_MUTANTS } from './view-mutants.ts';
import { WALK_MUTANTS } from './walk-mutants.ts';
import { WATCH_MUTANTS } from './watch-mutants.ts';

export const MUTANTS: readonly Mutant[] = [
  ...VIEW_MUTANTS,
  ...LOG_MUTANTS,
  ...APPLY_MUTANTS,
  ...SNAPSHOT_MUTANTS,
  ...COALESCING_MUTANTS,
  ...COPY_MUTANTS,
  ...LOSS_MUTANTS,
  ...PURGE_MUTANTS,
  ...CEDE_MUTANTS,
  ...LOCK_MUTANTS,
  ...WATCH_MUTANTS,
  ...WALK_MUTANTS,
  ...MAINTENANCE_MUTANTS,
  ...OVERLOAD_MUTANTS,
  ...GROWTH_MUTANTS,
  ...TRANSACTION_MUTANTS,
];
