import { type ChangeLogGap, type ObservedState } from '@etcd-kloset/change-log';
import { type Cluster, type SnapshotSummary } from '@etcd-kloset/kloset';
import { type RowSequence } from '@etcd-kloset/mvcc';
import { type AttachmentFile, type DecodedFile, type Observer } from '@etcd-kloset/snapshot-io';
import { type Intake } from '../1-take/stream-intake.ts';
import { type Verdict } from '../3-prove/compare-hashes.ts';
import { type OwnParent } from '../4-store/ambiguous-cluster-name.ts';
import { type StoredChunk } from '../4-store/chunk-sink.ts';
import { type ExaminedKeys } from '../4-store/key-sample.ts';
import { type Parent } from '../4-store/parent-snapshot.ts';

/** The metadata of a snapshot that does not come from its rows. */
export interface SnapshotFacts {
  readonly clusterName: string;
  readonly time: Date;
  readonly source: SnapshotSummary['source'];
  readonly etcd: SnapshotSummary['etcd'];
  /** A revision that the database is known to have reached, or 0. In a full backup, a quorum has confirmed it. */
  readonly revisionAtLeast: number;
  /** The file is known to be corrupt. It is stored, but never counts as the latest snapshot. */
  readonly isDoubted?: boolean | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly keepForMs?: number | undefined;
  readonly request?: SnapshotSummary['request'];
}

/** What a snapshot record needs besides the content of the etcd database, which is in {@link ScannedContent}. */
export interface RecordOptions extends Observer {
  readonly cluster: Cluster;
  /** The size and checksums of the stream. */
  readonly intake: Pick<Intake, 'size' | 'sha256' | 'trailer'>;
  readonly facts: SnapshotFacts;
  /** True for a copy, which was already compared with its predecessor when it was first taken. */
  readonly isAlreadyCompared?: boolean | undefined;
  /** Whether to verify the change log against the rows that etcd still has. */
  readonly verifyChangeLog?: boolean | undefined;
  /** Set for a backup of a live cluster, whose timeline has to be detected. */
  readonly readClusterRevision?: ObservedState['readClusterRevision'] | undefined;
  /** Set for a backup of a live cluster. It takes the key prefixes of the API servers. */
  readonly readKubernetesVersion?: ((prefixes: readonly string[]) => Promise<string | undefined>) | undefined;
  /** How far the store's clock is ahead of this host's, in milliseconds. */
  readonly clockOffset?: Promise<number> | undefined;
  readonly onGap?: ((gap: ChangeLogGap) => unknown) | undefined;
  /** The list of the observer's warnings, which keeps growing. It is copied into the record. */
  readonly warnings: readonly string[];
  readonly attachments: readonly AttachmentFile[];
  readonly startedAt: Date;
  readonly signal: AbortSignal | undefined;
}

export interface ScannedContent {
  readonly encoding: SnapshotSummary['encoding'];
  readonly revision: number;
  readonly compactRevision: number;
  readonly pageSize: number;
  readonly total: number;
  /** An opaque snapshot has none. */
  readonly keys?: ExaminedKeys | undefined;
  readonly buckets: SnapshotSummary['buckets'];
  readonly statusHash: number;
  readonly kubernetes: DecodedFile['kubernetes'];
  /** The new bucket chunks. In the map they follow the reused ones. */
  readonly bucketChunks: readonly StoredChunk[];
  /** The parent's bucket chunks that are reused. */
  readonly keptBucketChunks?: readonly StoredChunk[] | undefined;
  readonly basis?: SnapshotSummary['basis'];
  readonly auth?: SnapshotSummary['etcd']['auth'];
  readonly verdict: Verdict;
  readonly opaqueReason: string | undefined;
  /** The metadata of the snapshot's rows, in revision order. An opaque snapshot has none. */
  readonly sequence?: RowSequence | undefined;
}

export interface ChosenParent extends Parent {
  readonly read: OwnParent;
}
