import { decodeColumns, type RowColumns, type TableSection } from '../format/row-index-table.ts';
import { ROW_HASH_BYTES } from '../crypto/digests.ts';
import { type ChunkRebuild } from './repair-types.ts';
import { chunkName } from '../format/object-names.ts';
import { decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { countLiveRows, type SnapshotMap } from '../format/snapshot-map.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { openChunk } from '../objects/chunk-object.ts';
import { type Cluster, MAX_CHUNK_OBJECT_BYTES } from '../cluster/cluster-folder.ts';
import { isObjectError } from '../errors.ts';
import { readUnverifiedObject } from '../store/read-object.ts';
import { type Loss, measureLoss } from '../damage/snapshot-losses.ts';

/** Finds the rows of lost chunks in other chunks. */
interface RowFinder {
  /** @param section the table section of an intact chunk */
  matchLostRows(section: TableSection): void;
  readonly rebuilds: ReadonlyMap<string, ChunkRebuild>;
}

/**
 * Creates a finder that recognizes lost rows in other chunks by revision and keyed hash. This works because rows are
 * immutable and a later backup stores lost rows again.
 *
 * @param lostSections the table sections of the lost chunks
 */
export function createLostRowFinder(lostSections: readonly TableSection[]): RowFinder {
  const lostRowsByIdentity = new Map<
    string,
    { rebuild: ChunkRebuild & { rows: RowPlaces; found: number }; row: number }[]
  >();
  const rebuildsByLostDigest = new Map<string, ChunkRebuild>();
  let [firstRevision, lastRevision] = [Infinity, 0];
  for (const section of lostSections) {
    const columns = decodeColumns(section);
    const rebuild = {
      rows: Array.from({ length: columns.count }, () => undefined) as RowPlaces,
      held: new Uint8Array(Math.ceil(columns.count / 8)),
      found: 0,
    };
    rebuildsByLostDigest.set(section.digest, rebuild);
    for (let rowIndex = 0; rowIndex < columns.count; rowIndex++) {
      const rowIdentity = buildRowIdentity(columns, rowIndex);
      lostRowsByIdentity.set(rowIdentity, [
        ...(lostRowsByIdentity.get(rowIdentity) ?? []),
        { rebuild, row: rowIndex },
      ]);
      firstRevision = Math.min(firstRevision, columns.main[rowIndex]!);
      lastRevision = Math.max(lastRevision, columns.main[rowIndex]!);
    }
  }
  return {
    rebuilds: rebuildsByLostDigest,
    matchLostRows(section) {
      if (section.firstMain > lastRevision || rebuildsByLostDigest.has(section.digest)) return;
      const columns = decodeColumns(section);
      if (columns.count === 0 || columns.main[columns.count - 1]! < firstRevision) return;
      for (let sourceRowIndex = 0; sourceRowIndex < columns.count; sourceRowIndex++) {
        for (const { rebuild, row } of lostRowsByIdentity.get(buildRowIdentity(columns, sourceRowIndex)) ??
          []) {
          if (rebuild.rows[row] !== undefined) continue;
          rebuild.rows[row] = { chunk: section.digest, row: sourceRowIndex };
          rebuild.held[row >>> 3]! |= 1 << (row & 7);
          rebuild.found++;
        }
      }
    },
  };
}

type RowPlaces = ({ chunk: string; row: number } | undefined)[];

function buildRowIdentity({ main, sub, hash: rowHashes }: RowColumns, row: number): string {
  const startOffset = row * ROW_HASH_BYTES;
  return `${main[row]!}/${sub[row]!}/${Buffer.from(rowHashes.buffer, rowHashes.byteOffset + startOffset, ROW_HASH_BYTES).toString('latin1')}`;
}

/** A cluster's lost chunks, and the rows that existing or planned replacements recover. */
export interface LostChunks {
  readonly lostChunks: ReadonlySet<string>;
  /** The recoverable rows, for each lost chunk that can be rebuilt fully or partly. */
  readonly rebuilds: ReadonlyMap<string, Pick<ChunkRebuild, 'held'>>;
}

/** Computes what a snapshot will still have lost after the repair, or undefined if it will be complete. */
export function computeLossAfterRepair(
  summary: SnapshotSummary,
  map: SnapshotMap,
  { lostChunks, rebuilds: rebuildsByLostDigest }: LostChunks,
): Omit<Loss, 'keys' | 'names'> | undefined {
  const unrebuiltChunks = new Set([...lostChunks].filter((digest) => !rebuildsByLostDigest.has(digest)));
  return measureLoss(summary, map, unrebuiltChunks, ({ digest, live: liveRowBitmap, rows: rowCount }) => {
    const recoveredRowBitmap = rebuildsByLostDigest.get(digest)?.held;
    const remainingRowBitmap =
      recoveredRowBitmap === undefined
        ? liveRowBitmap
        : (liveRowBitmap?.map((byte, at) => byte & recoveredRowBitmap[at]!) ?? recoveredRowBitmap);
    return countLiveRows({ live: remainingRowBitmap, rows: rowCount });
  });
}

/**
 * Returns a function that lists the user keys of a snapshot's lost rows, as far as they are known. A chunk
 * with a damaged values section may still have a readable index. Each chunk is read once.
 */
export function createLostKeyReader(
  cluster: Cluster,
  { lostChunks, rebuilds: rebuildsByLostDigest }: LostChunks,
): (map: SnapshotMap) => Promise<Uint8Array[]> {
  const keysByChunk = new Map<string, Promise<readonly (Uint8Array | undefined)[]>>();
  return async (map) => {
    const lostUserKeys = new Map<string, Uint8Array>();
    for (const { digest, live: liveRowBitmap } of map.rowChunks) {
      if (!lostChunks.has(digest)) continue;
      const userKeysPromise = keysByChunk.get(digest) ?? tryReadUserKeys(cluster, digest);
      keysByChunk.set(digest, userKeysPromise);
      const recoveredRowBitmap = rebuildsByLostDigest.get(digest)?.held;
      for (const [rowIndex, key] of (await userKeysPromise).entries()) {
        const isBitSet = (bits: Uint8Array): boolean => (bits[rowIndex >>> 3]! & (1 << (rowIndex & 7))) !== 0;
        if (
          key === undefined ||
          (liveRowBitmap !== undefined && !isBitSet(liveRowBitmap)) ||
          (recoveredRowBitmap !== undefined && isBitSet(recoveredRowBitmap))
        )
          continue;
        lostUserKeys.set(Buffer.from(key).toString('latin1'), key);
      }
    }
    return [...lostUserKeys.values()];
  };
}

async function tryReadUserKeys(
  { store, ring, id }: Cluster,
  digest: string,
): Promise<(Uint8Array | undefined)[]> {
  const name = chunkName(id, digest);
  try {
    const bytes = await readUnverifiedObject(store, name, MAX_CHUNK_OBJECT_BYTES);
    const chunk = openChunk(
      bytes,
      (epoch) => ring.dataPrivateKey(epoch),
      { store: ring.store, cluster: id },
      name,
    );
    if (chunk.kind !== 'rows') return [];
    // The index section is authenticated, so it is correct if it decrypts.
    const rows = decodeRowsPayload(chunk.decryptIndex(), undefined);
    return Array.from({ length: rows.count }, (_, row) => rows.userKey(row));
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return [];
  }
}
