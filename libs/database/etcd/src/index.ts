/**
 * An etcd client for backups: members, status, hashes, the snapshot stream, watches and key access. Only
 * `writeIf`, `grantLease`, `disarmAlarm` and the membership calls modify a cluster.
 */

export { type AuthUser, decodeAuthUser } from './client/auth-status.ts';
export { rankSnapshotSources } from './client/choose-members.ts';
export { type EtcdClient } from './client/client.ts';
export { connectEtcd } from './client/connect-etcd.ts';
export { type Alarm, type Member, type MemberHash, type MemberStatus } from './client/member-types.ts';
export {
  type EtcdAuth,
  type EtcdConnection,
  type EtcdTls,
  type Tunnel,
} from './client/connection-settings.ts';
export { parseEndpoint, toNormalizedHostPort } from './client/endpoint-address.ts';
export { EndpointFilter, isValidEndpointPattern } from './client/endpoint-filter.ts';
export { EtcdError, UNREACHABLE_CODES } from './client/etcd-error.ts';
export { readClientCertificateExpiry } from './client/tls-files.ts';
export { type V2Data, type WriteTotals } from './client/http-get.ts';
export { deriveJoinId, JOB_STOPPED_CLOSE_CODE, TUNNEL_PING_MS } from './client/join-protocol.ts';
export { type FoundKeys, type KeyPage, type KeyWrite, type StoredKey } from './client/key-value-types.ts';
export { getKeyAtIndex, readRangeInPages } from './client/range-pages.ts';
export { findFullestMember, type RankedMember } from './client/rank-members.ts';
export { serveMember } from './client/tunnel/serve-member.ts';
export { collectAllGarbage, collectGarbageBeforeAllocation } from './client/grpc/collect-garbage.ts';
export { TunnelKey } from './client/tunnel/tunnel-keys.ts';
export { isTooCostlyToWatch, tooFarBehindError } from './client/watch-limit.ts';
export { type WatchedRevision } from './client/watch-member.ts';
