import {
  Etcd3,
  GRPCUnavailableError,
  type IDeleteRangeRequest,
  type IHashKVResponse,
  type IOptions,
  type IPutRequest,
} from 'etcd3';

export type Bytes = string | Uint8Array;

interface PutOperation {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly lease?: bigint;
}

/** As in etcd, `rangeEnd` is exclusive. */
interface DeleteOperation {
  readonly delete: Bytes;
  readonly rangeEnd?: Bytes;
}

export type WriteOperation = PutOperation | DeleteOperation;

export interface RangeQuery {
  readonly rangeEnd?: Bytes;
  readonly revision?: bigint;
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly serializable?: boolean;
}

export interface KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  readonly version: bigint;
  readonly lease: bigint;
}

export interface RangeResult {
  readonly revision: bigint;
  readonly count: number;
  readonly more: boolean;
  readonly kvs: readonly KeyValue[];
}

export interface MemberStatus {
  readonly memberId: bigint;
  readonly revision: bigint;
  readonly version: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  readonly leader: bigint;
  readonly raftIndex: bigint;
  readonly raftAppliedIndex: bigint;
  readonly isLearner: boolean;
  readonly errors: readonly string[];
}

export interface HashKV {
  readonly hash: number;
  readonly compactRevision: bigint;
  readonly revision: bigint;
}

export interface EtcdClientOptions {
  /** PEM certificates. Default: no TLS. */
  readonly credentials?: IOptions['credentials'];
  readonly user?: { readonly name: string; readonly password: string };
}

const GRPC_OPTIONS: IOptions['grpcOptions'] = {
  // A range request for a prefix can return as much as the whole database.
  'grpc.max_receive_message_length': -1,
  // Each client gets its own connection, so that it does not inherit the reconnect backoff of an earlier
  // client.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_http_proxy': 0,
  // A TLS server name cannot be an IP address.
  'grpc.ssl_target_name_override': 'localhost',
};

/** Turns off etcd3's retries and circuit breaker. A repeated write would add a revision that the test does not expect. */
const NO_RETRY = { execute: (call: () => unknown) => call() } as never;

class Etcd3WithHashKV extends Etcd3 {
  /** `maintenance.hashKV` of etcd3 1.1.2 always throws, because it misspells the name of the gRPC method. */
  hashKV(revision: bigint): Promise<IHashKVResponse> {
    return this.pool.exec('Maintenance', 'HashKV', { revision: revision.toString() });
  }
}

/** Whether a call failed because the member is down or has no leader. */
export function isEtcdUnavailable(error: unknown): boolean {
  return error instanceof GRPCUnavailableError;
}

/**
 * A client of one member, for filling a cluster and checking its content. It wraps etcd3, which shares no code with the
 * product's client, and converts its 64-bit numbers from strings to bigints.
 */
export class EtcdClient {
  /** For calls that have no method here. */
  readonly etcd3: Etcd3WithHashKV;

  /** `address` is `host:port`. Nothing is connected before the first call. */
  constructor(address: string, { credentials, user }: EtcdClientOptions = {}) {
    this.etcd3 = new Etcd3WithHashKV({
      // etcd3 signs in without `grpcOptions`, and Node warns if the TLS server name is then an IP address.
      hosts: credentials && user ? address.replace(/^127\.0\.0\.1:/, 'localhost:') : address,
      credentials,
      auth: user && { username: user.name, password: user.password },
      grpcOptions: GRPC_OPTIONS,
      faultHandling: { global: NO_RETRY, host: () => NO_RETRY },
    });
  }

  /** Returns the revision of the write. */
  async put(key: Bytes, value: Bytes, lease = 0n): Promise<bigint> {
    const { header } = await this.etcd3.kv.put(buildPutRequest({ key, value, lease }));
    return BigInt(header.revision);
  }

