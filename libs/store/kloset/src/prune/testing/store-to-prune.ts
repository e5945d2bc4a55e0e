import { type StorageError } from '@etcd-kloset/storage';
import { type SegmentDescription } from '../../change-log/segment-schema.ts';
import { putSegment } from '../../change-log/segment.ts';
import { encodeRawRows, sampleRows } from '../../check/testing/plain-rows.ts';
import { ensureClusterConfigObject } from '../../cluster/cluster-config.ts';
import { type Cluster, clusterByName } from '../../cluster/cluster-folder.ts';
import { chunkName, newTimestampedId } from '../../format/object-names.ts';
import { type NeededObject } from '../../format/snapshot-map.ts';
import { type MasterBundle } from '../../keys/master-bundle.ts';
import { recordForgetting } from '../../markers/record-decisions.ts';
import { writeMissingIdleFlags } from '../../pending-deletion/idle-flags.ts';
import { putRecord } from '../../spec-support/forged-objects.ts';
import {
  createMemoryStorage,
  type MemoryStorage,
  type MemoryStorageOptions,
} from '../../testing/memory-storage.ts';
import { newStore } from '../../testing/new-store.ts';
import { type NeededChangeLog } from '../../change-log/needed-change-log.ts';
import { type PruneDecision } from '../prune-decision.ts';
import { type PrunedCluster } from '../prune-run.ts';
import { type PruneOptions, pruneStore } from '../prune.ts';

export const hourToMs = (hour: number): number =>
  Date.parse('2026-06-01T00:00Z') + Math.round(hour * 3_600_000);
export const atHour = (hour: number): Date => new Date(hourToMs(hour));
/** One millisecond, in hours. */
export const TICK = 1 / 3_600_000;

export const KEEP_CHANGE_LOG: NeededChangeLog = {
  sinceMs: -Infinity,
  arrivedSinceMs: -Infinity,
  orphanedBeforeMs: -Infinity,
};

/** One cluster in a bucket in memory, whose clock is set in hours. */
export class StoreToPrune {
  readonly clock = { now: atHour(-100) };
  readonly storage: MemoryStorage;
  cluster!: Cluster;
  bundle!: MasterBundle;
  /** Is called before each request, such as `delete NAME`, and can make it fail. */
  intercept: (request: string) => StorageError | Promise<void> | undefined = () => undefined;
  #revision = 1;

  private constructor(options: MemoryStorageOptions) {
    this.storage = createMemoryStorage({
      clock: this.clock,
      isVersioned: options.lockDays !== undefined,
      send: async (handle) => {
        const failure = await this.intercept(this.storage.requests.at(-1)!);
        if (failure !== undefined) throw failure;
        return handle();
      },
      ...options,
    });
  }

  static async create(options: MemoryStorageOptions = {}): Promise<StoreToPrune> {
    const created = new StoreToPrune(options);
    const { store, ring, bundle } = await newStore(created.storage);
    [created.cluster, created.bundle] = [clusterByName(store, ring, 'prod'), bundle];
    await ensureClusterConfigObject(created.cluster, 'prod', [], created.clock.now);
    await writeMissingIdleFlags(created.cluster, new Map());
    return created.at(0);
  }

  at(hour: number): this {
    this.clock.now = atHour(hour);
    return this;
  }

  /** Stores a chunk of ten bytes, whose digest is this number. */
  async putChunk(number: number): Promise<NeededObject> {
    const digest = String(number).padStart(64, '0');
    await this.storage.put(chunkName(this.cluster.id, digest), Buffer.alloc(10));
    return { kind: 'chunk', digest, size: 10 };
  }

  /** Stores the record of a snapshot with the chunks of these numbers. */
  async backUp(...chunks: number[]): Promise<string> {
    const id = newTimestampedId(this.clock.now);
    const needs = await Promise.all(chunks.map((number) => this.putChunk(number)));
    await putRecord(this.cluster, { id, cluster: 'prod', time: this.clock.now.toISOString() }, needs);
    return id;
  }

  forget(...ids: string[]): Promise<void> {
    return recordForgetting(this.cluster, ids, 'retention', this.clock.now);
  }

  /** Stores the next segment of the change log. */
  follow(id = newTimestampedId(this.clock.now), changes: Partial<SegmentDescription> = {}): Promise<string> {
    const description = {
      etcdCluster: 'c1',
      after: this.#revision,
      to: ++this.#revision,
      times: [],
      ...changes,
    };
    return putSegment(
      this.cluster,
      description,
      encodeRawRows(sampleRows(this.#revision, 1)),
      this.clock.now,
      id,
    );
  }

  async prune(decision: Partial<PruneDecision> = {}, options: PruneOptions = {}): Promise<PrunedCluster> {
    const decide = () => Promise.resolve({ snapshots: new Map(), changeLog: KEEP_CHANGE_LOG, ...decision });
    const { clusters } = await pruneStore(this.cluster.store, this.cluster.ring, decide, {
      now: () => this.clock.now,
      ...options,
    });
    return clusters[0]!;
  }

  /** The names of the objects that contain this text. */
  list(text: string): string[] {
    return [...this.storage.objects.keys()].filter((name) => name.includes(text)).sort();
  }

  has(text: string): boolean {
    return this.list(text).length > 0;
  }

  listChunks(): number[] {
    return this.list('/chunks/').map((name) => Number(name.slice(-64)));
  }

  /** Sets the end of the lock on the objects that contain this text. */
  lock(text: string, untilHour: number): void {
    for (const name of this.list(text)) this.storage.objects.get(name)!.lockedUntil = atHour(untilHour);
  }

  corrupt(text: string): void {
    for (const name of this.list(text)) {
      const { bytes } = this.storage.objects.get(name)!;
      bytes[bytes.length - 50]! ^= 1;
    }
  }
}
