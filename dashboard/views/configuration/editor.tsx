// A text field for the document with an inline diff against the version in use: new lines are marked and followed by
// what they replaced. Errors follow their lines too.
import type { RefObject } from 'preact';
import { useMemo } from 'preact/hooks';
import { type LineChange, lineChanges } from './line-diff.ts';

export interface Mistake {
  /** Zero-based. */
  readonly line: number;
  readonly message: string;
}

export interface EditorProps {
  readonly field: RefObject<HTMLTextAreaElement | null>;
  readonly before: string;
  readonly text: string;
  readonly mistakes: readonly Mistake[];
  readonly isReadOnly: boolean;
  readonly onText: (text: string) => void;
  readonly onCaret: (offset: number) => void;
}

/** More marks would make typing slow. */
const MARKS_MAX = 400;
const REMOVED_MAX = 3;

/** A line that only gets a comma, since another one follows, has not changed. */
const withoutComma = (line: string) => line.replace(/,\s*$/, '');

export function Editor({ field, before, text, mistakes, isReadOnly, onText, onCaret }: EditorProps) {
  const lines = useMemo(() => text.split('\n'), [text]);
  const changes = useMemo(
    () => lineChanges(before.split('\n').map(withoutComma), lines.map(withoutComma)),
    [before, lines],
  );
  const numbers = useMemo(() => lines.map((_, index) => index + 1).join('\n'), [lines.length]);
  const longest = useMemo(() => lines.reduce((most, line) => Math.max(most, line.length), 0), [lines]);
  const caret = (event: { readonly currentTarget: HTMLTextAreaElement }) =>
    onCaret(event.currentTarget.selectionStart);
  return (
    <div class="editor">
      <div class="sheet" style={{ minWidth: `${longest + 8}ch`, height: `${1.25 * lines.length + 1.5}rem` }}>
        <div class="marks" aria-hidden="true">
          {changes.slice(0, MARKS_MAX).map((change) => (
            <Mark
              key={`${change.line} ${change.isNew}`}
              change={change}
              text={lines[change.line] ?? ''}
              isMistaken={mistakes.some(({ line }) => line === change.line)}
            />
          ))}
          {mistakes.slice(0, MARKS_MAX).map(({ line, message }) => (
            <p key={`${line} ${message}`} class="mark mistake" style={{ top: `${1.25 * line}rem` }}>
              <span class="ghost">{lines[line] ?? ''}</span> ✕ {message}
            </p>
          ))}
        </div>
        <pre class="numbers" aria-hidden="true">
          {numbers}
        </pre>
        <textarea
          ref={field}
          aria-label="Configuration"
          wrap="off"
          spellcheck={false}
          autocapitalize="off"
          readOnly={isReadOnly}
          value={text}
          onInput={(event) => {
            onText(event.currentTarget.value);
            caret(event);
          }}
          onSelect={caret}
          onClick={caret}
        />
      </div>
    </div>
  );
}

interface MarkProps {
  readonly change: LineChange;
  readonly text: string;
  /** The line's error is shown instead of its old text. */
  readonly isMistaken: boolean;
}

function Mark({ change: { line, isNew, removed }, text, isMistaken }: MarkProps) {
  const shown = removed.slice(0, REMOVED_MAX).map((one) => one.trim());
  const more = removed.length - shown.length;
  return (
    <p class={`mark ${isNew ? 'new' : ''}`} style={{ top: `${1.25 * Math.max(0, line)}rem` }}>
      <span class="ghost">{text}</span>
      {removed.length > 0 && !isMistaken && (
        <span class="was">
          {' '}
          − {shown.join(' ')}
          {more > 0 && ` and ${more} more lines`}
        </span>
      )}
    </p>
  );
}
