import { type ClusterAudit, type Period, readClusterAudit, resolveReportPeriod } from '@etcd-kloset/audit';
import { UsageError } from '@etcd-kloset/errors';
import { type Cluster, clusterByName } from '@etcd-kloset/kloset';
import {
  BOOT,
  type Boot,
  maySeeCluster,
  type Principal,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService, noSuchClusterError } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import { type readAuditReport } from '../contract/routes/audit.ts';
import { SharedPool } from '../http/shared-pool.ts';
import { encodeCursor, type Page, paginate, compareByKey } from '../http/pagination.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { unscannedStoreError } from '../store-index/index-refresh.service.ts';
import { listReplicationTargets } from '../copies/replication-targets.ts';

type ReportQuery = InputOf<typeof readAuditReport>['query'];

const CLUSTERS_AT_ONCE = 4;
/** A report lists this many actions of a cluster, and a page takes no further cluster once it has as many. */
const MAX_ACTIONS = 10_000;

@Injectable()
export class AuditReportService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  /** All callers share this limit, because the report of one cluster can take hundreds of requests. */
  readonly #pool = new SharedPool(2 * CLUSTERS_AT_ONCE);

  async read(caller: Principal, query: ReportQuery, signal: AbortSignal): Promise<Page<ClusterAudit>> {
    const now = new Date();
    const period = resolvePeriodOfQuery(query, now);
    // This throws for a store that is not configured.
    if (query.store !== undefined) this.boot.stores.config(query.store);
    const clusters = [...(await this.clusterAccess.listAll()), ...this.clusterAccess.listRetired()]
      .filter(({ name, labels }) => name === (query.cluster ?? name) && maySeeCluster(caller, labels))
      .sort(compareByKey(({ name }) => name));
    if (query.cluster !== undefined && clusters.length === 0) throw noSuchClusterError(query.cluster);
    const page = paginate(
      clusters.filter(
        (each) =>
          query.store === undefined || [each.store, ...this.#listCopyStores(each)].includes(query.store),
      ),
      ({ name }) => name,
      query,
    );
    let actionCount = 0;
    const audits = await mapConcurrently(page.items, CLUSTERS_AT_ONCE, async (cluster) => {
      if (actionCount >= MAX_ACTIONS) return [];
      const release = await this.#pool.acquire(caller.name, signal).catch(() => undefined);
      // Nobody receives the page of a client that has disconnected.
      if (release === undefined) return [];
      try {
        const open = async (name: string): Promise<Cluster> => {
          const { store, ring } = await this.boot.stores.open(name, 'read');
          return clusterByName(store, ring, cluster.name);
        };
        const openCopy = (name: string) => (): Promise<Cluster> => {
          const state = this.storeIndex.get(name)!;
          // The report does not wait for a store that is known to be unavailable.
          return state.error === undefined ? open(name) : Promise.reject(unscannedStoreError(state));
        };
        const copies = new Map(this.#listCopyStores(cluster).map((name) => [name, openCopy(name)]));
        const audit = await readClusterAudit(
          await open(cluster.store),
          cluster.name,
          period,
          now,
          copies,
          MAX_ACTIONS,
        );
        actionCount += audit.access.length;
        return audit;
      } finally {
        release();
      }
    });
    const items = audits.flat();
    const isCutShort = items.length > 0 && items.length < page.items.length;
    return isCutShort ? { items, next: encodeCursor(items.at(-1)!.cluster) } : { ...page, items };
  }

  #listCopyStores({ name, store }: RegisteredCluster): string[] {
    const others = this.boot.stores.names.filter(
      (each) =>
        each !== store && this.storeIndex.listClusters(each)?.some((place) => place.name === name) === true,
    );
    return [...new Set([...listReplicationTargets(this.boot.config, store), ...others])];
  }
}

function resolvePeriodOfQuery(query: ReportQuery, now: Date): Period {
  try {
    return resolveReportPeriod(query, now);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw new ApiError('audit.bad-period', error.message, { advice: error.advice });
  }
}
