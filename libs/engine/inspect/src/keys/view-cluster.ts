import {
  connectEtcd,
  type EtcdClient,
  type EtcdConnection,
  EtcdError,
  type FoundKeys,
  readRangeInPages,
  type StoredKey,
} from '@etcd-kloset/etcd';
import { forEachConcurrently, unlessAborted } from '@etcd-kloset/timing';
import { releaseBuffer } from '@etcd-kloset/kloset';
import { KNOWN_PREFIXES, SnapshotOperationError, inferApiServerPrefix } from '@etcd-kloset/snapshot-io';
import {
  toKeyBounds,
  type KeyEntry,
  type KeyRange,
  type KeyVersion,
  type KeyView,
  decodeLatin1,
  type ValueCallback,
} from './key-view.ts';
import { type ViewOptions } from './view-snapshot.ts';

export interface ClusterView extends KeyView {
  readonly clusterId: string;
}

/** Each page costs a member more than its keys, so a few large pages are fastest. */
const PAGE_KEYS = 10_000;
const FIRST_VALUES = 16;
const MOST_VALUES = 1000;
/**
 * The target size of a response with values. The page size adapts to the sizes of the values received so far.
 */
const ANSWER_BYTES = 4 * 1024 * 1024;
const RUNS_AT_ONCE = 8;
/** A long run of adjacent keys is split, so that etcd prepares one response while the caller works on another. */
const MOST_KEYS_PER_RUN = 8000;
/** How many top-level folders are probed for the keys of a Kubernetes API server. */
const MOST_FOLDERS = 64;

/**
 * Opens a view of a live cluster at one revision. `close` ends the connection.
 *
 * The cluster may compact that revision while the view is open; Kubernetes does so within five to ten
 * minutes. After that, listing keys fails, and a value stays readable only until its key is written again.
 *
 * @param options.revision any revision that the cluster has not compacted. Default: the current one
 * @throws EtcdError; SnapshotOperationError `moment.compacted`, `moment.ahead`. The view's methods may throw these
 * too.
 */
export async function viewCluster(
  connection: EtcdConnection,
  { revision: requestedRevision, signal = connection.signal }: ViewOptions = {},
): Promise<ClusterView> {
  const client = await connectEtcd({ ...connection, signal });
  try {
    const revision = requestedRevision ?? Number(await client.linearizableRevision());
    const view = new LiveView(client, revision);
    await view.detectKubernetesPrefixes();
    return view;
  } catch (error) {
    client.close();
    throw error;
  }
}

class LiveView implements ClusterView {
  readonly title = 'the live cluster';
  readonly clusterId: string;
  readonly revision: number;
  /** Equals `revision`, because the cluster may compact earlier revisions at any time. */
  readonly compactRevision: number;
  readonly kubernetesPrefixes: string[] = [];
  readonly #client: EtcdClient;

  constructor(client: EtcdClient, revision: number) {
    this.#client = client;
    this.clusterId = client.clusterId;
    this.revision = revision;
    this.compactRevision = revision;
  }

  /** Detects the prefixes of Kubernetes API servers from the first key of each top-level folder. */
  async detectKubernetesPrefixes(): Promise<void> {
    let startKey = '/';
    for (let probedFolderCount = 0; probedFolderCount < MOST_FOLDERS; probedFolderCount++) {
      const { keys } = await this.#readKeyPage(this, { ...encodeBounds(startKey, '0'), limit: 1 });
      const [firstKey] = keys;
      if (firstKey === undefined) return;
      const key = decodeLatin1(firstKey.key);
      const prefix =
        KNOWN_PREFIXES.find((knownPrefix) => key.startsWith(knownPrefix)) ?? detectApiServerPrefix(firstKey);
      if (prefix !== undefined && !this.kubernetesPrefixes.includes(prefix))
        this.kubernetesPrefixes.push(prefix);
      const slashIndex = key.indexOf('/', 1);
      const skippedPrefix = prefix !== undefined && prefix !== '/' ? prefix : key.slice(0, slashIndex + 1);
      startKey =
        skippedPrefix === '' ? `${key}\0` : toKeyBounds({ prefix: Buffer.from(skippedPrefix, 'latin1') }).to!;
    }
  }

