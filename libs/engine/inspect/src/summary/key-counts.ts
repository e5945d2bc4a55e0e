import {
  fetchChunkKey,
  chunkName,
  type Cluster,
  decodeRowsPayload,
  openChunk,
  readEncryptedChunk,
  type RowChunk,
} from '@etcd-kloset/kloset';
import { LiveKeys } from '@etcd-kloset/mvcc';
import {
  abortableCluster,
  type Observer,
  type OpenedSnapshot,
  listKubernetesKeyPrefixes,
  startsWith,
} from '@etcd-kloset/snapshot-io';

interface PrefixCounts {
  readonly prefix: string;
  /** Keys that exist at the snapshot's revision. */
  readonly keys: number;
  /** Versions of keys, including tombstones, that etcd had not yet compacted. */
  readonly rows: number;
  /** The size of these rows in etcd's database, including keys and values. */
  readonly bytes: number;
}

export interface KeyCounts {
  /** Sorted by size, largest first. */
  readonly prefixes: readonly PrefixCounts[];
  readonly keys: number;
  readonly rows: number;
  readonly bytes: number;
}

/** Prefixes beyond this number are counted together, because such a long breakdown is not useful. */
const MOST_PREFIXES = 4096;

const OTHER_PREFIXES = '(others)';

/** The group for rows that are not in etcd's canonical encoding. Their keys are not parsed. */
const RAW = '(not in etcd’s own form)';

/**
 * Counts keys, rows and bytes by prefix. It needs the owner key, because it decrypts the index section of
 * every chunk. It does not decrypt values.
 *
 * @throws KlosetStoreError `key.needs-owner` and chunk errors
 */
export async function countKeysByPrefix(
  snapshot: OpenedSnapshot,
  { progress: reportProgress, signal }: Observer & { readonly signal?: AbortSignal | undefined } = {},
): Promise<KeyCounts> {
  const { summary, snapshotMap } = snapshot;
  const cluster = abortableCluster(snapshot.cluster, signal);
  const prefixGroups = createPrefixGroups();
  const apiServerPrefixes = listKubernetesKeyPrefixes(summary).map((prefix) => Buffer.from(prefix, 'latin1'));
  const liveKeys = new LiveKeys();
  const totalChunkBytes = snapshotMap.rowChunks.reduce((sum, { objectSize }) => sum + objectSize, 0);
  let processedChunkBytes = 0;
  if (summary.encoding === 'rows') {
    for (const [index, chunk] of snapshotMap.rowChunks.entries()) {
      signal?.throwIfAborted();
      await countKeysInChunk(cluster, chunk, apiServerPrefixes, prefixGroups, liveKeys);
      processedChunkBytes += chunk.objectSize;
      reportProgress?.({
        stage: 'check',
        objects: index + 1,
        bytes: processedChunkBytes,
        expected: totalChunkBytes,
      });
    }
  }
  const liveKeyCountByGroup = liveKeys.countByGroup(prefixGroups.all.length);
  const prefixCounts = prefixGroups.all
    .map((group, i): PrefixCounts => ({ ...group, keys: liveKeyCountByGroup[i]! }))
    .sort((a, b) => b.bytes - a.bytes || (a.prefix < b.prefix ? -1 : 1));
  const sumField = (field: 'keys' | 'rows' | 'bytes') =>
    prefixCounts.reduce((total, each) => total + each[field], 0);
  return { prefixes: prefixCounts, keys: sumField('keys'), rows: sumField('rows'), bytes: sumField('bytes') };
}

interface Group {
  readonly prefix: string;
  rows: number;
  bytes: number;
}

async function countKeysInChunk(
  cluster: Cluster,
  chunk: RowChunk,
  apiServerPrefixes: readonly Uint8Array[],
  groups: ReturnType<typeof createPrefixGroups>,
  liveKeys: LiveKeys,
): Promise<void> {
  const { ring, id } = cluster;
  const name = chunkName(id, chunk.digest);
  const bytes = await readEncryptedChunk(cluster, chunk.digest, chunk.objectSize);
  const openedChunk = openChunk(
    bytes,
    await fetchChunkKey(ring, bytes),
    { store: ring.store, cluster: id },
    name,
  );
  const rows = decodeRowsPayload(openedChunk.decryptIndex(), undefined);
  for (let rowIndex = 0; rowIndex < rows.count; rowIndex++) {
    if (chunk.live !== undefined && (chunk.live[rowIndex >>> 3]! & (1 << (rowIndex & 7))) === 0) continue;
    const key = rows.userKey(rowIndex);
    const groupIndex = groups.getOrAddIndex(
      key === undefined ? RAW : groupingPrefixOfKey(key, apiServerPrefixes),
    );
    groups.all[groupIndex]!.rows++;
    groups.all[groupIndex]!.bytes += rows.boltRowSize(rowIndex);
    if (key !== undefined)
      liveKeys.addKeyVersion(
        key,
        rows.mainRevision(rowIndex),
        rows.subRevision(rowIndex),
        rows.isTombstone(rowIndex),
        groupIndex,
      );
  }
}

function createPrefixGroups() {
  const groups: Group[] = [];
  const indexByPrefix = new Map<string, number>();
  return {
    all: groups,
    getOrAddIndex(prefix: string): number {
      const existingIndex = indexByPrefix.get(prefix);
      if (existingIndex !== undefined) return existingIndex;
      if (groups.length >= MOST_PREFIXES && prefix !== OTHER_PREFIXES)
        return this.getOrAddIndex(OTHER_PREFIXES);
      groups.push({ prefix, rows: 0, bytes: 0 });
      indexByPrefix.set(prefix, groups.length - 1);
      return groups.length - 1;
    },
  };
}

const SLASH = 0x2f;

/** The group for keys without a slash, each of which would otherwise be its own prefix. */
export const NO_PREFIX = '(no prefix)';

/**
 * Returns the prefix under which a key is counted: the resource for a Kubernetes key (`/registry/pods`), or
 * else the first path component (`/app`, `app`). Bytes that are not printable ASCII are escaped as `\xNN`.
 *
 * @param apiServerPrefixes the key prefixes of the Kubernetes API servers, each with a slash at both ends
 */
export function groupingPrefixOfKey(key: Uint8Array, apiServerPrefixes: readonly Uint8Array[]): string {
  const apiServerPrefix = apiServerPrefixes.find((prefix) => startsWith(key, 0, key.length, prefix));
  const slashIndex = key.indexOf(SLASH, apiServerPrefix?.length ?? 1);
  if (slashIndex >= 0) return toPrintableText(key.subarray(0, slashIndex));
  // The key has no further slash, so it is counted under its parent folder.
  if (apiServerPrefix !== undefined && apiServerPrefix.length > 1)
    return toPrintableText(apiServerPrefix.subarray(0, -1));
  return key[0] === SLASH ? '/' : NO_PREFIX;
}

function toPrintableText(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) {
    text +=
      byte >= 0x20 && byte < 0x7f && byte !== 0x5c
        ? String.fromCharCode(byte)
        : `\\x${byte.toString(16).padStart(2, '0')}`;
  }
  return text;
}
