import { type SegmentDescription } from '../change-log/segment-schema.ts';
import { putSegment } from '../change-log/segment.ts';
import { indexNewPeriods } from '../change-log/update-header-indexes.ts';
import { ensureClusterConfigObject } from '../cluster/cluster-config.ts';
import { type Cluster, clusterByName, joinPartsAndComputeDigest } from '../cluster/cluster-folder.ts';
import { chunkName, newTimestampedId, snapshotRecordName } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { DEFAULT_SETUP_POLICY, type ProtectionPolicy } from '../policy/protection-policy.ts';
import { recordPolicy } from '../policy/record-policy.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const NO_ROWS = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
const ETCD = { clusterId: 'cdf818194e3a8c32', timeline: 1, members: [], alarms: [] };

/** Writes the metadata that a cluster's own hosts would store, for tests of monitoring. Its backups hold no rows. */
export class SyntheticCluster {
  readonly name: string;
  cluster: Cluster;
  /** The chunk that only the newest snapshot needs. */
  newestChunk = '';
  newestId: string | undefined;
  revision = 1;
  #connectedAt: number | undefined;

  constructor({ store, ring }: Pick<Cluster, 'store' | 'ring'>, name: string) {
    this.name = name;
    this.cluster = clusterByName(store, ring, name);
  }

  async setUp(changes: Partial<ProtectionPolicy> = {}): Promise<void> {
    await ensureClusterConfigObject(this.cluster, this.name, [], new Date());
    await recordPolicy(this.cluster, { ...DEFAULT_SETUP_POLICY, ...changes }, { isDelegated: true });
  }

  /** Stores the snapshots that the default retention leaves of 30 days. @param setClock moves the storage's clock to each one */
  async backUpForAMonth(untilMs: number, setClock?: (ms: number) => void): Promise<void> {
    for (let hours = 30 * 24; hours >= 0; hours -= hours > 16 * 24 ? 7 * 24 : hours > 48 ? 24 : 1) {
      setClock?.(untilMs - hours * HOUR_MS);
      await this.backUp(untilMs - hours * HOUR_MS);
    }
  }

  async backUp(atMs = Date.now(), changes: Partial<SnapshotSummary> = {}): Promise<void> {
    const { cluster, revision } = this;
    const time = new Date(atMs);
    const id = newTimestampedId(time);
    const summary: SnapshotSummary = {
      ...sampleSummary(),
      id,
      cluster: this.name,
      time: time.toISOString(),
      parent: this.newestId,
      source: 'cluster',
      proof: 'proven',
      etcd: ETCD,
      revision,
      ...changes,
    };
    const { digest, size, parts } = joinPartsAndComputeDigest([Buffer.from(id)]);
    this.newestChunk = chunkName(cluster.id, digest);
    await cluster.store.storage.put(this.newestChunk, parts);
    const record = encryptRecord(
      cluster.ring,
      cluster.id,
      summary,
      { rowChunks: [], tables: [], bucketChunks: [] },
      [{ kind: 'chunk', digest, size }],
    );
    await cluster.store.storage.put(snapshotRecordName(cluster.id, id), record);
    this.newestId = id;
  }

  async indexChangeLog(): Promise<void> {
    await indexNewPeriods(this.cluster, Date.now());
  }

  /** Stores one minute of the change log. */
  async follow(
    atMs = Date.now(),
    deletedSecrets = 0,
    changes: Partial<SegmentDescription> = {},
  ): Promise<void> {
    const after = this.revision;
    this.revision += 100;
    const minute = Math.floor(atMs / MINUTE_MS);
    const description: SegmentDescription = {
      etcdCluster: ETCD.clusterId,
      timeline: ETCD.timeline,
      after,
      to: this.revision,
      times: [[this.revision, Math.floor(atMs / 1000)]],
      connectedAt: (this.#connectedAt ??= atMs),
      seenAt: atMs,
      upToDateAt: atMs,
      nextRecordBy: atMs + 3 * MINUTE_MS,
      activity: [
        { minute, kind: 'events', written: 40, deleted: 30, firstDeletion: after + 1 },
        {
          minute,
          kind: 'secrets',
          written: 1,
          deleted: deletedSecrets,
          firstDeletion: after + 1,
          keysLeft: 1000,
        },
      ],
      ...changes,
    };
    await putSegment(this.cluster, description, NO_ROWS, new Date(atMs));
  }
}
