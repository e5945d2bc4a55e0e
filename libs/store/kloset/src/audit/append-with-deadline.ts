import { StorageError, wrapStorage } from '@etcd-kloset/storage';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { appendJournalEntry, type JournalEntryType } from '../journal/journal.ts';

const DEADLINE_SECONDS = 10;

/**
 * Appends an entry on behalf of urgent work. The storage's own retries can last for minutes, so they are cancelled at the deadline.
 *
 * @returns the entry's id
 * @throws StorageError
 */
export async function appendWithDeadline<Body>(
  cluster: Cluster,
  type: JournalEntryType<Body>,
  body: Body,
  actor: string | undefined,
): Promise<string> {
  const { storage } = cluster.store;
  const deadline = new AbortController();
  const { signal } = deadline;
  const cancellableStorage = wrapStorage(
    () => storage,
    (_, options, send) => send(storage, { ...options, signal }),
    { list: (prefix, options) => storage.list(prefix, { ...options, signal }), close: () => storage.close() },
  );
  const store = { ...cluster.store, storage: cancellableStorage };
  return withTimeoutOr(
    appendJournalEntry({ ...cluster, store }, type, body, actor),
    DEADLINE_SECONDS * 1000,
    () => {
      deadline.abort();
      throw new StorageError(
        'storage.unreachable',
        `The store did not accept the write within ${DEADLINE_SECONDS} s.`,
      );
    },
  );
}
