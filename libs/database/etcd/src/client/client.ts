import { type RevisionLimit, unlessCancelled } from './connection-settings.ts';
import { rankSnapshotSources } from './choose-members.ts';
import { type Alarm, GRPC_PROXY, type Member, type MemberHash, type MemberStatus } from './member-types.ts';
import { type Endpoint } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';
import { type GrpcStatus } from './grpc/call.ts';
import {
  type FoundKeys,
  type KeyCondition,
  type KeyPage,
  type KeyQuery,
  type KeyWrite,
  type StoredKey,
  type ConditionalWriteResult,
} from './key-value-types.ts';
import { formatId, type MemberDirectory } from './member-directory.ts';
import { createMemberProbes } from './member-probes.ts';
import { type CallSettings, type Session } from './auth-session.ts';
import { type AuthStatus, hasUsersOrRoles, readAuthSetting, readAuthStatus } from './auth-status.ts';
import {
  type BlobSink,
  readSnapshot,
  SNAPSHOT_PATH,
  type SnapshotOptions,
  type SnapshotResult,
} from './snapshot-stream.ts';
import { watchCluster } from './watch-cluster.ts';
import {
  type MemberWatchOptions,
  waitUntilWatchIsCreated,
  type WatchCall,
  type WatchedRevision,
  watchMember,
  type WatchOptions,
} from './watch-member.ts';
import { LEASE_GRANT, LEASE_LEASES, LEASE_TIME_TO_LIVE, RANGE, TXN } from './wire/key-messages.ts';
import {
  ALARM,
  COUNT_KEYS,
  DISARM,
  HASH_KV,
  MEMBER_ADD_LEARNER,
  MEMBER_LIST,
  MEMBER_PROMOTE,
  MEMBER_REMOVE,
  type MemberListResponse,
  type Method,
  RANGE_ONE,
  STATUS,
  type StatusResponse,
  type WithHeader,
} from './wire/messages.ts';
import { type ReceivedBytes } from './received-bytes-counter.ts';
import { KEY_PAGE } from './wire/key-page.ts';
import { encodeWatchRequest, WATCH_PATH } from './wire/watch-messages.ts';
import {
  classifyV2Response,
  METRICS_PATH,
  parseActivePeers,
  parseQuotaBytes,
  parseWriteTotals,
  V2_KEYS_PATH,
  type V2Data,
  type WriteTotals,
} from './http-get.ts';
import { type PageQuery, readKeysInBatches, readPageWithShrinkingLimit } from './size-limited-reads.ts';

/** The requests over HTTP can delay a backup, so their timeout is short. */
const HTTP_TIMEOUT_MS = 2_000;

/** A placeholder key for reads whose only purpose is the revision in the response header. */
const ANY_KEY = Buffer.from([0]);

/** A watch from this revision begins with the next write. */
const CURRENT_REVISION = 0n;

/** A connection to one cluster. Every method rejects with an EtcdError. */
export class EtcdClient {
  readonly clusterId: string;
  readonly #session: Session;
  readonly #directory: MemberDirectory;
  readonly #hashTimeoutMs: number;
  readonly #revisionLimit: RevisionLimit | undefined;
  readonly #received: ReceivedBytes;
  readonly #close: () => void;

  /** Use `connectEtcd` to create a client. */
  constructor(
    clusterId: bigint,
    session: Session,
    directory: MemberDirectory,
    options: {
      hashTimeoutMs: number;
      revisionLimit?: RevisionLimit | undefined;
      received: ReceivedBytes;
      close: () => void;
    },
  ) {
    this.clusterId = formatId(clusterId);
    this.#session = session;
    this.#directory = directory;
    this.#hashTimeoutMs = options.hashTimeoutMs;
    this.#revisionLimit = options.revisionLimit;
    this.#received = options.received;
    this.#close = options.close;
  }

  /** The bytes received from the cluster so far, over all connections. */
  get receivedBytes(): number {
    return this.#received.total;
  }

  /** Whether calls carry a token. False if no user was given or the cluster has authentication disabled. */
  get isAuthenticated(): boolean {
    return this.#session.authenticated;
  }

