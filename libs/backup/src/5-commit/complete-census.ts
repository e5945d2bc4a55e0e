import {
  createTableLoader,
  ignoreObjectError,
  iterateLiveRows,
  type KeyCensus,
  type LoadTable,
  type RowChunk,
} from '@etcd-kloset/kloset';
import { REVISION_KEY_SIZE } from '@etcd-kloset/mvcc';
import { type ChosenParent, type RecordOptions, type ScannedContent } from './record-inputs.ts';

/** Releases up to 0.3 counted no keys. The first backup after an upgrade counts those of its parent, so that it can show their loss. */
export async function completeCensus(
  { cluster, signal }: RecordOptions,
  { read: { snapshot: parent } }: ChosenParent,
  { keys, compactRevision }: ScannedContent,
  linkedRevision = 0,
): Promise<KeyCensus | undefined> {
  if (keys === undefined || parent?.summary.encoding !== 'rows' || parent.summary.keys !== undefined)
    return keys?.census;
  const { summary, map } = parent;
  const parentLive =
    compactRevision <= summary.revision && summary.revision <= linkedRevision
      ? await keys.countLiveKeysAt?.(summary.revision)
      : await ignoreObjectError(
          countMinLiveKeys(map.rowChunks, createTableLoader(cluster, map.tables), summary.compactRevision),
          signal,
        );
  return { ...keys.census, parentLive };
}

/** Tables have no key names. But a compaction leaves one row for each live key, and each later deletion removes at most one key. */
async function countMinLiveKeys(
  chunks: readonly RowChunk[],
  loadTable: LoadTable,
  compactRevision: number,
): Promise<number> {
  let keyCount = 0;
  for await (const { count, main, length, tombstone } of iterateLiveRows(chunks, loadTable))
    for (let row = 0; row < count; row++) {
      if (tombstone[row] !== 0) keyCount = Math.max(0, keyCount - 1);
      else if (length[row] !== REVISION_KEY_SIZE && (main[row]! <= compactRevision || keyCount === 0))
        keyCount++;
    }
  return keyCount;
}
