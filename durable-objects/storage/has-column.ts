// Inspects the schema that an older version has left: whether a table or a column exists.

export function hasColumn(sql: SqlStorage, table: string, column: string): boolean {
  return sql.exec('SELECT 1 FROM pragma_table_info(?) WHERE name = ?', table, column).toArray().length > 0;
}

export function hasTable(sql: SqlStorage, table: string): boolean {
  return sql.exec('SELECT 1 FROM pragma_table_info(?)', table).toArray().length > 0;
}
