/* Loads the row index tables of a snapshot, and decides how long they stay in memory. */
import { isStorageError } from '@etcd-kloset/storage';
import { decodeColumns, type RowColumns, type TableSection } from '../format/row-index-table.ts';
import { type RowChunk } from '../format/snapshot-map.ts';
import { KlosetStoreError } from '../errors.ts';
import { type Cluster, readTable } from '../cluster/cluster-folder.ts';

export type LoadTable = (digest: string) => Promise<readonly TableSection[]>;

/** Tables up to this total encrypted size are kept in memory. */
const MAX_CACHED_TABLE_BYTES = 16 * 1024 * 1024;

/**
 * Returns a loader for a snapshot's tables, for callers that read them more than once. The tables are kept in
 * memory if they are small enough together, and are otherwise read again each time.
 */
export function createTableLoader(cluster: Cluster, tables: readonly { readonly size: number }[]): LoadTable {
  const largestSize = tables.reduce((maxSize, { size }) => Math.max(maxSize, size), 0);
  const loadTable: LoadTable = (digest) => readTable(cluster, digest, largestSize);
  if (tables.reduce((sum, { size }) => sum + size, 0) > MAX_CACHED_TABLE_BYTES) return loadTable;
  const loadedTables = new Map<string, Promise<readonly TableSection[]>>();
  return (digest) => {
    let sectionsPromise = loadedTables.get(digest);
    if (sectionsPromise === undefined) loadedTables.set(digest, (sectionsPromise = loadTable(digest)));
    return sectionsPromise;
  };
}

/** Decodes sections on demand, and releases a table once its last chunk has been opened. */
export function createSectionLoader(
  chunks: readonly RowChunk[],
  loadTable: LoadTable,
): { open(chunk: RowChunk): Promise<RowColumns> } {
  const unopenedChunkCountByTable = new Map<string, number>();
  for (const { table: tableDigest } of chunks)
    unopenedChunkCountByTable.set(tableDigest, (unopenedChunkCountByTable.get(tableDigest) ?? 0) + 1);
  const loadedTables = new Map<string, readonly TableSection[]>();
  return {
    async open(chunk: RowChunk): Promise<RowColumns> {
      try {
        return await loadColumns(chunk);
      } catch (error) {
        throw addTableDigestToError(error, chunk.table);
      }
    },
  };

  async function loadColumns(chunk: RowChunk): Promise<RowColumns> {
    const sections = loadedTables.get(chunk.table) ?? (await loadTable(chunk.table));
    const unopenedChunkCount = unopenedChunkCountByTable.get(chunk.table)! - 1;
    unopenedChunkCountByTable.set(chunk.table, unopenedChunkCount);
    if (unopenedChunkCount > 0) loadedTables.set(chunk.table, sections);
    else loadedTables.delete(chunk.table);
    const section = sections[chunk.section];
    if (section === undefined || !sectionMatchesChunk(section, chunk)) {
      throw new KlosetStoreError(
        'object.malformed',
        `table ${chunk.table} does not describe chunk ${chunk.digest}`,
        { context: { chunk: chunk.digest } },
      );
    }
    return decodeColumns(section);
  }
}

/** The merge relies on the map's first revision for each chunk, so the table must agree with it. */
function sectionMatchesChunk(section: TableSection, chunk: RowChunk): boolean {
  return (
    section.digest === chunk.digest &&
    section.rows === chunk.rows &&
    section.firstMain === chunk.firstMain &&
    section.firstSub === chunk.firstSub
  );
}

/** Adds the table's digest to an error, so that a backup knows which of the parent's tables is unusable. */
function addTableDigestToError(error: unknown, tableDigest: string): unknown {
  if (error instanceof KlosetStoreError) {
    const { code, message, advice, context } = error;
    return new KlosetStoreError(code, message, {
      advice,
      cause: error,
      context: { ...context, table: tableDigest },
    });
  }
  if (isStorageError(error) && (error.code === 'storage.io' || error.code === 'storage.not-an-object')) {
    return new KlosetStoreError(
      'object.unreadable',
      `table ${tableDigest} cannot be read: ${error.message}`,
      {
        advice: 'Restore an intact copy of this object, and check the health of the storage.',
        cause: error,
        context: { table: tableDigest },
      },
    );
  }
  return error;
}
