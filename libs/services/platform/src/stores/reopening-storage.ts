import {
  isStorageError,
  type ListOptions,
  type ObjectInfo,
  type Storage,
  StorageError,
  type StorageErrorCode,
  wrapStorage,
} from '@etcd-kloset/storage';

/** After these errors the connection or mount cannot be trusted, so the storage is reopened. */
const CONNECTION_LOST_CODES: readonly StorageErrorCode[] = [
  'storage.closed',
  'storage.missing',
  'storage.not-a-folder',
  'storage.unreachable',
];

/** The capabilities until the storage has been opened once. */
const CAPABILITIES_BEFORE_OPEN = {
  durableFolders: false,
  exclusivePut: false,
  readOnlyObjects: false,
} as const;

/**
 * A storage that opens on first use and reopens after its connection is lost, so callers can keep it
 * indefinitely.
 *
 * @param url for messages
 * @param onCloseFailed called if a lost storage cannot be closed
 */
export function createReopeningStorage(
  url: string,
  open: () => Promise<Storage>,
  onCloseFailed: (error: unknown) => void,
): Storage {
  let storagePromise: Promise<Storage> | undefined;
  let openedStorage: Storage | undefined;
  let isClosed = false;
  /** The requests in flight, which `close` waits for. */
  const requestsInFlight = new Set<Promise<unknown>>();

  async function getOrOpenStorage(): Promise<Storage> {
    if (isClosed) throw new StorageError('storage.closed', `The store ${url} is closed.`);
    const openPromise = (storagePromise ??= open());
    try {
      return (openedStorage = await openPromise);
    } catch (error) {
      if (storagePromise === openPromise) storagePromise = undefined;
      throw error;
    }
  }

  function discardIfConnectionLost(storage: Storage, error: unknown): void {
    if (
      isClosed ||
      openedStorage !== storage ||
      !isStorageError(error) ||
      !CONNECTION_LOST_CODES.includes(error.code)
    )
      return;
    storagePromise = openedStorage = undefined;
    // Close the lost storage in the background, because closing waits for its requests.
    storage.close().catch(onCloseFailed);
  }

  async function runRequest<T>(request: (storage: Storage) => Promise<T>): Promise<T> {
    const storage = await getOrOpenStorage();
    try {
      return await request(storage);
    } catch (error) {
      discardIfConnectionLost(storage, error);
      throw error;
    }
  }

  async function runTrackedRequest<T>(request: (storage: Storage) => Promise<T>): Promise<T> {
    const pendingRequest = runRequest(request);
    requestsInFlight.add(pendingRequest);
    try {
      return await pendingRequest;
    } finally {
      requestsInFlight.delete(pendingRequest);
    }
  }

  async function* list(prefix: string, options?: ListOptions): AsyncGenerator<ObjectInfo> {
    const storage = await getOrOpenStorage();
    try {
      yield* storage.list(prefix, options);
    } catch (error) {
      discardIfConnectionLost(storage, error);
      throw error;
    }
  }

  return wrapStorage(
    () => openedStorage ?? { url, capabilities: CAPABILITIES_BEFORE_OPEN },
    (_operation, options, send) => runTrackedRequest((storage) => send(storage, options)),
    {
      list,
      async close() {
        isClosed = true;
        await Promise.allSettled(requestsInFlight);
        const lastStoragePromise = storagePromise;
        storagePromise = openedStorage = undefined;
        // A storage that failed to open does not need to be closed.
        const storage = await lastStoragePromise?.catch(() => undefined);
        await storage?.close();
      },
    },
  );
}
