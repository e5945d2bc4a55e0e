import { probeForBackup } from '@etcd-kloset/backup';
import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { backsItselfUp, BOOT, type Boot, type RegisteredCluster } from '@etcd-kloset/platform';
import { formatDuration, MINUTE_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterNamesService } from '../clusters/cluster-names.service.ts';
import { loadRegisteredConnection } from '../clusters/probe.service.ts';
import { type JoinReport } from '../contract/routes/join.ts';
import { readClusterRecords } from '../problems/cluster-records.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { deriveJoinId } from './joined-definition.ts';

/** Two rounds of the join job. A shorter silence of the original cluster may be only a restart. */
const REPLACE_AFTER_MS = 10 * MINUTE_MS;

/** Decides whether a name belongs to the cluster that reports under it. All clusters share the join key, so that proves nothing. */
@Injectable()
export class JoinOwnershipService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterNamesService) private readonly names!: ClusterNamesService;

  /**
   * Reads the definition from its store instead of the Redis cache, and checks that the reporting cluster may replace it.
   *
   * @returns undefined if the name has never been used
   * @throws ApiError `join.name-taken`, `join.other-etcd`
   */
  async requireOwnName(name: string, report: JoinReport): Promise<RegisteredCluster | undefined> {
    const { registry } = this.boot;
    const isUsed =
      (await this.redisMonitor.runIfAvailable(() => registry.get(name))) !== undefined ||
      registry.getRemovedClusterLabels(name) !== undefined ||
      (await this.names.listStoresWithObjects(name)).length > 0;
    if (!isUsed) return undefined;
    const cluster = await this.redisMonitor.runIfAvailable(() => registry.getFromStore(name));
    if (cluster?.join?.id !== deriveJoinId(report)) throw nameTakenError(name, report);
    await this.#requireSameOrLostEtcd(cluster, report);
    return cluster;
  }

  /** The time since a job last confirmed the cluster's connection and host files. */
  async measureSilenceMs(name: string): Promise<number> {
    const now = new Date();
    const [record] = await this.redisMonitor.runIfAvailable(() =>
      readClusterRecords(this.redis, [name], now),
    );
    return +now - Date.parse(record!.joinConfirmedAt);
  }

  /** A restored copy of a cluster knows its secret, but has another etcd. It may replace only an original that is gone. */
  async #requireSameOrLostEtcd(cluster: RegisteredCluster, report: JoinReport): Promise<void> {
    if (backsItselfUp(cluster)) return;
    const { name, endpoints, join } = cluster;
    const ownEndpoint = report.members.find((member) => member.name === report.member)?.endpoint ?? '';
    const hasSameId = (join?.etcdClusterId ?? report.etcdClusterId) === report.etcdClusterId;
    if (join?.etcdClusterId === report.etcdClusterId && endpoints.includes(ownEndpoint)) return;
    const { probe } = await probeForBackup(() => loadRegisteredConnection(this.boot, cluster));
    if (probe === undefined) {
      if (hasSameId || (await this.measureSilenceMs(name)) >= REPLACE_AFTER_MS) return;
      throw otherEtcdError(name, `has been silent for less than ${formatDuration(REPLACE_AFTER_MS)}`);
    }
    const isMember = probe.members.some(({ clientUrls }) => clientUrls.includes(ownEndpoint));
    if (probe.clusterId !== report.etcdClusterId || !isMember) throw otherEtcdError(name, 'still answers');
  }
}

/** The error is the same for every owner of the name, so that a join key learns nothing about it. */
function nameTakenError(name: string, report: JoinReport): ApiError {
  const patch = JSON.stringify({ join: { id: deriveJoinId(report) } });
  return new ApiError(
    'join.name-taken',
    `The name ${JSON.stringify(name)} belongs to another cluster, to a retired one, or to one that was added in another way.`,
    {
      advice: `If the name is meant for this cluster, an administrator can hand it over by adding ${patch} to its definition, as docs/services/add-clusters.md describes.`,
    },
  );
}

function otherEtcdError(name: string, state: string): ApiError {
  return new ApiError(
    'join.other-etcd',
    `The services back up another etcd under the name ${JSON.stringify(name)}, and it ${state}.`,
    {
      advice:
        'If this cluster replaces that one, a later round succeeds by itself once the old etcd is gone. If it is a copy, give it another name, or remove its join job.',
    },
  );
}
