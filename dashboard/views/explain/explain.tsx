// The Explain view: the user describes a request, and the edge reports where it would go and why, without contacting
// any backend. It also shows the recorded explanations of real requests.

import { useEffect, useRef, useState } from 'preact/hooks';
import type { Explained, Explanation } from '../../../core/control-plane/api/explain.ts';
import { passedOverRows } from '../../../core/monitoring/status/explanation-text.ts';
import { urlOf } from '../../../core/sharding/entry-key.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { api } from '../../api/call.ts';
import { useSession } from '../../api/hooks.ts';
import type { PageRoute } from '../../browser/route.ts';
import { ExplainedNotCached } from '../../parts/not-cached.tsx';
import { Failure, Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { cutName, Table } from '../../parts/table.tsx';
import { useAction } from '../../parts/use-action.ts';
import { useReveal } from '../../parts/use-reveal.ts';
import { lacksValues, VALUES_MISSING } from '../../words/urls.ts';
import { isTruncated } from '../cache/demand-text.ts';
import { Candidates } from './candidates.tsx';
import { Attempts, LiveRequests } from './live-requests.tsx';
import { parseHeaders } from './parse-headers.ts';
import { stopsOf } from './stops.ts';
import { mismatchText } from './terms.ts';

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];
const ROUTES_SHOWN = 8;

/** What the user must add to a recorded URL; null if it is whole. */
function gapIn(url: string): string | null {
  if (isTruncated(url)) return 'Only the beginning of this URL is recorded. Fill in the rest.';
  return lacksValues(url) ? VALUES_MISSING : null;
}

/** A link such as `#explain/GET/URL` fills the form, and submits it unless parts of the URL were not recorded. */
export function Explain({ chosen: [linkedMethod = 'GET', linkedUrl] }: Pick<PageRoute, 'chosen'>) {
  const edge = useSession();
  const formElement = useRef<HTMLFormElement>(null);
  const urlField = useRef<HTMLInputElement>(null);
  const gap = linkedUrl === undefined ? null : gapIn(linkedUrl);
  useEffect(() => {
    if (linkedUrl === undefined) return;
    if (gap === null) return formElement.current?.requestSubmit();
    setExplained(null);
    urlField.current?.focus();
    urlField.current?.setSelectionRange(linkedUrl.length, linkedUrl.length);
  }, [linkedMethod, linkedUrl]);
  const action = useAction();
  const [explained, setExplained] = useState<Explained | Explanation | null>(null);
  const [problem, setProblem] = useState('');
  const choose = (explanation: Explanation) => {
    action.clear();
    setExplained(explanation);
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const text = (name: string) => String(form.get(name) ?? '').trim();
    const headers = parseHeaders(text('headers'));
    setProblem(headers.problem);
    if (headers.problem !== '') return;
    const clientIp = text('clientIp');
    const request = { url: text('url'), method: text('method'), headers: headers.fields };
    const result = await action.run(() => api.explain(clientIp === '' ? request : { ...request, clientIp }));
    setExplained(result);
  };
  return (
    <>
      <div class="title">
        <h1>Explain</h1>
        <p class="soft">Where a request would go, and why. Sends nothing.</p>
      </div>
      <form key={`${linkedMethod} ${linkedUrl}`} ref={formElement} onSubmit={(event) => void submit(event)}>
        <div class="form">
          <select name="method" aria-label="Method">
            {[...new Set([linkedMethod, ...METHODS])].map((method) => (
              <option key={method}>{method}</option>
            ))}
          </select>
          <input
            ref={urlField}
            class="grow code"
            name="url"
            aria-label="URL"
            type="url"
            required
            defaultValue={linkedUrl ?? (edge?.servesRoutes ? `${edge.edgeUrl}/` : '')}
            placeholder="https://www.example.com/"
          />
          <button type="submit" class="do main" disabled={action.isBlocked}>
            Explain
          </button>
        </div>
        {gap !== null && explained === null && <p>{gap}</p>}
        <details>
          <summary>Headers and client IP</summary>
          <div class="fields">
            <label>
              Headers, one per line
              <textarea class="code" name="headers" rows={3} placeholder="Cookie: a=1" spellcheck={false} />
            </label>
            <label>
              Client IP
              <input class="code" name="clientIp" placeholder="192.0.2.1" />
            </label>
          </div>
        </details>
        {problem !== '' && (
          <p class="bad" role="alert">
            {problem}
          </p>
        )}
      </form>
      {action.error !== null && <Failure error={action.error} />}
      {explained !== null && action.error === null && <ExplainResult explained={explained} />}
      <LiveRequests chosen={explained && 'id' in explained ? explained.id : null} onChoose={choose} />
    </>
  );
}

function ExplainResult({ explained }: { readonly explained: Explained | Explanation }) {
  const { candidates, cacheKey } = explained;
  const panel = useReveal<HTMLDivElement>('id' in explained ? explained.id : undefined);
  return (
    <div ref={panel} class="explanation" role="status">
      <ol class="lineway">
        {stopsOf(explained).map(({ name, what, why, isProblem = false }) => (
          <li key={name + what}>
            <span class="soft">{name}</span>
            <b class={isProblem ? 'bad' : ''}>{plain(what)}</b>
            <span class="soft">{why}</span>
          </li>
        ))}
      </ol>
      {cacheKey !== null && (
        <p class="key">
          <span class="soft">Cache key</span> <code>{plain(urlOf(cacheKey))}</code>
        </p>
      )}
      {'effectiveRoute' in explained && (
        <details>
          <summary>Effective route</summary>
          <textarea
            class="code"
            aria-label="Effective route"
            rows={16}
            readOnly
            value={JSON.stringify(explained.effectiveRoute, null, 2)}
          />
        </details>
      )}
      <ExplainedNotCached notCached={explained.notCached} />
      {candidates.length > 0 && <Candidates explained={explained} />}
      {'attempts' in explained && <Attempts {...explained} />}
      {explained.passedOver.length > 0 && <PassedOver explained={explained} />}
    </div>
  );
}

function PassedOver({ explained }: { readonly explained: Explained }) {
  const { shown, showAll } = useShown(passedOverRows(explained), ROUTES_SHOWN, 'routes');
  return (
    <Section title="Routes skipped">
      <Table
        rows={shown}
        columns={[
          ['Route', ([route]) => cutName(plain(route)), 'named'],
          ['Reason', ([, because]) => plain(mismatchText(because)), ''],
        ]}
      />
      {showAll}
    </Section>
  );
}
