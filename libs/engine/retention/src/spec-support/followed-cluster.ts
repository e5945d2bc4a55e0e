/* A cluster with continuous backup in a store in memory. Its snapshots are records without data. */
import {
  type Cluster,
  clusterByName,
  createCredentialRing,
  issueMaintenanceCredential,
  listSegments,
  listSnapshots,
  newTimestampedId,
  putSegment,
  type SegmentDescription,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  encodeRawRows,
  type MemoryStorage,
  newStore,
  putRecord,
  sampleRows,
  SPACE_PROBE,
} from '@etcd-kloset/kloset/testing';
import { type Storage, StorageError } from '@etcd-kloset/storage';
import { HOUR_MS } from '@etcd-kloset/timing';
import { applyForgetPlan, type ForgetOptions, planForget } from '../forget.ts';
import { extendLocks } from '../locks.ts';
import { prune, type RetentionPruneOptions } from '../prune.ts';

const ETCD_CLUSTER = 'cdf818194e3a8c32';

export class FollowedCluster {
  readonly clock = { now: new Date('2026-01-01T00:10:00Z') };
  readonly storage: MemoryStorage;
  owner!: Cluster;
  host!: Cluster;
  revision = 1;
  #parent: string | undefined;
  #previous: string | undefined;

  private constructor(lockDays: number | undefined) {
    this.storage = createMemoryStorage({ clock: this.clock, lockDays });
  }

  static async create(lockDays?: number): Promise<FollowedCluster> {
    const test = new FollowedCluster(lockDays);
    const { store, ring, bundle } = await newStore(test.storage);
    test.owner = clusterByName(store, ring, 'prod');
    test.host = { ...test.owner, ring: createCredentialRing(issueMaintenanceCredential(bundle)) };
    return test;
  }

  wait(hours: number): void {
    this.clock.now = new Date(+this.clock.now + hours * HOUR_MS);
  }

  async backUp(
    changes: Partial<SnapshotSummary> = {},
    needs: Parameters<typeof putRecord>[2] = [],
  ): Promise<string> {
    const { revision, clock } = this;
    const id = newTimestampedId(clock.now);
    await putRecord(
      this.owner,
      {
        id,
        cluster: 'prod',
        time: clock.now.toISOString(),
        source: 'cluster',
        parent: this.#parent,
        revision,
        compactRevision: revision,
        etcd: { clusterId: ETCD_CLUSTER, timeline: 1, members: [], alarms: [] },
        buckets: [],
        ...changes,
      },
      needs,
    );
    return (this.#parent = id);
  }

  /** Stores a segment with ten revisions, and returns its id. */
  async follow(changes: Partial<SegmentDescription> = {}): Promise<string> {
    const [after, to, nowMs] = [this.revision, (this.revision += 10), +this.clock.now];
    const description = {
      etcdCluster: ETCD_CLUSTER,
      timeline: 1,
      after,
      to,
      times: [[to, Math.floor(nowMs / 1000)]] as [number, number][],
      previous: this.#previous,
      connectedAt: 0,
      seenAt: nowMs,
      ...changes,
    };
    const rows = encodeRawRows(sampleRows(after + 1, 10));
    return (this.#previous = await putSegment(this.owner, description, rows, this.clock.now));
  }

  /** Takes snapshots with one segment after each. @returns their ids */
  async work(count: number, everyHours = 24, changes: Partial<SnapshotSummary> = {}): Promise<string[]> {
    const ids: string[] = [];
    while (ids.length < count) {
      ids.push(await this.backUp(changes));
      this.wait(everyHours / 2);
      await this.follow();
      this.wait(everyHours / 2);
    }
    return ids;
  }

  /** @returns the ids of the newly forgotten snapshots */
  async forget(options?: ForgetOptions, cluster = this.host): Promise<string[]> {
    return applyForgetPlan(await planForget(cluster, options), this.clock.now);
  }

  async prune(
    options?: RetentionPruneOptions,
  ): Promise<Awaited<ReturnType<typeof prune>>['clusters'][number]> {
    const { store, ring } = this.host;
    return (await prune(store, ring, { now: () => this.clock.now, ...options })).clusters[0]!;
  }

  /** Prunes while the store has no space for a chunk. */
  async pruneFullStore(options?: RetentionPruneOptions): ReturnType<FollowedCluster['prune']> {
    const { store, ring } = this.host;
    const put: Storage['put'] = (name, parts, putOptions) =>
      name === SPACE_PROBE
        ? Promise.reject(new StorageError('storage.full', 'The disk is full.'))
        : store.storage.put(name, parts, putOptions);
    const fullStore = { ...store, storage: { ...store.storage, put } };
    return (await prune(fullStore, ring, { now: () => this.clock.now, ...options })).clusters[0]!;
  }

  /** @returns the ids of the snapshots whose locks were renewed */
  async extendLocks(): Promise<string[]> {
    const { store, ring } = this.host;
    const records = [...this.storage.objects.values()].filter(({ name }) => name.includes('/snapshots/'));
    const before = records.map(({ lockedUntil }) => +lockedUntil!);
    await extendLocks(store, { ring, now: () => this.clock.now });
    return records
      .flatMap(({ name, lockedUntil }, index) =>
        +lockedUntil! > before[index]! ? name.split('/').at(-1)! : [],
      )
      .sort();
  }

  async listSnapshotIds(): Promise<string[]> {
    return (await listSnapshots([this.host])).snapshots.map(({ summary }) => summary.id);
  }

  async listSegmentIds(): Promise<string[]> {
    return (await listSegments(this.host)).map(({ id }) => id);
  }
}
