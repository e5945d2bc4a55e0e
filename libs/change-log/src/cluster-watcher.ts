import { setTimeout as sleep } from 'node:timers/promises';
import { isKlosetError } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdClient, EtcdError, type WatchedRevision } from '@etcd-kloset/etcd';
import { putRetraction } from '@etcd-kloset/kloset';
import { PipelineError, requireSaneClock } from '@etcd-kloset/pipeline';
import {
  collectDistinctVoterHashes,
  DEFAULT_HASH_INTERVAL_MS,
  describeDisagreement,
} from './collect-member-hashes.ts';
import { type ChangeLogGap } from './compare-segments.ts';
import { ContactMonitor } from './watch-delay-detector.ts';
import { type FollowOptions, RETRY_MS } from './follow-options.ts';
import { type FollowerClock } from './follower-clock.ts';
import { LeaseRequests } from './lease-ttls.ts';
import { type BaseTimeline, type Position } from './pending-segment.ts';
import { type PendingSegments } from './pending-segments.ts';
import { findResumePoint, type ResumePoint } from './resume-point.ts';
import { type StoredTimes } from './stored-until-tracker.ts';
import { convertWatchEventsToRows } from './watch-events-to-rows.ts';

/** A small HTTP/2 window, so that etcd holds back its responses while the store is unavailable. */
const WINDOW_BYTES = 128 * 1024;
/** Watch errors that the follower cannot resume from. It needs a new full snapshot. */
const NEEDS_SNAPSHOT: ReadonlySet<string> = new Set(['etcd.compacted', 'etcd.restored']);

/** The state that the watcher shares with the writer of segments. */
interface Shared {
  readonly pending: PendingSegments;
  readonly times: StoredTimes;
  readonly clock: FollowerClock;
}

/** One unbroken chain of segments, from a base snapshot or a resume point on. */
interface Chain {
  readonly etcdCluster: string;
  readonly timeline: BaseTimeline;
  /** The last revision that was received. */
  revision: number;
  /** The changes of that revision. A cluster that was rolled back has different ones. */
  lastChanges?: readonly Uint8Array[] | undefined;
  /** Set until the first row of the start revision has been compared with the store. */
  isStoredRow: ResumePoint['isStoredRow'];
  /** The compaction revision that was recorded last. */
  compactRevision: number;
  /** Times of `performance.now()`. */
  compactionCheckedAt: number;
  hashedAt: number;
  isCollecting: boolean;
  /** The revision of the last compaction, until its hash is recorded. */
  unhashedCompaction?: number | undefined;
}

/** Reads every revision from etcd into the queue, across reconnections, gaps and rollbacks. */
export class ClusterWatcher {
  readonly #options: FollowOptions;
  readonly #shared: Shared;
  readonly #fail: (error: unknown) => void;
  #chain: Chain | undefined;
  /** Set when the current chain cannot be continued. */
  #gap: (ChangeLogGap & { readonly isCompaction?: boolean }) | undefined;
  #isDisconnected = false;
  /** The last time at which the follower had received every write, in milliseconds since 1970. */
  #upToDateAt: number | undefined;

  constructor(options: FollowOptions, shared: Shared, fail: (error: unknown) => void) {
    this.#options = options;
    this.#shared = shared;
    this.#fail = fail;
  }

  async run(): Promise<never> {
    const { connection, signal, warn } = this.#options;
    for (;;) {
      try {
        const given = typeof connection === 'function' ? await connection() : connection;
        const client = await connectEtcd({ ...given, windowBytes: WINDOW_BYTES, signal });
        const contact = new ContactMonitor(this.#shared.clock);
        try {
          await this.#watch(client, await this.#openChain(client), contact);
        } finally {
          contact.stop();
          client.close();
        }
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof EtcdError) || this.#chain === undefined) throw error;
        // Retrying cannot help, because the endpoint itself is unsuitable.
        if (error.context['reason'] === 'grpc-proxy') throw error;
        if (NEEDS_SNAPSHOT.has(error.code)) {
          const { revision: after } = this.#chain;
          const isCompaction = error.code === 'etcd.compacted';
          this.#gap = {
            after,
            isCompaction,
            reason: isCompaction ? `etcd has compacted the changes after revision ${after}.` : error.message,
          };
          continue;
        }
        if (!this.#isDisconnected)
          warn?.(`continuous backup is interrupted and will be retried: ${error.message}`);
        this.#isDisconnected = true;
        await sleep(RETRY_MS, undefined, { signal });
      }
    }
  }

