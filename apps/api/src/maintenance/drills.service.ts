import { decryptProbeOutput, listDrillReports } from '@etcd-kloset/drill';
import { isFinished, jobWithState, parseJobFailure } from '@etcd-kloset/jobs/internal';
import { clusterByName } from '@etcd-kloset/kloset';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type DrillsView } from '../contract/routes/maintenance.ts';
import { requireQueue, Queues } from '../queues/queues.ts';
import { RedisMonitor } from '../redis/redis-monitor.ts';

const MAX_REPORTS = 20;

/** Lists a cluster's drill reports from its store, and the state of its drill job. */
@Injectable()
export class DrillsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  async list(caller: Principal, clusterName: string, storeName: string | undefined): Promise<DrillsView> {
    const { name, store: homeStore } = await this.clusterAccess.requireCluster(caller, clusterName);
    const store = storeName ?? homeStore;
    const queue = requireQueue(this.queues.drills, store);
    // The output of a drill's probe can contain any etcd value, including Secrets, so only callers who may read all
    // values see it.
    const maySeeProbeOutput =
      caller.showSecrets === true &&
      caller.keyPrefixes === undefined &&
      this.boot.stores.hasKeyFor(store, 'decrypt');
    const openedStore = await this.boot.stores.open(store, maySeeProbeOutput ? 'decrypt' : 'read');
    const cluster = clusterByName(openedStore.store, openedStore.ring, name);
    // The job is read before the reports. If the job ends between the two reads, the caller sees it as running and asks again.
    const foundJob = await this.redisMonitor.runIfAvailable(() => jobWithState(queue, cluster.id));
    const reports = await listDrillReports(cluster, MAX_REPORTS);
    return {
      state:
        foundJob === undefined || isFinished(foundJob.state)
          ? 'idle'
          : foundJob.state === 'active'
            ? 'running'
            : 'queued',
      error: foundJob?.state === 'failed' ? parseJobFailure(foundJob.job) : undefined,
      items: reports.map(
        ({
          id,
          time,
          snapshot,
          passed,
          afterDataLoss,
          code,
          message,
          recoveryMs,
          revision,
          keys: keyCount,
          etcd: etcdVersion,
          stages: durationMsByStage = {},
          warnings = [],
          output: encryptedProbeOutput,
        }) => ({
          id,
          time,
          snapshot,
          passed,
          afterDataLoss,
          revision,
          keys: keyCount,
          etcdVersion,
          warnings: [...warnings],
          error: code === undefined || message === undefined ? undefined : { code, message },
          recoverySeconds: recoveryMs === undefined ? undefined : recoveryMs / 1000,
          stages: Object.entries(durationMsByStage).map(([stage, ms]) => ({
            name: stage,
            seconds: ms / 1000,
          })),
          hasOutput: encryptedProbeOutput !== undefined,
          output:
            maySeeProbeOutput && encryptedProbeOutput !== undefined
              ? decryptProbeOutput(cluster, encryptedProbeOutput)
              : undefined,
        }),
      ),
    };
  }
}
