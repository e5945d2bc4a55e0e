import {
  type Cluster,
  type LoadTable,
  putObject,
  type RowChunk,
  encryptTable,
  tableName,
  type TableSection,
  chooseIndexesForSizeTieredMerge,
} from '@etcd-kloset/kloset';
import { type DraftSection } from './snapshot-draft.ts';
import { type StoredChunk } from './chunk-sink.ts';

interface StoredTables {
  /** All row chunks of the snapshot, in revision order, each with its table. */
  readonly rowChunks: readonly RowChunk[];
  readonly tables: readonly { readonly digest: string; readonly size: number }[];
  /** The total size of the tables that were written. */
  readonly added: number;
}

/**
 * Writes tables for the new sections, and merges many small tables into one by copying their sections
 * unchanged.
 *
 * @param tableSizes the size of each table that the kept chunks use, by digest
 */
export async function storeTables(
  cluster: Cluster,
  keptChunks: readonly RowChunk[],
  newSections: readonly TableSection[],
  tableSizes: ReadonlyMap<string, number>,
  loadTable: LoadTable,
): Promise<StoredTables> {
  const chunksByTable = Map.groupBy(keptChunks, (chunk) => chunk.table);
  const existingTables = [...chunksByTable].map(([digest, chunks]) => ({
    digest,
    chunks,
    rows: chunks.reduce((sum, chunk) => sum + chunk.rows, 0),
  }));
  const newRowCount = newSections.reduce((sum, section) => sum + section.rows, 0);
  const tableRowCounts = existingTables.map(({ rows: rowCount }) => rowCount);
  const tableIndexesToMerge = new Set(
    chooseIndexesForSizeTieredMerge(
      newRowCount > 0 ? [...tableRowCounts, newRowCount] : tableRowCounts,
      FULL_TABLE_ROWS,
    ),
  );

  const mergedSections = await Promise.all(
    existingTables
      .filter((_, i) => tableIndexesToMerge.has(i))
      .map(async ({ digest, chunks }) => {
        const sections = await loadTable(digest);
        return chunks.map((chunk) => ({ section: sections[chunk.section]!, live: chunk.live }));
      }),
  );
  const sectionsToWrite = [
    ...mergedSections.flat(),
    ...newSections.map((section) => ({ section, live: undefined })),
  ];
  sectionsToWrite.sort((a, b) => compareByRevision(a.section, b.section));

  const keptTables = existingTables.filter((_, i) => !tableIndexesToMerge.has(i));
  const rowChunks: RowChunk[] = keptTables.flatMap(({ chunks }) => chunks);
  const snapshotTableRefs = keptTables.map(({ digest }) => ({ digest, size: tableSizes.get(digest)! }));
  let addedBytes = 0;
  for (const sectionsOfOneTable of groupIntoTables(sectionsToWrite)) {
    const encryptedTable = encryptTable(
      cluster,
      sectionsOfOneTable.map(({ section }) => section),
    );
    await putObject(cluster.store, tableName(cluster.id, encryptedTable.digest), encryptedTable.parts);
    addedBytes += encryptedTable.size;
    snapshotTableRefs.push({ digest: encryptedTable.digest, size: encryptedTable.size });
    sectionsOfOneTable.forEach(({ section: { columns: _, ...section }, live: liveMap }, sectionIndex) => {
      rowChunks.push({ ...section, table: encryptedTable.digest, section: sectionIndex, live: liveMap });
    });
  }
  return { rowChunks: rowChunks.sort(compareByRevision), tables: snapshotTableRefs, added: addedBytes };
}

function compareByRevision(
  a: { firstMain: number; firstSub: number },
  b: { firstMain: number; firstSub: number },
): number {
  return a.firstMain - b.firstMain || a.firstSub - b.firstSub;
}

function groupIntoTables<T extends { section: TableSection }>(sections: readonly T[]): T[][] {
  const groups: T[][] = [];
  let rowCountInCurrentGroup = TABLE_ROWS;
  for (const section of sections) {
    if (rowCountInCurrentGroup + section.section.rows > TABLE_ROWS) {
      groups.push([]);
      rowCountInCurrentGroup = 0;
    }
    groups.at(-1)!.push(section);
    rowCountInCurrentGroup += section.section.rows;
  }
  return groups;
}

/** The maximum number of rows in a table, which is then about 7 MB. */
const TABLE_ROWS = 262_144;

/** A table with at least this many rows is never merged again. */
export const FULL_TABLE_ROWS = TABLE_ROWS / 2;

/**
 * Takes the sections of stored chunks in revision order, and writes a table as soon as it is large enough
 * never to be merged. However many rows are new, only the most recent ones stay in memory.
 */
export class FullTables {
  readonly #cluster: Cluster;
  readonly #rowChunks: RowChunk[] = [];
  readonly #tables = new Map<string, number>();
  #sections: DraftSection[] = [];
  #rows = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async addSectionAndStoreIfFull(section: DraftSection): Promise<void> {
    this.#sections.push(section);
    this.#rows += section.rows;
    if (this.#rows < FULL_TABLE_ROWS) return;
    const sections = this.#sections.map((each) => toTableSection(each, each.stored!));
    this.#sections = [];
    this.#rows = 0;
    const { digest, size, parts } = encryptTable(this.#cluster, sections);
    await putObject(this.#cluster.store, tableName(this.#cluster.id, digest), parts);
    this.#tables.set(digest, size);
    sections.forEach(({ columns: _, ...chunk }, sectionIndex) => {
      this.#rowChunks.push({ ...chunk, table: digest, section: sectionIndex, live: undefined });
    });
  }

  /** The chunks whose table has been written. */
  get rowChunks(): readonly RowChunk[] {
    return this.#rowChunks;
  }

  /** The size of each written table, by digest. */
  get tables(): ReadonlyMap<string, number> {
    return this.#tables;
  }

  /** The sections that are left over for a smaller table. */
  get remainingSections(): readonly DraftSection[] {
    return this.#sections;
  }
}

/** Builds the table section of a stored chunk. */
export function toTableSection(
  { sequence: _, stored: __, ...section }: DraftSection,
  { digest, size }: StoredChunk,
): TableSection {
  return { digest, objectSize: size, ...section };
}
