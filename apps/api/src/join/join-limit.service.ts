import { type JoinKeyConfig, type RegisteredCluster } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';

/** Applies `maxClusters`. Replicas that register clusters at the same moment can each pass the limit. */
@Injectable()
export class JoinLimitService {
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  /** The registrations that have begun, and that a list of the clusters may still lack. */
  readonly #registrations = new Set<Pick<RegisteredCluster, 'name' | 'join'>>();

  /** @throws ApiError `auth.over-quota` */
  async register<Result>(joinKey: JoinKeyConfig, name: string, save: () => Promise<Result>): Promise<Result> {
    const earlierRegistrations = [...this.#registrations];
    const registration = { name, join: { id: '', joinKey: joinKey.name } };
    this.#registrations.add(registration);
    try {
      const others = [...(await this.clusterAccess.listAll()), ...earlierRegistrations].filter(
        (each) => each.name !== name && each.join?.joinKey === joinKey.name,
      );
      if (new Set(others.map((each) => each.name)).size < joinKey.maxClusters) return await save();
      throw new ApiError(
        'auth.over-quota',
        `The join key has its limit of ${joinKey.maxClusters} clusters.`,
        {
          advice: "The platform team can retire a cluster, or raise the key's maxClusters.",
        },
      );
    } finally {
      this.#registrations.delete(registration);
    }
  }
}
