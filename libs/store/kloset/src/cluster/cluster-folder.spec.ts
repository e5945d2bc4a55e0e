import { withRequestCounts } from '@etcd-kloset/storage';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import {
  chunkName,
  clusterConfigObjectName,
  damageNoteName,
  rootCopyName,
  snapshotRecordName,
  tableName,
} from '../format/object-names.ts';
import { createTableLoader } from '../rows/table-loader.ts';
import { encodeSummary } from '../format/snapshot-summary.ts';
import { compressWithSizePrefix } from '../objects/metadata-object.ts';
import { encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { appendChecksumTrailer } from '../crypto/digests.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { readDamageNote } from '../damage/damage-notes.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { buildChunksAndTables } from '../spec-support/stored-chunks.ts';
import {
  clusterByName,
  listClusterObjects,
  readEncryptedChunk,
  readRecordWithoutDecrypting,
  readSummary,
  readTable,
  joinPartsAndComputeDigest,
  encryptTable,
  type Cluster,
} from './cluster-folder.ts';

let test: TestStore;
let cluster: Cluster;
beforeAll(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterAll(() => test.remove());

const [sections] = [...buildChunksAndTables([[{ main: 2, sub: 0, content: 5, live: true }]]).tables.values()];
const empty = { tables: [], rowChunks: [], bucketChunks: [] };

async function putTable(): Promise<string> {
  const table = encryptTable(cluster, sections!);
  await test.storage.put(tableName(cluster.id, table.digest), table.parts);
  return table.digest;
}

describe('objects of a cluster', () => {
  it('are listed by kind with their sizes, and unknown objects only add to the total', async () => {
    const other = clusterByName(test.store, test.ring, 'listed');
    const digest = (digit: string): string => digit.repeat(64);
    const ids = ['20261124t193145123z-9f86d081', '20251124t193145123z-9f86d081'] as const;
    const put = (name: string, size: number) => test.storage.put(name, Buffer.alloc(size));
    await put(chunkName(other.id, digest('a')), 5);
    await put(chunkName(other.id, digest('b')), 6);
    await put(tableName(other.id, digest('a')), 7);
    for (const id of ids) await put(snapshotRecordName(other.id, id), 1);
    for (const id of ids) await put(damageNoteName(other.id, id), 2);
    for (const number of [10, 2]) await put(clusterConfigObjectName(other.id, number), 3);
    await put(rootCopyName(other.id, ids[0]), 4);
    await put(`clusters/${other.id}/later/x`, 100);
    await putTable();
    expect(await listClusterObjects(other)).toEqual({
      classes: new Map(),
      fences: [],
      lossWitnesses: new Map(),
      forgottenAt: new Map(),
      chunks: new Map([
        [digest('a'), 5],
        [digest('b'), 6],
      ]),
      tables: new Map([[digest('a'), 7]]),
      snapshots: ids.toReversed(),
      arrivals: new Map(ids.map((id) => [id, expect.any(Date) as unknown])),
      markers: {
        forgotten: [],
        pinned: [],
        accepted: [],
        incomplete: [],
        replaced: [],
        report: [],
        epoch: [],
      },
      deletionLists: new Map(),
      notes: ids.toReversed(),
      createdAt: expect.any(Date) as Date,
      configs: ['00000002', '00000010'],
      roots: new Map([[ids[0], expect.any(Date) as unknown]]),
      bytes: 5 + 6 + 7 + 2 + 4 + 6 + 4 + 100,
    });
    expect(await listClusterObjects(clusterByName(test.store, test.ring, 'nothing'))).toMatchObject({
      bytes: 0,
      snapshots: [],
    });
  });

  it('are verified against the digest in their name on every read', async () => {
    const digest = await putTable();
    expect(await readTable(cluster, digest)).toEqual(
      sections!.map((each) => ({ ...each, columns: expect.anything() as unknown })),
    );
    const repair = await damageObject(test.folder, tableName(cluster.id, digest), (bytes) =>
      flipBit(bytes, 40),
    );
    expect(await captureErrorCode(() => readTable(cluster, digest))).toBe('object.rotten');
    await expect(readTable(cluster, digest)).rejects.toMatchObject({
      context: { object: tableName(cluster.id, digest) },
    });
    await repair();
    await readTable(cluster, digest);

    const chunk = joinPartsAndComputeDigest([Buffer.from('any'), Buffer.from('thing')]);
    expect(chunk.size).toBe(8);
    await test.storage.put(chunkName(cluster.id, chunk.digest), chunk.parts);
    expect((await readEncryptedChunk(cluster, chunk.digest)).toString()).toBe('anything');
    await damageObject(test.folder, chunkName(cluster.id, chunk.digest), (bytes) => bytes.subarray(1));
    expect(await captureErrorCode(() => readEncryptedChunk(cluster, chunk.digest))).toBe('object.rotten');
  });

  it('are reported by name when they are missing', async () => {
    const digest = 'f'.repeat(64);
    for (const [read, name] of [
      [() => readTable(cluster, digest), tableName(cluster.id, digest)],
      [() => readEncryptedChunk(cluster, digest), chunkName(cluster.id, digest)],
      [() => readRecordWithoutDecrypting(cluster, 'x'), snapshotRecordName(cluster.id, 'x')],
    ] as const) {
      await expect(read()).rejects.toMatchObject({ code: 'object.missing', context: { object: name } });
    }
  });

  it('are reported as corrupt, without being read, when they exceed their size limit', async () => {
    const big = clusterByName(test.store, test.ring, 'big');
    const chunk = joinPartsAndComputeDigest([Buffer.from('more than expected')]);
    const table = encryptTable(big, sections!);
    const [note, megabyte] = ['20261124t193145123z-9f86d081', Buffer.alloc(1024 * 1024 + 1)];
    await test.storage.put(chunkName(big.id, chunk.digest), chunk.parts);
    await test.storage.put(tableName(big.id, table.digest), table.parts);
    await test.storage.put(damageNoteName(big.id, note), megabyte);
    const load = createTableLoader(big, [{ size: table.size - 1 }]);
    for (const [read, name] of [
      [() => readEncryptedChunk(big, chunk.digest, 17), chunkName(big.id, chunk.digest)],
      [() => load(table.digest), tableName(big.id, table.digest)],
      [() => readDamageNote(big, note), damageNoteName(big.id, note)],
    ] as const) {
      await expect(read()).rejects.toMatchObject({
        code: 'object.rotten',
        message: expect.stringContaining(`${name} is damaged: it has more than`) as string,
        context: { object: name },
      });
    }
    await readEncryptedChunk(big, chunk.digest, 18);
  });

  it('are rejected if a record is renamed or contains another snapshot id', async () => {
    const summary = sampleSummary();
    const parts = encryptRecord(test.ring, cluster.id, summary, empty, []);
    await test.storage.put(snapshotRecordName(cluster.id, summary.id), parts);
    expect((await readSummary(cluster, summary.id)).id).toBe(summary.id);
    const renamed = summary.id.replace(/.$/, '0');
    await test.storage.put(snapshotRecordName(cluster.id, renamed), parts);
    expect(await captureErrorCode(() => readSummary(cluster, renamed))).toBe('seal.does-not-open');

    // The summary is encrypted for the new name with the right key, but still contains the old id.
    const misnamed = summary.id.replace(/.$/, '2');
    const key = test.ring.metadataKey(cluster.id, 1);
    const context = {
      format: 1,
      store: test.store.id,
      cluster: cluster.id,
      kind: 'snapshot-summary',
      id: misnamed,
      epoch: 1,
    };
    const [head, , ...rest] = parts.slice(0, -1) as [Uint8Array, Uint8Array, ...Uint8Array[]];
    const ciphertext = encryptMetadata({ key, context }, compressWithSizePrefix([encodeSummary(summary)]));
    const newHead = Buffer.from(head);
    newHead.writeUInt32LE(ciphertext.length, 9);
    await test.storage.put(
      snapshotRecordName(cluster.id, misnamed),
      appendChecksumTrailer([newHead, ciphertext, ...rest]),
    );
    expect(await captureErrorCode(() => readSummary(cluster, misnamed))).toBe('object.malformed');
  });
});

describe('the table reader of a snapshot', () => {
  it('reads each table only once if the tables are small', async () => {
    const digest = await putTable();
    const storage = withRequestCounts(test.storage);
    const counted = { ...cluster, store: { ...test.store, storage } };
    const load = createTableLoader(counted, [{ size: 1000 }]);
    const tables = await Promise.all([load(digest), load(digest)]);
    expect(await load(digest)).toBe(tables[0]);
    expect(storage.counts.get).toBe(1);
  });

  it('reads a table again on each use if the tables are too large to keep in memory', async () => {
    const digest = await putTable();
    const storage = withRequestCounts(test.storage);
    const load = createTableLoader({ ...cluster, store: { ...test.store, storage } }, [
      { size: 2 ** 30 },
      { size: 1 },
    ]);
    await load(digest);
    await load(digest);
    expect(storage.counts.get).toBe(2);
  });
});
