// The `facts` table: small named values of one replica, which are not replicated.

export function readFact(sql: SqlStorage, name: string): string | null {
  return (
    sql.exec<{ value: string }>('SELECT value FROM facts WHERE name = ?', name).toArray()[0]?.value ?? null
  );
}

export function writeFact(sql: SqlStorage, name: string, value: number | string): void {
  sql.exec(
    'INSERT INTO facts VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value',
    name,
    String(value),
  );
}
