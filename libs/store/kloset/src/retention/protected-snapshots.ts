/*
 * Chooses the snapshots that the owner's policy keeps, whatever a host has forgotten, accepted or marked as incomplete.
 *
 * Invariant: neither a new snapshot nor the deletion of an unprotected one makes an old snapshot protected again.
 * Retention keeps all protected snapshots, so honest maintenance never looks like a violation later.
 */
import { mapConcurrently } from '@etcd-kloset/timing';
import { isExtraBaseSnapshot } from '../change-log/replay-limit.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type Candidate, chooseSnapshotsToKeep, rankCompleteSnapshot } from './choose-snapshots-to-keep.ts';
import { type ProtectionPolicy } from '../policy/protection-policy.ts';

/** What a listing shows of a snapshot's record. */
export type ListedRecord = Pick<Candidate, 'id' | 'time' | 'arrived'>;

const HOUR_MS = 3_600_000;
const READ_CONCURRENCY = 16;

/** Whether the storage's timestamp confirms the time that the writer claims. */
export function hasConfirmedTime({ time, arrived }: ListedRecord): boolean {
  return +arrived - +time <= HOUR_MS;
}

/**
 * A locked store has hundreds of expired records, so this reads only the summaries of the snapshots that it is about to
 * choose. The others count as verified until then, and so does an unreadable one.
 *
 * @param records oldest first, including forgotten ones
 */
export async function chooseProtectedSnapshots(
  { retention = { last: -1 }, snapshotIntervalMs = HOUR_MS }: ProtectionPolicy,
  records: readonly ListedRecord[],
  readSummary: (id: string) => Promise<SnapshotSummary | undefined>,
): Promise<Set<string>> {
  const summaries = new Map<string, SnapshotSummary | undefined>();
  const toCandidate = (record: ListedRecord): Candidate => {
    const summary = summaries.get(record.id);
    if (summary === undefined) return { ...record, retentionRank: 2 };
    return { ...record, retentionRank: isExtraBaseSnapshot(summary) ? 0 : rankCompleteSnapshot(summary) };
  };
  for (;;) {
    const candidates = records.map(toCandidate);
    // Backdated snapshots and those of another cluster must not displace these.
    const regular = candidates.filter(
      (each) =>
        each.retentionRank > 0 &&
        hasConfirmedTime(each) &&
        summaries.get(each.id)?.lastUnambiguousId === undefined,
    );
    // A burst of snapshots must not use up the rule `last`.
    const newestPerInterval = new Map(
      regular.map((each) => [Math.floor(+each.time / snapshotIntervalMs), each]),
    );
    const protectedIds = new Set([
      ...chooseSnapshotsToKeep(candidates, retention).keys(),
      ...chooseSnapshotsToKeep(regular, retention).keys(),
      ...chooseSnapshotsToKeep([...newestPerInterval.values()], { last: retention.last }).keys(),
    ]);
    const unreadIds = [...protectedIds].filter((id) => !summaries.has(id));
    if (unreadIds.length === 0) return protectedIds;
    await mapConcurrently(unreadIds, READ_CONCURRENCY, async (id) =>
      summaries.set(id, await readSummary(id)),
    );
  }
}
