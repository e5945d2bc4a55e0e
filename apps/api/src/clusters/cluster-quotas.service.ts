import {
  BOOT,
  type Boot,
  maySeeCluster,
  type Principal,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { computeWriteCost, WriteQuotaService } from '../quotas/write-quota.service.ts';

/** Listing a large fleet for each of many registrations would be slow, so a list of this age is counted first. */
const LIST_MAX_AGE_MS = 10_000;

/** Applies the quotas to the writes of cluster definitions. */
@Injectable()
export class ClusterQuotasService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(WriteQuotaService) private readonly writes!: WriteQuotaService;

  /** @throws ApiError `auth.over-quota` */
  async save<Result>(
    caller: Principal,
    definition: { readonly name: string },
    existing: RegisteredCluster | undefined,
    write: () => Promise<Result>,
  ): Promise<Result> {
    // Every version of a definition has its own copy of the attachments.
    const attachments = existing?.storedSecrets?.attachments ?? [];
    const cost = computeWriteCost(
      definition,
      attachments.reduce((sum, { size }) => sum + size, 0),
    );
    const change = (): Promise<Result> =>
      this.writes.spend({ kind: 'changes', caller: caller.name, cluster: definition.name, cost }, write);
    if (existing !== undefined || caller.clusters === undefined) return change();
    await this.#requireBelowClusterQuota(caller, definition.name);
    // A retired cluster keeps its folder, so new names are limited too.
    return this.writes.spend({ kind: 'new clusters', caller: caller.name }, change);
  }

  async #requireBelowClusterQuota(caller: Principal, name: string): Promise<void> {
    const maxClusters = this.boot.config.api.quotas.clusters;
    const isFull = (clusters: readonly RegisteredCluster[]): boolean =>
      clusters.filter((each) => each.name !== name && maySeeCluster(caller, each.labels)).length >=
      maxClusters;
    await this.clusterAccess.refreshList(LIST_MAX_AGE_MS);
    if (!isFull(this.clusterAccess.listLastKnown()) || !isFull(await this.clusterAccess.listAll())) return;
    throw new ApiError('auth.over-quota', `Your key already has its quota of ${maxClusters} clusters.`, {
      advice: 'Retire a cluster. The platform team can raise api.quotas.clusters.',
    });
  }
}
