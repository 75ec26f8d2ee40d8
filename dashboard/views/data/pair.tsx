// One key-value pair: its value to read, edit and delete. A change counts only if it was made to what is shown.
import { useEffect, useState } from 'preact/hooks';
import { plain } from '../../../core/text/plain-text.ts';
import { ApiError, kvPath } from '../../../worker/api/client.ts';
import { api } from '../../api/call.ts';
import { Failure, Section } from '../../parts/section.tsx';
import { TwoStep } from '../../parts/two-step.tsx';
import { useAction } from '../../parts/use-action.ts';
import { bytes } from '../../words/numbers.ts';
import { asStored, type ValueText, valueText } from './value-text.ts';

export interface PairProps {
  readonly namespace: string;
  /** null: a new pair. */
  readonly name: string | null;
  readonly onChange: (name: string | null) => void;
}

interface Value {
  readonly etag: string;
  readonly type: string;
  readonly size: number;
  readonly content: ValueText;
}

export function Pair({ namespace, name, onChange }: PairProps) {
  const reading = useAction();
  const [value, setValue] = useState<Value | null>(null);
  const read = async () => {
    if (name === null) return;
    setValue(await reading.run(() => readValue(namespace, name)));
  };
  useEffect(() => void read(), [namespace, name]);
  if (name === null)
    return <Editor namespace={namespace} name={null} value={null} onChange={onChange} onRead={() => {}} />;
  if (value === null)
    return <Section title={<span class="code">{plain(name)}</span>} error={reading.error} />;
  return (
    <Editor
      key={value.etag}
      namespace={namespace}
      name={name}
      value={value}
      onChange={onChange}
      onRead={() => void read()}
    />
  );
}

async function readValue(namespace: string, name: string): Promise<Value> {
  const response = await api.request(kvPath(namespace, name));
  const body = new Uint8Array(await response.arrayBuffer());
  return {
    etag: response.headers.get('etag') ?? '',
    type: response.headers.get('content-type') ?? '',
    size: body.length,
    content: valueText(body),
  };
}

interface EditorProps extends PairProps {
  readonly value: Value | null;
  readonly onRead: () => void;
}

function Editor({ namespace, name, value, onChange, onRead }: EditorProps) {
  const action = useAction();
  const [isSaved, setSaved] = useState(false);
  const content = value?.content ?? { type: 'text', text: '', lineEnd: '\n' };
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    if (content.type !== 'text') return;
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const field = (label: string) => String(form.get(label) ?? '').trim();
    const key = name ?? String(form.get('key') ?? '');
    const done = await action.run(() =>
      api.request(kvPath(namespace, key), {
        method: 'PUT',
        query: { ttl: field('ttl') || null, tags: field('tags') || null },
        headers: {
          'content-type': field('type') || 'text/plain',
          ...(value === null ? { 'if-none-match': '*' } : { 'if-match': value.etag }),
        },
        // What a form gives has the line ends of forms.
        body: asStored(String(form.get('value') ?? '').replaceAll('\r\n', '\n'), content.lineEnd),
      }),
    );
    if (done === null) return;
    setSaved(true);
    onChange(key);
    if (name !== null) onRead();
  };
  const remove = async () => {
    if (name === null || value === null) return;
    const headers = { 'if-match': value.etag };
    const done = await action.run(() => api.request(kvPath(namespace, name), { method: 'DELETE', headers }));
    if (done !== null) onChange(null);
  };
  const title = name === null ? 'New pair' : <span class="code">{plain(name)}</span>;
  return (
    <Section title={title} note={value === null ? undefined : bytes(value.size)}>
      <form class="pair" onSubmit={(event) => void save(event)}>
        {name === null && <input class="code" name="key" aria-label="Key" placeholder="key" required />}
        {content.type === 'text' ? (
          <textarea
            class="code value-text"
            name="value"
            aria-label="Value"
            spellcheck={false}
            defaultValue={content.text}
          />
        ) : (
          <p>{content.why}</p>
        )}
        {name !== null && (
          <p>
            <a href={`.${kvPath(namespace, name)}`} download={name}>
              Save the value as a file
            </a>
          </p>
        )}
        {content.type === 'text' && <Settings type={value?.type ?? 'text/plain'} isNew={name === null} />}
        {content.type === 'text' && (
          <div class="form">
            <button type="submit" class="do main" disabled={action.isBlocked}>
              {name === null ? 'Create' : 'Save'}
            </button>
            <span class="soft" role="status">
              {isSaved
                ? 'Saved.'
                : name === null
                  ? 'Only if there is no such key.'
                  : 'Only if it is still as you read it.'}
            </span>
          </div>
        )}
      </form>
      {action.error !== null && <Refused error={action.error} isNew={name === null} onRead={onRead} />}
      {name !== null && (
        <ul class="acts">
          <TwoStep name="Delete" sure="Delete now" isDisabled={action.isBlocked} onSure={() => void remove()}>
            <p>Nothing brings it back.</p>
          </TwoStep>
        </ul>
      )}
    </Section>
  );
}

function Settings({ type, isNew }: { readonly type: string; readonly isNew: boolean }) {
  return (
    <>
      <div class="fields three">
        <label>
          Type
          <input class="code" name="type" defaultValue={type} />
        </label>
        <label>
          Lifetime in seconds
          <input name="ttl" inputMode="numeric" pattern="[0-9]+" placeholder="for ever" />
        </label>
        <label>
          Tags, with commas
          <input name="tags" placeholder="none" />
        </label>
      </div>
      {!isNew && (
        <p class="soft">The edge does not tell lifetime and tags: saving sets them to what you give here.</p>
      )}
    </>
  );
}

interface RefusedProps {
  readonly error: ApiError;
  readonly isNew: boolean;
  readonly onRead: () => void;
}

function Refused({ error, isNew, onRead }: RefusedProps) {
  if (error.status !== 412) return <Failure error={error} />;
  if (isNew)
    return (
      <Failure
        error={new ApiError(412, 'There is such a key already. Choose it on the left to change it.')}
      />
    );
  return (
    <div class="failure" role="alert">
      <p class="bad">
        It has changed since you read it, and nothing was saved. Copy what you need from your text first.
      </p>
      <button type="button" class="do" onClick={onRead}>
        Read it again
      </button>
    </div>
  );
}
