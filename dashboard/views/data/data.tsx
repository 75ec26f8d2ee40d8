// The Data view, a browser for the key-value store: the namespaces, the keys of the chosen one, and a form to edit the
// chosen key or create one.
import { useEffect, useState } from 'preact/hooks';
import { api } from '../../api/call.ts';
import { linkTo } from '../../browser/route.ts';
import { Failure, Loading } from '../../parts/section.tsx';
import { EditEntry, NewEntry } from './entry.tsx';
import { Keys } from './keys.tsx';
import { parseScope, scopeText } from './scope.ts';
import { usePages } from './use-pages.ts';

const NAMESPACES_PAGE = 30;

export function Data({ chosen: [named = '', key] }: { readonly chosen: readonly string[] }) {
  const [round, setRound] = useState(0);
  const { items, more, action } = usePages(
    async (cursor) => {
      const page = await api.namespaces({ limit: NAMESPACES_PAGE, cursor });
      return { items: page.namespaces, cursor: page.cursor };
    },
    [round],
  );
  const scope = parseScope(named);
  const first = items?.[0];
  useEffect(() => {
    // The namespace goes into the URL, so that the view does not change when another namespace becomes the first.
    if (named === '' && first !== undefined) location.replace(linkTo('data', first));
  }, [named, first]);
  const open = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    location.hash = linkTo('data', String(new FormData(form).get('namespace')).trim());
    form.reset();
  };
  const follow = (name: string | null) => {
    setRound((before) => before + 1);
    location.hash = linkTo('data', scopeText(scope), ...(name === null ? [] : [name]));
  };
  const names = new Set([...(items ?? []), ...(named === '' ? [] : [scope.namespace])]);
  return (
    <>
      <div class="title">
        <h1>Data</h1>
        <p class="soft">The key-value store, by namespace</p>
      </div>
      <div class="namespaces">
        <nav class="tabs" aria-label="Namespaces">
          {[...names].map((name) => (
            <a
              key={name}
              href={linkTo('data', name)}
              {...(name === scope.namespace ? { 'aria-current': 'page' } : {})}
            >
              <b class="cut">{name}</b>
            </a>
          ))}
          {more !== null && (
            <button type="button" class="plain" disabled={action.isBlocked} onClick={more}>
              More namespaces
            </button>
          )}
        </nav>
        <form class="form" onSubmit={open}>
          <input
            name="namespace"
            aria-label="Other or new namespace"
            placeholder="other or new namespace"
            required
          />
          <button type="submit" class="do">
            Open
          </button>
        </form>
      </div>
      {action.error !== null && <Failure error={action.error} />}
      {named === '' && items === null && action.error === null && <Loading />}
      {named === '' && items?.length === 0 && more === null && (
        <p class="soft">No keys yet. Open a new namespace to create the first one.</p>
      )}
      {named !== '' && (
        <div class="split data" key={named}>
          <Keys scope={scope} chosen={key} round={round} />
          {key === undefined ? (
            <NewEntry scope={scope} onChange={follow} />
          ) : (
            <EditEntry key={key} scope={scope} name={key} onChange={follow} />
          )}
        </div>
      )}
    </>
  );
}
