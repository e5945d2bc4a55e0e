/* Connects the product's real etcd client, with its watch and retry logic, to the model instead of to a socket. */
/* eslint-disable @nx/enforce-module-boundaries -- The simulation replaces an internal module of the client. */
import { EtcdClient } from '../../../libs/database/etcd/src/client/client.ts';
import {
  cancelledError,
  type EtcdConnection,
} from '../../../libs/database/etcd/src/client/connection-settings.ts';
import { EtcdError } from '../../../libs/database/etcd/src/client/etcd-error.ts';
import { type KeyQuery, type StoredKey } from '../../../libs/database/etcd/src/client/key-value-types.ts';
import { readFields } from '../../../libs/database/etcd/src/client/wire/protobuf.ts';
import { KEY_PAGE } from '../../../libs/database/etcd/src/client/wire/key-page.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { encodeProtobuf } from './encoding.ts';
import { LEASE_TTL, type Row, snapshotFile, type State, stateAt, statesAfter } from './etcd-model.ts';
import { HostProcess } from './host-process.ts';

const ENDPOINT = 'etcd.invalid:2379';
const MAX_LATENCY_MS = 5;
const TIMEOUT_MS = 10_000;

type Request = Partial<KeyQuery> & { readonly id?: bigint };

export async function connectEtcd({ signal }: EtcdConnection): Promise<EtcdClient> {
  const connection = new ModelConnection(signal);
  await connection.send(() => undefined);
  const endpoint = {
    address: { text: ENDPOINT },
    startStreamingCall: (_path: string, request: Buffer) => connection.send(() => connection.watch(request)),
    toEtcdError: unreachableError,
  };
  const call = (_target: unknown, method: { path: string }, request: Request = {}) =>
    connection.send(() => connection.answer(method, request));
  const session = {
    call,
    callAnyEndpoint: call,
    runWithAuthRetry: (_endpoint: unknown, work: () => unknown) => work(),
  };
  const directory = {
    findEndpoint: () => Promise.resolve(endpoint),
    closeIdleConnections: () => undefined,
    requireExpectedMember(_endpoint: unknown, { id }: { id: string }, { memberId }: { memberId: bigint }) {
      if (BigInt(`0x${id}`) !== memberId) throw unreachableError();
    },
  };
  const options = { hashTimeoutMs: TIMEOUT_MS, received: { total: 0 }, close: () => connection.close() };
  const client = new EtcdClient(
    BigInt(connection.clusterId!),
    session as never,
    directory as never,
    options as never,
  );
  client.checkV2Data = () => Promise.resolve('none');
  client.readQuotaBytes = () => Promise.resolve(undefined);
  client.streamSnapshot = async (_member, onBlob) => {
    const file = await connection.send(() => connection.snapshot());
    await onBlob(file);
    return { bytes: file.length, storageVersion: '' };
  };
  client.readIndividualKeys = async function* (keys, revision) {
    yield await connection.send(() =>
      keys.flatMap((key) => connection.range({ key, revision }).map(toStoredKey)),
    );
  };
  return client;
}

class ModelConnection {
  readonly #process = HostProcess.current;
  readonly #etcd = this.#process.etcd;
  readonly #closing = new AbortController();
  readonly #signal: AbortSignal;
  clusterId: number | undefined;

  constructor(signal: AbortSignal | undefined) {
    this.#signal =
      signal === undefined ? this.#closing.signal : AbortSignal.any([signal, this.#closing.signal]);
  }

  close(): void {
    this.#closing.abort();
  }

