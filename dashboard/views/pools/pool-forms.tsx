// The forms of the Pools view: add a backend, remove one, change its weight, and change the pool's strategy.
import { useEffect, useId, useMemo, useState } from 'preact/hooks';
import type { BackendDocument, PoolDocument } from '../../../core/config/schema/schema.ts';
import { formatPath } from '../../../core/config/values/field-error.ts';
import { HASHING, type StrategyType, UNWEIGHTED } from '../../../core/strategy-traits.ts';
import { linkTo } from '../../browser/route.ts';
import { STRATEGIES } from '../../words/strategies.ts';
import { ChangeForm, errorsAt, Field, type FieldProps } from './change-form.tsx';
import { strategyOf, withDefaults } from './key-shares.ts';
import {
  addBackend,
  type BackendFields,
  isFirstOfSplit,
  newBackendOf,
  removeBackend,
  setStrategy,
  setWeight,
  usesKey,
} from './pool-patches.ts';
import { type Target, usePoolChange } from './use-pool-change.ts';

export interface PoolFormProps {
  readonly target: Target;
  readonly pool: PoolDocument;
  /** Called after the change is applied or cancelled. */
  readonly onClose: () => void;
}

type BackendFormProps = PoolFormProps & { readonly backend: BackendDocument };

function weightHint(pool: PoolDocument): string {
  const { type } = strategyOf(pool);
  return UNWEIGHTED.includes(type)
    ? `0 means no traffic; ${type} treats all other weights alike.`
    : 'Relative to the other backends; 0 means no traffic.';
}

const MORE_SETTINGS = ['priority', 'region', 'hostHeader', 'binding'] as const;

export function AddBackend({ target, pool, onClose }: PoolFormProps) {
  const [fields, setFields] = useState(() => newBackendOf(pool));
  const onApplied = () => {
    location.hash = linkTo('pools', target.name, fields.id.trim());
    onClose();
  };
  const pathOf = (name: string) => ['backends', pool.backends?.length ?? 0, name];
  // A configuration may have these IDs, but a URL drops them from its path, so the API could not drain the backend.
  const ownErrors = ['.', '..'].includes(fields.id.trim())
    ? [{ path: formatPath(['pools', target.name, ...pathOf('id')]), message: 'must not be "." or ".."' }]
    : [];
  const change = usePoolChange(target, addBackend(pool, fields), onApplied, ownErrors);
  const bound = (name: keyof BackendFields): Omit<FieldProps, 'label'> => ({
    value: fields[name],
    errors: errorsAt(change, pathOf(name)),
    onInput: (value) => setFields((before) => ({ ...before, [name]: value })),
  });
  // The edge's message names the other backend by its position in the document.
  const idErrors = bound('id').errors.map((error) =>
    error.message.startsWith('must be unique')
      ? { ...error, message: 'the pool already has a backend with this ID' }
      : error,
  );
  const [isExpanded, setExpanded] = useState(fields.hostHeader !== '');
  const hasHiddenError = MORE_SETTINGS.some((name) => bound(name).errors.length > 0);
  return (
    <ChangeForm
      change={change}
      title="Add backend"
      confirmLabel="Add now"
      fields={Object.keys(fields).map(pathOf)}
      onCancel={onClose}
    >
      <div class="fields two">
        <Field label="ID" placeholder="web-3" {...bound('id')} errors={idErrors} />
        <Field label="URL" placeholder="https://web-3.example.com" {...bound('url')} />
      </div>
      <Field label="Weight" placeholder="1" hint={weightHint(pool)} isNumber {...bound('weight')} />
      <details
        open={isExpanded || hasHiddenError}
        onToggle={(event) => setExpanded(event.currentTarget.open)}
      >
        <summary>More settings</summary>
        <div class="fields two">
          <Field
            label="Priority"
            placeholder="0"
            hint="Higher numbers are standbys."
            isNumber
            {...bound('priority')}
          />
          <Field
            label="Host header"
            hint={pool.passHost ? "Default: the client's Host." : 'Default: the host of the URL.'}
            {...bound('hostHeader')}
          />
          <Field label="Region" hint="Such as weur or EU." {...bound('region')} />
          <Field
            label="Binding"
            hint="A service binding or VPC service of the Worker, used instead of the network."
            {...bound('binding')}
          />
        </div>
      </details>
    </ChangeForm>
  );
}

export function ChangeWeight({ target, pool, backend, onClose }: BackendFormProps) {
  const [text, setText] = useState(String(withDefaults(backend).weight));
  const change = usePoolChange(target, setWeight(pool, backend.id, text), onClose);
  const path = ['backends', pool.backends?.indexOf(backend) ?? 0, 'weight'];
  return (
    <ChangeForm
      change={change}
      title="Change weight"
      confirmLabel="Apply now"
      fields={[path]}
      onCancel={onClose}
    >
      <Field
        label="Weight"
        hint={weightHint(pool)}
        isNumber
        value={text}
        errors={errorsAt(change, path)}
        onInput={setText}
      />
    </ChangeForm>
  );
}

export function RemoveBackend({ target, pool, backend, onClose }: BackendFormProps) {
  const change = usePoolChange(target, removeBackend(pool, backend.id), () => {
    location.hash = linkTo('pools', target.name);
    onClose();
  });
  // There is nothing to fill in, so the form opens with its preview.
  useEffect(() => void change.submit(), []);
  return (
    <ChangeForm
      change={change}
      title="Remove backend"
      confirmLabel="Remove now"
      fields={[]}
      onCancel={onClose}
    >
      {backend.binding !== undefined && (
        <p>
          The Worker keeps its binding <code>{backend.binding}</code>.
        </p>
      )}
    </ChangeForm>
  );
}

export function ChangeStrategy({ target, pool, onClose }: PoolFormProps) {
  const before = strategyOf(pool);
  const [type, setType] = useState(before.type);
  const [keyText, setKeyText] = useState<string | null>(null);
  const isSplitKey = useMemo(() => isFirstOfSplit(target.current.config, target.name), [target.current]);
  const change = usePoolChange(target, setStrategy(type, keyText, isSplitKey), onClose);
  const descriptionId = useId();
  const path = ['strategy', 'key'];
  const hasKey = usesKey(type, isSplitKey);
  return (
    <ChangeForm
      change={change}
      title="Change strategy"
      confirmLabel="Apply now"
      fields={hasKey ? [path] : []}
      onCancel={onClose}
    >
      <div class="field">
        <label>
          Strategy
          <select
            value={type}
            aria-describedby={descriptionId}
            onChange={(event) => setType(event.currentTarget.value as StrategyType)}
          >
            {Object.keys(STRATEGIES).map((one) => (
              <option key={one} value={one}>
                {one === before.type ? `${one} (in use)` : one}
              </option>
            ))}
          </select>
        </label>
        <p id={descriptionId}>{STRATEGIES[type].summary}</p>
      </div>
      {hasKey && (
        <Field
          label={HASHING.includes(type) ? 'Hash key' : 'Hash key of the traffic split'}
          hint="client-ip, path, url, query:NAME, header:NAME or cookie:NAME. Of several between commas, the first that a request has is used."
          value={keyText ?? before.key.join(', ')}
          errors={errorsAt(change, path)}
          onInput={setKeyText}
        />
      )}
    </ChangeForm>
  );
}
