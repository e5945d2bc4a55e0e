/*
 * Lock extension, prune and check each need every record, every `forgotten` marker and the headers of every merged object.
 * When they run one after the other, the first of them downloads these bytes for all three.
 *
 * Invariants:
 * - A task gets the bytes of an earlier one only if its own listing shows the object with the same size and time.
 * - A task gets them once. If it reads an object again, for example to confirm a finding, that request reaches the storage.
 * - Chunks, tables and whole objects of the change log always come from the storage.
 */
import { type ByteRange, type ObjectInfo, type Storage, wrapStorage } from '@etcd-kloset/storage';
import { isMergedObjectId, parseObjectName } from '../format/object-names.ts';
import { isSameVersion } from './listing-mirror.ts';

const MAX_BYTES = 48 * 1024 * 1024;

/** The bytes that the tasks of one maintenance run have read from one cluster. */
export class SharedReads {
  readonly #reads = new Map<string, { readonly listed: ObjectInfo; readonly bytes: Buffer }>();
  #totalBytes = 0;

  /** Returns the storage for one task. */
  wrap(storage: Storage): Storage {
    const listedByName = new Map<string, ObjectInfo>();
    const requestedKeys = new Set<string>();
    const noteListed = (object: ObjectInfo): void => {
      if (isSharedObject(object.name)) listedByName.set(object.name, object);
    };
    const wrapped = wrapStorage(
      () => storage,
      (_operation, options, send) => send(storage, options),
      {
        async *list(prefix, options) {
          for await (const object of storage.list(prefix, options)) {
            noteListed(object);
            yield object;
          }
        },
        get: async (name, range, options) => {
          const listed = listedByName.get(name);
          if (listed === undefined || !isSharedRange(listed, range)) return storage.get(name, range, options);
          const key = `${name} ${range?.offset} ${range?.length}`;
          const earlier = requestedKeys.has(key) ? undefined : this.#reads.get(key);
          requestedKeys.add(key);
          options?.signal?.throwIfAborted();
          if (
            earlier !== undefined &&
            isSameVersion(earlier.listed, listed) &&
            earlier.bytes.length <= (options?.maxBytes ?? Infinity)
          )
            return Buffer.from(earlier.bytes);
          this.#forget(key);
          const bytes = await storage.get(name, range, options);
          this.#keep(key, listed, bytes);
          return bytes;
        },
        put: (name, ...rest) => storage.put(name, ...rest).finally(() => listedByName.delete(name)),
        delete: (name, options) => storage.delete(name, options).finally(() => listedByName.delete(name)),
        close: () => storage.close(),
      },
    );
    const { versions } = wrapped;
    const listHistories = versions?.history;
    if (versions === undefined || listHistories === undefined) return wrapped;
    const history: typeof listHistories = async (prefix, options) => {
      const histories = await listHistories(prefix, options);
      for (const { name, versions: all } of histories ?? []) {
        const current = all.find(({ isCurrent }) => isCurrent);
        if (current === undefined) listedByName.delete(name);
        else noteListed({ name, size: current.size, modified: current.modified });
      }
      return histories;
    };
    return Object.defineProperty(wrapped, 'versions', { value: { ...versions, history } });
  }

  #keep(key: string, listed: ObjectInfo, bytes: Buffer): void {
    if (this.#reads.has(key) || this.#totalBytes + bytes.length > MAX_BYTES) return;
    this.#reads.set(key, { listed, bytes: Buffer.from(bytes) });
    this.#totalBytes += bytes.length;
  }

  #forget(key: string): void {
    this.#totalBytes -= this.#reads.get(key)?.bytes.length ?? 0;
    this.#reads.delete(key);
  }
}

function isSharedObject(name: string): boolean {
  const { kind, id } = parseObjectName(name);
  return kind === 'snapshot' || kind === 'forgotten' || (kind === 'followed' && isMergedObjectId(id));
}

function isSharedRange({ name, size }: ObjectInfo, range: ByteRange | undefined): boolean {
  return !isMergedObjectId(name) || (range !== undefined && range.length < size);
}
