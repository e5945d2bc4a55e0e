import { type ObjectVersion, type Storage, StorageError, type StorageErrorCode } from '@etcd-kloset/storage';

/** One version of an object. A version without bytes is a delete marker. */
interface Version {
  readonly version: string;
  readonly bytes: Buffer | undefined;
  readonly modified: Date;
  /** The error that reading this version fails with, for example because it is in cold storage. */
  refusal?: StorageErrorCode | undefined;
}

export interface VersionedStorage extends Storage {
  /**
   * Adds a new version, as the storage provider's own tools would.
   * @param refusal makes the new version unreadable with this error
   */
  overwrite(name: string, bytes: Uint8Array, refusal?: StorageErrorCode): Promise<void>;
  /** Moves all existing versions to cold storage. */
  freeze(name: string): void;
  /** Adds a delete marker. */
  hide(name: string): Promise<void>;
  /** Older versions that were read. */
  readonly versionsRead: string[];
}

/** Wraps a storage to simulate a versioned bucket. */
export function withSimulatedVersioning(real: Storage): VersionedStorage {
  const kept = new Map<string, Version[]>();
  const versionsRead: string[] = [];
  let count = 0;

  const addVersion = (name: string, bytes: Buffer | undefined, refusal?: StorageErrorCode): void => {
    const modified = new Date(Date.UTC(2026, 0, 1, 0, 0, count));
    kept.set(name, [{ version: `v${++count}`, bytes, modified, refusal }, ...(kept.get(name) ?? [])]);
  };
  const requireReadable = (name: string, found: Version | undefined): void => {
    if (found?.refusal === undefined) return;
    throw new StorageError(found.refusal, `${name} cannot be read.`, { advice: `Thaw ${found.version}.` });
  };
  const currentVersion = (name: string): Version | undefined => kept.get(name)?.[0];
  const hasDeleteMarker = (name: string): boolean =>
    kept.has(name) && currentVersion(name)?.bytes === undefined;

  return {
    url: real.url,
    capabilities: real.capabilities,
    versionsRead,

    async put(name, parts, options) {
      if (!hasDeleteMarker(name) && kept.has(name)) return 'exists';
      const bytes = Buffer.concat(parts instanceof Uint8Array ? [parts] : parts);
      if (!hasDeleteMarker(name)) {
        const outcome = await real.put(name, parts, options);
        if (outcome === 'exists') return outcome;
      }
      addVersion(name, bytes);
      return 'created';
    },
    async get(name, range, options) {
      if (hasDeleteMarker(name)) throw new StorageError('storage.not-found', `${name} is not there.`);
      requireReadable(name, currentVersion(name));
      const bytes = currentVersion(name)?.bytes;
      if (bytes === undefined) return real.get(name, range, options);
      if (bytes.length > (options?.maxBytes ?? Infinity))
        throw new StorageError('storage.too-large', 'too large');
      return Buffer.from(bytes.subarray(range?.offset ?? 0, range && range.offset + range.length));
    },
    async stat(name, options) {
      if (hasDeleteMarker(name)) return undefined;
      const info = await real.stat(name, options);
      return info && { ...info, size: currentVersion(name)?.bytes?.length ?? info.size };
    },
    async *list(prefix, options) {
      for await (const info of real.list(prefix, options)) {
        if (!hasDeleteMarker(info.name))
          yield { ...info, size: currentVersion(info.name)?.bytes?.length ?? info.size };
      }
    },
    async folders(prefix, options) {
      const folders = new Set<string>();
      for await (const { name } of this.list(prefix, options)) {
        const [folder, ...below] = name.slice(prefix.length).split('/');
        if (below.length > 0) folders.add(folder!);
      }
      return [...folders];
    },
    delete: (name, options) => {
      kept.delete(name);
      return real.delete(name, options);
    },
    now: () => real.now(),
    close: () => real.close(),

    async overwrite(name, bytes, refusal) {
      addVersion(name, Buffer.from(bytes), refusal);
      return Promise.resolve();
    },
    freeze(name) {
      for (const each of kept.get(name) ?? []) each.refusal = 'storage.frozen';
    },
    async hide(name) {
      addVersion(name, undefined);
      return Promise.resolve();
    },
    versions: {
      list: (name) => {
        const all = kept.get(name) ?? [];
        return Promise.resolve(
          all.flatMap(({ version, bytes, modified }, i): ObjectVersion[] =>
            bytes === undefined ? [] : [{ version, size: bytes.length, modified, isCurrent: i === 0 }],
          ),
        );
      },
      get: (name, version, options) => {
        const found = kept.get(name)?.find((each) => each.version === version);
        requireReadable(name, found);
        const bytes = found?.bytes;
        if (bytes === undefined) throw new StorageError('storage.not-found', `${name} is not there.`);
        versionsRead.push(`${name} ${version}`);
        if (bytes.length > (options?.maxBytes ?? Infinity))
          throw new StorageError('storage.too-large', 'too large');
        return Promise.resolve(Buffer.from(bytes));
      },
      removed: (prefix) =>
        Promise.resolve(
          [...kept]
            .filter(([name]) => name.startsWith(prefix) && hasDeleteMarker(name))
            .flatMap(([name, versions]) => {
              const newest = versions.find(({ bytes }) => bytes !== undefined);
              return newest === undefined
                ? []
                : [{ name, size: newest.bytes!.length, modified: newest.modified }];
            })
            .sort((a, b) => (a.name < b.name ? -1 : 1)),
        ),
    },
  };
}
