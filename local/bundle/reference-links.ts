// The schema's descriptions and the event catalogue name pages of the manual relative to docs/. The tables that are
// made from them stand in docs/reference/.
import { posix } from 'node:path';

/** `text` with its links to pages of the manual made relative to docs/reference/. */
export const withReferenceLinks = (text: string): string =>
  text.replace(/(?<=\]\()[\w/-]+\.md(?=[#)])/g, (page) => posix.relative('/reference', `/${page}`));
