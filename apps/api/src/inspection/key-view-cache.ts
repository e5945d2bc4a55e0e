import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  readCustomResourceTypes,
  parseKey,
  type KeyEntry,
  type KeyRange,
  type KeyView,
  decodeLatin1,
  createValueDecryptor,
  type SnapshotKeyView,
  viewSnapshot,
} from '@etcd-kloset/inspect';
import {
  KubernetesError,
  type Resource,
  type ValueDecryptor,
  createDecryptor,
} from '@etcd-kloset/kubernetes';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type Boot, type Principal } from '@etcd-kloset/platform';
import { openSnapshot } from '@etcd-kloset/restore';
import { LRUCache } from 'lru-cache';
import { type FoundSnapshot } from '../contract/routes/snapshots.ts';
import { type SlotPool, tooManyReadsError } from '../http/concurrency-limits.ts';
import { type ResumableLists } from './key-pages.ts';

/** An opened snapshot and the state that is cached with it. */
export interface CachedView {
  readonly snapshot: OpenedSnapshot;
  readonly view: SnapshotKeyView;
  readonly lists: ResumableLists;
  /** Decrypts values that Kubernetes encrypted at rest, using the configuration attached to the snapshot. */
  loadDecryptor(): Promise<ValueDecryptor>;
  /** The custom resources that the cluster defines. */
  readonly listCustomResources: () => Promise<readonly Resource[]>;
}

const LIMITS = { views: 16, bytes: 256 * 1024 * 1024, idleMs: 5 * 60_000 };
const MOST_LISTS = 4;

/** Caches opened snapshots, because opening one takes a request per chunk. It does no access control. */
export class KeyViewCache {
  readonly #stores: Pick<Boot['stores'], 'open'>;
  readonly #lookupSlots: SlotPool;
  /** A view holds only memory, so evicting one does not disturb requests that still read it. */
  readonly #views: LRUCache<string, CachedView>;
  readonly #pendingViewsByKey = new Map<string, Promise<CachedView>>();

  constructor(
    stores: Pick<Boot['stores'], 'open'>,
    lookupSlots: SlotPool,
    cacheLimits: typeof LIMITS = LIMITS,
  ) {
    this.#stores = stores;
    this.#lookupSlots = lookupSlots;
    this.#views = new LRUCache({
      max: cacheLimits.views,
      maxSize: cacheLimits.bytes,
      sizeCalculation: ({ view }) => Math.max(1, view.heldBytes),
      ttl: cacheLimits.idleMs,
      ttlAutopurge: true,
      updateAgeOnGet: true,
    });
  }

  /** @param revision defaults to the snapshot's last revision. @throws what `viewSnapshot` throws */
  async open(foundSnapshot: FoundSnapshot, revision: number | undefined): Promise<CachedView> {
    const cacheKey = JSON.stringify([foundSnapshot.store, foundSnapshot.cluster, foundSnapshot.id, revision]);
    const cachedView = this.#views.get(cacheKey) ?? this.#pendingViewsByKey.get(cacheKey);
    if (cachedView !== undefined) return cachedView;
    const viewPromise = this.#openView(foundSnapshot, revision);
    this.#pendingViewsByKey.set(cacheKey, viewPromise);
    try {
      const view = await viewPromise;
      this.#views.set(cacheKey, view);
      return view;
    } finally {
      this.#pendingViewsByKey.delete(cacheKey);
    }
  }

  async #openView({ store: name, id, cluster }: FoundSnapshot, revision?: number): Promise<CachedView> {
    const { store, ring } = await this.#stores.open(name, 'decrypt');
    const snapshot = await openSnapshot(store, ring, id, cluster);
    const { releaseSlot } = await this.#lookupSlots.take(tooManyReadsError);
    const view = await viewSnapshot(snapshot, { revision }).finally(releaseSlot);
    let decryptorPromise: Promise<ValueDecryptor> | undefined;
    let customResourcesPromise: Promise<readonly Resource[]> | undefined;
    const loadCustomResources = async (): Promise<readonly Resource[]> => {
      const lookupSlot = await this.#lookupSlots.take(tooManyReadsError);
      return readCustomResourceTypes(view).finally(lookupSlot.releaseSlot);
    };
    return {
      snapshot,
      view,
      lists: new LRUCache({ max: MOST_LISTS }),
      loadDecryptor: () =>
        (decryptorPromise ??= createValueDecryptor(snapshot).catch((error: unknown) => {
          decryptorPromise = undefined;
          // An attachment that is not a valid encryption configuration provides no keys.
          if (error instanceof KubernetesError) return createDecryptor([]);
          throw error;
        })),
      listCustomResources: () =>
        (customResourcesPromise ??= loadCustomResources().catch((error: unknown) => {
          customResourcesPromise = undefined;
          throw error;
        })),
    };
  }
}

