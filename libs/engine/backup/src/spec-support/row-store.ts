import {
  type DecodedRows,
  decodeRowsPayload,
  iterateLiveRows,
  type NeededObject,
  readEncryptedChunk,
  readTable,
  type RowChunk,
  type SnapshotMap,
  type TableSection,
} from '@etcd-kloset/kloset';
import { RowLog, RowRuns } from '@etcd-kloset/mvcc';
import { decryptAndDecompressChunk, type WorkerThreads } from '@etcd-kloset/snapshot-io';
import {
  buildEtcdFile,
  encodeRow,
  scanInSlices,
  type ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { createLocalSink } from '../4-store/chunk-sink.ts';
import { storeTables, toTableSection } from '../4-store/store-tables.ts';
import { type StoredRowsResult, storeRows } from '../4-store/store-rows.ts';

/** The result of storing the rows of one snapshot. */
export interface StoredSnapshot {
  readonly stored: StoredRowsResult & {
    /** The sections that are not in a full table, with their stored chunks. */
    readonly written: readonly TableSection[];
    /** The total size of the chunks and full tables. */
    readonly added: number;
  };
  readonly map: Pick<SnapshotMap, 'tables' | 'rowChunks'>;
  readonly warnings: readonly string[];
}

const files = new WeakMap<readonly Write[], Buffer>();

function cachedEtcdFile(writes: readonly Write[]): Buffer {
  const file = files.get(writes) ?? buildEtcdFile(writes);
  files.set(writes, file);
  return file;
}

/** Stores the rows of a database as a backup does, reusing the parent's rows. */
export async function storeWrites(
  test: TestStore,
  scratch: ScratchFolder,
  threads: WorkerThreads,
  writes: readonly Write[],
  parent?: Pick<SnapshotMap, 'tables' | 'rowChunks'>,
): Promise<StoredSnapshot> {
  const file = cachedEtcdFile(writes);
  const { analysis } = scanInSlices(scratch, file);
  if (!analysis.decoded) throw new Error(analysis.reason);
  const spool = scratch.openUnlinkedFile(file);
  const warnings: string[] = [];
  const sink = createLocalSink(test.cluster, threads);
  const result = await storeRows({
    cluster: test.cluster,
    rows: RowRuns.fromShared(RowLog.fromShared(analysis.log), analysis.runs),
    parent: parent?.rowChunks ?? [],
    parentTables: parent?.tables ?? [],
    sink,
    buildChunkJob: ({ rows, locations }) => ({
      kind: 'rows',
      spool,
      locations: locations.slice(0, rows.count),
      lengths: rows.length.slice(0, rows.count),
      crcs: rows.crc.slice(0, rows.count),
      tombstones: rows.tombstone.slice(0, rows.count),
      target: test.target,
      level: 3,
    }),
    warn: (warning) => warnings.push(warning),
  });
  const written = result.sections.map((section) =>
    toTableSection(section, sink.findStoredChunk(section.sequence)!),
  );
  const added = [
    ...[...result.tabled, ...written].map(({ objectSize }) => objectSize),
    ...result.tables.values(),
  ].reduce((sum, size) => sum + size, 0);
  const stored = { ...result, written, added };
  const sizes = new Map((parent?.tables ?? []).map(({ digest, size }) => [digest, size]));
  const tables = await storeTables(
    test.cluster,
    [...stored.kept, ...stored.tabled],
    stored.written,
    new Map([...sizes, ...stored.tables]),
    stored.loadTable,
  );
  return { stored, map: { tables: tables.tables, rowChunks: tables.rowChunks }, warnings };
}

/** Reads the rows of a snapshot back from the store. Each buffer has a row's key and value. */
export async function readStoredRows(
  { cluster, ring }: TestStore,
  { rowChunks }: Pick<SnapshotMap, 'rowChunks'>,
): Promise<Buffer[]> {
  const opened = new Map<string, DecodedRows>();
  const rows: Buffer[] = [];
  for await (const { count, chunk, index } of iterateLiveRows(rowChunks, (digest) =>
    readTable(cluster, digest),
  )) {
    for (let i = 0; i < count; i++) {
      const { digest } = rowChunks[chunk[i]!]!;
      let decoded = opened.get(digest);
      if (decoded === undefined) {
        const bytes = await readEncryptedChunk(cluster, digest);
        const key = [1, ring.dataPrivateKey(1)] as const;
        const plain = decryptAndDecompressChunk({
          kind: 'open',
          bytes,
          digest,
          name: digest,
          store: ring.store,
          cluster: cluster.id,
          privateKeys: [key],
        });
        opened.set(digest, (decoded = decodeRowsPayload(plain.index, plain.values)));
      }
      const out = Buffer.allocUnsafe(decoded.boltRowSize(index[i]!));
      decoded.writeBoltRow(index[i]!, out, 0);
      rows.push(out);
    }
  }
  return rows;
}

export function encodeWrites(writes: readonly Write[]): Buffer[] {
  return writes.map((write) => Buffer.concat(encodeRow(write)));
}

/** Returns the objects that a record of this snapshot would list. */
export function listNeededObjects({
  tables,
  rowChunks,
}: Pick<SnapshotMap, 'tables' | 'rowChunks'>): NeededObject[] {
  const toNeededChunk = ({ digest, objectSize }: RowChunk): NeededObject => ({
    kind: 'chunk',
    digest,
    size: objectSize,
  });
  return [
    ...rowChunks.map(toNeededChunk),
    ...tables.map(({ digest, size }): NeededObject => ({ kind: 'table', digest, size })),
  ];
}
