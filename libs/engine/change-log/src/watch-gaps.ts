import { type WatchedRevision } from '@etcd-kloset/etcd';
import { createKeyHasher, type KeyHasher } from '@etcd-kloset/mvcc';
import { KeyVersions } from './missed-write-detector.ts';

export interface CheckedRevision extends WatchedRevision {
  readonly gap: Gap | undefined;
}

/**
 * Changes are missing between these two revisions. Only a snapshot can recover them, and only until etcd
 * compacts them.
 */
interface Gap {
  readonly after: bigint;
  readonly before: bigint;
}

/**
 * Detects gaps in a watch: revisions, and the versions of each key, must be
 * consecutive. A progress notification does not close a gap, because etcd sends it even if it has lost an
 * event.
 *
 * @param from the first revision of the watch
 */
export async function* detectWatchGaps(
  watched: AsyncIterable<WatchedRevision>,
  from: bigint,
  hasher: KeyHasher = createKeyHasher(),
): AsyncGenerator<CheckedRevision, void, undefined> {
  const keyVersionTracker = new KeyVersions(hasher);
  let nextRevision = from;
  for await (const { revision, rows } of watched) {
    const mainRevision = Number(revision);
    let [revisionBeforeGap, revisionAfterGap] = [revision - 1n, revision];
    if (rows.length > 0) {
      // A revision that arrives twice was incomplete the first time.
      if (revision < nextRevision) revisionAfterGap = nextRevision;
      else revisionBeforeGap = nextRevision - 1n;
      nextRevision = revision + 1n;
    }
    for (const { value } of rows) {
      const revisionBeforeMissedChange = keyVersionTracker.recordChangeAndDetectGap(value, mainRevision);
      // If no revision lies between the two changes, the earlier one must be from another timeline, so the
      // gap includes it.
      if (revisionBeforeMissedChange !== undefined && revisionBeforeMissedChange <= revisionBeforeGap)
        revisionBeforeGap = BigInt(Math.min(revisionBeforeMissedChange, mainRevision - 2));
    }
    yield {
      revision,
      rows,
      gap:
        revisionAfterGap - revisionBeforeGap > 1n
          ? { after: revisionBeforeGap, before: revisionAfterGap }
          : undefined,
    };
  }
}
