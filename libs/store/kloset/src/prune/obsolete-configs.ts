/* Decides which configurations are no longer needed. They lose their lock extension, and a prune deletes them. */
import * as z from 'zod';
import { clusterConfigObjectName } from '../format/object-names.ts';
import {
  appendJournalEntry,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
} from '../journal/journal.ts';
import { readClusterDefinition } from '../cluster/cluster-config.ts';
import { type Cluster, withoutCacheOrOlderVersions } from '../cluster/cluster-folder.ts';

const OBSOLETE_ENTRY: JournalEntryType<{ before: number }> = {
  name: 'obsolete',
  schema: z.object({ before: z.int().positive() }),
};

/**
 * Records that the configurations below a number may be deleted, unless the journal already says so. It needs a maintenance
 * key, because any writer key can store a definition, and the store cannot tell whether that is authentic.
 *
 * @throws StorageError
 */
export async function recordObsoleteConfigs(cluster: Cluster, before: number): Promise<void> {
  if ((await readRecordedLimit(cluster, await listJournal(cluster))) < before)
    await appendJournalEntry(cluster, OBSOLETE_ENTRY, { before });
}

/**
 * Returns the names of the configurations that were recorded as obsolete, or that precede the retirement of an expired cluster.
 * There are none unless the store has an intact configuration that takes their place. Other clusters cost no request.
 *
 * @throws StorageError
 */
export async function listObsoleteConfigNames(
  cluster: Cluster,
  configIds: readonly string[],
  journal: readonly JournalObject[],
  isClusterExpired: boolean,
): Promise<string[]> {
  if (configIds.length < 2) return [];
  const recordedLimit = await readRecordedLimit(cluster, journal);
  if (!isClusterExpired && Number(configIds[0]) >= recordedLimit) return [];
  const current = await readClusterDefinition(withoutCacheOrOlderVersions(cluster));
  if (current === undefined || current.unreadable.length > 0) return [];
  const limit = isClusterExpired && current.removed ? current.number : recordedLimit;
  if (current.number < limit || (current.definition === undefined && !current.removed)) return [];
  return configIds
    .filter((id) => Number(id) < limit)
    .map((id) => clusterConfigObjectName(cluster.id, Number(id)));
}

async function readRecordedLimit(cluster: Cluster, journal: readonly JournalObject[]): Promise<number> {
  const { entries } = await readJournalEntries(cluster, OBSOLETE_ENTRY, journal);
  return entries.findLast(({ signer }) => signer !== 'writer')?.body.before ?? 0;
}
