// The control endpoint for an origin in another process: scripts and ledger as JSON over HTTP.
import { type IRequest, IttyRouter } from 'itty-router';
import type { Ledger, LedgerFilter } from './ledger.ts';
import { jsonReply, type Reply, textReply } from './reply.ts';
import type { ArrivedRequest } from './routes.ts';
import type { Script } from './schema.ts';
import type { ScriptList } from './script-list.ts';

interface Controlled {
  readonly name: string;
  readonly scripts: ScriptList;
  readonly ledger: Ledger;
}

type ControlRequest = IRequest & { readonly sent: string };

const router = IttyRouter<ControlRequest, [Controlled]>({ base: '/__origin' });

router
  .get('/', (_, { name }) => jsonReply(200, { name }))
  .get('/scripts', (_, { scripts }) => jsonReply(200, scripts.list()))
  .put('/scripts', async ({ sent }, { scripts }) => {
    // The whole list is checked first, so that a wrong list leaves the old one in place.
    const list = await scriptsIn(sent);
    scripts.clear();
    scripts.add(...list);
    return jsonReply(200, scripts.list());
  })
  .post('/scripts', async ({ sent }, { scripts }) => {
    scripts.add(...(await scriptsIn(sent)));
    return jsonReply(200, scripts.list());
  })
  .delete('/scripts', (_, { scripts }) => {
    scripts.clear();
    return jsonReply(200, []);
  })
  .get('/ledger', ({ query }, { ledger }) => jsonReply(200, ledger.entries(filterOf(query))))
  .get('/ledger/wire', ({ query }, { ledger }) => {
    const fields = [query.field ?? []].flat();
    return textReply(200, `${ledger.wire({ ...filterOf(query), fields }).join('\n\n')}\n`);
  })
  .delete('/ledger', (_, { ledger }) => {
    ledger.clear();
    return jsonReply(200, []);
  })
  .all('*', () => textReply(404, 'Below /__origin there are scripts, ledger and ledger/wire\n'));

async function scriptsIn(sent: string): Promise<Script[]> {
  // Only here: the schema doubles the start-up time of an origin, and those of the demo rarely get a script.
  const { parseScript } = await import('./script.ts');
  const value: unknown = JSON.parse(sent);
  return (Array.isArray(value) ? value : [value]).map(parseScript);
}

function filterOf(query: ControlRequest['query']): LedgerFilter {
  const [on] = [query.on ?? []].flat();
  const [after] = [query.after ?? []].flat();
  return { ...(on === undefined ? {} : { on }), after: Number(after ?? 0) };
}

/** Responds to invalid scripts with 400 and a message that explains the mistake. */
export async function controlReply(request: ArrivedRequest, controlled: Controlled): Promise<Reply> {
  const { method, target, body } = request;
  try {
    return await router.fetch(
      { method, url: `http://origin${target}`, sent: body } as unknown as ControlRequest,
      controlled,
    );
  } catch (error) {
    return textReply(400, `${error instanceof Error ? error.message : error}\n`);
  }
}
