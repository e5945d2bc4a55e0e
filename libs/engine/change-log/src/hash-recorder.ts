import { type EtcdClient } from '@etcd-kloset/etcd';
import {
  collectDistinctVoterHashes,
  DEFAULT_HASH_INTERVAL_MS,
  describeMemberHashMismatch,
} from './collect-member-hashes.ts';
import { type FollowOptions } from './follow-options.ts';
import { type PendingSegments } from './pending-segments.ts';

/** The minimum time between checks for a compaction, so that a short upload interval adds no load on etcd. */
const MIN_CHECK_MS = 10_000;

/** Records etcd's compactions and hashes for one chain. A restore leaves out the compacted rows, and is verified against the hashes. */
export class HashRecorder {
  readonly #options: FollowOptions;
  readonly #pendingSegments: PendingSegments;
  /** The compaction revision that was recorded last. */
  #compactRevision = 1;
  /** The revision of the last compaction, until its hash is recorded. */
  #unhashedCompaction: number | undefined;
  /** The time of the last check, in milliseconds. Like the other times in this class, it is a `performance.now()` value. */
  #checkedAt = -Infinity;
  #hashedAt = performance.now();
  #isCollecting = false;

  constructor(options: FollowOptions, pending: PendingSegments) {
    this.#options = options;
    this.#pendingSegments = pending;
  }

  /**
   * @param revision the last revision that was received
   * @param isUninterrupted whether the watch has continued since this call. Otherwise etcd may have answered about another history.
   */
  collectHashesIfDue(client: EtcdClient, revision: number, isUninterrupted: () => boolean): void {
    const { everyMs: uploadIntervalMs } = this.#options;
    // Only programs that compress time, such as benchmarks, can set an interval under a second.
    const compactionCheckIntervalMs =
      uploadIntervalMs < 1000 ? uploadIntervalMs : Math.max(uploadIntervalMs, MIN_CHECK_MS);
    if (this.#isCollecting || performance.now() - this.#checkedAt < compactionCheckIntervalMs) return;
    this.#checkedAt = performance.now();
    this.#isCollecting = true;
    this.#pendingSegments.keepSegmentOpenForHashes(
      this.#recordCompactionAndHashes(client, revision, isUninterrupted)
        // A failure here needs no report, because the watch fails for the same reason.
        .catch(() => undefined)
        .finally(() => (this.#isCollecting = false)),
    );
  }

  async #recordCompactionAndHashes(
    client: EtcdClient,
    lastReceivedRevision: number,
    isUninterrupted: () => boolean,
  ): Promise<void> {
    const { hashIntervalMs = DEFAULT_HASH_INTERVAL_MS, warn } = this.#options;
    const fetchAndRecordVoterHashes = async (revision: number, onlyFromMemory: boolean): Promise<boolean> => {
      const hashes = await collectDistinctVoterHashes(client, revision, onlyFromMemory);
      if (!isUninterrupted() || hashes.length === 0) return false;
      this.#hashedAt = performance.now();
      this.#pendingSegments.recordHashes(hashes);
      const hashMismatchMessage = describeMemberHashMismatch(hashes);
      if (hashMismatchMessage !== undefined) warn?.(`${hashMismatchMessage}: one of them is corrupt`);
      return true;
    };
    const oldestRevision = await client.findOldestReadableRevision(
      this.#compactRevision,
      lastReceivedRevision,
    );
    if (oldestRevision > this.#compactRevision) {
      const currentRevision = Number(await client.linearizableRevision());
      if (!isUninterrupted()) return;
      this.#compactRevision = this.#unhashedCompaction = oldestRevision;
      this.#pendingSegments.recordCompaction([currentRevision, oldestRevision]);
    }
    // etcd has the hash only once the compaction has finished, so the next check asks again.
    if (
      this.#unhashedCompaction !== undefined &&
      (await fetchAndRecordVoterHashes(this.#unhashedCompaction, true))
    )
      this.#unhashedCompaction = undefined;
    if (performance.now() - this.#hashedAt >= hashIntervalMs)
      await fetchAndRecordVoterHashes(lastReceivedRevision, false);
  }
}
