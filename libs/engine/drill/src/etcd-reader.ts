/*
 * The drill reads the restored etcd with etcd3 instead of our own client, so that a fault in our client cannot both
 * spoil a backup and confirm it. etcd3 takes long to load: import this file dynamically.
 */
import { unlessAborted } from '@etcd-kloset/timing';
import { EtcdError } from '@etcd-kloset/etcd';
import {
  Etcd3,
  EtcdPermissionDeniedError,
  GRPCDeadlineExceededError,
  GRPCUnavailableError,
  type IHashKVResponse,
} from 'etcd3';

/** Every method rejects with an EtcdError, or with the signal's reason. */
export interface EtcdReader {
  /** Lists the members' names once a linearizable read has succeeded. */
  memberNames(): Promise<string[]>;
  /** Hashes the keys at `revision`, or at the current one if that is 0. The result's `revision` is the current one. */
  hashKV(revision: number): Promise<{ hash: number; compactRevision: number; revision: number }>;
  countKeys(revision: number): Promise<number>;
  close(): void;
}

const CALL_LIMIT_MS = 10_000;
/**
 * The timeout for hashing or counting keys. It is long, because etcd reads its whole database for a hash, and its whole
 * index for a count.
 */
const SCAN_LIMIT_MS = 15 * 60_000;
/** A single zero byte. As a key, it is the lowest possible key. As the end of a range, it means "no end". */
const ZERO = Buffer.from([0]);

class Etcd3WithHashKV extends Etcd3 {
  /** `maintenance.hashKV` of etcd3 1.1.2 always throws, because it misspells the name of the gRPC method. */
  hashKV(revision: number, options: { deadline: number }): Promise<IHashKVResponse> {
    return this.pool.exec('Maintenance', 'HashKV', { revision }, options);
  }
}

/** Connects on the first call. */
export function createEtcdReader(endpoint: string, signal: AbortSignal | undefined): EtcdReader {
  const etcd = new Etcd3WithHashKV({
    hosts: endpoint,
    grpcOptions: {
      // Disable the proxy, because HTTP_PROXY would otherwise apply to this local connection.
      'grpc.enable_http_proxy': 0,
      // Use a separate subchannel pool, so that a new reader does not inherit the backoff of an earlier reader that
      // found no socket.
      'grpc.use_local_subchannel_pool': 1,
    },
  });

  async function callWithDeadline<T>(
    limitMs: number,
    send: (options: { deadline: number }) => Promise<T>,
  ): Promise<T> {
    try {
      return await unlessAborted(send({ deadline: Date.now() + limitMs }), signal);
    } catch (cause) {
      signal?.throwIfAborted();
      // A TypeError is a bug in the client and says nothing about the snapshot. It is rethrown unwrapped, because an
      // EtcdError would fail the drill.
      if (cause instanceof TypeError) throw cause;
      const message = `${endpoint} failed a request: ${(cause as Error).message}`;
      throw new EtcdError(toEtcdErrorCode(cause), message, { context: { endpoint }, cause });
    }
  }

  return {
    async memberNames() {
      await callWithDeadline(CALL_LIMIT_MS, (options) =>
        etcd.kv.range({ key: ZERO, count_only: true }, options),
      );
      const { members } = await callWithDeadline(CALL_LIMIT_MS, (options) =>
        etcd.cluster.memberList({}, options),
      );
      return members.map(({ name }) => name);
    },
    async hashKV(revision) {
      const hashKVResponse = await callWithDeadline(SCAN_LIMIT_MS, (options) =>
        etcd.hashKV(revision, options),
      );
      return {
        hash: Number(hashKVResponse.hash),
        compactRevision: Math.max(0, Number(hashKVResponse.compact_revision)),
        revision: Number(hashKVResponse.header.revision),
      };
    },
    async countKeys(revision) {
      const countAllRequest = { key: ZERO, range_end: ZERO, revision, count_only: true };
      return Number(
        (await callWithDeadline(SCAN_LIMIT_MS, (options) => etcd.kv.range(countAllRequest, options))).count,
      );
    },
    close: () => etcd.close(),
  };
}

function toEtcdErrorCode(error: unknown): EtcdError['code'] {
  if (error instanceof EtcdPermissionDeniedError) return 'etcd.permission-denied';
  if (error instanceof GRPCDeadlineExceededError) return 'etcd.timeout';
  if (error instanceof GRPCUnavailableError) return 'etcd.unreachable';
  return (error as Error).message.includes('user name is empty') ? 'etcd.auth' : 'etcd.failed';
}
