import { type Claim } from '../check/check-records-against-tables.ts';
import { KlosetStoreError } from '../errors.ts';
import { computeRowColumns, computeBlockColumns, buildTableSection } from '../rows/build-table-section.ts';
import { decodeBlocksPayload } from '../format/bucket-and-block-payloads.ts';
import { chunkName, tableName } from '../format/object-names.ts';
import { type TableSection } from '../format/row-index-table.ts';
import { encodeRowsPayload } from '../format/rows-payload.ts';
import { decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { openChunk, type OpenChunk, encryptChunk } from '../objects/chunk-object.ts';
import { decodeHeader } from '../objects/header.ts';
import { type HashRowInto, createRowHasher } from '../crypto/digests.ts';
import {
  type Cluster,
  readEncryptedChunk,
  joinPartsAndComputeDigest,
  encryptTable,
} from '../cluster/cluster-folder.ts';
import { putObject } from '../store/read-object.ts';
import { putReplacementMarker } from '../damage/replaced-object-markers.ts';
import { type ChunkRebuild } from './repair-types.ts';

/** Rebuilds a lost table from its chunks, and records the new table as its replacement. */
export async function rebuildTable(
  cluster: Cluster,
  lostDigest: string,
  { sections: chunkEntries, isOpaque }: { readonly sections: readonly Claim[]; readonly isOpaque: boolean },
  now: Date,
): Promise<void> {
  const sectionCount = Math.max(0, ...chunkEntries.map(({ section: sectionIndex }) => sectionIndex + 1));
  // Records refer to sections by index, so an unneeded section is left as an empty placeholder.
  const rebuiltSections = Array.from({ length: sectionCount }, (): TableSection => NO_SECTION);
  for (const chunkEntry of chunkEntries)
    rebuiltSections[chunkEntry.section] = await rebuildTableSection(cluster, chunkEntry, isOpaque);
  const tableDigestAndSize = await putTable(cluster, rebuiltSections);
  await putReplacementMarker(cluster, lostDigest, { kind: 'table', table: tableDigestAndSize }, now);
}

/**
 * Rebuilds a lost chunk from those of its rows that other chunks have, and records the new chunk as its
 * replacement.
 */
export async function rebuildChunk(
  cluster: Cluster,
  lostDigest: string,
  { rows: rowSources, held: foundRowBitmap, found: foundRowCount }: ChunkRebuild,
  now: Date,
): Promise<void> {
  const { ring, id } = cluster;
  const encodedRowsByIndex = new Map<number, Buffer>();
  const isTombstoneByRowIndex = new Map<number, boolean>();
  const locatedRows = rowSources.flatMap((place, row) => (place === undefined ? [] : [{ place, row }]));
  for (const [digest, rowsInSourceChunk] of Map.groupBy(locatedRows, ({ place }) => place.chunk)) {
    const { chunk } = await readAndOpenChunk(cluster, digest);
    const decodedRows = decodeRowsPayload(chunk.decryptIndex(), chunk.decryptValues());
    for (const { place: location, row } of rowsInSourceChunk) {
      const bytes = Buffer.alloc(decodedRows.boltRowSize(location.row));
      decodedRows.writeBoltRow(location.row, bytes, 0);
      encodedRowsByIndex.set(row, bytes);
      isTombstoneByRowIndex.set(row, decodedRows.isTombstone(location.row));
    }
  }
  const rowIndexes = locatedRows.map(({ row }) => row);
  const rowBuffers = rowIndexes.map((row) => encodedRowsByIndex.get(row)!);
  const payload = encodeRowsPayload({
    bytes: Buffer.concat(rowBuffers),
    lengths: Uint32Array.from(rowBuffers, ({ length }) => length),
    tombstones: Uint8Array.from(rowIndexes, (row) => (isTombstoneByRowIndex.get(row)! ? 1 : 0)),
  });
  const chunkContext = { store: ring.store, cluster: id, epoch: ring.epoch };
  const encryptedChunk = joinPartsAndComputeDigest(
    encryptChunk(ring.dataPublicKey(ring.epoch), chunkContext, 'rows', payload),
  );
  await putObject(cluster.store, chunkName(id, encryptedChunk.digest), encryptedChunk.parts);

  const columns = computeRowColumns(
    decodeRowsPayload(payload.index, payload.values),
    createRowHasher(ring.rowHashKey(id, ring.epoch)),
  );
  const section = buildTableSection(encryptedChunk, columns);
  const tableDigestAndSize = await putTable(cluster, [section]);
  const { rows: rowCount, plainBytes, firstMain, firstSub } = section;
  await putReplacementMarker(
    cluster,
    lostDigest,
    {
      kind: 'chunk',
      chunk: { digest: encryptedChunk.digest, size: encryptedChunk.size },
      table: tableDigestAndSize,
      rows: rowCount,
      plainBytes,
      firstMain,
      firstSub,
      ...(foundRowCount < rowSources.length && { held: Buffer.from(foundRowBitmap).toString('base64') }),
    },
    now,
  );
}

const NO_SECTION: TableSection = {
  digest: '0'.repeat(64),
  objectSize: 0,
  rows: 0,
  plainBytes: 0,
  firstMain: 0,
  firstSub: 0,
  columns: new Uint8Array(0),
};

async function putTable(
  cluster: Cluster,
  sections: readonly TableSection[],
): Promise<{ digest: string; size: number }> {
  const { digest, size, parts } = encryptTable(cluster, sections);
  await putObject(cluster.store, tableName(cluster.id, digest), parts);
  return { digest, size };
}

async function rebuildTableSection(
  cluster: Cluster,
  chunkEntry: Claim,
  isOpaque: boolean,
): Promise<TableSection> {
  const { chunk, hashRow } = await readAndOpenChunk(cluster, chunkEntry.digest, chunkEntry.objectSize);
  const columns = isOpaque
    ? computeBlockColumns(decodeBlocksPayload(chunk.decryptIndex(), chunk.decryptValues()), hashRow)
    : computeRowColumns(decodeRowsPayload(chunk.decryptIndex(), chunk.decryptValues()), hashRow);
  const rebuiltSection = buildTableSection(
    { digest: chunkEntry.digest, size: chunkEntry.objectSize },
    columns,
  );
  const matchesSnapshotMap =
    rebuiltSection.rows === chunkEntry.rows &&
    rebuiltSection.plainBytes === chunkEntry.plainBytes &&
    rebuiltSection.firstMain === chunkEntry.firstMain &&
    rebuiltSection.firstSub === chunkEntry.firstSub;
  if (matchesSnapshotMap) return rebuiltSection;
  throw new KlosetStoreError(
    'object.malformed',
    `the chunk ${chunkEntry.digest} does not hold the rows that snapshots expect there`,
    { advice: 'Find out who wrote it.', context: { chunk: chunkEntry.digest } },
  );
}

async function readAndOpenChunk(
  cluster: Cluster,
  digest: string,
  maxBytes?: number,
): Promise<{ readonly chunk: OpenChunk; readonly hashRow: HashRowInto }> {
  const { ring, id } = cluster;
  const name = chunkName(id, digest);
  const bytes = await readEncryptedChunk(cluster, digest, maxBytes);
  const chunk = openChunk(
    bytes,
    (epoch) => ring.dataPrivateKey(epoch),
    { store: ring.store, cluster: id },
    name,
  );
  return { chunk, hashRow: createRowHasher(ring.rowHashKey(id, decodeHeader('KLC', bytes, name))) };
}
