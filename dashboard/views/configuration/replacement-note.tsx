// Warns that a change made in the dashboard lasts only until a changed configuration file is loaded or deployed, on a
// site that has had its configuration from a file.
import { versions } from '../../api/feeds.ts';
import { useFeed } from '../../api/hooks.ts';
import { newestFromFile } from '../../words/authors.ts';

export function ReplacementNote() {
  const loaded = newestFromFile(useFeed(versions).value ?? []);
  if (loaded === undefined) return null;
  return (
    <p class="warn" role="note">
      Configuration {loaded.version} came from a file. When a changed file is{' '}
      {loaded.createdBy === 'file' ? 'loaded' : 'deployed'}, it replaces this change, so make it in the file
      too.
    </p>
  );
}
