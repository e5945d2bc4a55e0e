import { setTimeout as sleep } from 'node:timers/promises';
import { isKlosetError } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { putRetraction } from '@etcd-kloset/kloset';
import { type Chain, ChainManager, type FollowerState } from './chain-manager.ts';
import { type FollowOptions, RETRY_MS } from './follow-options.ts';
import { EndedLeases } from './ended-leases.ts';
import { HashRecorder } from './hash-recorder.ts';
import { LeaseRequests } from './lease-ttls.ts';
import { ContactMonitor } from './watch-delay-detector.ts';
import { convertWatchEventsToRows } from './watch-events-to-rows.ts';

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
  readonly #chains: ChainManager;
  #hashes: { readonly chain: Chain; readonly recorder: HashRecorder } | undefined;
  #connection = new AbortController();
  #isDisconnected = false;
  /** The last time at which the follower had received every write, in milliseconds since 1970. */
  #upToDateAt: number | undefined;

  constructor(options: FollowOptions, state: FollowerState, fail: (error: unknown) => void) {
    this.#options = options;
    this.#state = state;
    this.#chains = new ChainManager(options, state, fail);
  }

  /** Ends the watch, so that etcd is compared with the store again. */
  reconnect(): void {
    this.#connection.abort();
  }

  async run(): Promise<never> {
    const { connection, signal, warn } = this.#options;
    const chains = this.#chains;
    for (;;) {
      this.#connection = new AbortController();
      try {
        const connectionOptions = typeof connection === 'function' ? await connection() : connection;
        const client = await connectEtcd({ ...connectionOptions, windowBytes: WINDOW_BYTES, signal });
        const contact = new ContactMonitor(this.#state.clock);
        try {
          await this.#watch(client, await chains.open(client), contact);
        } finally {
          contact.stop();
          client.close();
        }
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof EtcdError) || chains.chain === undefined) throw error;
        // Retrying cannot help, because the endpoint itself is unsuitable.
        if (error.context['reason'] === 'grpc-proxy') throw error;
        const { revision: afterRevision } = chains.chain.received;
        if (error.code === 'etcd.restored')
          chains.break ??= { after: afterRevision, cause: 'rollback', reason: error.message };
        else if (error.code === 'etcd.compacted')
          chains.break ??= {
            after: afterRevision,
            cause: 'compaction',
            reason: `etcd has compacted the changes after revision ${afterRevision}.`,
          };
        else if (!this.#connection.signal.aborted) {
          if (!this.#isDisconnected)
            warn?.(`continuous backup is interrupted and will be retried: ${error.message}`);
          this.#isDisconnected = true;
          await sleep(RETRY_MS, undefined, { signal });
        }
      }
    }
  }

  /** Returns when the chain cannot be continued. */
  async #watch(client: EtcdClient, chain: Chain, contact: ContactMonitor): Promise<void> {
    const { pending, times, clock } = this.#state;
    const signal = AbortSignal.any([this.#options.signal, this.#connection.signal]);
    const { received } = chain;
    if (this.#hashes?.chain !== chain) {
      this.#hashes = { chain, recorder: new HashRecorder(this.#options, pending) };
      this.#upToDateAt = undefined;
    }
    const { recorder } = this.#hashes;
    // Revisions up to this one were written while the follower was not watching.
    let lastBacklogRevision = 0;
    const beginStream = async (): Promise<void> => {
      contact.recordInterruption();
      const askedAt = clock.storeNow();
      lastBacklogRevision = Number(await client.linearizableRevision());
      pending.recordConnection(clock.storeNow(), lastBacklogRevision, askedAt);
    };
    await beginStream();
    const startRevision = BigInt(received.revision + 1);
    if (this.#isDisconnected)
      this.#options.note?.(`continuous backup has resumed at revision ${startRevision}`);
    this.#isDisconnected = false;

    const watchStream = client.watch({
      from: startRevision,
      before: received.lastRows?.map(({ value }) => value),
      signal,
      onClusterRevision: (revision, time) => {
        contact.recordAnswer();
        times.recordClusterRevision(Number(revision), time);
        const ageMs = Date.now() - time.getTime();
        if (ageMs < 0 || ageMs > MAX_REPORT_AGE_MS) return;
        pending.recordClusterRevision(Number(revision), clock.storeNow() - ageMs);
        if (Number(revision) === received.revision) this.#upToDateAt = clock.now() - ageMs;
      },
      onMemberChange: ({ name, id }, cause) =>
        this.#options.warn?.(`continuous backup has moved to the member ${name || id}: ${cause.message}`),
      beforeResume: async () => {
        contact.recordInterruption();
        if (!(await this.#chains.confirm(client)))
          throw new EtcdError('etcd.restored', this.#chains.break!.reason);
        await beginStream();
      },
    });
    const leases = new LeaseRequests(client);
    const endedLeases = new EndedLeases(client);
    for await (const change of convertWatchEventsToRows(watchStream, startRevision)) {
      const { rows, gap } = change;
      if (gap !== undefined) return this.#endChainAtGap(chain, Number(gap.after), Number(gap.before));
      if (rows.length === 0) continue;
      received.add(change);
      const contactLostAt = contact.takeContactLossTime();
      const atMs = clock.now();
      const isBuffered = contactLostAt !== undefined || contact.isDraining;
      const wasReceivedLate = isBuffered || received.revision <= lastBacklogRevision;
      if (!wasReceivedLate) this.#upToDateAt = atMs;
      else if (contactLostAt !== undefined && received.revision > lastBacklogRevision)
        this.#upToDateAt = contactLostAt;
      pending.add(
        change,
        {
          atMs,
          isLate: wasReceivedLate,
          clockErrorMs: clock.errorMs(),
          notBeforeMs: wasReceivedLate ? this.#upToDateAt : undefined,
        },
        leases.requestNewLeases(rows),
        endedLeases.check(change),
      );
      if (!wasReceivedLate) pending.recordClusterRevision(received.revision, clock.storeNow());
      if (!isBuffered) recorder.collectIfDue(client, received.revision, contact.watchInterruptions());
      if (contactLostAt === undefined && !pending.isFull) continue;
      await pending.waitForSpace(signal);
      lastBacklogRevision = Number(await client.linearizableRevision());
      contact.beginDraining();
    }
  }

  /** Segments that are already stored cannot be changed, so a retraction marks their revisions as unusable. */
  async #endChainAtGap(chain: Chain, after: number, before: number): Promise<void> {
    const { inStore, onPut, warn, signal } = this.#options;
    const reason = `etcd's watch omitted changes between revisions ${after} and ${before}.`;
    this.#state.pending.discardAfter(after);
    this.#chains.break = { after, cause: 'omission', reason };
    if (after >= chain.received.revision) return;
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
}
