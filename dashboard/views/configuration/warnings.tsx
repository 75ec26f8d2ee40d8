// The warnings of a dry run: problems that do not make the configuration invalid.
import type { DryRun } from '../../../core/api/config.ts';
import { piecesOf } from '../../words/headline.ts';

export function Warnings({ warnings = [] }: { readonly warnings: DryRun['warnings'] }) {
  return (
    <>
      {warnings.map(({ path, message }) => (
        <p class="warn" key={path + message}>
          <code>{path}</code>{' '}
          {piecesOf(message).map(({ type, text }, index) =>
            type === 'text' ? text : <code key={`${index} ${text}`}>{text}</code>,
          )}
        </p>
      ))}
    </>
  );
}
