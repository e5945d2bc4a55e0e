/** A cluster member, with the same fields as `etcdctl member list`. Ids are hexadecimal. */
export interface Member {
  readonly id: string;
  /** Empty until the member has started for the first time. */
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Set on {@link GRPC_PROXY} only. */
  readonly isProxy?: true;
}

/**
 * etcd's grpc-proxy hides the real members, and passes each call on to any of them. This placeholder represents all
 * members behind the proxy.
 */
export const GRPC_PROXY: Member = {
  id: '0',
  name: 'grpc-proxy',
  clientUrls: [],
  peerUrls: [],
  isLearner: false,
  isProxy: true,
};

export interface MemberStatus {
  readonly memberId: string;
  /** The endpoint that returned this status. */
  readonly endpoint: string;
  /** The server's version, such as `3.5.16`. */
  readonly version: string;
  /** The schema of the database, such as `3.6.0`; empty before etcd 3.6. */
  readonly storageVersion: string;
  /** The size of the database file in bytes, which is about the size of a snapshot. */
  readonly dbSize: number;
  /** The bytes of the database file that are in use. */
  readonly dbSizeInUse: number;
  /** The leader's member id, or undefined while the member sees none. */
  readonly leader: string | undefined;
  readonly raftIndex: bigint;
  readonly raftAppliedIndex: bigint;
  readonly raftTerm: bigint;
  /** The member's current revision. */
  readonly revision: bigint;
  readonly isLearner: boolean;
  readonly errors: readonly string[];
}

export interface Alarm {
  /** `0` if the alarm does not name a member. */
  readonly memberId: string;
  readonly type: 'NOSPACE' | 'CORRUPT' | 'UNKNOWN';
}

export interface MemberHash {
  /** CRC-32C, unsigned. */
  readonly hash: number;
  /** The member's compaction revision at the time of the hash, or -1 if it has never compacted. */
  readonly compactRevision: bigint;
  /** The revision that was hashed. Only etcd 3.6 and later report it. */
  readonly hashRevision: bigint | undefined;
  /** The member's current revision when it answered. */
  readonly revision: bigint;
}
