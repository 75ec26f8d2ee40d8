// The draft of the configuration while it is edited: its base version, whether the edge would accept it, and whether a
// newer version was applied meanwhile.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ConfigVersion, DryRun } from '../../../core/control-plane/api/config.ts';
import { ApiError, versionTag } from '../../../worker/api/client.ts';
import { api } from '../../api/call.ts';
import { useUnsaved } from '../../browser/unsaved.ts';
import { useRetry } from '../../parts/use-retry.ts';
import { jsonText } from '../../words/json-text.ts';

/** The debounce time from the last keystroke to the dry run. */
const PAUSE_MS = 400;

function editedFrom(base: ConfigVersion) {
  const original = jsonText(base.config);
  return { base, original, text: original };
}

export interface Draft {
  /** The version that the draft is compared with, and may replace. */
  readonly base: ConfigVersion;
  /** The text of the base version. */
  readonly original: string;
  readonly text: string;
  readonly isChanged: boolean;
  /** The result of the dry run for the current text; null while it is pending. */
  readonly tried: DryRun | ApiError | null;
  /** A newer version, which another administrator applied while this one was edited. */
  readonly newer: ConfigVersion | null;
  write(text: string): void;
  /** Makes a version the base: either with its own text, or keeping the draft's text, so that the difference shows. */
  rebase(version: ConfigVersion, keepsText: boolean): void;
  /** Refused with 412 if another administrator was faster. */
  apply(): Promise<ConfigVersion>;
}

export function useDraft(current: ConfigVersion): Draft {
  const [{ base, original, text }, setEdited] = useUnsaved(
    'the configuration',
    () => editedFrom(current),
    (edited) => edited.text !== edited.original,
  );
  const [tried, setTried] = useState<DryRun | ApiError | null>(null);
  const [isApplying, setApplying] = useState(false);
  const isChanged = text !== original;
  const rebase = (version: ConfigVersion, keepsText: boolean) =>
    setEdited({ ...editedFrom(version), ...(keepsText && { text }) });
  useEffect(() => {
    // The draft is unchanged, so nothing is lost.
    if (!isChanged && current.version !== base.version) rebase(current, false);
  }, [current.version]);

  const newest = useRef(0);
  const check = () => {
    const round = newest.current;
    const showResult = (result: DryRun | ApiError) => round === newest.current && setTried(result);
    api.putConfig(text, { dryRun: true }).then(showResult, (error) => {
      showResult(error instanceof ApiError ? error : new ApiError(0, String(error)));
    });
  };
  useEffect(() => {
    newest.current++;
    setTried(null);
    if (!isChanged) return;
    const timer = setTimeout(check, PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text, base.version]);
  useRetry(tried instanceof ApiError ? tried : null, check);

  const apply = async () => {
    setApplying(true);
    try {
      const headers = { 'if-match': versionTag(base.version) };
      await api.putConfig(text, { headers });
      // The edge keeps neither comments nor spaces, so the applied version is read back.
      const applied = await api.config();
      rebase(applied, false);
      return applied;
    } finally {
      setApplying(false);
    }
  };

  // While `apply` runs, a newer version is the user's own change, not a conflict.
  const isOvertaken = isChanged && !isApplying && current.version > base.version;
  return {
    base,
    original,
    text,
    isChanged,
    tried,
    newer: isOvertaken ? current : null,
    write: (next) => setEdited({ base, original, text: next }),
    rebase,
    apply,
  };
}
