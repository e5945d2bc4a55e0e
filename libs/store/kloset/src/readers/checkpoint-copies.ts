/* Decides which objects a reader takes from a checkpoint. journal/checkpoint-entry.ts states the invariants. */
import { type ObjectCache } from '../cache/disk-cache.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { markerName, parseIdTime, parseObjectName, snapshotRecordName } from '../format/object-names.ts';
import {
  CHECKPOINT_ENTRY,
  type CheckpointCopy,
  COPIED_KINDS,
  readNewestCheckpoint,
} from '../journal/checkpoint-entry.ts';
import { isSameVersion } from '../store/listing-mirror.ts';
import { readUnverifiedObject } from '../store/read-object.ts';
import { ignoreObjectError } from '../errors.ts';

/** Returns the checkpoint's copy of a listed object. @throws StorageError */
export async function findCheckpointCopy(
  cluster: Cluster,
  name: string,
): Promise<CheckpointCopy | undefined> {
  const { memo } = cluster.store;
  const original = memo?.usesCheckpoints === true ? memo.mirror.find(name) : undefined;
  const copy = original && (await readNewestCheckpoint(cluster))?.copies.get(name);
  return copy && isSameVersion({ ...copy, modified: new Date(copy.modified) }, original) ? copy : undefined;
}

/**
 * Returns a cache that also looks in the operation's memory and in the newest checkpoint. A copy from a checkpoint
 * never reaches the local cache, which commands that change the store also use.
 *
 * @param store has a memo
 */
export function createReaderCache({ store, ring }: Pick<Cluster, 'store' | 'ring'>): ObjectCache {
  const { cache } = store;
  const { copies, unverifiedIndexEntries } = store.memo!;
  const isMetadata = (name: string): boolean =>
    !['chunk', 'table', 'followed', 'unknown'].includes(parseObjectName(name).kind);
  const readFromCheckpoint = async (name: string): Promise<Buffer | undefined> => {
    const { kind, cluster: clusterId, id } = parseObjectName(name);
    if (!COPIED_KINDS.has(kind) || id.includes(`-${CHECKPOINT_ENTRY.name}-`)) return undefined;
    const cluster = { store, ring, id: clusterId };
    if (kind === 'forgotten' && decidesLatestSnapshot(cluster, id)) return undefined;
    const copy = await findCheckpointCopy(cluster, name);
    const bytes = copy && Buffer.from(copy.content, 'base64');
    if (bytes !== undefined && kind === 'forgotten')
      unverifiedIndexEntries.set(name, {
        timeMs: +parseIdTime(id),
        matchesStoredObject: async () =>
          (await ignoreObjectError(readUnverifiedObject(store, name, bytes.length)))?.equals(bytes) === true,
      });
    return bytes;
  };
  return {
    get: async (name, maxBytes) =>
      isMetadata(name)
        ? ((await copies.get(name)) ?? (await cache?.get(name, maxBytes)) ?? readFromCheckpoint(name))
        : cache?.get(name, maxBytes),
    async put(name, parts) {
      if (isMetadata(name)) await copies.put(name, parts);
      await cache?.put(name, parts);
    },
    async evict(name) {
      await copies.evict(name);
      await cache?.evict(name);
    },
  };
}

/** Whether all newer snapshots have a `forgotten` marker too. */
function decidesLatestSnapshot({ store, id }: Cluster, snapshotId: string): boolean {
  const { mirror } = store.memo!;
  const newestUnmarked = mirror
    .getKnownObjects(snapshotRecordName(id, ''))
    .findLast(({ name }) => !mirror.find(markerName(id, 'forgotten', parseObjectName(name).id)));
  return snapshotRecordName(id, snapshotId) > (newestUnmarked?.name ?? '');
}
