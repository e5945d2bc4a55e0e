import { ignoreObjectError } from '../errors.ts';
import { type Claim } from '../check/check-records-against-tables.ts';
import { type Cluster, readSnapshot, type SnapshotContent } from '../cluster/cluster-folder.ts';
import {
  applyReplacementsToMap,
  applyReplacementsToNeededObjects,
  type Replacements,
} from '../damage/replaced-object-markers.ts';

/** How the records use the damaged objects. */
export interface Uses {
  /** Bytes of each damaged object. */
  readonly sizes: ReadonlyMap<string, number>;
  /** For each damaged table, what the snapshot maps record about each of its sections. */
  readonly sectionsByTable: ReadonlyMap<string, ReadonlyMap<number, Claim>>;
  /** The damaged tables that belong to opaque snapshots. */
  readonly opaque: ReadonlySet<string>;
  /** The table section that describes each damaged chunk. */
  readonly locationsByChunk: ReadonlyMap<string, { readonly table: string; readonly section: number }>;
}

export type ReadContent = (snapshotId: string) => Promise<SnapshotContent | undefined>;

export async function collectObjectReferences(
  readContent: ReadContent,
  snapshotIds: readonly string[],
  damagedDigests: readonly string[],
): Promise<Uses> {
  const requestedDigests = new Set(damagedDigests);
  const sizesByDigest = new Map<string, number>();
  const sectionsByTable = new Map<string, Map<number, Claim>>();
  const opaqueTableDigests = new Set<string>();
  const locationsByChunk = new Map<string, { table: string; section: number }>();
  for (const snapshotId of snapshotIds) {
    const content = await readContent(snapshotId);
    if (content === undefined) continue;
    for (const { digest, size } of content.record.neededObjects)
      if (requestedDigests.has(digest)) sizesByDigest.set(digest, size);
    for (const { table: tableDigest, live: _, ...chunkEntry } of content.snapshotMap.rowChunks) {
      if (requestedDigests.has(chunkEntry.digest))
        locationsByChunk.set(chunkEntry.digest, { table: tableDigest, section: chunkEntry.section });
      if (!requestedDigests.has(tableDigest)) continue;
      const chunkEntriesBySection = sectionsByTable.get(tableDigest) ?? new Map<number, Claim>();
      sectionsByTable.set(tableDigest, chunkEntriesBySection.set(chunkEntry.section, chunkEntry));
      if (content.summary.encoding === 'opaque') opaqueTableDigests.add(tableDigest);
    }
  }
  return { sizes: sizesByDigest, sectionsByTable, opaque: opaqueTableDigests, locationsByChunk };
}

/**
 * Reads a snapshot with replacements applied. Its needs include both the replacements and their lost
 * originals.
 *
 * @returns undefined if the record is damaged (which is reported separately) or has been pruned
 */
export async function readWithReplacements(
  cluster: Cluster,
  snapshotId: string,
  replacements: Replacements,
): Promise<SnapshotContent | undefined> {
  const content = await ignoreObjectError(readSnapshot(cluster, snapshotId));
  if (content === undefined) return undefined;
  const { record, summary, snapshotMap } = content;
  const { neededObjects, replaced: replacedOriginals } = applyReplacementsToNeededObjects(
    record.neededObjects,
    replacements,
  );
  return {
    record: { ...record, neededObjects: [...neededObjects, ...replacedOriginals] },
    summary,
    snapshotMap: applyReplacementsToMap(snapshotMap, replacements),
  };
}
