// Editing the configuration: the editor, the result of the edge's dry run, and "Apply". A concurrent change by another
// administrator is shown before it can be overwritten.

import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { ConfigVersion, DryRun } from '../../../core/control-plane/api/config.ts';
import { resizeSentence } from '../../../core/monitoring/status/job-sentences.ts';
import { ApiError } from '../../../worker/api/client.ts';
import { useRights } from '../../api/hooks.ts';
import { Changes } from '../../parts/changes.tsx';
import { Failure, Section } from '../../parts/section.tsx';
import { useAction } from '../../parts/use-action.ts';
import { authorText } from '../../words/authors.ts';
import { count } from '../../words/numbers.ts';
import { Editor, type Mistake } from './editor.tsx';
import { FieldHelp } from './field-help.tsx';
import { lineAt, offsetOf } from './field-position.ts';
import { movedKeys } from './moved-keys.ts';
import { withField } from './possible-fields.ts';
import { ReplacementNote } from './replacement-note.tsx';
import { type Draft, useDraft } from './use-draft.ts';
import { Warnings } from './warnings.tsx';

export interface EditProps {
  readonly current: ConfigVersion;
  /** Beside the editor, below the pending changes. */
  readonly children: ComponentChildren;
}

export function Edit({ current, children }: EditProps) {
  const { mayChange } = useRights();
  const draft = useDraft(current);
  const field = useRef<HTMLTextAreaElement>(null);
  const [caret, setCaret] = useState(0);
  const choose = (from: number, to = from) => {
    const box = field.current;
    if (box === null) return;
    box.focus();
    box.setSelectionRange(from, to);
    // The field is as high as its text, so it is the enclosing box that scrolls.
    const line = lineAt(box.value, from);
    const scroll = box.closest('.editor');
    const lineHeight = box.clientHeight / (box.value.split('\n').length + 1);
    if (scroll) scroll.scrollTop = Math.max(0, (line - 5) * lineHeight);
  };
  const add: Parameters<typeof FieldHelp>[0]['onAdd'] = (object, name, schema) => {
    const next = withField(draft.text, [...object], name, schema);
    draft.write(next.text);
    requestAnimationFrame(() => choose(next.from, next.to));
  };
  return (
    <div class="split">
      <Section title={mayChange ? 'Edit' : 'Document'}>
        {draft.newer !== null && <Conflict draft={draft} newer={draft.newer} />}
        <Editor
          field={field}
          before={draft.original}
          text={draft.text}
          mistakes={mistakesIn(draft)}
          isReadOnly={!mayChange}
          onText={draft.write}
          onCaret={setCaret}
        />
        {mayChange && <FieldHelp text={draft.text} offset={caret} onAdd={add} />}
      </Section>
      <div class="stack">
        {mayChange && <Pending draft={draft} onLocate={(path) => choose(offsetOf(draft.text, path))} />}
        {children}
      </div>
    </div>
  );
}

function draftStatusText({ isChanged, tried }: Draft): string {
  if (!isChanged) return 'none';
  if (tried === null) return 'checking …';
  if (tried instanceof ApiError) return 'not checked';
  return tried.valid ? 'valid' : count(tried.errors.length, 'error');
}

/** For text that is not JSON, the edge's message names the line. */
function mistakesIn({ text, tried }: Draft): Mistake[] {
  if (tried === null) return [];
  if (tried instanceof ApiError) {
    const [, line] = /line (\d+) column/.exec(tried.message) ?? [];
    return line === undefined
      ? []
      : [{ line: Number(line) - 1, message: tried.message.split(': ').at(-1) ?? '' }];
  }
  return tried.errors.map(({ path, message }) => ({ line: lineAt(text, offsetOf(text, path)), message }));
}

function Conflict({ draft, newer }: { readonly draft: Draft; readonly newer: ConfigVersion }) {
  return (
    <div class="conflict" role="alert">
      <p>
        <b>
          Configuration {newer.version} was applied by {authorText(newer.createdBy)} while you edited{' '}
          {draft.base.version}.
        </b>{' '}
        Compare your draft with it first: applying the draft as it is would undo that change.
      </p>
      <div class="form">
        <button type="button" class="do" onClick={() => draft.rebase(newer, true)}>
          Compare with {newer.version}
        </button>
        <button type="button" class="plain" onClick={() => draft.rebase(newer, false)}>
          Discard my changes
        </button>
      </div>
    </div>
  );
}

interface PendingProps {
  readonly draft: Draft;
  readonly onLocate: (path: string) => void;
}

/** The consequences come before the button, so that nobody sees it without them. */
function Pending({ draft, onLocate }: PendingProps) {
  const action = useAction();
  const [applied, setApplied] = useState<number | null>(null);
  const { base, tried, isChanged, newer } = draft;
  const isValid = tried !== null && !(tried instanceof ApiError) && tried.valid;
  const apply = async () => {
    const done = await action.run(draft.apply);
    setApplied(done?.version ?? null);
  };
  return (
    <Section title="Pending changes" note={draftStatusText(draft)} class="apply">
      {isChanged && tried instanceof ApiError && <p class="bad">{tried.message}</p>}
      {isChanged && tried !== null && !(tried instanceof ApiError) && (
        <Preview tried={tried} onLocate={onLocate} />
      )}
      <div class="form">
        <button
          type="button"
          class="do main"
          disabled={!isChanged || !isValid || newer !== null || action.isBlocked}
          onClick={() => void apply()}
        >
          Apply as version {base.version + 1}
        </button>
        {isChanged && (
          <button type="button" class="plain" onClick={() => draft.rebase(newer ?? base, false)}>
            Discard my changes
          </button>
        )}
        <span class="soft" role="status">
          {!isChanged && applied === base.version ? `Configuration ${applied} is in use.` : ''}
        </span>
      </div>
      {action.error !== null && <Failure error={action.error} />}
    </Section>
  );
}

function Preview({ tried, onLocate }: { readonly tried: DryRun; readonly onLocate: (path: string) => void }) {
  if (!tried.valid) {
    return (
      <ul class="changes">
        {tried.errors.map(({ path, message }) => (
          <li key={path + message}>
            <button type="button" class="plain code" onClick={() => onLocate(path)}>
              {path === '' ? 'the document' : path}
            </button>{' '}
            <span class="bad">{message}</span>
          </li>
        ))}
      </ul>
    );
  }
  return (
    <>
      <p>{tried.diff.length === 0 ? 'Only the formatting changes.' : movedKeys(tried)}</p>
      {tried.preview.shards && <p class="warn">{resizeSentence(tried.preview.shards)}</p>}
      <Warnings warnings={tried.warnings} />
      <Changes changes={tried.diff} />
      {tried.diff.length > 0 && <ReplacementNote />}
    </>
  );
}
