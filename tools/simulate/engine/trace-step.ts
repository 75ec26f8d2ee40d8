// Adds a step to the trace: a few words for its hash and, on request, a line with the object, its generation, the event
// and the effects.
import type { Effect } from '../../../core/replication/state/effects.ts';
import type { ReplicaEvent } from '../../../core/replication/state/messages.ts';
import type { Instance } from './instance.ts';
import type { ClusterView } from './replica.ts';

export function traceStep(
  cluster: ClusterView,
  instance: Instance,
  event: ReplicaEvent,
  effects: readonly Effect[],
): void {
  const { trace, scheduler } = cluster;
  const { view, head, log } = instance.state;
  trace.mix(Math.floor((scheduler.now * 64) % 0x4000_0000));
  trace.mix(instance.replicaId * 64 + effects.length);
  trace.mix(head.stateHash ^ Math.imul(log.last.op, 0x85eb_ca6b) ^ (view << 20) ^ head.commit);
  if (trace.print === null) return;
  const name = `${cluster.nameOf(instance.replicaId)}.${instance.generation}${instance.isSuperseded ? ' (superseded)' : ''}`;
  const position = `v${view} commit ${head.commit} of ${log.last.op}`;
  cluster.print(`${name}  ${describeEvent(event)}  [${position}]`);
  for (const effect of effects) cluster.print(`    ${describeEffect(effect)}`);
}

function describeEvent(event: ReplicaEvent): string {
  switch (event.type) {
    case 'message':
      return `<- m${event.message.from} v${event.message.view} ${compactJson(event.message.body)}`;
    case 'sendFailed':
      return `call to m${event.message.to} failed: ${compactJson(event.message.body)}`;
    case 'client':
      return `client ${event.id}: ${compactJson(event.request)}`;
    case 'clients':
      return event.clients.map(({ id, request }) => `client ${id}: ${compactJson(request)}`).join('; ');
    case 'timer':
      return `timer ${event.name}`;
    default:
      return event.type;
  }
}

function describeEffect(effect: Effect): string {
  switch (effect.type) {
    case 'persist':
      return `persist ${effect.writes.map((write) => compactJson(write)).join('; ')}`;
    case 'send':
      return `-> m${effect.message.to} ${compactJson(effect.message.body)}`;
    case 'reply':
      return `reply ${effect.id}: ${compactJson(effect.reply)}`;
    default:
      return compactJson(effect);
  }
}

/** JSON without quotes, with bytes as their number. */
export function compactJson(value: unknown): string {
  const text = JSON.stringify(value, (_, held) =>
    held instanceof Uint8Array ? `${held.byteLength} bytes` : held,
  );
  return (text ?? '').replaceAll('"', '').slice(0, 600);
}
