import { setTimeout as sleep } from 'node:timers/promises';
import { isKlosetError } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdClient, type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { putRetraction } from '@etcd-kloset/kloset';
import { type Chain, ChainManager, type FollowerState } from './chain-manager.ts';
import { type FollowOptions, loadConnection, RETRY_MS } from './follow-options.ts';
import { EndedLeases } from './ended-leases.ts';
import { waitUntilEndpointsMove } from './endpoint-monitor.ts';
import { HashRecorder } from './hash-recorder.ts';
import { LeaseRequests } from './lease-ttls.ts';
import { startLiveKeyCounter } from './live-key-counter.ts';
import { UserChangeSnapshots } from './user-change-snapshots.ts';
import { WatchBacklog } from './watch-backlog.ts';
import { ContactMonitor } from './watch-delay-detector.ts';
import { detectWatchGaps } from './watch-gaps.ts';
import { MAX_TIME_UNCERTAINTY_MS, WriteDelayMeter } from './write-delay-meter.ts';

/** A small HTTP/2 window, so that etcd holds back its responses while the store is unavailable. */
const WINDOW_BYTES = 128 * 1024;
/**
 * The maximum age of a revision report. The watch reports the cluster's revision one second after requesting it, so an
 * older report was delayed by a pause.
 */
const MAX_REPORT_AGE_MS = 2500;

/** Reads every revision from etcd into the queue, across reconnections, gaps and rollbacks. */
export class ClusterWatcher {
  readonly #options: FollowOptions;
  readonly #state: FollowerState;
  readonly #chainManager: ChainManager;
  readonly #fail: (error: unknown) => void;
  readonly #userChangeSnapshots: UserChangeSnapshots;
  #ofChain:
    | { readonly chain: Chain; readonly hashRecorder: HashRecorder; readonly delayMeter: WriteDelayMeter }
    | undefined;
  #connectionAbortController = new AbortController();
  #isDisconnected = false;

  constructor(options: FollowOptions, state: FollowerState, fail: (error: unknown) => void) {
    this.#options = options;
    this.#state = state;
    this.#fail = fail;
    this.#chainManager = new ChainManager(options, state, fail);
    this.#userChangeSnapshots = new UserChangeSnapshots(options, state.pendingSegments, fail);
  }

  /** Waits for a running snapshot, which the follower's signal aborts. */
  waitUntilIdle(): Promise<void> {
    return this.#userChangeSnapshots.waitUntilIdle();
  }

  /** Ends the watch, so that etcd is compared with the store again. */
  reconnect(): void {
    this.#connectionAbortController.abort();
  }

