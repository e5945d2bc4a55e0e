import { type WatchedRevision } from '@etcd-kloset/etcd';
import {
  findUserKey,
  createKeyHasher,
  type KeyHasher,
  REVISION_KEY_SIZE,
  TOMBSTONE_KEY_SIZE,
  writeRevisionKey,
} from '@etcd-kloset/mvcc';
import { KeyVersions } from './missed-write-detector.ts';

/** A row as etcd stores it in the bucket `key` of its database. */
export interface WatchedRow {
  readonly key: Uint8Array;
  /** A view into the received message. Copy it before keeping it for long. */
  readonly value: Uint8Array;
}

export interface WatchedRows {
  readonly revision: bigint;
  /**
   * The rows of the revision, in database order. An empty list is a progress notification from a member that is at this
   * revision.
   */
  readonly rows: readonly WatchedRow[];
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
 * Converts watch events to database rows, and detects gaps: revisions, and the versions of each key, must be
 * consecutive. A progress notification does not close a gap, because etcd sends it even if it has lost an
 * event.
 *
 * @param from the first revision of the watch
 */
export async function* convertWatchEventsToRows(
  watched: AsyncIterable<WatchedRevision>,
  from: bigint,
  hasher: KeyHasher = createKeyHasher(),
): AsyncGenerator<WatchedRows, void, undefined> {
  const keyVersionTracker = new KeyVersions(hasher);
  let nextRevision = from;
  for await (const { revision, events } of watched) {
    const mainRevision = Number(revision);
    let [revisionBeforeGap, revisionAfterGap] = [revision - 1n, revision];
    if (events.length > 0) {
      // A revision that arrives twice was incomplete the first time.
      if (revision < nextRevision) revisionAfterGap = nextRevision;
      else revisionBeforeGap = nextRevision - 1n;
      nextRevision = revision + 1n;
    }
    const rows = events.map(({ keyValue, isDelete }, sub) => {
      const revisionBeforeMissedChange = keyVersionTracker.recordChangeAndDetectGap(keyValue, mainRevision);
      // If no revision lies between the two changes, the earlier one must be from another timeline, so the
      // gap includes it.
      if (revisionBeforeMissedChange !== undefined && revisionBeforeMissedChange <= revisionBeforeGap)
        revisionBeforeGap = BigInt(Math.min(revisionBeforeMissedChange, mainRevision - 2));
      return {
        key: encodeRowKey(mainRevision, sub, isDelete),
        value: isDelete ? buildTombstoneValue(keyValue) : keyValue,
      };
    });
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

function encodeRowKey(main: number, sub: number, isDelete: boolean): Uint8Array {
  const key = Buffer.allocUnsafe(isDelete ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE);
  writeRevisionKey(key, 0, main, sub, isDelete);
  return key;
}

/** A deletion event includes its revision, whereas the tombstone row holds only the user key. */
function buildTombstoneValue(keyValue: Uint8Array): Uint8Array {
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  findUserKey(keyValue, 0, keyValue.length, keyBounds);
  return keyValue.subarray(0, keyBounds.keyEnd);
}
