import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import { countPrefixChanges, type PrefixChanges } from '@etcd-kloset/inspect';
import { clusterByName } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  BOOT,
  type Boot,
  PlatformError,
  type Principal,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import {
  type AuthenticationRequest,
  type LiveAuthState,
  readLiveAuthState,
  type UsersChoice,
} from '@etcd-kloset/restore';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { loadRegisteredConnection } from '../clusters/probe.service.ts';
import { type FoundSnapshot } from '../contract/routes/snapshots.ts';

/** The timeout is short, because the cluster to be restored is often broken, and calls to its members then hang. */
const CALL_TIMEOUT_MS = 3000;
const UNKNOWN: LiveAuthState = { status: 'unknown' };

/** Compares a restore point with the live cluster that it will replace. */
@Injectable()
export class RestoreDestinationService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  /** Returns undefined if the cluster is not registered, or the caller may not see it. */
  async find(caller: Principal, name: string | undefined): Promise<RegisteredCluster | undefined> {
    try {
      return name === undefined ? undefined : await this.clusterAccess.requireClusterFromStore(caller, name);
    } catch (error) {
      if (error instanceof PlatformError && error.code === 'cluster.unknown') return undefined;
      throw error;
    }
  }

  /** Gathers the evidence about the destination's users. @param backups the store and the cluster that have its backups */
  async gatherAuthEvidence(
    backups: Pick<FoundSnapshot, 'cluster' | 'store'>,
    destination: RegisteredCluster | undefined,
    users: UsersChoice,
    signal: AbortSignal,
  ): Promise<AuthenticationRequest> {
    const timeouts = { dialTimeoutMs: CALL_TIMEOUT_MS, commandTimeoutMs: CALL_TIMEOUT_MS };
    const queryLiveAuthState = (connection: EtcdConnection): Promise<LiveAuthState> =>
      readLiveAuthState({ ...connection, ...timeouts, signal });
    const liveAuthState =
      destination === undefined
        ? UNKNOWN
        : await this.#queryLiveCluster(destination, queryLiveAuthState, () => UNKNOWN);
    const { store, ring } = await this.boot.stores.open(backups.store, 'decrypt');
    return { users, live: liveAuthState, destination: clusterByName(store, ring, backups.cluster) };
  }

  /** @returns the counts, or why they are unknown */
  countChangesAgainstLive(
    snapshot: OpenedSnapshot,
    destination: RegisteredCluster,
    prefix: string,
    signal: AbortSignal,
  ): Promise<PrefixChanges | string> {
    return this.#queryLiveCluster<PrefixChanges | string>(
      destination,
      (connection) => countPrefixChanges(snapshot, connection, Buffer.from(prefix), signal),
      (error) => `the keys cannot be compared with ${destination.name}: ${describeError(error)}`,
    );
  }

  async #queryLiveCluster<Answer>(
    cluster: RegisteredCluster,
    runQuery: (connection: EtcdConnection) => Promise<Answer>,
    onFailure: (error: Error) => Answer,
  ): Promise<Answer> {
    try {
      return await runQuery(await loadRegisteredConnection(this.boot, cluster));
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      return onFailure(error);
    }
  }
}