  /** Continues the current chain, resumes the one in the store, or starts a new one with a full snapshot. */
  async #openChain(client: EtcdClient): Promise<Chain> {
    const { note, onGap, signal } = this.#options;
    const { clusterId: etcdCluster } = client;
    const previous = this.#chain;
    const isSameCluster = previous?.etcdCluster === etcdCluster;
    if (isSameCluster && this.#gap === undefined) return previous;
    await this.#shared.pending.flush(signal);
    const gap =
      isSameCluster || previous === undefined
        ? this.#gap
        : {
            after: previous.revision,
            reason: 'The etcd cluster id has changed: the cluster was restored or replaced.',
          };
    const resume = isSameCluster ? undefined : await this.#readResumePoint(etcdCluster);
    const revision = resume?.revision ?? Number(await client.linearizableRevision());
    // A compaction at the last stored revision ends the watch, but loses no write.
    const isHarmless = isSameCluster && this.#gap?.isCompaction === true && revision === this.#gap.after;
    if (gap !== undefined && !isHarmless) onGap?.({ after: gap.after, reason: gap.reason });
    if (resume !== undefined) {
      note?.(`resuming continuous backup after revision ${revision}`);
      return this.#startChain(
        { etcdCluster, revision },
        Promise.resolve(resume.timeline),
        resume.isStoredRow,
      );
    }
    // The row of this revision links the first segment to the snapshot. An empty cluster has none, and a compaction may hide it.
    const hasRow = revision > 1 && (await client.oldestRevision(revision - 1, revision)) < revision;
    const why = gap?.reason ?? 'The store has no usable base snapshot of this cluster.';
    note?.(`${why} Taking a full snapshot, and storing all changes after revision ${revision}`);
    // The watch starts at once, because etcd may compact new writes before the backup is finished.
    const position = { etcdCluster, revision };
    return this.#startChain(position, this.#takeBaseSnapshot(position), hasRow ? () => true : undefined);
  }

  #readResumePoint(etcdCluster: string): Promise<ResumePoint | undefined> {
    const { inStore, limitConcurrency = <T>(work: () => Promise<T>) => work(), warn, signal } = this.#options;
    return limitConcurrency(() =>
      inStore(async (cluster) => {
        signal.throwIfAborted();
        await requireSaneClock(cluster.store.storage, () => new Date());
        await this.#shared.clock.synchronize(cluster.store.storage);
        return findResumePoint(cluster, etcdCluster, (sentence) => warn?.(sentence));
      }),
    );
  }

  #startChain(position: Position, timeline: BaseTimeline, isStoredRow: Chain['isStoredRow']): Chain {
    this.#gap = undefined;
    this.#upToDateAt = undefined;
    this.#shared.pending.startChain(position, timeline);
    this.#shared.times.restartAt(
      position.revision,
      timeline.then((number) => number !== undefined),
    );
    const checks = {
      compactRevision: 1,
      compactionCheckedAt: -Infinity,
      hashedAt: performance.now(),
      isCollecting: false,
    };
    return (this.#chain = { ...position, ...checks, timeline, isStoredRow });
  }

  async #takeBaseSnapshot({ etcdCluster, revision }: Position): BaseTimeline {
    try {
      const { etcd, revision: reached } = await this.#options.backUp(revision);
      // The snapshot of an empty cluster has revision 0.
      if (etcd.clusterId === etcdCluster && Math.max(1, reached) >= revision) return etcd.timeline ?? 1;
      throw new PipelineError(
        'backup.behind',
        `the full snapshot has revision ${reached}, but the cluster was already at revision ${revision}`,
        {
          retryable: true,
        },
      );
    } catch (error) {
      this.#fail(error);
      return undefined;
    }
  }

  /** Returns when the chain cannot be continued. */
  async #watch(client: EtcdClient, chain: Chain, contact: ContactMonitor): Promise<void> {
    const { signal, note, everyMs } = this.#options;
    const { pending, times, clock } = this.#shared;
    const first = BigInt(chain.revision + 1);
    // Revisions up to this one were written while the follower was not watching.
    let backlogEnd = await client.linearizableRevision();
    contact.takeContactLossTime();
    if (this.#isDisconnected) note?.(`continuous backup has resumed at revision ${first}`);
    this.#isDisconnected = false;
    const start = chain.isStoredRow === undefined ? first : first - 1n;
    const onClusterRevision = (revision: bigint, time: Date): void => {
      contact.recordAnswer();
      times.recordClusterRevision(Number(revision), time);
    };
    const leases = new LeaseRequests(client);
    const watched = client.watch({ from: start, before: chain.lastChanges, signal, onClusterRevision });
    for await (const received of convertWatchEventsToRows(rememberLastChanges(watched, chain), start)) {
      const { revision, rows, gap } = received;
      if (revision < first && rows.length > 0) {
        if (chain.isStoredRow?.(rows[0]!) === false) {
          const reason = `The cluster was restored: its revision ${revision} differs from the stored one.`;
          this.#gap = { after: chain.revision, reason };
          return;
        }
        chain.isStoredRow = undefined;
        pending.setPrecedingRow(rows[0]!);
        continue;
      }
      if (gap !== undefined) return this.#endAtGap(chain, Number(gap.after), Number(gap.before));
      if (rows.length === 0) continue;
      const lostAt = contact.takeContactLossTime();
      const atMs = clock.now();
      const isLate = lostAt !== undefined || revision <= backlogEnd;
      if (!isLate) this.#upToDateAt = atMs;
      else if (lostAt !== undefined && revision > backlogEnd) this.#upToDateAt = lostAt;
      pending.add(
        received,
        { atMs, isLate, clockErrorMs: clock.errorMs(), notBeforeMs: isLate ? this.#upToDateAt : undefined },
        leases.requestNewLeases(rows),
      );
      chain.revision = Number(revision);
      // A failure here needs no report, because the watch fails for the same reason.
      if (!chain.isCollecting && performance.now() - chain.compactionCheckedAt >= everyMs)
        pending.expectHashes(this.#recordCompactionAndHashes(client, chain).catch(() => undefined));
      if (lostAt === undefined && !pending.isFull) continue;
      await pending.waitForSpace(signal);
      backlogEnd = await client.linearizableRevision();
    }
  }

  /** Segments that are already stored cannot be changed, so a retraction marks their revisions as unusable. */
  async #endAtGap(chain: Chain, after: number, before: number): Promise<void> {
    const { inStore, onPut, warn, signal } = this.#options;
    const reason = `etcd's watch omitted changes between revisions ${after} and ${before}.`;
    this.#shared.pending.discardAfter(after);
    this.#gap = { after, reason };
    if (after >= chain.revision) return;
    const history = { etcdCluster: chain.etcdCluster, timeline: await chain.timeline };
    for (let attempt = 0; ; attempt++) {
      try {
        await inStore(async (cluster) => {
          const id = await putRetraction(cluster, history, [after, before]);
          onPut?.(cluster, id);
        });
        return;
      } catch (error) {
        if (!isKlosetError(error) || error.code === 'key.ended') throw error;
        if (attempt === 0)
          warn?.(`${reason} This cannot be recorded yet, because the store is unavailable: ${error.message}`);
        await sleep(RETRY_MS, undefined, { signal });
      }
    }
  }

  /** A restore leaves out the rows that etcd had compacted, and is verified against the hashes. */
  async #recordCompactionAndHashes(client: EtcdClient, chain: Chain): Promise<void> {
    const { hashIntervalMs = DEFAULT_HASH_INTERVAL_MS, warn } = this.#options;
    chain.compactionCheckedAt = performance.now();
    chain.isCollecting = true;
    const collectAndRecordHashes = async (revision: number, onlyFromMemory: boolean): Promise<boolean> => {
      const hashes = await collectDistinctVoterHashes(client, revision, onlyFromMemory);
      if (chain !== this.#chain || hashes.length === 0) return false;
      chain.hashedAt = performance.now();
      this.#shared.pending.recordHashes(hashes);
      const disagreement = describeDisagreement(hashes);
      if (disagreement !== undefined) warn?.(`${disagreement}: one of them is corrupt`);
      return true;
    };
    try {
      const oldest = await client.oldestRevision(chain.compactRevision, chain.revision);
      if (oldest > chain.compactRevision) {
        const current = Number(await client.linearizableRevision());
        if (chain !== this.#chain) return;
        chain.compactRevision = oldest;
        this.#shared.pending.recordCompaction([current, oldest]);
        chain.unhashedCompaction = oldest;
      }
      // etcd has the hash only once the compaction has finished, so the next check asks again.
      if (
        chain.unhashedCompaction !== undefined &&
        (await collectAndRecordHashes(chain.unhashedCompaction, true))
      )
        chain.unhashedCompaction = undefined;
      if (performance.now() - chain.hashedAt >= hashIntervalMs)
        await collectAndRecordHashes(chain.revision, false);
    } finally {
      chain.isCollecting = false;
    }
  }
}

async function* rememberLastChanges(
  watched: AsyncIterable<WatchedRevision>,
  chain: Chain,
): AsyncGenerator<WatchedRevision> {
  for await (const each of watched) {
    if (each.events.length > 0) chain.lastChanges = each.events.map(({ keyValue }) => keyValue);
    yield each;
  }
}
