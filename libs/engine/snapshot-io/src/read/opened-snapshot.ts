import {
  type Cluster,
  type DecodedRows,
  type Loss,
  type PlainBucketRow,
  type RowColumns,
  type SnapshotMap,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';

/** The subset of keys to which a snapshot was narrowed. */
interface KeySubset {
  readonly prefix: Uint8Array;
  /** How many keys have the prefix at the snapshot's revision. */
  readonly keys: number;
}

/** The snapshots from before a restore point that supply what has no revision. */
export interface EarlierSources {
  /** The last snapshot before the restore point, if there is one. */
  readonly nearest: SnapshotSummary | undefined;
  /** Undefined if there is none, or if neither it nor the base snapshot has users or roles. */
  readonly users: OpenedSnapshot | undefined;
  readonly attachments: OpenedSnapshot | undefined;
}

/** A snapshot whose record has been read, so that its tables and chunks can be located. */
export interface OpenedSnapshot {
  readonly cluster: Cluster;
  readonly summary: SnapshotSummary;
  readonly snapshotMap: SnapshotMap;
  /** What the snapshot has permanently lost. `map` then covers only the remainder. */
  readonly loss?: Loss | undefined;
  /** The original snapshot, if this one was derived from it by `deriveSnapshotAtRevision` or `narrowToPrefix`. */
  readonly baseSnapshot?: Pick<OpenedSnapshot, 'summary' | 'snapshotMap'> | undefined;
  /** Set by the restore plan if the original snapshot was taken after the restore point. */
  readonly earlier?: EarlierSources | undefined;
  /** Chunks that were decoded while deriving this state, by digest. A restore reuses them. */
  readonly decodedChunks?: ReadonlyMap<string, DecodedRows> | undefined;
  /** Set if `narrowToPrefix` limited this snapshot to some of its keys. */
  readonly keySubset?: KeySubset | undefined;
  /** Set if `findExpiredLeases` has left out leases and their keys. */
  readonly hasEndedLeases?: boolean | undefined;
  /** Set by `withAuthFromSnapshot`: the rows that replace those of the authentication buckets, by bucket name. */
  readonly authRows?: ReadonlyMap<string, readonly PlainBucketRow[]> | undefined;
  /** The granted TTLs in seconds, by lease id, that the change log has recorded. */
  readonly leaseTtls?: ReadonlyMap<bigint, number> | undefined;
  /**
   * Compares a replayed state with etcd's own hashes. It reads the snapshot's chunks, so they must not be in cold storage. A caller that
   * needs the keys too can share that pass: `visit` receives every row that the state had before `narrowToPrefix`.
   */
  readonly verify?: ((visit?: KeyRowVisitor) => Promise<Verification>) | undefined;
}

/**
 * Receives a row with its key but not its value.
 *
 * @param row the row's index in `rows`, the decoded chunk
 * @param chunk the chunk's index in the map
 * @param entry the row's index in `columns`, which come from the tables
 */
export type KeyRowVisitor = (
  rows: DecodedRows,
  row: number,
  chunk: number,
  columns: RowColumns,
  entry: number,
) => void;

/** How far a restore point is confirmed by hashes that etcd computed. */
export interface Verification {
  readonly status: 'verified' | 'unverified' | 'mismatch';
  /** The last revision, up to the restore point, whose state matches etcd's hashes. */
  readonly verifiedUpTo: number | undefined;
  /** Why the state is not verified. */
  readonly reason?: string | undefined;
}
