/* Reads the last revisions of a history from etcd again, to find out whether etcd still has that history. */
import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { type Checkpoint, compareCheckpoints, createCheckpoint } from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import { type ChangeLogGap } from './compare-segments.ts';
import { type HistoryTail } from './history-end.ts';
import { convertWatchEventsToRows, type WatchedRow, type WatchedRows } from './watch-events-to-rows.ts';

/** Several revisions are compared, because two histories can delete the same key at the same revision. */
export const COMPARED_REVISIONS = 16;

/** The last revisions that a follower has received. */
export class RecentRevisions implements HistoryTail {
  revision: number;
  readonly checkpoints = new Map<number, Checkpoint>();
  /** All changes of the last revision. */
  lastRows: readonly WatchedRow[] | undefined;

  constructor(revision: number) {
    this.revision = revision;
  }

  add({ revision, rows }: WatchedRows): void {
    this.revision = Number(revision);
    this.lastRows = rows;
    this.checkpoints.set(
      this.revision,
      createCheckpoint(rows.map(({ key, value }) => crc32c(value, crc32c(key)))),
    );
    this.checkpoints.delete(this.revision - COMPARED_REVISIONS);
  }
}

/**
 * @param to a revision that etcd has reached
 * @returns no checkpoints if etcd has compacted that revision
 * @throws EtcdError
 */
export async function readRecentRevisions(
  client: EtcdClient,
  to: number,
  signal: AbortSignal,
): Promise<RecentRevisions> {
  const recent = new RecentRevisions(to);
  // The compaction revision itself may lack deletions.
  const from = BigInt((await client.oldestRevision(Math.max(1, to - COMPARED_REVISIONS), to)) + 1);
  if (from > to) return recent;
  try {
    for await (const received of convertWatchEventsToRows(client.watch({ from, signal }), from)) {
      if (received.revision > to && received.rows.length > 0) break;
      if (received.rows.length > 0) recent.add(received);
      if (recent.checkpoints.has(to)) return recent;
    }
  } catch (error) {
    if (!(error instanceof EtcdError) || error.code !== 'etcd.compacted') throw error;
  }
  return new RecentRevisions(to);
}

/** Why a follower cannot continue a history. */
export interface HistoryBreak extends ChangeLogGap {
  /** `unconfirmed` means that etcd is at the same revision, but has compacted the rows that could prove that it has the same data. */
  readonly cause: 'rollback' | 'compaction' | 'unconfirmed' | 'omission' | 'new timeline';
}

/**
 * @param matchesHash tests a row against `tail.lastRow`
 * @returns the revisions up to the end of the tail if etcd still has them unchanged
 * @throws EtcdError
 */
export async function compareWithCluster(
  client: EtcdClient,
  tail: HistoryTail,
  signal: AbortSignal,
  matchesHash?: (row: WatchedRow) => boolean,
): Promise<RecentRevisions | HistoryBreak> {
  const { revision: after } = tail;
  const current = Number(await client.linearizableRevision());
  if (current < after)
    return {
      after,
      cause: 'rollback',
      reason: `The cluster is at revision ${current}, but was already at revision ${after}: it has been restored, or has lost its data.`,
    };
  const recent = await readRecentRevisions(client, after, signal);
  const { hasDiverged, sharedRevision } = compareCheckpoints(tail.checkpoints, recent.checkpoints);
  const isHashEqual = recent.lastRows && matchesHash?.(recent.lastRows[0]!);
  if (hasDiverged || isHashEqual === false)
    return {
      after,
      cause: 'rollback',
      reason: `The cluster's data up to revision ${after} differs from the stored data: it has been restored, or has lost its data.`,
    };
  // Every history begins with the empty revision 1.
  if (sharedRevision === after || isHashEqual === true || after === 1) return recent;
  return {
    after,
    cause: current === after ? 'unconfirmed' : 'compaction',
    reason: `etcd has compacted the changes after revision ${after}.`,
  };
}
