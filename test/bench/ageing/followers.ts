/*
 * The follower of the active host. Its timers cannot run on a clock that jumps, so the benchmark calls the steps that reach
 * the store: its writer, and its checks of the clock and the key.
 */
import { randomBytes } from 'node:crypto';
import { detectWatchGaps, PendingSegment } from '@etcd-kloset/change-log';
import { type EtcdClient as WatchClient } from '@etcd-kloset/etcd';
import {
  findEndCheckpoint,
  recheckEpochBeforeCommit,
  SegmentWriter,
  type SnapshotSummary,
  STORE_FILE,
} from '@etcd-kloset/kloset';
import { type EtcdClient } from '@etcd-kloset/testing';
import { type Installation, MINUTE_MS } from './installation.ts';

export const KEY_COUNT = 200;
/** The deadline that a follower records at the default interval. */
const NEXT_SEGMENT_WITHIN_MS = 150_000;

export function writeKey(etcd: EtcdClient, number: number): Promise<bigint> {
  return etcd.put(`/app/${number}`, randomBytes(1000));
}

type FollowedCluster = Pick<Installation, 'meter' | 'bucket' | 'writer' | 'startMs'>;

export class Followers {
  /** The segment that the next write goes into. */
  open: PendingSegment;
  readonly #installation: FollowedCluster;
  readonly #etcd: EtcdClient;
  readonly #watch: ReturnType<typeof detectWatchGaps>;
  readonly #writer = new SegmentWriter({ rollsUp: false, warn: console.warn });

  constructor(
    installation: FollowedCluster,
    etcd: EtcdClient,
    watchClient: WatchClient,
    base: SnapshotSummary,
  ) {
    this.#installation = installation;
    this.#etcd = etcd;
    const from = BigInt(base.revision + 1);
    this.#watch = detectWatchGaps(watchClient.watch({ from }), from);
    this.open = new PendingSegment(
      { etcdCluster: base.etcd.clusterId!, revision: base.revision },
      Promise.resolve(base.etcd.timeline),
      findEndCheckpoint(base),
    );
  }

  /** Writes one key to etcd, and adds it to the open segment. As in Kubernetes, a few keys get most of the writes. */
  async write(): Promise<void> {
    const { revision } = this.open.endPosition;
    await writeKey(this.#etcd, Math.floor(((revision * 0.618034) % 1) ** 6 * 0.75 * KEY_COUNT));
    while (this.open.endPosition.revision === revision) {
      const watched = await this.#watch.next();
      if (watched.done === true) throw new Error('The watch has ended.');
      if (watched.value.rows.length > 0)
        this.open.addRevision(watched.value, { atMs: Date.now(), isLate: false });
    }
  }

  /** Adds what others have written during the last minute to the open segment. */
  async receiveWrites(): Promise<void> {
    const first = this.open.endPosition.revision;
    const last = Number((await this.#etcd.status()).revision);
    while (this.open.endPosition.revision < last) {
      const watched = await this.#watch.next();
      if (watched.done === true) throw new Error('The watch has ended.');
      const atMs =
        Date.now() - Math.round((40_000 * (last - this.open.endPosition.revision)) / (last - first));
      if (watched.value.rows.length > 0) this.open.addRevision(watched.value, { atMs, isLate: false });
    }
  }

  async compact(): Promise<void> {
    const { revision } = this.open.endPosition;
    await this.#etcd.compact(BigInt(revision - 1), true);
    this.open.compacted = [revision, revision - 1];
  }

  /** @param put stores the segment and returns its id */
  async closeSegment(put: (content: Parameters<SegmentWriter['put']>[1]) => Promise<string>): Promise<void> {
    const [segment, nowMs] = [this.open, Date.now()];
    segment.liveness = {
      connectedAt: this.#installation.startMs,
      seenAt: nowMs,
      upToDateAt: nowMs,
      nextRecordBy: nowMs + NEXT_SEGMENT_WITHIN_MS,
    };
    segment.chain.previous = await put({ description: await segment.buildHeader(), rows: segment.rows });
    this.open = segment.createNextSegment();
  }

  async runMinute(write = (): Promise<void> => this.write()): Promise<void> {
    const { meter, bucket, writer, startMs } = this.#installation;
    await write();
    await meter.charge('follower', async () => {
      await bucket.stat(STORE_FILE);
      if (Math.floor(Date.now() / MINUTE_MS) % 10 === 0)
        await recheckEpochBeforeCommit(writer, {
          begun: new Date(startMs),
          now: new Date(),
          warn: console.warn,
        });
      await this.closeSegment((content) => this.#writer.put(writer, content, new Date()));
      await this.#writer.waitForBackgroundUploads();
    });
  }
}
