// A scenario: requests that show what some rows of the migration tables do. The same ones go to the edge and to nginx.
import type { ScriptInput } from '../../origin-mock/script.ts';
import type { Row } from './rows.ts';
import type { OriginId, Origins, Site } from './site.ts';

export interface Scenario {
  /** Each text is part of the left column of one row. */
  readonly rows: readonly string[];
  /** Replaces numbers in both columns where the row's own would take too many requests or too much time. */
  readonly edit?: (text: string, origins: Origins) => string;
  /** The origins in the pool "app" before "b", which is the row's own. Default: "a". `closed` refuses connections. */
  readonly beside?: readonly ('a' | 'closed')[];
  /** In force before the first probe. */
  readonly scripts?: Partial<Record<OriginId, ScriptInput>>;
  /** What the scenario needs on top of the row, for the edge: in every route, and in the backend "b". */
  readonly route?: object;
  readonly backend?: object;
  /** The same for nginx, in the server block. */
  readonly server?: string;
  /** It mostly waits, so it runs beside all the others. */
  readonly isLong?: boolean;
  /** Why the emulation of Cloudflare's network cannot carry its requests, if so. */
  readonly plainOnly?: string;
  /** A program without which it is skipped. */
  readonly needs?: 'dnsmasq';
  run(site: Site): Promise<void>;
}

export const covers = ({ rows }: Scenario, { there }: Row): boolean =>
  rows.some((text) => there.includes(text));
