// Reads and writes records: replicated state other than key-value entries and cached responses, such as resharding
// progress or prepared transactions. A group has few, so stores keep them all in memory. Only applied commands change
// them. They are persisted and sent in snapshots like rows.
import type { Overlay } from './overlay.ts';
import type { GroupRecord, ReplicaStore } from './store.ts';

/** Names a kind of record, and the type of its content, which must survive JSON. No spaces. */
export type RecordKind<Content> = string & { readonly content?: Content };

interface Applied {
  readonly state: { readonly overlay: Overlay };
  readonly store: ReplicaStore;
}

/** O(1). A kind with only one record needs no id. */
export function readRecord<Content>(
  { state, store }: Applied,
  kind: RecordKind<Content>,
  id = '',
): Content | undefined {
  const covering = state.overlay.records.get(kind)?.get(id);
  return (covering === undefined ? store.records(kind).get(id) : (covering ?? undefined)) as
    | Content
    | undefined;
}

/**
 * The records of a kind by id. Their order may differ between replicas. O(1) while none of the kind has changed in
 * memory.
 */
export function readRecords<Content>(
  { state, store }: Applied,
  kind: RecordKind<Content>,
): ReadonlyMap<string, Content> {
  const stored = store.records(kind) as ReadonlyMap<string, Content>;
  const overlayRecords = state.overlay.records.get(kind);
  if (overlayRecords === undefined) return stored;
  const records = new Map(stored);
  for (const [id, content] of overlayRecords) {
    if (content === null) records.delete(id);
    else records.set(id, content as Content);
  }
  return records;
}

/** null removes the record. */
export function setRecord<Content extends GroupRecord['content']>(
  { state: { overlay }, store }: Applied,
  kind: RecordKind<Content>,
  id: string,
  content: Content | null,
): void {
  const overlayRecords = overlay.records.get(kind) ?? new Map<string, GroupRecord['content']>();
  // A record that comes and goes between two flushes costs no write.
  if (content === null && !store.records(kind).has(id)) overlayRecords.delete(id);
  else overlayRecords.set(id, content);
  if (overlayRecords.size > 0) overlay.records.set(kind, overlayRecords);
  else overlay.records.delete(kind);
  overlay.changes += 1;
}
