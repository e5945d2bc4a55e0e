/*
 * Small encrypted documents that monitoring must not lose, such as acknowledgements. Each change is stored as the next numbered object,
 * so a writer key and credentials that cannot delete are enough. No restore, check or copy needs these records.
 */
import { type Cluster } from './cluster-folder.ts';
import { isObjectError } from '../errors.ts';
import { monitoringPrefix } from '../format/object-names.ts';
import { parseJson } from '../format/parse-json.ts';
import { withOldestValidEpoch } from '../keys/overlap.ts';
import {
  decryptMetadataObject,
  encryptMetadataObject,
  type MetadataKind,
} from '../objects/metadata-object.ts';
import { isStorageError } from '@etcd-kloset/storage';
import { listWithinMemoryLimit, readObject, SMALL_BYTES } from '../store/read-object.ts';

export type MonitoringTopic = 'acknowledged' | 'configured' | 'follower' | 'notified' | 'notifier';

const RECORD_BYTES = { usual: SMALL_BYTES, most: 16 * 1024 * 1024 };
const DIGITS = 8;
/**
 * The number of records that are kept per topic. Keeping more than one lets a reader finish while a writer replaces the
 * record.
 */
const KEPT_RECORDS = 3;

/**
 * Reads the newest intact record of a topic.
 *
 * @returns undefined if there is none
 * @throws StorageError
 */
export async function readMonitoringRecord(cluster: Cluster, topic: MonitoringTopic): Promise<unknown> {
  return readNewestIntactRecord(cluster, await listRecordIds(cluster, topic));
}

/**
 * Whether an earlier listing certainly still has the newest record of a topic. This is much cheaper than a new listing.
 *
  * @param listedIds sorted

 * @throws StorageError
 */
async function isNewestMonitoringRecord(
  { store: { storage }, id: clusterId }: Cluster,
  topic: MonitoringTopic,
  listedIds: readonly string[],
): Promise<boolean> {
  const nextNumber = computeNextNumber(listedIds);
  const exists = async (number: number): Promise<boolean> =>
    (await storage.stat(monitoringPrefix(clusterId) + formatRecordId(topic, number))) !== undefined;
  try {
    if (await exists(nextNumber)) return false;
    // Without a lock, the next record may have been deleted already. Its predecessor is then gone too.
    return storage.lock?.requestedTerms !== undefined || (await exists(nextNumber - 1));
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return false;
  }
}

/** Returns a function that reads a topic like {@link readMonitoringRecord}, but lists it only after a change. */
export function createMonitoringRecordPoller(topic: MonitoringTopic): (cluster: Cluster) => Promise<unknown> {
  let known:
    { readonly ids: readonly string[]; readonly epoch: number; readonly content: unknown } | undefined;
  return async (cluster) => {
    // A renewed key may read a record that the earlier key could not.
    const { epoch } = cluster.ring;
    if (known?.epoch !== epoch || !(await isNewestMonitoringRecord(cluster, topic, known.ids))) {
      const ids = await listRecordIds(cluster, topic);
      known = { ids, epoch, content: await readNewestIntactRecord(cluster, ids) };
    }
    return known.content;
  };
}

/** Replaces the record of a topic without reading it, so the last writer wins. @throws StorageError */
export async function writeMonitoringRecord(
  cluster: Cluster,
  topic: MonitoringTopic,
  content: object,
): Promise<void> {
  const recordIds = await listRecordIds(cluster, topic);
  let recordNumber = computeNextNumber(recordIds);
  while (!(await createRecordIfAbsent(cluster, topic, recordNumber, content))) recordNumber++;
  await deleteOldRecords(cluster, recordIds);
}

/**
 * Replaces the record of a topic atomically: if another writer comes first, `update` is called again with that writer's record.
 *
 * @param update returns undefined to keep the record
 * @returns the record that applies afterwards
 * @throws StorageError
 */
export async function updateMonitoringRecord(
  cluster: Cluster,
  topic: MonitoringTopic,
  update: (current: unknown) => object | undefined,
): Promise<unknown> {
  const recordIds = await listRecordIds(cluster, topic);
  for (;;) {
    const currentRecord = await readNewestIntactRecord(cluster, recordIds);
    const updatedContent = update(currentRecord);
    if (updatedContent === undefined) return currentRecord;
    const recordNumber = computeNextNumber(recordIds);
    if (await createRecordIfAbsent(cluster, topic, recordNumber, updatedContent)) {
      await deleteOldRecords(cluster, recordIds);
      return updatedContent;
    }
    recordIds.push(formatRecordId(topic, recordNumber));
  }
}

async function readNewestIntactRecord(cluster: Cluster, recordIds: readonly string[]): Promise<unknown> {
  const { ring, id: clusterId } = cluster;
  const store = { storage: cluster.store.storage, cache: cluster.store.memo?.copies };
  for (const id of recordIds.slice(-KEPT_RECORDS).reverse()) {
    const name = monitoringPrefix(clusterId) + id;
    try {
      return parseJson(
        await readObject(store, name, RECORD_BYTES, (bytes) =>
          decryptMetadataObject(ring, clusterId, buildRecordMetadataKind(id), bytes, name),
        ),
      );
    } catch (error) {
      if (!isObjectError(error)) throw error;
    }
  }
  return undefined;
}

/** @returns false if a record with that number exists */
async function createRecordIfAbsent(
  { store, ring, id: clusterId }: Cluster,
  topic: MonitoringTopic,
  recordNumber: number,
  content: object,
): Promise<boolean> {
  const id = formatRecordId(topic, recordNumber);
  const encryptedParts = encryptMetadataObject(
    withOldestValidEpoch(ring, new Date()),
    clusterId,
    buildRecordMetadataKind(id),
    [Buffer.from(JSON.stringify(content))],
  );
  return (await store.storage.put(monitoringPrefix(clusterId) + id, encryptedParts)) === 'created';
}

/** @param recordIds the ids of the records that precede the new one */
async function deleteOldRecords(
  { store, id: clusterId }: Cluster,
  recordIds: readonly string[],
): Promise<void> {
  try {
    for (const id of recordIds.slice(0, 1 - KEPT_RECORDS))
      await store.storage.delete(monitoringPrefix(clusterId) + id);
  } catch (error) {
    // Ignore storage errors, because writers may lack permission to delete and objects may be locked.
    if (!isStorageError(error)) throw error;
  }
}

function computeNextNumber(recordIds: readonly string[]): number {
  return Number(recordIds.at(-1)?.slice(-DIGITS) ?? 0) + 1;
}

function formatRecordId(topic: MonitoringTopic, recordNumber: number): string {
  return `${topic}-${String(recordNumber).padStart(DIGITS, '0')}`;
}

async function listRecordIds({ store, id: clusterId }: Cluster, topic: MonitoringTopic): Promise<string[]> {
  const prefix = monitoringPrefix(clusterId);
  const pattern = new RegExp(`^${topic}-[0-9]{${DIGITS}}$`);
  const recordIds: string[] = [];
  for await (const { name } of listWithinMemoryLimit(store.storage, prefix, {}))
    if (pattern.test(name.slice(prefix.length))) recordIds.push(name.slice(prefix.length));
  return recordIds.sort();
}

function buildRecordMetadataKind(id: string): MetadataKind {
  return { magic: 'KLN', kind: 'monitoring', id };
}
