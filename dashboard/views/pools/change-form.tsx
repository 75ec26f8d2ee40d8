// The frame of every form that changes a pool: its fields with their errors, the preview, and the button that first
// previews and then applies.

import type { ComponentChildren } from 'preact';
import { useEffect, useId, useMemo, useRef } from 'preact/hooks';
import { mergePatch } from '../../../core/config/merge-patch.ts';
import type { PoolDocument } from '../../../core/config/schema/schema.ts';
import { type FieldError, formatPath } from '../../../core/config/values/field-error.ts';
import type { DryRun } from '../../../core/control-plane/api/config.ts';
import { HASHING } from '../../../core/strategy-traits.ts';
import { sentence } from '../../../core/support/text/sentences.ts';
import { Changes } from '../../parts/changes.tsx';
import { ConfirmButton } from '../../parts/confirm-button.tsx';
import { Failure } from '../../parts/section.tsx';
import { cutName, Table } from '../../parts/table.tsx';
import { ownValue } from '../../plots/series.ts';
import { count, percent } from '../../words/numbers.ts';
import { movedKeys } from '../configuration/moved-keys.ts';
import { ReplacementNote } from '../configuration/replacement-note.tsx';
import { Warnings } from '../configuration/warnings.tsx';
import { keyShares, shareChanges, strategyOf } from './key-shares.ts';
import { OutageWarning } from './outage-warning.tsx';
import type { PoolChange } from './use-pool-change.ts';

const SHARES_SHOWN = 6;

/** The path of a field, from its pool. */
export type FieldPath = readonly (string | number)[];

/** Includes the errors of a list's items. */
export function errorsAt({ name, errors }: PoolChange, field: FieldPath): FieldError[] {
  const wanted = formatPath(['pools', name, ...field]);
  return errors.filter(({ path }) => path === wanted || path.startsWith(`${wanted}[`));
}

export interface ChangeFormProps {
  readonly change: PoolChange;
  /** The accessible name of the form. */
  readonly title: string;
  readonly previewLabel?: string;
  readonly confirmLabel: string;
  /** The fields that show their own errors. Other errors are listed below them. */
  readonly fields: readonly FieldPath[];
  readonly onCancel: () => void;
  readonly children: ComponentChildren;
}

export function ChangeForm({
  change,
  title,
  previewLabel = 'Preview',
  confirmLabel,
  fields,
  onCancel,
  children,
}: ChangeFormProps) {
  const { action, tried, isArmed, isOvertaken } = change;
  const form = useRef<HTMLFormElement>(null);
  // The button was disabled during the dry run, and has lost the focus. It does not get it back, or a key that is held down would confirm the change unseen.
  useEffect(() => {
    if (tried === null) return;
    form.current?.querySelector<HTMLElement>('[aria-invalid="true"], [role="status"]')?.focus();
  }, [tried]);
  const atFields = fields.flatMap((field) => errorsAt(change, field));
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void change.submit();
  };
  return (
    <form ref={form} class="entry change" aria-label={title} onSubmit={submit}>
      {children}
      {change.errors
        .filter((error) => !atFields.includes(error))
        .map(({ path, message }) => (
          <p class="bad" role="alert" key={path + message}>
            <code>{path}</code> {message}
          </p>
        ))}
      {tried?.valid && <Preview {...change} tried={tried} />}
      {isOvertaken ? (
        <p class="warn" role="alert">
          The configuration was changed meanwhile. Preview your change again.
        </p>
      ) : (
        action.error !== null && <Failure error={action.error} />
      )}
      <div class="form">
        <ConfirmButton isArmed={isArmed} isDisabled={action.isBlocked}>
          {isArmed ? confirmLabel : previewLabel}
        </ConfirmButton>
        <button type="button" class="plain" onClick={onCancel}>
          Cancel
        </button>
      </div>
    </form>
  );
}

function Preview({ current, name, patch, tried }: PoolChange & { readonly tried: DryRun }) {
  // A ring of thousands of backends is slow to build, and the page renders every second.
  const { before, after, shares, isHashed } = useMemo(() => {
    const before = ownValue(current.config.pools, name) ?? {};
    const after = mergePatch(before, patch) as PoolDocument;
    return {
      before,
      after,
      shares: shareChanges(keyShares(before), keyShares(after)),
      isHashed: [before, after].some((pool) => HASHING.includes(strategyOf(pool).type)),
    };
  }, [tried]);
  if (tried.diff.length === 0)
    return (
      <p role="status" tabIndex={-1}>
        Nothing would change.
      </p>
    );
  return (
    <div class="preview" role="status" tabIndex={-1}>
      <OutageWarning name={name} before={before} after={after} />
      <p>
        <b>Creates configuration {current.version + 1}.</b> {isHashed && movedKeys(tried)}{' '}
        {shares.length === 0 && 'The configured shares stay the same.'}
      </p>
      <Changes changes={tried.diff} />
      <Table
        rows={shares.slice(0, SHARES_SHOWN)}
        columns={[
          ['Configured share', ({ id }) => cutName(id), 'free'],
          ['Before', (share) => percent(share.before)],
          ['After', (share) => percent(share.after)],
        ]}
      />
      {shares.length > SHARES_SHOWN && (
        <p class="soft">And {count(shares.length - SHARES_SHOWN, 'other backend')}, by no more than these.</p>
      )}
      <Warnings warnings={tried.warnings} />
      <ReplacementNote />
    </div>
  );
}

export interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly errors: readonly FieldError[];
  readonly placeholder?: string;
  readonly hint?: string;
  readonly isNumber?: boolean;
  readonly onInput: (value: string) => void;
}

export function Field({
  label,
  value,
  errors,
  placeholder = '',
  hint = '',
  isNumber = false,
  onInput,
}: FieldProps) {
  const noteId = useId();
  // The edge speaks of JSON types, but whoever fills in a form has typed no string.
  const worded = ({ message, expected }: FieldError) =>
    expected === 'number' ? 'must be a number, such as 2, without commas or units' : message;
  const messages = [...new Set(errors.map((error) => sentence(worded(error))))];
  return (
    <div class="field">
      <label>
        {label}
        <input
          class="code"
          value={value}
          placeholder={placeholder}
          inputMode={isNumber ? 'decimal' : 'text'}
          autocapitalize="off"
          spellcheck={false}
          aria-invalid={errors.length > 0}
          aria-describedby={noteId}
          onInput={(event) => onInput(event.currentTarget.value)}
        />
      </label>
      <p id={noteId} class={errors.length > 0 ? 'bad' : 'soft small'}>
        {messages.join('. ') || hint}
      </p>
    </div>
  );
}