  async send<T>(handle: () => T): Promise<T> {
    await this.#travel();
    if (this.#signal.aborted) throw cancelledError(this.#signal);
    if (this.#process.isCutFromEtcd) {
      await scheduler.sleep(TIMEOUT_MS);
      throw new EtcdError('etcd.timeout', `${ENDPOINT} did not answer.`, { retryable: true });
    }
    if (!this.#etcd.isRunning) throw unreachableError();
    // The real client refuses an endpoint that turns out to belong to another cluster.
    if ((this.clusterId ??= this.#etcd.disk.clusterId) !== this.#etcd.disk.clusterId)
      throw unreachableError();
    const response = handle();
    await this.#travel();
    return response;
  }

  /** A killed process gets the error of a cancelled request, because the real client throws only its own errors. */
  #travel(): Promise<void> {
    return this.#process
      .travel(MAX_LATENCY_MS)
      .catch(() => Promise.reject(cancelledError(this.#process.stop.signal)));
  }

  #observe(state: State, isWholeDatabase = false): void {
    const { era, disk } = this.#etcd.period;
    this.#process.observations.push({
      state,
      era,
      at: scheduler.now,
      disk: isWholeDatabase ? disk : undefined,
    });
  }

  snapshot(): Buffer {
    this.#observe(this.#etcd.disk.state, true);
    return snapshotFile(this.#etcd.disk);
  }

  answer(method: { path: string }, request: Request): unknown {
    const { state, leases, clusterId, raftIndex } = this.#etcd.disk;
    const id = BigInt(clusterId);
    const header = { clusterId: id, memberId: id, revision: BigInt(state.revision) };
    if (this.#process.observations.at(-1)?.state !== state) this.#observe(state);
    switch (method.path.split('/').at(-1)!) {
      case 'Status': {
        const raft = {
          leader: id,
          raftIndex: BigInt(raftIndex),
          raftAppliedIndex: BigInt(raftIndex),
          raftTerm: 2n,
        };
        const size = { dbSize: 65_536n, dbSizeInUse: 65_536n };
        return {
          header,
          version: '3.5.16',
          storageVersion: '',
          isLearner: false,
          errors: [],
          ...raft,
          ...size,
        };
      }
      case 'MemberList': {
        const name = this.#etcd.hostName;
        const urls = { clientUrls: [`http://${ENDPOINT}`], peerUrls: [`http://${name}.invalid:2380`] };
        return { header, members: [{ id, name, isLearner: false, ...urls }] };
      }
      case 'Range':
        return method === KEY_PAGE
          ? this.#listKeys(request)
          : { header, keys: this.range(request).map(toStoredKey), more: false };
      case 'HashKV': {
        const found = this.#etcd.hashKV(Number(request.revision));
        if (typeof found === 'string') throw revisionError(found);
        return {
          header,
          hash: found.hash,
          compactRevision: BigInt(found.compactRevision || -1),
          hashRevision: 0n,
        };
      }
      case 'LeaseTimeToLive': {
        const ttl = leases.includes(Number(request.id)) ? BigInt(LEASE_TTL) : -1n;
        return { header, ttl, grantedTtl: ttl };
      }
      case 'LeaseLeases':
        return { header, ids: leases.map(BigInt) };
      case 'Alarm':
        return { header, alarms: [] };
      case 'AuthStatus':
        return { header, enabled: false, revision: 1 };
      case 'UserList':
      case 'RoleList':
        return { header, names: [] };
      default:
        throw new Error(`The model of etcd does not implement ${method.path}.`);
    }
  }

  range({ key = Buffer.alloc(0), rangeEnd, revision = 0n }: Request): Row[] {
    const { state, compactRevision } = this.#etcd.disk;
    if (revision > state.revision) throw revisionError('future');
    if (revision > 0n && revision < compactRevision) throw revisionError('compacted');
    const [from, end] = [Buffer.from(key).toString(), rangeEnd && Buffer.from(rangeEnd).toString()];
    return [...stateAt(state, Number(revision) || state.revision).keys.values()]
      .filter(({ userKey }) =>
        end === undefined ? userKey === from : userKey >= from && (end === '\0' || userKey < end),
      )
      .sort((a, b) => (a.userKey < b.userKey ? -1 : 1));
  }

  #listKeys(request: Request): unknown {
    const rows = this.range(request);
    const page = rows.slice(0, request.limit);
    return KEY_PAGE.decode(
      encodeProtobuf([
        ...page.map(({ value }) => [2, value] as const),
        [3, Number(page.length < rows.length)],
      ]),
    );
  }

  /** Messages that were sent before the server stopped can still be read, as from a socket's buffer. */
  watch(request: Buffer): unknown {
    const [process, etcd, signal] = [this.#process, this.#etcd, this.#signal];
    const { state: head, compactRevision } = etcd.disk;
    const from = readStartRevision(request);
    const queue: { readonly message: Buffer; readonly state?: State; readonly era?: number }[] = [];
    const stream = { isOpen: true, isCancelled: false, wake: (): void => undefined };
    const watcher = (state: State | undefined): void => {
      if (state === undefined) stream.isOpen = false;
      else if (state.revision >= from && !process.isCutFromEtcd) {
        const rows = state.rows.filter((row) => etcd.disk.rows.includes(row));
        const message = watchResponse(etcd.disk.state.revision, rows.map(toEvent));
        if (rows.length > 0) queue.push({ message, state, era: etcd.period.era });
      } else if (process.isCutFromEtcd) stream.isOpen = false;
      if (!stream.isOpen) etcd.watchers.delete(watcher);
      stream.wake();
    };
    const cancel = (): void => {
      stream.isCancelled = true;
      signal.removeEventListener('abort', cancel);
      process.watchers.delete(watcher);
      watcher(undefined);
    };
    signal.addEventListener('abort', cancel);
    if (from < compactRevision)
      queue.push({
        message: watchResponse(head.revision, [
          [4, 1],
          [5, compactRevision],
        ]),
      });
    else {
      etcd.watchers.add(watcher);
      process.watchers.add(watcher);
      statesAfter(head, from - 1).forEach(watcher);
    }
    async function* answer(): AsyncGenerator<Buffer> {
      for (;;) {
        await process.travel(MAX_LATENCY_MS);
        while (process.isCutFromEtcd && !stream.isCancelled) await scheduler.sleep(1000);
        if (stream.isCancelled || (queue.length === 0 && !stream.isOpen)) return;
        if (queue.length === 0) await new Promise<void>((resolve) => (stream.wake = resolve));
        else
          for (const { message, state, era = 0 } of queue.splice(0)) {
            if (state !== undefined) process.observations.push({ state, era, at: scheduler.now });
            yield message;
          }
      }
    }
    return { answer: answer(), status: Promise.resolve({ code: 14, details: '' }), cancel };
  }
}

function readStartRevision(request: Buffer): number {
  let from = 0;
  const readCreateRequest = (_field: number, create: Uint8Array): void =>
    readFields(create, {
      varint: (field, value) => {
        if (field === 3) from = Number(value);
      },
    });
  readFields(request, { bytes: readCreateRequest });
  return from;
}

function toEvent({ isTombstone, userKey, revision, value }: Row): readonly [number, Buffer] {
  const keyValue = isTombstone
    ? encodeProtobuf([
        [1, Buffer.from(userKey)],
        [3, revision],
      ])
    : value;
  return [
    11,
    encodeProtobuf([
      [1, Number(isTombstone)],
      [2, keyValue],
    ]),
  ];
}

/** Builds a WatchResponse with its gRPC length prefix. */
function watchResponse(revision: number, fields: Parameters<typeof encodeProtobuf>[0]): Buffer {
  const message = encodeProtobuf([[1, encodeProtobuf([[3, revision]])], ...fields]);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function toStoredKey({ userKey, userValue, createRevision, revision, version, lease }: Row): StoredKey {
  return {
    key: Buffer.from(userKey),
    value: Buffer.from(userValue),
    createRevision: BigInt(createRevision),
    modRevision: BigInt(revision),
    version: BigInt(version),
    lease: BigInt(lease),
  };
}

function unreachableError(): EtcdError {
  return new EtcdError('etcd.unreachable', `${ENDPOINT} cannot be reached.`, { retryable: true });
}

function revisionError(kind: 'compacted' | 'future'): EtcdError {
  return kind === 'compacted'
    ? new EtcdError('etcd.compacted', `${ENDPOINT} has compacted that revision.`)
    : new EtcdError('etcd.future-revision', `${ENDPOINT} has not reached that revision.`, {
        retryable: true,
      });
}
