import {
  type ObjectHistory,
  type ObjectInfo,
  type ObjectLock,
  type ObjectVersions,
  type RequestOptions,
  type Storage,
  StorageError,
  type StorageErrorCode,
  computeFirstLockEnd,
} from '@etcd-kloset/storage';
import { type TestClock } from './clocked-storage.ts';
import { SortedNames } from './sorted-names.ts';

/** S3 returns this many names for each request. */
const PAGE_SIZE = 1000;
/** The XML of a listed name with its size, time and version. Servers add optional fields, such as the ETag. */
const ENTRY_BYTES = { list: 105, 'list-versions': 152 };

/** One version of an object, or a delete marker. */
export interface MemoryVersion {
  readonly name: string;
  readonly version: string;
  readonly modified: Date;
  readonly isDeleteMarker: boolean;
  /** A test changes the bytes to imitate a faulty disk. */
  bytes: Buffer;
  lockedUntil: Date | undefined;
  /** Makes every read of this version fail, as cold storage or another client's encryption key would. */
  readError?: StorageErrorCode | undefined;
}

export interface MemoryStorageOptions {
  /** Default: the process's clock. */
  readonly clock?: Readonly<TestClock> | undefined;
  /** The compliance lock of each new object, like `lock=compliance:30d` in an address. Default: no Object Lock. */
  readonly lockDays?: number | undefined;
  /** Default: true. */
  readonly isVersioned?: boolean | undefined;
  /** Runs each request, and can delay it or make it fail. */
  readonly send?: (<T>(handle: () => T, options: RequestOptions | undefined) => Promise<T>) | undefined;
  /** Called for each version that the product writes. */
  readonly onPut?: ((version: MemoryVersion) => void) | undefined;
}

export interface MemoryStorage extends Storage {
  /** The current version of each visible object. */
  readonly objects: ReadonlyMap<string, MemoryVersion>;
  /** All versions and delete markers of each name, newest first. */
  readonly history: ReadonlyMap<string, readonly MemoryVersion[]>;
  /**
   * One entry for each request that the S3 backend would send, such as `get NAME`. S3 bills `put`, `list`,
   * `list-versions` and `lock` as writes, and `get`, `get-version` and `stat` as reads. A `delete` is free,
   * and concurrent deletions of listed versions have the entry of the first.
   */
  readonly requests: string[];
  /** The size of the objects and listings that were returned. */
  readonly download: { bytes: number };
  /** Adds an unlocked version, as another client would. */
  overwrite(name: string, bytes: Uint8Array, readError?: StorageErrorCode): MemoryVersion;
  /** Adds a delete marker, as another client would. */
  hide(name: string): void;
  /** Removes all versions in spite of their locks, as a faulty server would. */
  lose(name: string): void;
  /** Removes every version that no lock protects now. */
  deleteUnlocked(): void;
  /** Returns a function that resets the storage to its present content, so that tests can share an expensive history. */
  saveState(): () => void;
}

let storageCount = 0;

