import { findLastRevisionBump } from '@etcd-kloset/change-log';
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

/** Adds the earlier counts with which the live keys are compared, where the parent's census does not give them. */
export async function completeCensus(
  options: RecordOptions,
  parent: ChosenParent,
  content: ScannedContent,
  linkedRevision = 0,
): Promise<KeyCensus | undefined> {
  if (content.keys === undefined) return undefined;
  const parentLive = await countParentKeys(options, parent, content, linkedRevision);
  const restored = await countRestoredKeys(parent, content);
  return {
    ...content.keys.census,
    ...(parentLive !== undefined && { parentLive }),
    ...(restored && { restored }),
  };
}

/** A restore may rightly have fewer keys than the parent. Only the restored keys show what was deleted afterwards. */
async function countRestoredKeys(
  { read: { snapshot: parent } }: ChosenParent,
  { keys, sequence, compactRevision, revision: lastRevision }: ScannedContent,
): Promise<KeyCensus['restored']> {
  if (parent === undefined || keys?.countLiveKeysAt === undefined) return undefined;
  const bumpRevision = findLastRevisionBump(sequence);
  const revision = Math.max(bumpRevision, compactRevision);
  if (bumpRevision <= parent.summary.revision || revision >= lastRevision) return undefined;
  const { live, keysPerSample, durable, namespaces, folders } = await keys.countLiveKeysAt(revision);
  return { revision, live, keysPerSample, durable, namespaces, folders };
}

/** Releases up to 0.3 counted no keys. The first backup after an upgrade counts those of its parent, so that it can show their loss. */
async function countParentKeys(
  { cluster, signal }: RecordOptions,
  { read: { snapshot: parent } }: ChosenParent,
  { keys, compactRevision }: ScannedContent,
  linkedRevision: number,
): Promise<number | undefined> {
  if (keys === undefined || parent?.summary.encoding !== 'rows' || parent.summary.keys !== undefined)
    return undefined;
  const { summary, snapshotMap } = parent;
  return compactRevision <= summary.revision && summary.revision <= linkedRevision
    ? (await keys.countLiveKeysAt?.(summary.revision))?.live
    : ignoreObjectError(
        countMinLiveKeys(
          snapshotMap.rowChunks,
          createTableLoader(cluster, snapshotMap.tables),
          summary.compactRevision,
        ),
        signal,
      );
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
