/*
 * One loss of data can be reported twice: as a mass deletion in the change log, and as a loss of keys between two
 * snapshots. A confirmation of either applies to both.
 */
import {
  isLossOfMostKeys,
  type KeyLoss,
  MASS_DELETION_LOOKBACK_MS,
  parseIdTime,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { MINUTE_MS } from '@etcd-kloset/timing';

/** The snapshots on both sides of a loss of keys. */
export type KeyLossSpan = Readonly<Record<'before' | 'after', Pick<SnapshotSummary, 'id' | 'time'>>>;

interface Period {
  readonly sinceMs: number;
  readonly untilMs: number;
}

export function buildKeyLossId({ after }: KeyLossSpan): string {
  return `key-loss/${after.id}`;
}

/** Whether a deletion is the same incident as a loss of keys. The change log counts deletions by the minute. */
function isPartOfLoss(deletion: Period, loss: Period): boolean {
  return (
    deletion.untilMs >= loss.sinceMs - MASS_DELETION_LOOKBACK_MS &&
    deletion.sinceMs <= loss.untilMs &&
    deletion.untilMs <= loss.untilMs + MINUTE_MS
  );
}

/** Retention and replication leave other snapshots around a loss, so it may have been confirmed under another id. */
function isConfirmedAt({ before, after }: KeyLossSpan, snapshotId: string): boolean {
  return snapshotId === after.id || (before.id < snapshotId && snapshotId < after.id);
}

/** Confirmed deletions count only if the rest of the loss would be no incident. */
export function isKeyLossConfirmed(loss: KeyLoss, confirmedIds: readonly string[]): boolean {
  const { before, after, keysBefore, keysAfter } = loss;
  const period = { sinceMs: Date.parse(before.time), untilMs: Date.parse(after.time) };
  const deletedByRevision = new Map<number, number>();
  for (const id of confirmedIds) {
    const [kind, subject = '', revision, extent = ''] = id.split('/');
    if (kind === 'key-loss' && isConfirmedAt(loss, subject)) return true;
    if (kind === 'new-cluster' && before.id <= subject && subject < after.id) return true;
    const sinceMs = Date.parse(`${subject}Z`);
    if (
      kind === 'deletion' &&
      Number(revision) < after.revision &&
      isPartOfLoss({ sinceMs, untilMs: sinceMs }, period)
    )
      deletedByRevision.set(
        Number(revision),
        Math.max(deletedByRevision.get(Number(revision)) ?? 0, Number(extent.split('#')[1] ?? Infinity)),
      );
  }
  const deleted = [...deletedByRevision.values()].reduce((sum, count) => sum + count, 0);
  return (
    deleted > 0 && !isLossOfMostKeys({ keysBefore: keysBefore - deleted, keysAfter }, before.keys, after.keys)
  );
}

/**
 * Whether a mass deletion is part of a confirmed loss of keys.
 *
 * @param losses those that the remaining snapshots show. Once retention has removed a loss, its start is unknown
 */
export function isDeletionConfirmedAsKeyLoss(
  { since, until = since }: { readonly since: string; readonly until?: string | undefined },
  confirmedIds: readonly string[] = [],
  losses: readonly KeyLossSpan[] = [],
): boolean {
  return confirmedIds.some((id) => {
    const [kind, snapshotId = ''] = id.split('/');
    if (kind !== 'key-loss') return false;
    const before = losses.find((loss) => isConfirmedAt(loss, snapshotId))?.before;
    return isPartOfLoss(
      { sinceMs: Date.parse(since), untilMs: Date.parse(until) },
      {
        sinceMs: before === undefined ? -Infinity : Date.parse(before.time),
        untilMs: +parseIdTime(snapshotId),
      },
    );
  });
}
