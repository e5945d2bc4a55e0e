import {
  addEpoch,
  changeLogObjectName,
  chunkName,
  type Cluster,
  clusterByName,
  createOwnerRing,
  encryptRecord,
  ensureClusterConfigObject,
  KlosetStoreError,
  type MasterBundle,
  newTimestampedId,
  putSegment,
  type SegmentDescription,
  snapshotRecordName,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  encodeRawRows,
  type MemoryStorage,
  newStore,
  putSnapshot,
} from '@etcd-kloset/kloset/testing';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { resolveRestorePoint } from '../resolve-restore-point.ts';
import { at, NOON_MS, segment, snapshot, type SnapshotChanges, toMs } from './outlines.ts';

export type Rows = Parameters<typeof encodeRawRows>[0];

/** A cluster in a store in memory, whose snapshots and segments have no rows unless a test needs them. Times are seconds after noon. */
export class StoredCluster {
  readonly clock = { now: at(-86_400) };
  readonly storage: MemoryStorage = createMemoryStorage({ clock: this.clock, isVersioned: false });
  cluster!: Cluster;
  #bundle!: MasterBundle;
  readonly snapshots: Record<string, SnapshotSummary> = {};
  #lastSegment: { readonly id: string; readonly to: number } | undefined;

  static async create(): Promise<StoredCluster> {
    const stored = new StoredCluster();
    const { store, ring, bundle } = await newStore(stored.storage);
    stored.#bundle = bundle;
    stored.cluster = clusterByName(store, ring, 'prod');
    await ensureClusterConfigObject(stored.cluster, 'prod', [], stored.clock.now);
    return stored;
  }

  /** Stores a snapshot that needs one chunk of its own. Its name is a capital letter. */
  async backUp(
    name: string,
    revision: number,
    second: number,
    changes: SnapshotChanges = {},
  ): Promise<string> {
    const { id: clusterId, ring } = this.cluster;
    const parent = Object.values(this.snapshots).at(-1)?.id;
    const summary = snapshot(revision, second, { id: newTimestampedId(at(second)), parent, ...changes });
    const digest = toDigest(name);
    this.clock.now = at(second);
    await this.storage.put(chunkName(clusterId, digest), Buffer.alloc(10));
    const map = { tables: [], rowChunks: [], bucketChunks: [] };
    await this.storage.put(
      snapshotRecordName(clusterId, summary.id),
      encryptRecord(ring, clusterId, summary, map, [{ kind: 'chunk', digest, size: 10 }]),
    );
    this.snapshots[name] = summary;
    return summary.id;
  }

  /** Like `backUp`, for a snapshot that holds these rows. */
  async backUpRows(name: string, rows: Rows, second: number, changes: SnapshotChanges = {}): Promise<void> {
    this.clock.now = at(second);
    const { summary } = await putSnapshot(this.cluster, {
      cluster: 'prod',
      chunks: [rows],
      time: at(second),
      change: (parts) => ({
        ...parts,
        summary: snapshot(0, second, { ...parts.summary, source: 'cluster', etcd: {}, ...changes }),
      }),
    });
    this.snapshots[name] = summary;
  }

  /** Makes the readers know of a key rotation at this second. The objects that are stored so far have the old key. */
  rotateKeys(second: number): void {
    this.cluster = { ...this.cluster, ring: createOwnerRing(addEpoch(this.#bundle, at(second))) };
  }

  /** Stores a segment with one write at each of these seconds, from a follower that has watched since noon. */
  async follow(
    after: number,
    seconds: readonly number[],
    changes: Partial<SegmentDescription> = {},
    rows: Rows = [],
    storedSecond?: number,
  ): Promise<string> {
    const { to, writeTimes, receivedMs } = segment(after, seconds);
    const previous = this.#lastSegment?.to === after ? this.#lastSegment.id : undefined;
    const times = { connectedAt: NOON_MS, seenAt: receivedMs, upToDateAt: receivedMs };
    const description = {
      etcdCluster: 'c1',
      timeline: 1,
      after,
      to,
      times: [],
      writeTimes,
      previous,
      ...times,
      ...changes,
    };
    const closedAt = new Date(seconds.length === 0 ? description.seenAt : receivedMs);
    this.clock.now = storedSecond === undefined ? closedAt : at(storedSecond);
    const id = await putSegment(this.cluster, description, encodeRawRows(rows), closedAt);
    this.#lastSegment = { id, to };
    return id;
  }

  /** Stores a heartbeat, which shows that the cluster was still at this revision. */
  idle(revision: number, second: number, changes: Partial<SegmentDescription> = {}): Promise<string> {
    return this.follow(revision, [], { seenAt: toMs(second), upToDateAt: toMs(second), ...changes });
  }

  loseChunk(name: string): void {
    this.storage.lose(chunkName(this.cluster.id, toDigest(name)));
  }

  corruptRecord(name: string): void {
    this.storage.objects.get(snapshotRecordName(this.cluster.id, this.snapshots[name]!.id))!.bytes =
      Buffer.from('corrupt');
  }

  loseSegment(id: string): void {
    this.storage.lose(changeLogObjectName(this.cluster.id, id));
  }

  /** Flips a bit in the header of a segment, or in its rows. */
  corruptSegment(id: string, part: 'header' | 'rows'): void {
    const { bytes } = this.storage.objects.get(changeLogObjectName(this.cluster.id, id))!;
    bytes[part === 'header' ? 100 : bytes.length - 50]! ^= 1;
  }

  /** Replaces ids with names, and times with `@` and their second. */
  shorten(text: string): string {
    return Object.entries(this.snapshots)
      .reduce((shortened, [name, { id }]) => shortened.replaceAll(id, name), text)
      .replaceAll(/\d{4}-[\d-]+T[\d:.]+Z/g, (time) => `@${(Date.parse(time) - NOON_MS) / 1000}`);
  }

  /** Returns the base snapshot and the revision, followed by the warnings. For a refusal, it returns the code, the message and the advice. */
  async resolve({
    name,
    second,
    revision,
  }: {
    name?: string;
    second?: number | 'now';
    revision?: number;
  }): Promise<string[]> {
    const request = {
      reference: name === undefined ? 'latest' : this.snapshots[name]!.id,
      cluster: 'prod',
      revision,
      time: typeof second === 'number' ? at(second) : second,
    };
    const lines = await resolveRestorePoint(this.cluster, request).then(
      (point) => [`${point.snapshot} ${point.revision ?? 'itself'}`, ...point.warnings],
      (error: unknown) => {
        if (!(error instanceof SnapshotOperationError || error instanceof KlosetStoreError)) throw error;
        return [error.code, error.message, error.advice ?? ''];
      },
    );
    return lines.map((line) => this.shorten(line));
  }
}

/** The digest of the chunk that the snapshot of this name needs. */
export function toDigest(name: string): string {
  return Buffer.from(name).toString('hex').padStart(64, '0');
}
