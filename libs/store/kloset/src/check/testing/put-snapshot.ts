import { hash } from 'node:crypto';
import { combineCrc32c, crc32c, StatusHash } from '@etcd-kloset/mvcc';
import { encodeBlocksPayload, encodeBucketsPayload } from '../../format/bucket-and-block-payloads.ts';
import { chunkName, newTimestampedId, snapshotRecordName, tableName } from '../../format/object-names.ts';
import { encodeRowsPayload, type PayloadSections } from '../../format/rows-payload.ts';
import { type NeededObject, type RowChunk, type SnapshotMap } from '../../format/snapshot-map.ts';
import { type SnapshotSummary } from '../../format/snapshot-summary.ts';
import { encodeColumns, type TableSection } from '../../format/row-index-table.ts';
import { type ChunkKind, encryptChunk } from '../../objects/chunk-object.ts';
import { encryptRecord } from '../../objects/snapshot-record.ts';
import {
  type Cluster,
  clusterByName,
  joinPartsAndComputeDigest,
  encryptTable,
} from '../../cluster/cluster-folder.ts';
import { ensureClusterConfigObject } from '../../cluster/cluster-config.ts';
import { buildRowColumns, encodeRow, type PlainRow, encodeRawRows } from './plain-rows.ts';
import { type TestStore } from './test-store.ts';

export interface SnapshotParts {
  readonly cluster: Cluster;
  readonly summary: SnapshotSummary;
  readonly map: SnapshotMap;
  readonly needs: readonly NeededObject[];
  readonly sections: readonly TableSection[];
}

export interface PutSnapshotOptions {
  readonly cluster: string;
  /** The rows of each chunk. Together they must be in revision order. */
  readonly chunks: readonly (readonly PlainRow[])[];
  readonly time: Date;
  /** Another snapshot whose row chunks and tables this one includes in full. */
  readonly kept?: SnapshotParts | undefined;
  readonly attachment?: string | undefined;
  /** Changes the parts before they are encrypted, to forge a record. */
  readonly change?: ((parts: SnapshotParts) => SnapshotParts) | undefined;
  /** Changes a section before the table is encrypted. */
  readonly changeSection?: ((section: TableSection) => TableSection) | undefined;
}

const META = {
  name: Buffer.from('meta'),
  sequence: 3n,
  rows: [{ key: Buffer.from('term'), value: Buffer.from('8') }],
};

/** Writes a complete snapshot, as a backup would. */
export async function putSnapshot(
  testStore: Pick<TestStore, 'store' | 'ring'>,
  options: PutSnapshotOptions,
): Promise<SnapshotParts> {
  const { store, ring } = testStore;
  const cluster = clusterByName(store, ring, options.cluster);
  await ensureClusterConfigObject(cluster, options.cluster, [], options.time);

  const sections: TableSection[] = [];
  for (const rows of options.chunks) sections.push(await putRows(cluster, rows));
  const changedSections = sections.map((section) => options.changeSection?.(section) ?? section);
  const table = encryptTable(cluster, changedSections);
  await store.storage.put(tableName(cluster.id, table.digest), table.parts);
  const metaBucketChunk = await putChunk(cluster, 'buckets', encodeBucketsPayload([META]));
  const storedAttachments =
    options.attachment === undefined ? [] : [await putAttachment(cluster, options.attachment)];

  const rowChunks = [
    ...(options.kept?.map.rowChunks ?? []),
    ...sections.map(({ columns: _, ...section }, sectionIndex): RowChunk => ({
      ...section,
      table: table.digest,
      section: sectionIndex,
      live: undefined,
    })),
  ];
  const tables = [...(options.kept?.map.tables ?? []), { digest: table.digest, size: table.size }];
  const map: SnapshotMap = { rowChunks, tables, bucketChunks: [metaBucketChunk] };
  const neededObjects: NeededObject[] = [
    ...rowChunks.map(({ digest, objectSize }) => ({ kind: 'chunk' as const, digest, size: objectSize })),
    ...[metaBucketChunk, ...storedAttachments.map(({ object }) => object)].map((each) => ({
      kind: 'chunk' as const,
      ...each,
    })),
    ...tables.map((each) => ({ kind: 'table' as const, ...each })),
  ];
  const rows = [
    ...(options.kept === undefined ? [] : rowsBySnapshot.get(options.kept)!),
    ...options.chunks.flat(),
  ];
  const summary = buildSummary(options, rows, storedAttachments);
  const parts = { cluster, summary, map, needs: neededObjects, sections };
  const finalParts = options.change?.(parts) ?? parts;
  rowsBySnapshot.set(finalParts, rows);
  await store.storage.put(
    snapshotRecordName(cluster.id, finalParts.summary.id),
    encryptRecord(ring, cluster.id, finalParts.summary, finalParts.map, finalParts.needs),
  );
  return finalParts;
}

