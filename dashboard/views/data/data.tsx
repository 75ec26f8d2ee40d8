// Key-value data: the keys of a namespace by prefix, and the chosen pair beside them.
import { useEffect, useState } from 'preact/hooks';
import type { KeyList } from '../../../core/api/kv.ts';
import { plain } from '../../../core/text/plain-text.ts';
import { api } from '../../api/call.ts';
import { linkTo } from '../../browser/route.ts';
import { Section } from '../../parts/section.tsx';
import { useAction } from '../../parts/use-action.ts';
import { bytes } from '../../words/numbers.ts';
import { Pair } from './pair.tsx';

const PAGE = 100;

export function Data({ chosen: [namespace = '', key] }: { readonly chosen: readonly string[] }) {
  const [prefix, setPrefix] = useState('');
  const [round, setRound] = useState(0);
  const open = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    setPrefix(String(form.get('prefix') ?? ''));
    setRound(round + 1);
    location.hash = linkTo('data', String(form.get('namespace') ?? '').trim());
  };
  const follow = (name: string | null) => {
    setRound(round + 1);
    location.hash = name === null ? linkTo('data', namespace) : linkTo('data', namespace, name);
  };
  return (
    <>
      <div class="title">
        <h1>Data</h1>
        <p class="soft">Key-value pairs of your applications</p>
      </div>
      <form class="form" onSubmit={open}>
        <input
          key={namespace}
          name="namespace"
          aria-label="Namespace"
          placeholder="namespace"
          required
          defaultValue={namespace}
        />
        <input
          class="grow code"
          name="prefix"
          aria-label="Keys that begin with"
          placeholder="keys that begin with …"
        />
        <button type="submit" class="do main">
          List
        </button>
      </form>
      {namespace === '' ? (
        <p class="soft">
          Give the name of a namespace, as your applications use it in the address: kv/NAMESPACE/KEY.
        </p>
      ) : (
        <div class="split">
          <Keys namespace={namespace} prefix={prefix} chosen={key} round={round} />
          <Pair
            key={`${namespace}/${key ?? ''}`}
            namespace={namespace}
            name={key ?? null}
            onChange={follow}
          />
        </div>
      )}
    </>
  );
}

interface KeysProps {
  readonly namespace: string;
  readonly prefix: string;
  readonly chosen: string | undefined;
  /** Another number: read again. */
  readonly round: number;
}

function Keys({ namespace, prefix, chosen, round }: KeysProps) {
  const action = useAction();
  const [page, setPage] = useState<KeyList | null>(null);
  const read = async (before: KeyList | null) => {
    const query = { limit: PAGE, prefix, cursor: before?.cursor ?? null };
    const next = await action.run(() => api.keys(namespace, query));
    if (next !== null) setPage({ keys: [...(before?.keys ?? []), ...next.keys], cursor: next.cursor });
  };
  useEffect(() => void read(null), [namespace, prefix, round]);
  const note = page === null ? undefined : `${page.keys.length}${page.cursor === null ? '' : ' and more'}`;
  return (
    <Section title={`Keys of ${namespace}`} note={note} error={action.error}>
      {page !== null && page.keys.length === 0 && (
        <p class="soft">{prefix === '' ? 'It has no pairs.' : `None begins with “${prefix}”.`}</p>
      )}
      {page !== null && page.keys.length > 0 && (
        <table>
          <thead>
            <tr>
              <th>Key</th>
              <th class="num">Size</th>
            </tr>
          </thead>
          <tbody>
            {page.keys.map((one) => (
              <tr key={one.key} class={one.key === chosen ? 'on' : ''}>
                <th scope="row" class="free">
                  <a class="cut code" href={linkTo('data', namespace, one.key)} title={plain(one.key)}>
                    {plain(one.key)}
                  </a>
                </th>
                <td class="num">{bytes(one.bytes)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      <div class="form">
        {page?.cursor != null && (
          <button type="button" class="do" disabled={action.isBlocked} onClick={() => void read(page)}>
            More keys
          </button>
        )}
        {chosen !== undefined && (
          <a class="do" href={linkTo('data', namespace)}>
            New pair
          </a>
        )}
      </div>
    </Section>
  );
}