  async *entries(range: KeyRange = {}): AsyncGenerator<readonly KeyEntry[]> {
    const listingIdentity: Listing = { revision: this.revision };
    let positionInListing = 0;
    const { from = '', to } = toKeyBounds(range);
    const pages = readRangeInPages(
      {
        key: from === '' ? undefined : Buffer.from(from, 'latin1'),
        rangeEnd: to === undefined ? undefined : Buffer.from(to, 'latin1'),
      },
      (part) =>
        unlessAborted(
          this.#readKeyPage(listingIdentity, { ...part, limit: PAGE_KEYS, keysOnly: true }),
          range.signal,
        ),
    );
    for await (const { keys } of pages)
      if (keys.length > 0)
        yield keys.map((each) => new LiveEntry(each, listingIdentity, positionInListing++));
  }

  /** Reads adjacent keys with range requests of about `ANSWER_BYTES` each. */
  async readValues(entries: readonly KeyEntry[], take: ValueCallback, signal?: AbortSignal): Promise<void> {
    await forEachConcurrently(groupAdjacentEntries(entries), { atOnce: RUNS_AT_ONCE }, async (run) => {
      let keysPerRequest = FIRST_VALUES;
      for (let doneCount = 0; doneCount < run.length;) {
        signal?.throwIfAborted();
        const entryBatch = run.slice(doneCount, doneCount + keysPerRequest);
        const keyValues = await unlessAborted(
          this.#readAdjacentValues(entryBatch.map(({ entry }) => entry)),
          signal,
        );
        for (const [i, { value, lease }] of keyValues.entries()) {
          entryBatch[i]!.entry.lease ||= lease;
          await take(entryBatch[i]!.at, value);
        }
        doneCount += keyValues.length;
        const batchValueBytes = keyValues.reduce((sum, { value }) => sum + value.length, 0);
        // Left to the garbage collector, the responses would trigger a full collection after every 64 MB.
        for (const { key } of keyValues) releaseBuffer(key);
        keysPerRequest = Math.ceil(
          Math.min(MOST_VALUES, ANSWER_BYTES / (batchValueBytes / keyValues.length + 1)),
        );
      }
    });
  }

  /**
   * Returns only the versions since the key was last created, because a range request cannot see deletions.
   */
  async listKeyVersions(key: Uint8Array): Promise<readonly KeyVersion[]> {
    const versions: LiveEntry[] = [];
    let revision: bigint | undefined;
    for (;;) {
      const { keys } = await this.#client
        .readKeys({ key, revision, keysOnly: true })
        .catch((error: unknown): FoundKeys => {
          if (!isCompacted(error)) throw error;
          return { keys: [], more: false };
        });
      const [storedKey] = keys;
      if (storedKey === undefined) return versions.reverse();
      versions.push(new LiveEntry(storedKey, { revision: Number(storedKey.modRevision) }, 0));
      if (storedKey.version === 1n) return versions.reverse();
      revision = storedKey.modRevision - 1n;
    }
  }

  close(): Promise<void> {
    this.#client.close();
    return Promise.resolve();
  }

  /** Returns fewer keys than `limit` if the response would otherwise be too large. */
  async #readKeyPage(
    listing: Listing,
    query: Omit<Parameters<EtcdClient['readKeyValuePage']>[0], 'revision'>,
  ): Promise<FoundKeys> {
    try {
      return await this.#client.readKeyValuePage({ ...query, revision: BigInt(listing.revision) });
    } catch (error) {
      throw translateRevisionError(error, listing.revision);
    }
  }

  /** Reads the values of adjacent entries. It may return fewer than requested, but at least the first. */
  async #readAdjacentValues(entries: readonly LiveEntry[]): Promise<readonly StoredKey[]> {
    try {
      const [{ latin1Key, listing: listingIdentity }] = entries as [LiveEntry];
      const bounds = encodeBounds(latin1Key, `${entries.at(-1)!.latin1Key}\0`);
      return (await this.#readKeyPage(listingIdentity, { ...bounds, limit: entries.length })).keys;
    } catch (error) {
      if (!(error instanceof SnapshotOperationError) || error.code !== 'moment.compacted') throw error;
      const currentKeyValues: StoredKey[] = [];
      for (const { key, modRevision } of entries.slice(0, FIRST_VALUES)) {
        const { keys } = await this.#client.readKeys({ key });
        if (Number(keys[0]?.modRevision) !== modRevision) throw error;
        currentKeyValues.push(keys[0]!);
      }
      return currentKeyValues;
    }
  }
}