/** Returns a storage in memory that behaves like the S3 backend. It is fast enough for a year of change log. */
export function createMemoryStorage({
  clock,
  lockDays,
  isVersioned = true,
  send = sendAtOnce,
  onPut,
}: MemoryStorageOptions = {}): MemoryStorage {
  const objects = new Map<string, MemoryVersion>();
  const history = new Map<string, readonly MemoryVersion[]>();
  const visibleNames = new SortedNames();
  const allNames = new SortedNames();
  const requests: string[] = [];
  const download = { bytes: 0 };
  let versionCount = 0;
  let isDeletionBatchOpen = false;

  const now = (): Date => new Date(clock?.now ?? Date.now());
  const isLocked = ({ lockedUntil }: MemoryVersion): boolean =>
    lockedUntil !== undefined && lockedUntil > now();
  const listVersions = (name: string): MemoryVersion[] =>
    (history.get(name) ?? []).filter(({ isDeleteMarker }) => !isDeleteMarker);

  function request<T>(description: string, options: RequestOptions | undefined, handle: () => T): Promise<T> {
    requests.push(description);
    return send(() => {
      const response = handle();
      if (response instanceof Uint8Array) download.bytes += response.length;
      return response;
    }, options);
  }

  function setHistory(name: string, versions: readonly MemoryVersion[]): void {
    const [newest] = versions;
    if (newest === undefined) {
      history.delete(name);
      allNames.delete(name);
    } else {
      history.set(name, versions);
      allNames.add(name);
    }
    if (newest === undefined || newest.isDeleteMarker) {
      objects.delete(name);
      visibleNames.delete(name);
    } else {
      objects.set(name, newest);
      visibleNames.add(name);
    }
  }

  function addVersion(name: string, fields: Partial<MemoryVersion>): MemoryVersion {
    const added: MemoryVersion = {
      name,
      version: `v${++versionCount}`,
      modified: now(),
      isDeleteMarker: false,
      bytes: Buffer.alloc(0),
      lockedUntil: undefined,
      ...fields,
    };
    setHistory(name, isVersioned ? [added, ...(history.get(name) ?? [])] : [added]);
    return added;
  }

  async function* listPages<T>(
    operation: 'list' | 'list-versions',
    prefix: string,
    options: (RequestOptions & { readonly after?: string | undefined }) | undefined,
    describeName: (name: string) => T[],
  ): AsyncGenerator<T> {
    let after = (options?.after ?? '') as string | undefined;
    while (after !== undefined) {
      yield* await request(`${operation} ${prefix}`, options, () => {
        const names = (operation === 'list' ? visibleNames : allNames).page(prefix, after!, PAGE_SIZE + 1);
        after = names.length > PAGE_SIZE ? names[PAGE_SIZE - 1] : undefined;
        for (const name of names.slice(0, PAGE_SIZE)) download.bytes += name.length + ENTRY_BYTES[operation];
        return names.slice(0, PAGE_SIZE).flatMap(describeName);
      });
    }
  }

  function putVersion(name: string, bytes: Buffer): void {
    const lockedUntil = lockDays === undefined ? undefined : computeFirstLockEnd({ days: lockDays }, +now());
    const version = addVersion(name, { bytes, lockedUntil });
    onPut?.(version);
  }

  const describeHistory = (name: string): ObjectHistory => ({
    name,
    versions: listVersions(name).map(({ version, bytes, modified }) => ({
      version,
      size: bytes.length,
      modified,
      isCurrent: objects.get(name)?.version === version,
    })),
    deletions: (history.get(name) ?? []).flatMap(({ isDeleteMarker, modified }) =>
      isDeleteMarker ? modified : [],
    ),
  });

  const versions: ObjectVersions = {
    list: (name, options) => request(`list-versions ${name}`, options, () => describeHistory(name).versions),
    get: (name, version, options) =>
      request(`get-version ${name}`, options, () =>
        readBytes(
          name,
          listVersions(name).find((each) => each.version === version),
          options?.range,
          options?.maxBytes,
        ),
      ),
    removed: (prefix, options) =>
      collect(
        listPages('list-versions', prefix, options, (name) =>
          objects.has(name) ? [] : listVersions(name).slice(0, 1).map(describeVersion),
        ),
      ),
    async history(prefix, { after = '', filter = () => true, limit, signal } = {}) {
      const histories: ObjectHistory[] = [];
      const pageSize = limit ?? PAGE_SIZE;
      for (let lastName = after; ;) {
        const page = await request(`list-versions ${prefix}`, { signal }, () =>
          allNames.page(prefix, lastName, pageSize).map(describeHistory),
        );
        for (const { name } of page) download.bytes += name.length + ENTRY_BYTES['list-versions'];
        histories.push(...page.filter(filter));
        if (page.length < pageSize || (limit !== undefined && histories.length > 0)) return histories;
        lastName = page.at(-1)!.name;
      }
    },
    putOver: (name, bytes, options) =>
      request(`put ${name}`, options, () => putVersion(name, Buffer.from(bytes))),
  };

  const createLock = (): ObjectLock => ({
    get requestedTerms() {
      return { mode: 'compliance', days: lockDays! } as const;
    },
    requestTerms({ days }) {
      lockDays = days;
    },
    verifyEnforcement: () =>
      Promise.resolve({
        enabled: { answer: 'yes' },
        byDefault: undefined,
        versioned: { answer: 'yes' },
        enforced: true,
        reason: undefined,
      }),
    getLock: (name, options) =>
      request(`stat ${name}`, options, () => {
        const object = objects.get(name);
        return object && isLocked(object) ? { mode: 'compliance', until: object.lockedUntil } : undefined;
      }),
    extend: (name, until, options) =>
      request(`${options?.onlyVersion === undefined ? 'list-versions' : 'stat'} ${name}`, options, () => {
        const selected = listVersions(name).filter(
          ({ version }) => version === (options?.onlyVersion ?? version),
        );
        if (selected.length === 0) throw notFoundError(name);
        for (const version of selected) {
          if (options?.onlyVersion === undefined) requests.push(`stat ${name}`);
          if (version.lockedUntil !== undefined && version.lockedUntil >= until) continue;
          requests.push(`lock ${name}`);
          version.lockedUntil = until;
        }
      }),
  });

  function deleteOldestVersionsFirst(name: string, onlyVersion: string | undefined): void {
    for (const version of (history.get(name) ?? []).toReversed()) {
      if (onlyVersion !== undefined && version.version !== onlyVersion) return;
      if (isVersioned && onlyVersion === undefined) requests.push(`delete ${name}`);
      if (isLocked(version)) {
        requests.push(`stat ${name}`);
        const until = version.lockedUntil!.toISOString();
        throw new StorageError('storage.locked', `${name} is locked in compliance mode until ${until}.`, {
          context: { until },
        });
      }
      setHistory(name, history.get(name)!.slice(0, -1));
    }
  }

  return {
    // The product limits its memory by URL, and a killed process of the simulation never releases its share.
    url: `memory://${storageCount++}`,
    capabilities: { durableFolders: true, exclusivePut: true, readOnlyObjects: false },
    versions: isVersioned ? versions : undefined,
    lock: lockDays === undefined ? undefined : createLock(),
    put(name, parts, options) {
      const bytes = Buffer.concat(parts instanceof Uint8Array ? [parts] : parts);
      return request(`put ${name}`, options, () => {
        if (objects.has(name)) return 'exists';
        putVersion(name, bytes);
        return 'created';
      });
    },
    get: (name, range, options) =>
      request(`get ${name}`, options, () => readBytes(name, objects.get(name), range, options?.maxBytes)),
    stat: (name, options) =>
      request(`stat ${name}`, options, () =>
        objects.has(name) ? describeVersion(objects.get(name)!) : undefined,
      ),
    list: (prefix, options) =>
      listPages('list', prefix, options, (name) => [describeVersion(objects.get(name)!)]),
    folders: (prefix, options) => request(`list ${prefix}`, options, () => listFolders(visibleNames, prefix)),
    delete(name, options) {
      const onlyVersion = options?.onlyVersion;
      const handle = (): void => deleteOldestVersionsFirst(name, onlyVersion);
      if (onlyVersion === undefined)
        return request(`${isVersioned ? 'list-versions' : 'delete'} ${name}`, options, handle);
      // `send` may look at the entry, even if the deletion joins a batch.
      const [index, joinsBatch] = [requests.length, isDeletionBatchOpen];
      const deletion = request(`delete ${name}`, options, handle);
      if (joinsBatch) requests.splice(index, 1);
      isDeletionBatchOpen = true;
      return deletion.finally(() => (isDeletionBatchOpen = false));
    },
    now: () => Promise.resolve(now()),
    close: () => Promise.resolve(),

    objects,
    history,
    requests,
    download,
    overwrite: (name, bytes, readError) => addVersion(name, { bytes: Buffer.from(bytes), readError }),
    hide: (name) => void addVersion(name, { isDeleteMarker: true }),
    lose: (name) => setHistory(name, []),
    deleteUnlocked() {
      for (const [name, stored] of history) setHistory(name, stored.filter(isLocked));
    },
    saveState() {
      const savedLockDays = lockDays;
      const savedHistory = new Map(Array.from(history, ([name, stored]) => [name, stored.map(copyVersion)]));
      return () => {
        for (const name of history.keys()) setHistory(name, []);
        for (const [name, stored] of savedHistory) setHistory(name, stored.map(copyVersion));
        lockDays = savedLockDays;
        requests.length = 0;
        download.bytes = 0;
      };
    },
  };
}

