import { type PlainBucketRow, type SnapshotSummary } from '@etcd-kloset/kloset';
import { REVISION_KEY_SIZE, writeRevisionKey } from '@etcd-kloset/mvcc';
import { SnapshotOperationError, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';

/*
 * Reproduces what `etcdutl snapshot restore --bump-revision N --mark-compacted` does to a database (etcd
 * etcdutl/snapshot/v3_snapshot.go, modifyLatestRevision). It adds an empty row N revisions after the last one, and
 * schedules a compaction at that revision, which etcd performs when it starts.
 */
const META_BUCKET = Buffer.from('meta');
export const SCHEDULED_COMPACTION_KEY = Buffer.from('scheduledCompactRev');

/**
 * Returns the revision of the added row. Like etcdutl, it counts from the last row, even if a compaction has
 * removed later rows.
 *
 * @throws SnapshotOperationError `restore.bad-bump`
 */
export function computeBumpedRevision(lastMainRevision: number, bumpRevision: number): number {
  if (
    Number.isSafeInteger(bumpRevision) &&
    bumpRevision > 0 &&
    Number.isSafeInteger(lastMainRevision + bumpRevision)
  )
    return lastMainRevision + bumpRevision;
  throw new SnapshotOperationError(
    'restore.bad-bump',
    `revision ${lastMainRevision} cannot be bumped by ${bumpRevision}`,
    {
      advice: 'Specify a positive whole number. The etcd documentation recommends 1000000000.',
    },
  );
}

/** A restore that leaves keys out keeps the snapshot's revision, because clients have seen it even if its row is left out. */
export function findRevisionBeforeBump(
  { summary, keySubset, hasEndedLeases }: OpenedSnapshot,
  lastRowRevision: number,
): number {
  return keySubset !== undefined || hasEndedLeases === true
    ? Math.max(lastRowRevision, summary.revision)
    : lastRowRevision;
}

/** The row that a bump adds: a revision with an empty value. */
export function buildBumpedRow(revision: number): PlainBucketRow {
  return { key: buildRevisionKey(revision), value: new Uint8Array(0) };
}

export function isMetaBucket(name: Uint8Array): boolean {
  return META_BUCKET.equals(name);
}

/** Returns the rows of the bucket `meta` with a compaction scheduled at the revision. */
export function withScheduledCompaction(
  meta: readonly PlainBucketRow[],
  revision: number,
): readonly PlainBucketRow[] {
  const otherRows = meta.filter(({ key }) => !SCHEDULED_COMPACTION_KEY.equals(key));
  return [...otherRows, { key: SCHEDULED_COMPACTION_KEY, value: buildRevisionKey(revision) }].sort((a, b) =>
    Buffer.compare(a.key, b.key),
  );
}

/** The error for a database without the bucket `meta`. etcd would not start from such a file. */
export function missingMetaError(): SnapshotOperationError {
  return new SnapshotOperationError(
    'restore.bad-bump',
    'the database has no bucket "meta" to mark a compaction in',
    {
      advice: 'Restore it without a bump, and check whether it is an etcd database.',
    },
  );
}

/** @throws SnapshotOperationError `restore.opaque` */
export function requireNotOpaqueForBump({ id, encoding }: Pick<SnapshotSummary, 'id' | 'encoding'>): void {
  if (encoding === 'rows') return;
  throw new SnapshotOperationError(
    'restore.opaque',
    `the revision of snapshot ${id} cannot be bumped in the file: it is an opaque snapshot, stored without decoding`,
    {
      advice:
        'Restore to a file without a bump, and give --bump-revision N --mark-compacted to `etcdutl snapshot restore`.',
      context: { snapshot: id },
    },
  );
}

function buildRevisionKey(revision: number): Buffer {
  const key = Buffer.alloc(REVISION_KEY_SIZE);
  writeRevisionKey(key, 0, revision, 0, false);
  return key;
}
