import { probeForBackup } from '@etcd-kloset/backup';
import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Boot,
  getActiveSchedule,
  type JoinKeyConfig,
  PlatformError,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import { HOUR_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ClustersService } from '../clusters/clusters.service.ts';
import { loadRegisteredConnection } from '../clusters/probe.service.ts';
import { type InputOf } from '../contract/route.ts';
import { type checkJoin, type JoinCheckResult, type JoinUpdateResult } from '../contract/routes/join.ts';
import { recordJoinConfirmation } from '../problems/cluster-records.ts';
import { diagnoseError } from '../problems/diagnose-error.ts';
import { Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { startExtraScheduledBackup } from '../schedules/start-due-backups.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { JoinOwnershipService } from './join-ownership.service.ts';
import {
  buildJoinedDefinition,
  deriveJoinId,
  hasReportedConnection,
  type JoinUpdate,
} from './joined-definition.ts';

type JoinCheck = InputOf<typeof checkJoin>['body'];

/** Hosts may run their rounds only once an hour, from cron. */
const TAKE_OVER_AFTER_MS = 3 * HOUR_MS;

/**
 * Answers the rounds of `etcd-kloset join`. Each host has its own certificate and files, so only one host supplies them:
 * the one that has reported the last change of the members, until it falls silent.
 */
@Injectable()
export class JoinService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ClustersService) private readonly clusters!: ClustersService;
  @Inject(JoinOwnershipService) private readonly ownership!: JoinOwnershipService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;

  async check(joinKey: JoinKeyConfig, name: string, report: JoinCheck): Promise<JoinCheckResult> {
    const cluster = await this.#findOwnCluster(joinKey, name, report);
    const { ring } = await this.boot.stores.open(cluster?.store ?? joinKey.store, 'backup');
    const needsUpdate = cluster === undefined || (await this.#needsUpdate(cluster, joinKey, report));
    const isConfirmed = !needsUpdate && cluster.join?.member === report.member;
    if (isConfirmed && report.lacksHostFiles !== true) await this.#recordConfirmation(name);
    // Until its first backup, nothing else shows that the services reach the cluster.
    const isUnproven =
      isConfirmed && findNewestClusterSnapshots(this.storeIndex.get(cluster.store), name).snapshots === 0;
    return {
      needsUpdate,
      portForward: joinKey.portForward,
      encryptionKey: {
        store: ring.store,
        clusterId: ring.getClusterId(name),
        epoch: ring.epoch,
        publicKey: Buffer.from(ring.dataPublicKey(ring.epoch)).toString('base64'),
      },
      obstacle: isUnproven ? await this.#findObstacle(name) : undefined,
    };
  }

  async update(joinKey: JoinKeyConfig, name: string, update: JoinUpdate): Promise<JoinUpdateResult> {
    if (joinKey.portForward && update.apiServer === undefined) throw missingApiServerError();
    const existingCluster = await this.ownership.requireOwnName(name, update);
    const { view, isNew } = await this.clusters.save(
      { name: joinKey.name, role: [], clusters: undefined, secretsFolder: existingCluster?.secretsFolder },
      buildJoinedDefinition(name, existingCluster, joinKey, update),
      existingCluster?.version ?? 'new',
      update.hostFiles && JSON.stringify(update.hostFiles),
    );
    if (update.hostFiles !== undefined) await this.#recordConfirmation(name);
    // Only a snapshot gives a recovery the new host files.
    if (getActiveSchedule(view) !== undefined)
      await this.redisMonitor.runIfAvailable(() =>
        startExtraScheduledBackup(this.redis, this.queues.backups.get(view.store)!, view),
      );
    return { isNew, obstacle: await this.#findObstacle(name) };
  }

  /** A round that finds the connection unchanged is answered from the cache, without a request to the store. */
  async #findOwnCluster(
    joinKey: JoinKeyConfig,
    name: string,
    report: JoinCheck,
  ): Promise<RegisteredCluster | undefined> {
    const cluster = await this.redisMonitor.runIfAvailable(() => this.boot.registry.get(name));
    return cluster?.join?.id === deriveJoinId(report) && hasReportedConnection(cluster, joinKey, report)
      ? cluster
      : this.ownership.requireOwnName(name, report);
  }

  async #needsUpdate(
    cluster: RegisteredCluster,
    joinKey: JoinKeyConfig,
    report: JoinCheck,
  ): Promise<boolean> {
    if (!hasReportedConnection(cluster, joinKey, report)) return true;
    const { member, digest, renewAt } = cluster.join!;
    if (renewAt !== undefined && Date.parse(renewAt) <= Date.now()) return true;
    if (member === report.member) return digest !== report.digest;
    return (
      report.lacksHostFiles !== true &&
      (await this.ownership.measureSilenceMs(cluster.name)) > TAKE_OVER_AFTER_MS
    );
  }

  #recordConfirmation(name: string): Promise<void> {
    return this.redisMonitor.runIfAvailable(() => recordJoinConfirmation(this.redis, name));
  }

  async #findObstacle(name: string): Promise<JoinUpdateResult['obstacle']> {
    const cluster = await this.boot.registry.getFromStore(name);
    if (cluster === undefined || cluster.suspended === true) return undefined;
    const { obstacle } = await probeForBackup(() => loadRegisteredConnection(this.boot, cluster));
    if (obstacle === undefined) return undefined;
    const { code, message, advice } = diagnoseError(obstacle);
    return { code, message, advice };
  }
}

function missingApiServerError(): PlatformError {
  const problem = { path: 'apiServer', message: 'is missing, and the join key has portForward' };
  return new PlatformError('cluster.invalid', `The request is not valid: apiServer ${problem.message}.`, {
    problems: [problem],
  });
}
