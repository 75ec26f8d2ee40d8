// The Data view's forms to create, edit and delete one key-value entry. Every write is conditional, so it never
// overwrites a concurrent change.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Entry } from '../../../core/control-plane/api/kv-entry.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { ApiError, kvPath } from '../../../worker/api/client.ts';
import { api } from '../../api/call.ts';
import { edgeClock } from '../../api/feeds.ts';
import { useNow } from '../../api/hooks.ts';
import { useUnsaved } from '../../browser/unsaved.ts';
import { saveFile } from '../../parts/save-file.ts';
import { Failure, Section } from '../../parts/section.tsx';
import { TwoStep } from '../../parts/two-step.tsx';
import { useAction } from '../../parts/use-action.ts';
import { useRetry } from '../../parts/use-retry.ts';
import { plainJson } from '../../words/json-text.ts';
import { bytes } from '../../words/numbers.ts';
import { clock, formatTimeSpan } from '../../words/times.ts';
import { EntryFields } from './entry-fields.tsx';
import { type EntryForm, formOf, NEW_ENTRY, patchOf, TYPE_NAMES, tagsIn } from './entry-form.ts';
import { type Scope, scopeText } from './scope.ts';

interface EntryProps {
  readonly scope: Scope;
  /** Called with the key that was written, or with null after a delete. */
  readonly onChange: (name: string | null) => void;
}

export function NewEntry({ scope, onChange }: EntryProps) {
  const { namespace, group } = scope;
  const action = useAction();
  const empty = { name: '', fields: NEW_ENTRY.fields };
  const [{ name, fields }, setEdited] = useUnsaved(
    `a new key in ${scopeText(scope)}`,
    () => empty,
    (edited) => edited.name !== '' || edited.fields.value !== '',
  );
  const create = async (event: SubmitEvent) => {
    event.preventDefault();
    const done = await action.run(() =>
      api.request(kvPath(namespace, name), {
        method: 'PUT',
        query: { group, ttl: fields.ttl || null, tags: tagsIn(fields.tags).join(',') || null },
        headers: { 'content-type': fields.contentType, 'if-none-match': '*' },
        body: fields.value,
      }),
    );
    if (done === null) return;
    setEdited(empty);
    onChange(name);
  };
  const { error } = action;
  return (
    <Section title="New key">
      <form class="entry" onSubmit={(event) => void create(event)}>
        <label>
          Key
          <input
            class="code"
            required
            value={name}
            onInput={(event) => setEdited({ name: event.currentTarget.value, fields })}
          />
        </label>
        <EntryFields
          type="string"
          format={NEW_ENTRY.format}
          fields={fields}
          onFields={(next) => setEdited({ name, fields: next })}
        />
        <div class="form">
          <button type="submit" class="do main" disabled={action.isBlocked}>
            Create
          </button>
        </div>
      </form>
      {error !== null && (
        <Failure
          error={
            error.status === 412
              ? new ApiError(412, 'This key exists. Choose it in the list to edit it.')
              : error
          }
        />
      )}
    </Section>
  );
}

interface Loaded {
  readonly entry: Entry;
  readonly form: EntryForm;
  /** As edited. */
  readonly fields: EntryForm['fields'];
  /** By `performance.now()`. */
  readonly readAt: number;
}