/** The rows of each snapshot written so far, for later snapshots that include them. */
const rowsBySnapshot = new WeakMap<SnapshotParts, readonly PlainRow[]>();

async function putRows(cluster: Cluster, rows: readonly PlainRow[]): Promise<TableSection> {
  const { ring, id } = cluster;
  const { digest, size } = await putChunk(cluster, 'rows', encodeRowsPayload(encodeRawRows(rows)));
  return {
    digest,
    objectSize: size,
    rows: rows.length,
    plainBytes: rows.reduce((sum, row) => sum + encodeRow(row).length, 0),
    firstMain: rows[0]!.main,
    firstSub: 0,
    columns: encodeColumns(buildRowColumns(rows, ring.rowHashKey(id, ring.epoch)), 0, rows.length),
  };
}

export async function putChunk(
  { store, ring, id }: Cluster,
  kind: ChunkKind,
  payload: PayloadSections,
): Promise<{ digest: string; size: number }> {
  const encryptionContext = { store: ring.store, cluster: id, epoch: ring.epoch };
  const object = joinPartsAndComputeDigest(
    encryptChunk(ring.dataPublicKey(ring.epoch), encryptionContext, kind, payload),
  );
  await store.storage.put(chunkName(id, object.digest), object.parts);
  return { digest: object.digest, size: object.size };
}

async function putAttachment(cluster: Cluster, text: string) {
  const bytes = Buffer.from(text);
  const object = await putChunk(cluster, 'blocks', encodeBlocksPayload([{ number: 0, bytes }]));
  return { object, name: 'config.yaml', size: bytes.length, sha256: hash('sha256', bytes, 'hex') };
}

function buildSummary(
  { cluster, time, chunks }: PutSnapshotOptions,
  rows: readonly PlainRow[],
  storedAttachments: Awaited<ReturnType<typeof putAttachment>>[],
): SnapshotSummary {
  const encodedRows = rows.map(encodeRow);
  const totalRowBytes = encodedRows.reduce((sum, { length }) => sum + length, 0);
  const statusHasher = new StatusHash().addBucket(Buffer.from('key'));
  for (const row of encodedRows) statusHasher.addRowByCrc(crc32c(row), row.length);
  statusHasher.addBucket(META.name);
  for (const { key, value } of META.rows) statusHasher.addRow(key, value);
  return {
    format: 1,
    id: newTimestampedId(time),
    cluster,
    time: time.toISOString(),
    source: 'file',
    etcd: { members: [], alarms: [] },
    encoding: 'rows',
    revision: rows.at(-1)?.main ?? 0,
    compactRevision: 0,
    pageSize: 4096,
    rows: { total: rows.length, new: chunks.flat().length },
    buckets: [
      { name: 'key', rows: rows.length, bytes: totalRowBytes, sequence: '0' },
      { name: 'meta', rows: 1, bytes: 5, sequence: '3' },
    ],
    statusHash: statusHasher.value(),
    stream: { bytes: 0, sha256: '' },
    bytes: { stream: 0, added: 0 },
    chunks: { new: chunks.length + 1, total: chunks.length + 1 },
    hashKV: [
      {
        member: 'm1',
        memberId: '1',
        revision: rows.at(-1)?.main ?? 0,
        compactRevision: 0,
        hash: computeHashKv(encodedRows),
        equal: true,
        source: true,
      },
    ],
    proof: 'proven',
    labels: {},
    attachments: storedAttachments.map(({ object, ...file }) => ({
      ...file,
      mode: 0o600,
      chunks: [object.digest],
    })),
    warnings: [],
    durationMs: 1,
    tool: { name: 'etcd-kloset', version: '0.1.0' },
  };
}

/** Computes HashKV without a compaction, so all rows count. */
function computeHashKv(rows: readonly Buffer[]): number {
  const seed = crc32c(Buffer.from('key'));
  return rows.reduce((crc, row) => combineCrc32c(crc, crc32c(row), row.length), seed);
}
