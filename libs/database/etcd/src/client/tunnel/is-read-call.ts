/* Decides which gRPC calls a join job forwards to its member. */
import { EtcdError } from '../etcd-error.ts';
import { TXN } from '../wire/key-messages.ts';
import { ALARM } from '../wire/messages.ts';
import { encodeMessage, readRepeatedField } from '../wire/protobuf.ts';

/** No request to one of these methods can change a cluster. */
const READ_METHODS = new Set(
  [
    'Auth/AuthStatus',
    'Auth/RoleList',
    'Auth/UserList',
    'Cluster/MemberList',
    'KV/Range',
    'Lease/LeaseLeases',
    'Lease/LeaseTimeToLive',
    'Maintenance/HashKV',
    'Maintenance/Snapshot',
    'Maintenance/Status',
    'Watch/Watch',
  ].map((method) => `/etcdserverpb.${method}`),
);

/**
 * `Alarm` and `Txn` can read and write. Their request must equal the one that this client encodes for a read, byte for
 * byte, so that etcd cannot decode it in another way than this function does.
 */
export function isReadCall(path: string, request: Buffer): boolean {
  if (path === ALARM.path) return request.equals(ALARM.encode(undefined));
  if (path !== TXN.path) return READ_METHODS.has(path);
  try {
    return request.equals(encodeRangesOfTxn(request));
  } catch (error) {
    if (error instanceof EtcdError) return false;
    throw error;
  }
}

/** TxnRequest: 2 success. RequestOp: 1 request_range. */
function encodeRangesOfTxn(request: Buffer): Buffer {
  return encodeMessage(
    [...readRepeatedField(request, 2)]
      .flatMap((operation) => [...readRepeatedField(operation, 1)])
      .map((range) => [2, encodeMessage([[1, range]])] as const),
  );
}