  /** Returns the revision of the write and the number of deleted keys. */
  async delete(key: Bytes, rangeEnd?: Bytes): Promise<{ revision: bigint; deleted: number }> {
    const { header, deleted: deletedKeyCount } = await this.etcd3.kv.deleteRange(
      buildDeleteRequest({ delete: key, rangeEnd }),
    );
    return { revision: BigInt(header.revision), deleted: Number(deletedKeyCount) };
  }

  /**
   * Applies all operations in one revision, and returns it. etcd accepts up to 128 operations, with no key
   * repeated.
   */
  async txn(operations: readonly WriteOperation[]): Promise<bigint> {
    const requestOps = operations.map((operation) =>
      'delete' in operation
        ? { request_delete_range: buildDeleteRequest(operation) }
        : { request_put: buildPutRequest(operation) },
    );
    return BigInt((await this.etcd3.kv.txn({ success: requestOps })).header.revision);
  }

  async range(key: Bytes, query: RangeQuery = {}): Promise<RangeResult> {
    const { header, count, more, kvs } = await this.etcd3.kv.range({
      key: toBuffer(key),
      range_end: query.rangeEnd === undefined ? undefined : toBuffer(query.rangeEnd),
      revision: query.revision?.toString(),
      limit: query.limit,
      keys_only: query.keysOnly,
      count_only: query.countOnly,
      serializable: query.serializable,
    });
    return {
      revision: BigInt(header.revision),
      count: Number(count),
      more,
      kvs: kvs.map((kv) => ({
        key: kv.key,
        value: kv.value,
        createRevision: BigInt(kv.create_revision),
        modRevision: BigInt(kv.mod_revision),
        version: BigInt(kv.version),
        lease: BigInt(kv.lease),
      })),
    };
  }

  /** Drops superseded rows up to `revision`. `physical` waits until they are gone from the database. */
  async compact(revision: bigint, physical = false): Promise<void> {
    await this.etcd3.kv.compact({ revision: revision.toString(), physical });
  }

  /** `ttl` in seconds; the server chooses the id unless one is given. Returns the id. */
  async grantLease(ttl: number, id = 0n): Promise<bigint> {
    return BigInt((await this.etcd3.leaseClient.leaseGrant({ TTL: ttl, ID: id.toString() })).ID);
  }

  async revokeLease(id: bigint): Promise<void> {
    await this.etcd3.leaseClient.leaseRevoke({ ID: id.toString() });
  }

  async status(): Promise<MemberStatus> {
    const reply = await this.etcd3.maintenance.status();
    return {
      memberId: BigInt(reply.header.member_id),
      revision: BigInt(reply.header.revision),
      version: reply.version,
      dbSize: Number(reply.dbSize),
      dbSizeInUse: Number(reply.dbSizeInUse),
      leader: BigInt(reply.leader),
      raftIndex: BigInt(reply.raftIndex),
      raftAppliedIndex: BigInt(reply.raftAppliedIndex),
      isLearner: reply.isLearner,
      errors: reply.errors,
    };
  }

  async defragment(): Promise<void> {
    await this.etcd3.maintenance.defragment();
  }

  /** Returns the hash at `revision`, or at the member's current revision. */
  async hashKV(revision = 0n): Promise<HashKV> {
    const reply = await this.etcd3.hashKV(revision);
    return {
      hash: Number(reply.hash),
      compactRevision: BigInt(reply.compact_revision),
      revision: BigInt(reply.header.revision),
    };
  }

  close(): void {
    this.etcd3.close();
  }
}

function buildPutRequest({ key, value, lease = 0n }: PutOperation): IPutRequest {
  return { key: toBuffer(key), value: toBuffer(value), lease: lease.toString() };
}

function buildDeleteRequest({ delete: key, rangeEnd }: DeleteOperation): IDeleteRangeRequest {
  return { key: toBuffer(key), range_end: rangeEnd === undefined ? undefined : toBuffer(rangeEnd) };
}

function toBuffer(value: Bytes): Buffer {
  return typeof value === 'string'
    ? Buffer.from(value)
    : Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}
