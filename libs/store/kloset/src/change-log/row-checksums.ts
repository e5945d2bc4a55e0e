import { type Cluster } from '../cluster/cluster-folder.ts';
import { type SnapshotMap } from '../format/snapshot-map.ts';
import { iterateLiveRows } from '../rows/live-rows.ts';
import { createTableLoader } from '../rows/table-loader.ts';
import { type Checkpoints, createCheckpoint } from './checkpoints.ts';

/** Identifies the first row of a revision. After a rollback, the same revision has a different row. */
export interface RowChecksums {
  readonly crc: number;
  /** The keyed row hash, in hexadecimal. It depends on the key epoch. */
  readonly hash: string;
}

/**
 * Looks up the first row of a revision in a snapshot's tables. It needs no owner key.
 *
 * @returns undefined if the snapshot does not hold that row
 * @throws KlosetStoreError
 */
export async function readFirstRowChecksums(
  cluster: Cluster,
  { tables, rowChunks }: Pick<SnapshotMap, 'tables' | 'rowChunks'>,
  revision: number,
): Promise<RowChecksums | undefined> {
  const loadTable = createTableLoader(cluster, tables);
  const candidateChunks = rowChunks
    .filter(({ firstMain }) => firstMain <= revision)
    .sort((a, b) => b.firstMain - a.firstMain);
  // The row is nearly always in the chunk that starts last, so the other tables are rarely read.
  for (const chunks of [candidateChunks.slice(0, 1), candidateChunks.slice(1)]) {
    for await (const {
      count,
      main: mainRevisions,
      sub: subRevisions,
      crc: crcColumn,
      hash: hashColumn,
    } of iterateLiveRows(chunks, loadTable)) {
      for (let rowIndex = 0; rowIndex < count; rowIndex++) {
        if (mainRevisions[rowIndex] !== revision || subRevisions[rowIndex] !== 0) continue;
        return {
          crc: crcColumn[rowIndex]!,
          hash: Buffer.from(hashColumn.subarray(rowIndex * 16, rowIndex * 16 + 16)).toString('hex'),
        };
      }
    }
  }
  return undefined;
}

/**
 * Reads the row checksums of the given revisions from a snapshot's tables. It needs no owner key.
 *
 * @throws KlosetStoreError
 */
export async function readCheckpoints(
  cluster: Cluster,
  { tables, rowChunks }: Pick<SnapshotMap, 'tables' | 'rowChunks'>,
  compactRevision: number,
  revisions: ReadonlySet<number>,
): Promise<Checkpoints> {
  const rowCrcsByRevision = new Map<number, number[]>();
  for await (const { count, main: mainRevisions, sub: subRevisions, crc: crcColumn } of iterateLiveRows(
    rowChunks,
    createTableLoader(cluster, tables),
  ))
    for (let rowIndex = 0; rowIndex < count; rowIndex++) {
      if (!revisions.has(mainRevisions[rowIndex]!)) continue;
      if (subRevisions[rowIndex] === 0) rowCrcsByRevision.set(mainRevisions[rowIndex]!, []);
      rowCrcsByRevision.get(mainRevisions[rowIndex]!)?.push(crcColumn[rowIndex]!);
    }
  return new Map(
    Array.from(rowCrcsByRevision, ([revision, crcs]) => [
      revision,
      createCheckpoint(crcs, revision > compactRevision),
    ]),
  );
}
