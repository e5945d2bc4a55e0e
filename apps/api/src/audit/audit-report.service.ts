import { type ClusterAudit, type Period, readClusterAudit, resolveReportPeriod } from '@etcd-kloset/audit';
import { UsageError } from '@etcd-kloset/errors';
import { clusterByName } from '@etcd-kloset/kloset';
import { BOOT, type Boot, type Principal, maySeeCluster } from '@etcd-kloset/platform';
import { createLimiter, mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import { type readAuditReport } from '../contract/routes/audit.ts';
import { type Page, paginate, compareByKey } from '../http/pagination.ts';

type ReportQuery = InputOf<typeof readAuditReport>['query'];

const CLUSTERS_AT_ONCE = 4;

@Injectable()
export class AuditReportService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  /** All callers share this limit, because the report of one cluster can take hundreds of requests. */
  readonly #limit = createLimiter(CLUSTERS_AT_ONCE);

  async read(caller: Principal, query: ReportQuery, signal: AbortSignal): Promise<Page<ClusterAudit>> {
    const now = new Date();
    const period = resolvePeriodOfQuery(query, now);
    // This throws for a store that is not configured.
    if (query.store !== undefined) this.boot.stores.config(query.store);
    const clusters =
      query.cluster === undefined
        ? [...(await this.clusterAccess.listAll()), ...this.clusterAccess.listRetired()]
            .filter(({ labels }) => maySeeCluster(caller, labels))
            .sort(compareByKey(({ name }) => name))
        : [await this.clusterAccess.requireClusterOrLastKnown(caller, query.cluster)];
    const page = paginate(
      clusters.filter(({ store }) => store === (query.store ?? store)),
      ({ name }) => name,
      query,
    );
    const items = await mapConcurrently(page.items, CLUSTERS_AT_ONCE, (cluster) =>
      this.#limit(async () => {
        // Nobody receives the page of a client that has disconnected.
        if (signal.aborted) return [];
        const { store, ring } = await this.boot.stores.open(cluster.store, 'read');
        return readClusterAudit(clusterByName(store, ring, cluster.name), cluster.name, period, now);
      }),
    );
    return { ...page, items: items.flat() };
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
