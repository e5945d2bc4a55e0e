import { appendJournalEntry, type Cluster, EVIDENCE_ENTRY, newTimestampedId } from '@etcd-kloset/kloset';
import { type Configuration, recordConfiguredPolicy } from '@etcd-kloset/platform';
import { HOUR_MS } from '@etcd-kloset/timing';

interface EarlierHistory {
  readonly startMs: number;
  /** The hours after the start whose backups retention would have removed by now. */
  readonly prunedHours: readonly number[];
}

/**
 * Writes what the services would have left in a cluster's journal: its policy, and the evidence of the pruned backups.
 * Taking those hundreds of backups only to remove them would delay the demo's start by many minutes.
 */
export async function recordEarlierHistory(
  config: Configuration,
  cluster: Cluster,
  name: string,
  { startMs, prunedHours }: EarlierHistory,
): Promise<void> {
  const definition = config.clusters[name]!;
  const registry = { getFromStore: () => Promise.resolve(definition) };
  const log = { warn: (message: string) => process.emitWarning(message) };
  await recordConfiguredPolicy({ config, registry, log }, 'main', cluster, definition);
  const times = prunedHours.map((hours) => new Date(startMs + hours * HOUR_MS));
  await appendJournalEntry(cluster, EVIDENCE_ENTRY, {
    listedAt: new Date(startMs).toISOString(),
    snapshots: times.map((time) => ({
      id: newTimestampedId(time),
      time: time.toISOString(),
      countsTowardsRpo: true,
    })),
    testRestores: [],
  });
}