export function EditEntry({ scope, name, onChange }: EntryProps & { readonly name: string }) {
  const { namespace, group } = scope;
  const action = useAction();
  const [loaded, setLoaded] = useUnsaved<Loaded | null>(
    `the key ${name} in ${scopeText(scope)}`,
    () => null,
    (one) => one !== null && Object.keys(patchOf(one.form, one.fields)).length > 0,
  );
  const [isSaved, setSaved] = useState(false);
  const factsRef = useRef<HTMLDivElement>(null);
  const read = async () => {
    const entry = await action.run(() => api.entry(namespace, name, group));
    if (entry === null) return;
    const form = formOf(entry);
    setLoaded({ entry, form, fields: form.fields, readAt: performance.now() });
  };
  useEffect(() => void (loaded ?? read()), []);
  useRetry(loaded === null ? action.error : null, () => void read());
  // The key may have been chosen far down a long list.
  useEffect(() => factsRef.current?.scrollIntoView({ block: 'nearest' }), [loaded === null]);
  const title = <span class="code">{plain(name)}</span>;
  if (loaded === null) return <Section title={title} error={action.error} />;

  const { entry, form, fields } = loaded;
  const patch = patchOf(form, fields);
  const isChanged = Object.keys(patch).length > 0;
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    setSaved(false);
    if ((await action.run(() => api.patchEntry(namespace, name, entry.etag, patch, group))) === null) return;
    await read();
    setSaved(true);
    onChange(name);
  };
  const remove = async () => {
    const call = { method: 'DELETE', query: { group }, headers: { 'if-match': entry.etag } };
    if ((await action.run(() => api.request(kvPath(namespace, name), call))) === null) return;
    setLoaded(null);
    onChange(null);
  };
  // A link would not send the session.
  const download = async () => {
    const value = await action.run(() => api.blob(kvPath(namespace, name), { group }));
    if (value !== null) saveFile(name, value);
  };
  return (
    <Section
      title={title}
      note={
        <button type="button" class="plain" disabled={action.isBlocked} onClick={() => void download()}>
          Download, {bytes(entry.bytes)}
        </button>
      }
    >
      <div ref={factsRef}>
        <Facts loaded={loaded} />
      </div>
      <form class="entry" onSubmit={(event) => void save(event)}>
        <EntryFields
          type={entry.type}
          format={form.format}
          fields={fields}
          onFields={(next) => setLoaded({ ...loaded, fields: next })}
        />
        <div class="form">
          <button type="submit" class="do main" disabled={!isChanged || action.isBlocked}>
            Save
          </button>
          {isChanged && (
            <button type="button" class="plain" onClick={() => setLoaded({ ...loaded, fields: form.fields })}>
              Discard my changes
            </button>
          )}
          <span class="soft" role="status">
            {isSaved && !isChanged ? 'Saved.' : 'What you do not edit stays as it is.'}
          </span>
        </div>
      </form>
      {action.error?.status === 412 ? (
        <Conflict onReload={() => void read()} />
      ) : (
        action.error !== null && <Failure error={action.error} />
      )}
      <ul class="acts">
        <TwoStep
          name="Delete"
          confirmLabel="Delete now"
          isDisabled={action.isBlocked}
          onConfirm={() => void remove()}
        >
          <p>This cannot be undone.</p>
        </TwoStep>
      </ul>
    </Section>
  );
}

function Facts({ loaded: { entry, form, readAt } }: { readonly loaded: Loaded }) {
  const nowMs = useNow();
  const { type, ttlMs, hold, metadata } = entry;
  const expiresAt = ttlMs === null ? null : edgeClock.now(readAt) + ttlMs;
  return (
    <dl class="facts">
      <dt>Type</dt>
      <dd>{form.format === 'base64' ? 'binary string' : TYPE_NAMES[type]}</dd>
      <dt>TTL</dt>
      <dd>
        {expiresAt === null && 'none'}
        {expiresAt !== null && expiresAt <= nowMs && 'expired, unless it was renewed'}
        {expiresAt !== null &&
          expiresAt > nowMs &&
          `${formatTimeSpan(expiresAt - nowMs)} left, until ${clock.moment(expiresAt, nowMs)}${hold ? ', never evicted earlier' : ''}`}
      </dd>
      {metadata !== undefined && (
        <>
          <dt>Metadata</dt>
          <dd class="code">{plainJson(metadata)}</dd>
        </>
      )}
    </dl>
  );
}

function Conflict({ onReload }: { readonly onReload: () => void }) {
  return (
    <div class="failure" role="alert">
      <p class="bad">
        The key was changed, deleted or expired after you loaded it, so nothing was written. Copy your edits
        before you reload it.
      </p>
      <button type="button" class="do" onClick={onReload}>
        Reload
      </button>
    </div>
  );
}
