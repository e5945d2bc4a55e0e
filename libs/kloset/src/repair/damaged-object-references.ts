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

export type ReadContent = (snapshot: string) => Promise<SnapshotContent | undefined>;

export async function collectObjectReferences(
  readContent: ReadContent,
  snapshots: readonly string[],
  objects: readonly string[],
): Promise<Uses> {
  const requestedDigests = new Set(objects);
  const sizes = new Map<string, number>();
  const sectionsByTable = new Map<string, Map<number, Claim>>();
  const opaqueTableDigests = new Set<string>();
  const locationsByChunk = new Map<string, { table: string; section: number }>();
  for (const snapshot of snapshots) {
    const content = await readContent(snapshot);
    if (content === undefined) continue;
    for (const { digest, size } of content.record.needs)
      if (requestedDigests.has(digest)) sizes.set(digest, size);
    for (const { table, live: _, ...chunkEntry } of content.map.rowChunks) {
      if (requestedDigests.has(chunkEntry.digest))
        locationsByChunk.set(chunkEntry.digest, { table, section: chunkEntry.section });
      if (!requestedDigests.has(table)) continue;
      const chunkEntriesBySection = sectionsByTable.get(table) ?? new Map<number, Claim>();
      sectionsByTable.set(table, chunkEntriesBySection.set(chunkEntry.section, chunkEntry));
      if (content.summary.encoding === 'opaque') opaqueTableDigests.add(table);
    }
  }
  return { sizes, sectionsByTable, opaque: opaqueTableDigests, locationsByChunk };
}

/**
 * Reads a snapshot with replacements applied. Its needs include both the replacements and their lost
 * originals.
 *
 * @returns undefined if the record is damaged (which is reported separately) or has been pruned
 */
export async function readWithReplacements(
  cluster: Cluster,
  snapshot: string,
  replacements: Replacements,
): Promise<SnapshotContent | undefined> {
  const content = await ignoreObjectError(readSnapshot(cluster, snapshot));
  if (content === undefined) return undefined;
  const { record, summary, map } = content;
  const { needs: neededObjects, replaced: replacedOriginals } = applyReplacementsToNeededObjects(
    record.needs,
    replacements,
  );
  return {
    record: { ...record, needs: [...neededObjects, ...replacedOriginals] },
    summary,
    map: applyReplacementsToMap(map, replacements),
  };
}