function encodeBounds(from: string, to: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: Buffer.from(from, 'latin1'), rangeEnd: Buffer.from(to, 'latin1') };
}

/** Identifies one listing of keys at one revision. */
interface Listing {
  readonly revision: number;
}

class LiveEntry implements KeyVersion {
  readonly latin1Key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** Updated when the value is read, because etcd 3.7 omits the lease from keys-only responses. */
  lease: bigint;
  readonly isDeleted = false;
  /** etcd does not report the size in keys-only responses. */
  readonly valueSize = NaN;
  /** Two entries are adjacent if they have the same `listing` and consecutive `positionInListing` numbers. */
  readonly listing: Listing;
  readonly positionInListing: number;

  constructor(storedKey: StoredKey, listing: Listing, place: number) {
    this.latin1Key = decodeLatin1(storedKey.key);
    this.createRevision = Number(storedKey.createRevision);
    this.modRevision = Number(storedKey.modRevision);
    this.version = Number(storedKey.version);
    this.lease = storedKey.lease;
    this.listing = listing;
    this.positionInListing = place;
  }

  get key(): Uint8Array {
    return Buffer.from(this.latin1Key, 'latin1');
  }
}

interface RequestedEntry {
  readonly entry: LiveEntry;
  /** The index of the entry in the request. */
  readonly at: number;
}

function groupAdjacentEntries(entries: readonly KeyEntry[]): RequestedEntry[][] {
  const requestedEntries = entries.map((entry, at): RequestedEntry => {
    if (!(entry instanceof LiveEntry))
      throw new TypeError(`the key ${entry.latin1Key} belongs to another view`);
    return { entry, at };
  });
  const adjacentEntryGroups: RequestedEntry[][] = [];
  let previousEntry: LiveEntry | undefined;
  for (const requestedEntry of requestedEntries.sort((a, b) =>
    a.entry.latin1Key < b.entry.latin1Key ? -1 : 1,
  )) {
    const { listing: listingIdentity, positionInListing } = requestedEntry.entry;
    if (
      previousEntry?.listing === listingIdentity &&
      previousEntry.positionInListing + 1 === positionInListing &&
      adjacentEntryGroups.at(-1)!.length < MOST_KEYS_PER_RUN
    )
      adjacentEntryGroups.at(-1)!.push(requestedEntry);
    else adjacentEntryGroups.push([requestedEntry]);
    previousEntry = requestedEntry.entry;
  }
  return adjacentEntryGroups;
}

function detectApiServerPrefix({ key, value }: StoredKey): string | undefined {
  const keyAndValueBytes = Buffer.concat([key, value]);
  return inferApiServerPrefix(
    keyAndValueBytes,
    { start: 0, end: key.length },
    { start: key.length, end: keyAndValueBytes.length },
  );
}

function isCompacted(error: unknown): boolean {
  return error instanceof EtcdError && error.code === 'etcd.compacted';
}

function translateRevisionError(error: unknown, revision: number): unknown {
  if (!(error instanceof EtcdError)) return error;
  if (error.code === 'etcd.compacted') {
    return new SnapshotOperationError(
      'moment.compacted',
      `the live cluster has compacted revision ${revision}`,
      {
        advice:
          'Run the command again, without a revision if you gave one. A snapshot may still have the revision: see `etcd-kloset restore-points`.',
        retryable: true,
        context: { revision },
        cause: error,
      },
    );
  }
  if (error.code !== 'etcd.future-revision') return error;
  return new SnapshotOperationError('moment.ahead', `the live cluster has not reached revision ${revision}`, {
    advice: 'Specify a lower revision.',
    context: { revision },
    cause: error,
  });
}
