import { unlessAborted } from '@etcd-kloset/timing';
import { type KeyRing, type SnapshotSummary, type Store } from '@etcd-kloset/kloset';
import {
  abortableCluster,
  preferAbortReason,
  type OpenedSnapshot,
  WorkerThreads,
} from '@etcd-kloset/snapshot-io';
import { deriveSnapshotAtRevision, openSnapshot } from './opened-snapshot.ts';
import { type FileOptions, planRestoredFile, type RestoredFile } from './generate-restored-file.ts';

/** A restored snapshot file as a stream, for a caller that sends or stores the bytes itself. */
export interface SnapshotStream {
  readonly cluster: OpenedSnapshot['cluster'];
  readonly summary: SnapshotSummary;
  /** The size of the whole file, including the trailing SHA-256 that `etcdutl snapshot restore` checks. */
  readonly size: number;
  /** The hash that `etcdutl snapshot status` must print. For an opaque snapshot it is the recorded value. */
  readonly statusHash: number;
  /**
   * The file's bytes in order. They can be iterated once, and the receiver owns each part. The last part is
   * yielded only after all others have been verified, and `etcdutl` rejects a file without it.
   *
   * @throws KlosetStoreError, SnapshotOperationError `restore.not-equal`; the signal's reason
   */
  readonly parts: AsyncIterable<Uint8Array>;
  /** Releases the threads. It is required if `parts` is not read to its end, and is always safe to call. */
  close(): Promise<void>;
}

export interface StreamOptions extends FileOptions {
  /** Any revision that the snapshot contains. Default: its last one. */
  readonly revision?: number | undefined;
  /** Narrows the snapshot to some of its keys, as `narrowToPrefix` does. Default: all keys. */
  readonly partOf?: ((snapshot: OpenedSnapshot) => Promise<OpenedSnapshot>) | undefined;
}

/**
 * Opens a snapshot and streams the restored file. The stream has its own threads, which are released after
 * the last part, on failure, when the signal aborts, or by `close`.
 *
 * @param reference `latest`, an id or an id prefix
 * @param cluster the cluster name; optional if the store has only one cluster
 * @throws KlosetStoreError `snapshot.not-found`, `key.needs-owner`, …; SnapshotOperationError `restore.opaque`,
 * `restore.bad-bump`, `moment.compacted`, `moment.ahead`; the errors of `partOf`; the signal's reason
 */
export async function streamSnapshot(
  store: Store,
  ring: KeyRing,
  reference: string,
  cluster: string | undefined,
  signal?: AbortSignal,
  { revision, partOf: narrowToKeySubset, ...options }: StreamOptions = {},
): Promise<SnapshotStream> {
  const openRestorePoint = async (): Promise<OpenedSnapshot> => {
    const storedSnapshot = await unlessAborted(openSnapshot(store, ring, reference, cluster), signal);
    const baseSnapshot = { ...storedSnapshot, cluster: abortableCluster(storedSnapshot.cluster, signal) };
    const snapshotAtRevision =
      revision === undefined ? baseSnapshot : await deriveSnapshotAtRevision(baseSnapshot, revision, signal);
    return narrowToKeySubset === undefined ? snapshotAtRevision : narrowToKeySubset(snapshotAtRevision);
  };
  return streamOpenedSnapshot(openRestorePoint, signal, options);
}

/** As {@link streamSnapshot}, for a caller that opens the snapshot itself. */
export async function streamOpenedSnapshot(
  openRestorePoint: () => Promise<OpenedSnapshot>,
  signal?: AbortSignal,
  options: FileOptions = {},
): Promise<SnapshotStream> {
  const threads = new WorkerThreads(2, 1);
  const onAbort = (): void => void close();
  let closePromise: Promise<void> | undefined;
  const close = (): Promise<void> => {
    signal?.removeEventListener('abort', onAbort);
    return (closePromise ??= threads.close());
  };
  signal?.addEventListener('abort', onAbort, { once: true });
  try {
    signal?.throwIfAborted();
    const snapshot = await openRestorePoint();
    const restoredFile = await unlessAborted(planRestoredFile(snapshot, threads, options), signal);
    return {
      cluster: snapshot.cluster,
      summary: snapshot.summary,
      size: restoredFile.size,
      statusHash: restoredFile.statusHash,
      parts: yieldPartCopies(restoredFile, signal, close),
      close,
    };
  } catch (error) {
    await close();
    throw preferAbortReason(error, signal);
  }
}

/**
 * Copies each part, because `RestoredFile` reuses its buffers and a network sender cannot say when it is done
 * with one.
 */
async function* yieldPartCopies(
  restored: RestoredFile,
  signal: AbortSignal | undefined,
  close: () => Promise<void>,
): AsyncGenerator<Uint8Array> {
  const filePartIterator = restored.parts();
  try {
    for (;;) {
      const nextPartResult = await unlessAborted(filePartIterator.next(), signal);
      if (nextPartResult.done === true) return;
      yield new Uint8Array(nextPartResult.value);
    }
  } catch (error) {
    throw preferAbortReason(error, signal);
  } finally {
    await close();
  }
}
