import { randomUUID } from 'node:crypto';
import { isKlosetError } from '@etcd-kloset/errors';
import { JobsError } from '@etcd-kloset/jobs/internal';
import {
  ACCESS_ENTRY,
  type AccessRecord,
  appendWithDeadline,
  type Cluster,
  clusterByName,
  type ClusterObjects,
  computeMac,
  deriveDelegatedKeys,
  isSameMac,
  KlosetStoreError,
  viewClusterObjects,
} from '@etcd-kloset/kloset';
import { BOOT, type Boot, PlatformError, type Principal } from '@etcd-kloset/platform';
import { HOUR_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { AccessLogService } from '../audit/access-log.service.ts';
import { ClusterAccessService, noSuchClusterError } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/store-sessions.ts';
import { noteAccess, noteUsedBackup } from '../request-access.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findIndexedCluster } from '../store-index/store-state.ts';
import { computeWriteCost, WriteQuotaService } from '../quotas/write-quota.service.ts';

/** One entry in the audit trail covers the reads of this long. */
const SESSION_MS = HOUR_MS;

export interface StoreSession {
  readonly id: string;
  /** The name of the store in the configuration. */
  readonly store: string;
  /** It has the owner key and the whole storage, so read its objects only through `objects`. */
  readonly cluster: Cluster;
  readonly objects: ClusterObjects;
}

/**
 * A session's token proves only that the session was opened, and thus recorded. It grants nothing: every request is
 * authorized by its API key. The store's key authenticates the token, so a session outlasts a restart of the API.
 */
@Injectable()
export class StoreSessionsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(AccessLogService) private readonly accessLog!: AccessLogService;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(WriteQuotaService) private readonly quotas!: WriteQuotaService;

  /** @throws PlatformError `cluster.unknown`, `store.unknown`; KlosetStoreError `key.needs-owner` */
  async open(
    caller: Principal,
    name: string,
    { command, store: requestedStore }: InputOf<typeof routes.openStoreSession>['body'],
  ): Promise<routes.StoreSessionView> {
    if (!(await this.#maySee(caller, name))) throw noSuchClusterError(name);
    await this.clusterAccess.listAll();
    const home = this.clusterAccess.listLastKnown().find((each) => each.name === name)?.store;
    const store = this.#chooseStore(name, home, requestedStore);
    const cluster = await this.#openCluster(store, name);
    const { cold, lock, versions } = cluster.store.storage;
    const id = randomUUID();
    const claims = [id, Date.now() + SESSION_MS, store].join(' ');
    noteUsedBackup({ cluster: name, store, session: id });
    noteAccess({ details: { read: command } });
    return {
      token: `${computeSessionMac(cluster, caller, claims)} ${claims}`,
      store,
      isReplica: store !== (home ?? store),
      keys: deriveDelegatedKeys(cluster.ring, name),
      cold: cold && { chunkClass: cold.chunkClass, staysThawed: cold.staysThawed },
      lock: lock && { requestedTerms: lock.requestedTerms },
      hasVersions: versions !== undefined,
    };
  }

  /** @throws ApiError `auth.session-expired`; PlatformError `cluster.unknown`; KlosetStoreError `key.needs-owner` */
  async resume(
    caller: Principal,
    { params, headers }: Pick<InputOf<typeof routes.readStoredObject>, 'params' | 'headers'>,
  ): Promise<StoreSession> {
    const name = params.cluster;
    const [mac = '', id = '', expiresAtMs, store = ''] = (headers['x-kloset-session'] ?? '').split(' ');
    if (!(await this.#maySee(caller, name))) {
      // After a restart, the labels of a cluster without a definition are unknown until its store has been read.
      const state = this.storeIndex.get(store);
      if (state === undefined || state.scannedAt !== undefined) throw noSuchClusterError(name);
      throw new PlatformError('store.hangs', `The API has not read the store ${store} yet.`, {
        advice: 'Try again in a few seconds.',
      });
    }
    if (!this.boot.stores.names.includes(store) || !(Number(expiresAtMs) > Date.now()))
      throw expiredSessionError();
    const cluster = await this.#openCluster(store, name);
    if (!isSameMac(mac, computeSessionMac(cluster, caller, [id, expiresAtMs, store].join(' '))))
      throw expiredSessionError();
    noteUsedBackup({ cluster: name, store, session: id });
    return { id, store, cluster, objects: viewClusterObjects(cluster.store.storage, cluster.id) };
  }

  /** @returns the id of the journal entry. @throws ApiError `auth.over-quota`; StorageError */
  record(caller: Principal, { id, store, cluster }: StoreSession, record: AccessRecord): Promise<string> {
    const { deletedUids, ...fields } = record;
    this.accessLog.log(caller.name, { ...fields, cluster: cluster.name!, store, session: id });
    // A revert trusts only the owner's list of deleted objects. Every other entry is written without a signature.
    const ring = deletedUids === undefined ? { ...cluster.ring, role: 'writer' as const } : cluster.ring;
    return this.quotas.spend(
      { kind: 'audit entries', caller: caller.name, cluster: cluster.name, cost: computeWriteCost(record) },
      () => appendWithDeadline({ ...cluster, ring }, ACCESS_ENTRY, { ...record, session: id }, caller.name),
    );
  }

  /** Decides as for a download, with the cluster's current labels. While Redis is unavailable, the last ones apply. */
  async #maySee(caller: Principal, name: string): Promise<boolean> {
    if (caller.clusters === undefined) return true;
    await this.clusterAccess.find(name).catch((error: unknown) => {
      if (!(error instanceof JobsError) || this.clusterAccess.getLabels(name) === undefined) throw error;
    });
    return this.clusterAccess.maySee(caller, name);
  }

  #chooseStore(name: string, home: string | undefined, requestedStore: string | undefined): string {
    const storesWithBackups = this.storeIndex
      .listStoreStates()
      .flatMap((state) => (findIndexedCluster(state.clustersByFolder, name) === undefined ? [] : state.name));
    const stores = [...(home === undefined ? [] : [home]), ...storesWithBackups];
    if (stores.length === 0) throw noSuchClusterError(name);
    if (requestedStore === undefined)
      return stores.find((each) => this.storeIndex.get(each)?.error === undefined) ?? stores[0]!;
    if (stores.includes(requestedStore)) return requestedStore;
    throw new PlatformError('store.unknown', `The store ${requestedStore} has no backup of this cluster.`);
  }

  async #openCluster(storeName: string, name: string): Promise<Cluster> {
    try {
      const { store, ring } = await this.boot.stores.open(storeName, 'decrypt');
      return clusterByName(store, ring, name);
    } catch (cause) {
      if (!isKlosetError(cause) || cause.code !== 'key.needs-owner') throw cause;
      throw new KlosetStoreError(
        'key.needs-owner',
        `The API does not have the owner key of the store ${storeName}, so an API key cannot read its backups.`,
        {
          advice:
            'Ask the platform team to give the API that key (ownerKey.mountInApi in the chart), or to run the command with --store and the owner key.',
          cause,
        },
      );
    }
  }
}

/** The key of the MAC is that of the whole store, which no caller gets. */
function computeSessionMac({ ring, id }: Cluster, caller: Principal, claims: string): string {
  const key = { ring, cluster: undefined, epoch: ring.epoch, purpose: 'etcd-kloset store session v1' };
  return computeMac(key, [id, caller.name, claims]);
}

function expiredSessionError(): ApiError {
  return new ApiError('auth.session-expired', 'The store session is missing, invalid or expired.', {
    advice: 'Open a new one, and send its token in the header X-Kloset-Session.',
  });
}