  async run(): Promise<never> {
    const { signal, warn } = this.#options;
    const chainManager = this.#chainManager;
    for (;;) {
      this.#connectionAbortController = new AbortController();
      try {
        const connectionOptions = await loadConnection(this.#options);
        const client = await connectEtcd({ ...connectionOptions, windowBytes: WINDOW_BYTES, signal });
        const contactMonitor = new ContactMonitor();
        const closeController = new AbortController();
        const openSignal = AbortSignal.any([signal, closeController.signal]);
        this.#reconnectWhenEndpointsMove(client, connectionOptions, openSignal);
        try {
          await this.#watchAndQueueRevisions(
            client,
            await chainManager.continueOrStartChain(client),
            contactMonitor,
            openSignal,
          );
        } finally {
          closeController.abort();
          contactMonitor.stop();
          client.close();
        }
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof EtcdError) || chainManager.chain === undefined) throw error;
        // Retrying cannot help, because the endpoint itself is unsuitable.
        if (error.context['reason'] === 'grpc-proxy') throw error;
        const { revision: afterRevision } = chainManager.chain.receivedRevisions;
        if (error.code === 'etcd.restored')
          chainManager.break ??= { after: afterRevision, cause: 'rollback', reason: error.message };
        else if (error.code === 'etcd.compacted')
          chainManager.break ??= {
            after: afterRevision,
            cause: 'compaction',
            reason: `etcd has compacted the changes after revision ${afterRevision}.`,
          };
        else if (error.code === 'etcd.revision-too-large')
          chainManager.break ??= { after: afterRevision, cause: 'omission', reason: error.message };
        else if (error.code === 'etcd.too-far-behind')
          chainManager.break ??= { after: afterRevision, cause: 'backlog', reason: error.message };
        else if (!this.#connectionAbortController.signal.aborted) {
          if (!this.#isDisconnected)
            warn?.(`continuous backup is interrupted and will be retried: ${error.message}`);
          this.#isDisconnected = true;
          this.#options.onRetry?.(error);
          await sleep(RETRY_MS, undefined, { signal });
        }
      }
    }
  }

  #reconnectWhenEndpointsMove(client: EtcdClient, connection: EtcdConnection, signal: AbortSignal): void {
    if (this.#options.endpointCheckIntervalMs !== Infinity)
      waitUntilEndpointsMove(client, connection, this.#options, signal).then(
        (msSinceConfirmation) => {
          if (signal.aborted) return;
          const { pendingSegments, clock } = this.#state;
          pendingSegments.recordEndpointMove(clock.getStoreTimeMs() - msSinceConfirmation);
          this.#options.warn?.('the endpoints now lead to another etcd, so continuous backup moves there');
          this.reconnect();
        },
        (error: unknown) => {
          if (!signal.aborted) this.#fail(error);
        },
      );
  }

  /** Returns when the chain cannot be continued. */
  async #watchAndQueueRevisions(
    client: EtcdClient,
    chain: Chain,
    contactMonitor: ContactMonitor,
    openSignal: AbortSignal,
  ): Promise<void> {
    const { pendingSegments, storedUntilTracker, clock } = this.#state;
    const signal = AbortSignal.any([this.#options.signal, this.#connectionAbortController.signal]);
    const { receivedRevisions } = chain;
    if (this.#ofChain?.chain !== chain)
      this.#ofChain = {
        chain,
        hashRecorder: new HashRecorder(this.#options, pendingSegments),
        delayMeter: new WriteDelayMeter(),
      };
    const { hashRecorder, delayMeter } = this.#ofChain;
    const backlog = new WatchBacklog();
    const extendBacklog = (): Promise<number> => backlog.extend(() => delayMeter.readRevision(client));
    const recordWatchStart = async (): Promise<void> => {
      contactMonitor.recordWatchStart();
      const revisionRequestedAtMs = clock.getStoreTimeMs();
      const lastBacklogRevision = await extendBacklog();
      pendingSegments.recordWatchStart(clock.getStoreTimeMs(), lastBacklogRevision, revisionRequestedAtMs);
    };
    const startRevision = BigInt(receivedRevisions.revision + 1);
    const countLiveKeys = await startLiveKeyCounter(client, startRevision);
    await recordWatchStart();
    void delayMeter.probeUntilAborted(client, openSignal);
    if (this.#isDisconnected)
      this.#options.note?.(`continuous backup has resumed at revision ${startRevision}`);
    this.#isDisconnected = false;

    const watchStream = client.watch({
      from: startRevision,
      before: receivedRevisions.lastRows,
      signal,
      onClusterRevision: (revision, time) => {
        contactMonitor.recordEtcdResponse();
        this.#userChangeSnapshots.snapshotIfUsersChanged(client, chain);
        storedUntilTracker.recordClusterRevision(Number(revision), time);
        const revisionReportAgeMs = Date.now() - time.getTime();
        if (revisionReportAgeMs < 0 || revisionReportAgeMs > MAX_REPORT_AGE_MS) return;
        backlog.recordReport(Number(revision), revisionReportAgeMs);
        pendingSegments.recordClusterRevision(Number(revision), clock.getStoreTimeMs() - revisionReportAgeMs);
      },
      // Authentication may have been enabled since the watch began.
      onUnreadableRevision: () => this.#userChangeSnapshots.snapshotIfUsersChanged(client, chain),
      onMemberChange: ({ name, id }, cause) =>
        this.#options.warn?.(`continuous backup has moved to the member ${name || id}: ${cause.message}`),
      beforeResume: async () => {
        contactMonitor.recordWatchStart();
        if (!(await this.#chainManager.checkChainCanContinue(client)))
          throw new EtcdError('etcd.restored', this.#chainManager.break!.reason);
        await recordWatchStart();
      },
    });
    const leaseTtlRequester = new LeaseRequests(client);
    const leaseEndDetector = new EndedLeases(client);
    for await (const revisionWithRows of detectWatchGaps(watchStream, startRevision)) {
      const { rows, gap } = revisionWithRows;
      if (gap !== undefined) return this.#endChainAtGap(chain, Number(gap.after), Number(gap.before));
      if (rows.length === 0) continue;
      receivedRevisions.add(revisionWithRows);
      const wasContactLost = contactMonitor.takeContactLoss();
      const receivedAtMs = clock.getLaterOfHostAndStoreMs();
      const mayBeDelayedByContactLoss = wasContactLost || contactMonitor.isDraining;
      const isInBacklog = backlog.includes(receivedRevisions.revision);
      const maxDelayMs = delayMeter.measureMaxDelayMs(receivedRevisions.revision);
      const wasReceivedLate =
        mayBeDelayedByContactLoss || isInBacklog || (maxDelayMs ?? Infinity) > MAX_TIME_UNCERTAINTY_MS;
      const { liveKeys, liveNodes } = countLiveKeys(revisionWithRows);
      pendingSegments.addRevision(
        revisionWithRows,
        {
          atMs: receivedAtMs,
          isLate: wasReceivedLate,
          liveKeys,
          liveNodes,
          clockErrorMs: clock.getClockSkewMs(),
          notBeforeMs: maxDelayMs === undefined ? undefined : receivedAtMs - maxDelayMs,
        },
        leaseTtlRequester.requestTtlsOfNewLeases(rows),
        leaseEndDetector.detectLeaseEndDeletion(revisionWithRows),
      );
      if (!wasReceivedLate)
        pendingSegments.recordClusterRevision(receivedRevisions.revision, clock.getStoreTimeMs());
      if (!mayBeDelayedByContactLoss)
        hashRecorder.collectHashesIfDue(
          client,
          receivedRevisions.revision,
          contactMonitor.createUninterruptedCheck(),
        );
      if (wasContactLost || pendingSegments.isFull) {
        await pendingSegments.waitForSpace(signal);
        await extendBacklog();
        contactMonitor.beginBacklogDrainPeriod();
      } else if (backlog.needsExtension(receivedRevisions.revision)) await extendBacklog();
    }
  }

  /** Segments that are already stored cannot be changed, so a retraction marks their revisions as unusable. */
  async #endChainAtGap(chain: Chain, after: number, before: number): Promise<void> {
    const { withStoredCluster, onPut: onSegmentStored, warn, signal } = this.#options;
    const reason = `etcd's watch omitted changes between revisions ${after} and ${before}.`;
    this.#state.pendingSegments.discardAfter(after);
    this.#chainManager.break = { after, cause: 'omission', reason };
    if (after >= chain.receivedRevisions.revision) return;
    const clusterAndTimeline = { etcdCluster: chain.etcdCluster, timeline: await chain.timeline };
    for (let attempt = 0; ; attempt++) {
      try {
        await withStoredCluster(async (cluster) => {
          const retractionId = await putRetraction(cluster, clusterAndTimeline, [after, before]);
          onSegmentStored?.(cluster, retractionId);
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
}