  /** Lists the members with a linearizable read, or from one member's local view if there is no quorum. */
  async members(): Promise<Member[]> {
    const { members } = await this.#requestMemberList();
    // A grpc-proxy lists itself, and other proxies, with the id 0.
    if (members.length > 0 && members.every(({ id }) => id === 0n)) return [GRPC_PROXY];
    const listedMembers = members.map(({ id, ...member }) => ({ id: formatId(id), ...member }));
    this.#directory.members = listedMembers;
    return [...listedMembers];
  }

  /** Adds a non-voting member. Needs a quorum. */
  async addLearner(peerUrls: readonly string[]): Promise<void> {
    await this.#session.callAnyEndpoint(
      'add a learner',
      MEMBER_ADD_LEARNER,
      { peerUrls },
      { requireLeader: true },
    );
  }

  /** Makes a learner a voter. etcd refuses until the learner has caught up. */
  async promoteLearner({ id }: Pick<Member, 'id'>): Promise<void> {
    await this.#session.callAnyEndpoint(
      'promote a learner',
      MEMBER_PROMOTE,
      { id: BigInt(`0x${id}`) },
      { requireLeader: true },
    );
  }

  /** Removes a member. etcd refuses if the cluster would lose its quorum. */
  async removeMember({ id }: Pick<Member, 'id'>): Promise<void> {
    await this.#session.callAnyEndpoint(
      'remove a member',
      MEMBER_REMOVE,
      { id: BigInt(`0x${id}`) },
      { requireLeader: true },
    );
  }

  /** Returns the status of a member, or of whichever member answers at an endpoint. */
  async status(target: Member | string): Promise<MemberStatus> {
    if (typeof target !== 'string') {
      const { endpoint, response } = await this.#callMember(target, STATUS, undefined);
      return toStatus(endpoint, response);
    }
    const endpoint = this.#directory.getOrCreateEndpoint(target);
    return toStatus(endpoint, await this.#session.call(endpoint, STATUS, undefined));
  }

  /** Lists the active alarms. Needs a quorum. */
  async alarms(): Promise<Alarm[]> {
    const { alarms } = await this.#session.callAnyEndpoint('list the alarms', ALARM, undefined, {
      requireLeader: true,
    });
    return alarms.map(({ memberId, type }) => ({
      memberId: formatId(memberId),
      type: type === 1 ? 'NOSPACE' : type === 2 ? 'CORRUPT' : 'UNKNOWN',
    }));
  }

  /** Disarms an alarm. etcd raises it again if its cause remains. Needs a quorum. */
  async disarmAlarm({ memberId, type }: Alarm): Promise<void> {
    const alarm = { memberId: BigInt(`0x${memberId}`), type: type === 'NOSPACE' ? 1 : 2 };
    await this.#session.callAnyEndpoint('disarm an alarm', DISARM, alarm, { requireLeader: true });
  }

  /** Returns the cluster's current revision with a linearizable read. */
  async linearizableRevision(): Promise<bigint> {
    const { header } = await this.#session.callAnyEndpoint(
      'read the current revision',
      RANGE_ONE,
      { key: ANY_KEY },
      { requireLeader: true },
    );
    return header.revision;
  }

  /**
   * Finds the oldest readable revision from `from` to `to`, which is the compaction revision if that lies in
   * the range. etcd reports it directly only in HashKV, which reads the whole database. This binary search
   * takes one small read if `from` is readable, and otherwise about twenty.
   *
   * @param to a revision that the cluster has reached; it is returned if etcd has compacted beyond it
   */
  async findOldestReadableRevision(from: number, to: number): Promise<number> {
    let [lowRevision, highRevision] = [from, to];
    for (
      let revision = from;
      lowRevision < highRevision;
      revision = Math.floor((lowRevision + highRevision) / 2)
    ) {
      const query = { key: ANY_KEY, revision: BigInt(revision), keysOnly: true };
      try {
        await this.#session.callAnyEndpoint('read a revision', RANGE, query, { requireLeader: true });
        highRevision = revision;
      } catch (error) {
        if (!(error instanceof EtcdError) || error.code !== 'etcd.compacted') throw error;
        lowRevision = revision + 1;
      }
    }
    return lowRevision;
  }

  /** Counts the keys at `revision`, or at the current revision if that is 0. Needs a quorum. */
  async countKeys(revision: bigint, range?: Pick<KeyQuery, 'key' | 'rangeEnd'>): Promise<number> {
    const { count } = await this.#session.callAnyEndpoint(
      'count the keys',
      COUNT_KEYS,
      { revision, ...range },
      { requireLeader: true },
    );
    return Number(count);
  }

  /**
   * Reads keys with a linearizable range request.
   *
   * @throws EtcdError `etcd.too-much` if the response exceeds 16 MiB; set a limit to avoid that
   */
  readKeys(query: KeyQuery): Promise<FoundKeys> {
    return this.#session.callAnyEndpoint('read keys', RANGE, query, { requireLeader: true });
  }

  /** Reads up to `limit` keys, and lowers the limit (down to one) if the response would be too large. */
  readKeyValuePage(query: PageQuery): Promise<FoundKeys> {
    return readPageWithShrinkingLimit(query, (page) => this.readKeys(page));
  }

  /** Like `readKeyValuePage`, but without values and without allocating an object per key. */
  readKeysOnlyPage(query: PageQuery): Promise<KeyPage> {
    const callSettings = { requireLeader: true };
    return readPageWithShrinkingLimit(query, (page) =>
      this.#session.callAnyEndpoint('list keys', KEY_PAGE, page, callSettings),
    );
  }

  /**
   * Reads individual keys with their values at a revision. Unlike a range request, this makes the member read
   * only those keys.
   *
   * The keys are yielded in the given order and in small batches, because the values may be large. Missing
   * keys are skipped.
   */
  readIndividualKeys(
    keys: readonly Uint8Array[],
    revision: bigint,
  ): AsyncGenerator<readonly StoredKey[], void, undefined> {
    return readKeysInBatches(this.#session, keys, revision);
  }

  /**
   * Applies all writes in one transaction if every condition holds, and otherwise none.
   *
   * If an endpoint does not answer, the transaction is repeated at another. If the first attempt did succeed,
   * the repeat reports a conflict, so the caller should compare the values.
   *
   * @throws EtcdError `etcd.request-too-large`, `etcd.no-space`
   */
  async writeIf(
    conditions: readonly KeyCondition[],
    writes: readonly KeyWrite[],
  ): Promise<ConditionalWriteResult> {
    const request = { conditions, writes };
    const { succeeded, found: foundKeys } = await this.#session.callAnyEndpoint('write keys', TXN, request, {
      requireLeader: true,
    });
    return { isWritten: succeeded, found: foundKeys };
  }

  /** Returns the remaining seconds of a lease, or undefined if it does not exist. */
  async leaseTimeToLive(id: bigint): Promise<number | undefined> {
    const { ttl } = await this.#session.callAnyEndpoint(
      'read a lease',
      LEASE_TIME_TO_LIVE,
      { id },
      { requireLeader: true },
    );
    return ttl > 0n ? Number(ttl) : undefined;
  }

  /** Lists all lease ids from one member, after a linearizable read has made sure that it is up to date. */
  async listLeaseIds(member: Member): Promise<readonly bigint[]> {
    await this.#callMember(member, RANGE_ONE, { key: ANY_KEY }, { requireLeader: true });
    return (await this.#callMember(member, LEASE_LEASES, undefined)).response.ids;
  }

  /** Returns the granted TTL of a lease in seconds, or undefined if it does not exist. */
  async leaseGrantedTtl(id: bigint): Promise<number | undefined> {
    const { ttl, grantedTtl } = await this.#session.callAnyEndpoint(
      'read a lease',
      LEASE_TIME_TO_LIVE,
      { id },
      { requireLeader: true },
    );
    return ttl >= 0n && grantedTtl > 0n ? Number(grantedTtl) : undefined;
  }

  /** Whether the cluster has any users or roles, even if authentication is disabled. */
  hasUsersOrRoles(): Promise<boolean> {
    return hasUsersOrRoles(this.#session);
  }

  authStatus(): Promise<AuthStatus> {
    return readAuthStatus(this.#session);
  }

  authSetting(): Promise<Omit<AuthStatus, 'users'>> {
    return readAuthSetting(this.#session);
  }

  /** Creates a lease, which expires unless a client keeps it alive. */
  async grantLease(id: bigint, ttlSeconds: number): Promise<void> {
    await this.#session.callAnyEndpoint(
      'grant a lease',
      LEASE_GRANT,
      { id, ttl: BigInt(ttlSeconds) },
      { requireLeader: true },
    );
  }

  /**
   * Returns the member's HashKV at `revision`, or at its current revision if that is 0. Learners do not serve
   * this.
   *
   * Since 3.5, etcd stores the hash that it computes at each compaction. For exactly such a revision it
   * returns the stored hash, which has the previous `compactRevision` and covers rows that no longer exist.
   * Revision 0 always hashes the current data.
   */
  async hashKV(member: Member, revision: bigint): Promise<MemberHash> {
    const { response } = await this.#callMember(
      member,
      HASH_KV,
      { revision },
      { timeoutMs: this.#hashTimeoutMs },
    );
    const { hash, compactRevision, hashRevision, header } = response;
    return {
      hash,
      compactRevision,
      hashRevision: hashRevision === 0n ? undefined : hashRevision,
      revision: header.revision,
    };
  }

  /** Checks whether a member has data in the v2 API. Returns `none` if it does not answer in time. */
  async checkV2Data(member: Member): Promise<V2Data> {
    const endpoint = await this.#directory.findEndpoint(member);
    return classifyV2Response(await endpoint.httpGet(V2_KEYS_PATH, HTTP_TIMEOUT_MS), this.clusterId);
  }

  /**
   * Returns the size at which a member rejects writes, or undefined if the member's metrics do not provide it before
   * the timeout.
   */
  async readQuotaBytes(member: Member): Promise<number | undefined> {
    const endpoint = await this.#directory.findEndpoint(member);
    return parseQuotaBytes(await endpoint.httpGet(METRICS_PATH, HTTP_TIMEOUT_MS));
  }

  /** Returns the ids of the members that this one is connected to, or undefined if its metrics cannot be read. */
  async readActivePeers(member: Member): Promise<string[] | undefined> {
    const endpoint = await this.#directory.findEndpoint(member);
    return parseActivePeers(await endpoint.httpGet(METRICS_PATH, HTTP_TIMEOUT_MS));
  }

  /** Returns undefined if the member's metrics do not provide the totals before the timeout. */
  async readWriteTotals(member: Member): Promise<WriteTotals | undefined> {
    const endpoint = await this.#directory.findEndpoint(member);
    return parseWriteTotals(await endpoint.httpGet(METRICS_PATH, HTTP_TIMEOUT_MS));
  }

  /** Streams the member's database to `onBlob`. See {@link readSnapshot} for the contract. */
  async streamSnapshot(
    member: Member,
    onBlob: BlobSink,
    options: SnapshotOptions = {},
  ): Promise<SnapshotResult> {
    // The stream does not identify its member, so verify the connection with a status call first.
    const { endpoint } = await unlessCancelled(this.#callMember(member, STATUS, undefined), options.signal);
    return this.#session.runWithAuthRetry(endpoint, async (token) => {
      const call = await endpoint.startStreamingCall(SNAPSHOT_PATH, Buffer.alloc(0), { token });
      const statusToError = (status: GrpcStatus) => endpoint.toEtcdError(status);
      return readSnapshot({ ...call, endpoint: endpoint.address.text, statusToError }, onBlob, options);
    });
  }

  /** Watches all keys from a revision on. See {@link watchCluster}. */
  watch(options: WatchOptions): AsyncGenerator<WatchedRevision, void, undefined> {
    const startMemberWatch = async (member: Member, request: Buffer): Promise<WatchCall> => {
      const { endpoint, call } = await this.#startWatch(member, request);
      this.#session.preferred = endpoint;
      this.#directory.closeIdleConnections();
      return call;
    };
    const readRevision = () => this.linearizableRevision();
    const watchOneMember = (member: Member, rest: MemberWatchOptions) =>
      watchMember(
        (from) => startMemberWatch(member, encodeWatchRequest(from, rest.fragments === true)),
        readRevision,
        { ...rest, revisionLimit: this.#revisionLimit },
      );
    return watchCluster(
      { listRankedMembers: () => rankSnapshotSources(this), watch: watchOneMember },
      options,
    );
  }

  /** Starts a watch of all keys at a member, and ends it as soon as etcd has accepted it. */
  async testWatch(member: Member): Promise<void> {
    const { call } = await this.#startWatch(member, encodeWatchRequest(CURRENT_REVISION, false));
    await waitUntilWatchIsCreated(call);
  }

  async #startWatch(member: Member, request: Buffer): Promise<{ endpoint: Endpoint; call: WatchCall }> {
    if (member.isProxy === true) {
      // Refuse to watch through a gRPC proxy. With --namespace, a proxy's watch has different keys than its snapshot,
      // and a client cannot detect that setting.
      throw new EtcdError('etcd.bad-endpoint', "Continuous backup does not work through etcd's grpc-proxy.", {
        advice: 'Give the endpoints of the members, or of a TCP load balancer in front of them.',
        context: { reason: 'grpc-proxy' },
      });
    }
    // This read renews an expired token. In some releases a watch with an expired token only reports "permission
    // denied".
    const { endpoint, response } = await this.#callMember(
      member,
      RANGE_ONE,
      { key: ANY_KEY },
      { requireLeader: true },
    );
    const options = { requireLeader: true, staysOpen: true };
    const call = await this.#session.runWithAuthRetry(endpoint, async (token) => ({
      ...(await endpoint.startStreamingCall(WATCH_PATH, request, { ...options, token })),
      endpoint: endpoint.address.text,
      statusToError: (status: GrpcStatus) => endpoint.toEtcdError(status),
      revision: response.header.revision,
      probes: createMemberProbes(this.#session, this.#directory, member, endpoint),
    }));
    return { endpoint, call };
  }

  /** Cancels all running calls. It is safe to call twice. */
  close(): void {
    this.#close();
  }

  async #requestMemberList(): Promise<MemberListResponse> {
    const actionDescription = 'list the members';
    try {
      return await this.#session.callAnyEndpoint(
        actionDescription,
        MEMBER_LIST,
        { linearizable: true },
        { requireLeader: true },
      );
    } catch (error) {
      // A leader that has just lost its quorum does not know that yet, so the call times out instead of
      // failing.
      if (!(error instanceof EtcdError) || !mayBeCausedByLostQuorum(error)) throw error;
      return this.#session.callAnyEndpoint(actionDescription, MEMBER_LIST, { linearizable: false });
    }
  }

  async #callMember<Request, Response extends WithHeader>(
    member: Member,
    method: Method<Request, Response>,
    request: Request,
    settings?: CallSettings,
  ): Promise<{ endpoint: Endpoint; response: Response }> {
    const endpoint = await this.#directory.findEndpoint(member);
    const response = await this.#session.call(endpoint, method, request, settings);
    this.#directory.requireExpectedMember(endpoint, member, response.header);
    return { endpoint, response };
  }
}

function toStatus({ address }: Endpoint, response: StatusResponse): MemberStatus {
  const { header, dbSize, dbSizeInUse, leader: leaderId, ...otherFields } = response;
  return {
    ...otherFields,
    memberId: formatId(header.memberId),
    revision: header.revision,
    endpoint: address.text,
    dbSize: Number(dbSize),
    dbSizeInUse: Number(dbSizeInUse),
    leader: leaderId === 0n ? undefined : formatId(leaderId),
  };
}

/** Whether a lost quorum could explain the error from at least one endpoint. */
function mayBeCausedByLostQuorum({ code, failures }: EtcdError): boolean {
  return code === 'etcd.no-leader' || code === 'etcd.timeout' || failures.some(mayBeCausedByLostQuorum);
}