/**
 * The key prefixes that the caller may see, or undefined for all. Nested prefixes are dropped to avoid
 * listing keys twice.
 */
function getAllowedPrefixes({ keyPrefixes }: Principal): readonly string[] | undefined {
  const prefixes = keyPrefixes?.map((text) => decodeLatin1(parseKey(text))).sort();
  return prefixes?.filter((prefix, at) => !prefixes.slice(0, at).some((each) => prefix.startsWith(each)));
}

function isWithinPrefixes(allowedPrefixes: readonly string[] | undefined, key: string): boolean {
  return allowedPrefixes?.some((prefix) => key.startsWith(prefix)) ?? true;
}

/** Whether the caller may see a single key. */
export function isVisibleTo(caller: Principal, key: string): boolean {
  return isWithinPrefixes(getAllowedPrefixes(caller), key);
}

/** Restricts a view to the caller's key prefixes. Iterating it yields to the event loop after each block. */
export function restrictView(caller: Principal, view: KeyView): KeyView {
  const allowedPrefixes = getAllowedPrefixes(caller);
  const isVisible = (key: string): boolean => isWithinPrefixes(allowedPrefixes, key);
  return {
    title: view.title,
    revision: view.revision,
    compactRevision: view.compactRevision,
    kubernetesPrefixes: view.kubernetesPrefixes,
    async *entries(range: KeyRange = {}): AsyncGenerator<readonly KeyEntry[]> {
      for (const prefix of intersectPrefixes(range, allowedPrefixes)) {
        for await (const entryBlock of view.entries({ ...range, prefix })) {
          yield entryBlock;
          await nextTurn();
        }
      }
    },
    readValues: (entries, take, signal) => view.readValues(entries, take, signal),
    createValueMatcher: view.createValueMatcher,
    listKeyVersions: async (key) => (isVisible(decodeLatin1(key)) ? view.listKeyVersions(key) : []),
    listDeletedKeys: async (isWanted, withRecreated) =>
      (await view.listDeletedKeys?.((key) => isVisible(key) && isWanted(key), withRecreated)) ?? [],
    listVersionsOfChangedKeys: async (afterRevision, isWanted) =>
      (await view.listVersionsOfChangedKeys?.(afterRevision, (key) => isVisible(key) && isWanted(key))) ?? [],
    close: () => view.close(),
  };
}

/** The prefixes of a range that lie within the allowed prefixes. */
function intersectPrefixes(
  { prefix, after }: KeyRange,
  allowedPrefixes: readonly string[] | undefined,
): (Uint8Array | undefined)[] {
  if (allowedPrefixes === undefined) return [prefix];
  const requestedPrefix = decodeLatin1(prefix);
  const afterKey = decodeLatin1(after);
  return allowedPrefixes
    .filter(
      (allowedPrefix) =>
        allowedPrefix.startsWith(requestedPrefix) || requestedPrefix.startsWith(allowedPrefix),
    )
    .map((allowedPrefix) => (allowedPrefix.length > requestedPrefix.length ? allowedPrefix : requestedPrefix))
    .filter((narrowedPrefix) => afterKey < narrowedPrefix || afterKey.startsWith(narrowedPrefix))
    .map((narrowedPrefix) => Buffer.from(narrowedPrefix, 'latin1'));
}
