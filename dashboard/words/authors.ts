// Names who or what created a configuration version or started a resharding job: a token's role, or another source.
import type { ChangeSource } from '../../core/directory/plan-config-change.ts';
import { termOf } from './term-of.ts';

const SOURCES: Readonly<Record<Exclude<ChangeSource, 'api'> | 'system' | 'growth', string>> = {
  file: 'the configuration file',
  deployment: 'a deployment',
  cancel: 'the cancellation of resharding',
  system: 'the first start',
  growth: 'automatic growth',
};

/** To follow "by". A role is shown as it is. */
export const authorText = (by: string): string => termOf(SOURCES, by);
