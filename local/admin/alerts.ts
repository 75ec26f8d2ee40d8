// `roundel alerts test`: sends a test alert, and prints each receiver's response.
import { StartError } from '../support/start-error.ts';
import { type Cli, show } from './support/output.ts';
import { table } from './support/tables.ts';

/** Whether every receiver accepted it. */
export async function testAlerts({ api, output }: Cli, index: string | undefined): Promise<boolean> {
  if (index !== undefined && !/^\d{1,3}$/.test(index))
    throw new StartError('Cannot send a test alert: name the receiver by its index in `alerts`, such as 0');
  const tested = await api.testAlerts(index === undefined ? undefined : Number(index));
  show(output, tested, ({ receivers }) =>
    table(
      ['receiver', 'host', 'format', 'result', 'status', 'response'],
      receivers.map(({ receiver, host, format, isDelivered, status, response }) => [
        receiver,
        host,
        format,
        isDelivered ? 'accepted' : 'FAILED',
        status,
        isDelivered ? '' : response.trim(),
      ]),
    ),
  );
  return tested.ok;
}
