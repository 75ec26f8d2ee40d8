// The service at which the Directory asks whether a document that is being put is the content of the server's own file
// (durable-objects/directory/given-file.ts). Such a put counts as giving the file, so that reverting the file applies.
import { statSync } from 'node:fs';
import { contentDigest } from '../../../core/config/content-digest.ts';
import { asSavedVersion, readDocument } from '../../../core/config/read-document.ts';
import { type LoopbackService, serveOnLoopback } from '../../support/http.ts';
import { configBytes } from './config-bytes.ts';
import { fileInUse } from './file-in-use.ts';

/** Responds to `/DIGEST` with 204 if the file has that content, and otherwise with 404. */
export const serveConfigFile = (stateFolder: string): Promise<LoopbackService> =>
  serveOnLoopback(({ url = '' }, response) =>
    response.writeHead(hasContent(stateFolder, url.slice(1)) ? 204 : 404).end(),
  );

function hasContent(stateFolder: string, digest: string): boolean {
  const path = fileInUse(stateFolder);
  try {
    // Reading a pipe again would block.
    if (path === null || !statSync(path).isFile()) return false;
    const read = readDocument(configBytes(path, path));
    if (!('value' in read)) return false;
    const document = asSavedVersion(read.value)?.config ?? read.value;
    return contentDigest(document) === digest;
  } catch {
    return false;
  }
}
