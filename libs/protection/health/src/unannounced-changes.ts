/* Looks for changes that the journal does not announce, at a cost that does not depend on the size of the database. */
import {
  chunkName,
  type Cluster,
  ignoreObjectError,
  isSameVersion,
  listWithinMemoryLimit,
  readRecordWithoutDecrypting,
  snapshotRecordName,
  tableName,
} from '@etcd-kloset/kloset';
import { type ObjectInfo } from '@etcd-kloset/storage';
import { type KeptSnapshots } from './kept-snapshots.ts';

/** Returns one chunk and one table of a snapshot, which show at once that a whole folder is lost. @throws StorageError */
export async function chooseSentinels(cluster: Cluster, snapshot: string | undefined): Promise<ObjectInfo[]> {
  const record =
    snapshot === undefined
      ? undefined
      : await ignoreObjectError(readRecordWithoutDecrypting(cluster, snapshot));
  const sentinels: ObjectInfo[] = [];
  for (const [kind, toName] of [
    ['chunk', chunkName],
    ['table', tableName],
  ] as const) {
    const needed = record?.neededObjects.find((each) => each.kind === kind);
    const object = needed && (await cluster.store.storage.stat(toName(cluster.id, needed.digest)));
    if (object !== undefined) sentinels.push(object);
  }
  return sentinels;
}

/** @throws StorageError */
export async function hasLostSentinel(
  { store }: Cluster,
  sentinels: readonly ObjectInfo[],
): Promise<boolean> {
  const current = await Promise.all(sentinels.map(({ name }) => store.storage.stat(name)));
  return sentinels.some((sentinel, index) => !isSameVersion(sentinel, current[index]));
}

/** Names the records of kept snapshots that have vanished, or were stored again, since a reading. @throws StorageError */
export async function listLostRecords({ store, id }: Cluster, kept: KeptSnapshots): Promise<string[]> {
  const lostNames = new Set(kept.ids.map((snapshot) => snapshotRecordName(id, snapshot)));
  for await (const { name, modified } of listWithinMemoryLimit(store.storage, snapshotRecordName(id, '')))
    if (+modified <= kept.lastArrivalMs) lostNames.delete(name);
  return [...lostNames];
}