function copyVersion(version: MemoryVersion): MemoryVersion {
  return { ...version, bytes: Buffer.from(version.bytes) };
}

async function sendAtOnce<T>(handle: () => T, options: RequestOptions | undefined): Promise<T> {
  await Promise.resolve();
  options?.signal?.throwIfAborted();
  return handle();
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const collected: T[] = [];
  for await (const item of items) collected.push(item);
  return collected;
}

function describeVersion({ name, bytes, modified }: MemoryVersion): ObjectInfo {
  return { name, size: bytes.length, modified };
}

function listFolders(names: SortedNames, prefix: string): string[] {
  const folders: string[] = [];
  let [name] = names.page(prefix, '', 1);
  while (name !== undefined) {
    const end = name.indexOf('/', prefix.length);
    if (end !== -1) folders.push(name.slice(prefix.length, end));
    [name] = names.page(prefix, end === -1 ? name : `${name.slice(0, end)}/\uffff`, 1);
  }
  return folders.sort();
}

function readBytes(
  name: string,
  stored: MemoryVersion | undefined,
  range: { readonly offset: number; readonly length: number } | undefined,
  maxBytes = Infinity,
): Buffer {
  if (stored === undefined) throw notFoundError(name);
  const { bytes, readError, version } = stored;
  if (readError !== undefined)
    throw new StorageError(readError, `${name} cannot be read.`, { advice: `Thaw ${version}.` });
  const { offset = 0, length = bytes.length } = range ?? {};
  if (offset + length > bytes.length)
    throw new StorageError('storage.bad-range', `${name} is shorter than expected.`);
  if (length > maxBytes) throw new StorageError('storage.too-large', `${name} is larger than expected.`);
  return Buffer.from(new Uint8Array(bytes.subarray(offset, offset + length)).buffer);
}

function notFoundError(name: string): StorageError {
  return new StorageError('storage.not-found', `${name} does not exist.`);
}
