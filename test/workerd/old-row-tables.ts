// Puts a replica's rows back into the one table that each release had.
import { CONTENT } from '../../durable-objects/storage/row-layout.ts';

const COLUMNS = `key TEXT NOT NULL, variant TEXT NOT NULL,
  view INTEGER NOT NULL, op INTEGER NOT NULL, item INTEGER NOT NULL,
  bornView INTEGER NOT NULL, bornOp INTEGER NOT NULL, writtenAt INTEGER NOT NULL, expireAt INTEGER,
  bytes INTEGER NOT NULL, tags TEXT, hashes TEXT, bodyBytes INTEGER NOT NULL, meta TEXT NOT NULL, body BLOB`;

/** What both releases run at every start. */
export const OLD_INDEXES = `
CREATE INDEX IF NOT EXISTS pairsByExpiry ON rows (expireAt) WHERE expireAt IS NOT NULL AND id < 0;
CREATE INDEX IF NOT EXISTS rowsWithChunks ON rows (id) WHERE hashes IS NOT NULL`;

const LAYOUTS = {
  '97c10e5': {
    table: `(id INTEGER PRIMARY KEY, ${COLUMNS}, UNIQUE (key, variant))`,
    id: 'id * row_number() OVER ()',
    index: 'CREATE INDEX rowsByExpiry ON rows (expireAt) WHERE expireAt IS NOT NULL;',
  },
  fda9bbf: {
    table: `(id INTEGER NOT NULL, ${COLUMNS}, PRIMARY KEY (key, variant)) WITHOUT ROWID`,
    id: 'id',
    index: '',
  },
};

export type Release = keyof typeof LAYOUTS;

export const RELEASES = Object.keys(LAYOUTS) as Release[];

/** No cursor may be open. */
export function layOutAs(release: Release, sql: SqlStorage): void {
  const { table, id, index } = LAYOUTS[release];
  sql.exec(`CREATE TABLE released ${table};
    INSERT INTO released SELECT ${id}, ${CONTENT} FROM rows;
    DROP VIEW rows; DROP TABLE smallRows; DROP TABLE largeRows;
    ALTER TABLE released RENAME TO rows; ${index} ${OLD_INDEXES}`);
}
