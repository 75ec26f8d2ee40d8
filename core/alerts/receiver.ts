// A webhook that gets alerts.
import type { Config } from '../config/schema/schema.ts';

export type Receiver = Readonly<Omit<Config['alerts'][number], 'events'>> & {
  readonly events: readonly string[];
  /** Id of the sending deployment. Earlier releases did not store it. */
  readonly deployment?: string | undefined;
};

export const receiversOf = (snapshot: {
  readonly config: Pick<Config, 'alerts'>;
  readonly deployment?: string | undefined;
}): Receiver[] =>
  snapshot.config.alerts.map((receiver) => ({ ...receiver, deployment: snapshot.deployment }));

/** Identifies a receiver. All PagerDuty services have the same URL. */
export const keyOf = ({ url, routingKey }: Receiver): string =>
  routingKey === undefined ? url : `${url} ${routingKey}`;
