/*
 * Small encrypted documents that monitoring must not lose, such as acknowledgements. Each change is stored as the next numbered object,
 * so a writer key and credentials that cannot delete are enough. No restore, check or copy needs these records.
 */
import { type Cluster, withoutCacheOrOlderVersions } from './cluster-folder.ts';
import { isObjectError } from '../errors.ts';
import { monitoringPrefix } from '../format/object-names.ts';
import { parseJson } from '../format/parse-json.ts';
import { decryptObject, encryptObject, type MetadataKind } from '../objects/metadata-object.ts';
import { isStorageError } from '@etcd-kloset/storage';
import { listWithinMemoryLimit, readObject, SMALL_BYTES } from '../store/read-object.ts';

export type MonitoringTopic = 'acknowledged' | 'notified';

const RECORD_BYTES = { usual: SMALL_BYTES, most: 16 * 1024 * 1024 };
const DIGITS = 8;
/** Keeping more than one lets a reader finish while a writer replaces the record. */
const KEPT_RECORDS = 3;

/**
 * Reads the newest intact record of a topic.
 *
 * @returns undefined if there is none
 * @throws StorageError
 */
export async function readMonitoringRecord(cluster: Cluster, topic: MonitoringTopic): Promise<unknown> {
  const { store, ring, id: folder } = withoutCacheOrOlderVersions(cluster);
  for (const id of (await listRecordIds(cluster, topic)).slice(-KEPT_RECORDS).reverse()) {
    const name = monitoringPrefix(folder) + id;
    try {
      return parseJson(
        await readObject(store, name, RECORD_BYTES, (bytes) =>
          decryptObject(ring, folder, recordKind(id), bytes, name),
        ),
      );
    } catch (error) {
      if (!isObjectError(error)) throw error;
    }
  }
  return undefined;
}

/** Stores the new record of a topic, and deletes old ones if the credentials allow it. @throws StorageError */
export async function writeMonitoringRecord(
  cluster: Cluster,
  topic: MonitoringTopic,
  content: object,
): Promise<void> {
  const { store, ring, id: folder } = cluster;
  const ids = await listRecordIds(cluster, topic);
  const plain = Buffer.from(JSON.stringify(content));
  for (let number = Number(ids.at(-1)?.slice(-DIGITS) ?? 0) + 1; ; number++) {
    const id = `${topic}-${String(number).padStart(DIGITS, '0')}`;
    const parts = encryptObject(ring, folder, recordKind(id), [plain]);
    if ((await store.storage.put(monitoringPrefix(folder) + id, parts)) === 'created') break;
  }
  try {
    for (const id of ids.slice(0, 1 - KEPT_RECORDS))
      await store.storage.delete(monitoringPrefix(folder) + id);
  } catch (error) {
    // Writers may lack the permission to delete, and objects may be locked.
    if (!isStorageError(error)) throw error;
  }
}

async function listRecordIds({ store, id: folder }: Cluster, topic: MonitoringTopic): Promise<string[]> {
  const prefix = monitoringPrefix(folder);
  const pattern = new RegExp(`^${topic}-[0-9]{${DIGITS}}$`);
  const ids: string[] = [];
  for await (const { name } of listWithinMemoryLimit(store.storage, prefix, {}))
    if (pattern.test(name.slice(prefix.length))) ids.push(name.slice(prefix.length));
  return ids.sort();
}

function recordKind(id: string): MetadataKind {
  return { magic: 'KLN', kind: 'monitoring', id };
}
