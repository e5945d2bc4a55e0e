import { classifyIncidentId, formatProblemTitle, isSameIncident, type Problem } from '@etcd-kloset/health';
import { emitEvent, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot, type Principal, type RegisteredCluster } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/open-problems.ts';
import { type OrderView } from '../contract/routes/retention.ts';
import { OrdersService, releasesRestorePoints } from '../orders/orders.service.ts';
import { REDIS, RedisMonitor, withRedisTimeout } from '../redis/redis-monitor.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { ProblemsService } from './problems.service.ts';

type ConfirmationRequest = InputOf<typeof routes.confirmIncidents>['body'];

/** Confirms the incidents that a cluster's open problems name. */
@Injectable()
export class ConfirmationsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(OrdersService) private readonly orders!: OrdersService;
  @Inject(ProblemsService) private readonly problems!: ProblemsService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  /** @throws ApiError `problem.not-found` and `incident.still-open`; StorageError */
  async confirm(
    caller: Principal,
    clusterName: string,
    { incidents, keepRestorePoints }: ConfirmationRequest,
  ): Promise<OrderView> {
    const cluster = await this.clusterAccess.requireClusterOrLastKnown(caller, clusterName);
    await this.readings.update(cluster);
    const { open, confirmedIds } = await this.#readIncidents(cluster);
    const openIds = open.map(({ incident }) => incident!);
    const named = [...new Set(incidents)].flatMap((id) => {
      const kind = classifyIncidentId(id, openIds, confirmedIds);
      if (kind === 'unknown')
        throw new ApiError('problem.not-found', `The cluster has no open incident with the id ${id}.`, {
          advice: 'Nothing was changed. GET /v1/problems lists each id in the field `incident`.',
        });
      if (kind === 'confirmed') return [];
      // A replica receives the confirmations of the cluster's own store.
      const matches = open.filter(({ incident }) => incident === id);
      const problem = matches.find(({ store }) => store === cluster.store) ?? matches[0];
      const isHeld = problem?.code === 'retention.held';
      if (isHeld && !releasesRestorePoints(caller, keepRestorePoints)) return [];
      if (isHeld && problem.action === undefined)
        throw new ApiError(
          'incident.still-open',
          `Only the owner key releases the restore points that ${id} holds.`,
          {
            advice:
              'Nothing was changed. The owner of the store can run `etcd-kloset confirm` with that key.',
          },
        );
      return {
        id,
        store: problem?.store ?? cluster.store,
        isHeld,
        problem: problem ?? open.find(({ incident }) => isSameIncident(id, incident!)),
      };
    });

    let state: OrderView['state'] = 'done';
    for (const [store, ofStore] of Map.groupBy(named, ({ store }) => store)) {
      const place = { name: cluster.name, store };
      const ids = ofStore.map(({ id }) => id);
      if (ofStore.some(({ isHeld }) => !isHeld))
        await this.orders.confirm(caller, place, ids, { keepRestorePoints });
      else if ((await this.orders.release(caller, place, ids)).state === 'waiting') state = 'waiting';
    }
    for (const { id, problem, isHeld } of named)
      if (problem !== undefined && !isHeld) await this.#emitConfirmation(caller, cluster, id, problem);
    await this.readings.update(cluster);
    this.problems.requestMonitorRound();
    await this.#requireClosedDeletions(cluster, incidents);
    return { state };
  }

  /** The confirmation is already stored, so a failure is logged and does not fail the request. */
  async #emitConfirmation(
    { name: requestedBy }: Principal,
    { name: cluster, store, labels }: RegisteredCluster,
    incident: string,
    problem: Problem,
  ): Promise<void> {
    const data = {
      cluster,
      clusterLabels: labels,
      store,
      incident,
      code: problem.code,
      title: formatProblemTitle(problem),
      requestedBy,
    };
    await this.redisMonitor
      .runIfAvailable(() => withRedisTimeout(emitEvent(this.redis, 'incident.confirmed', data)))
      .catch((error: unknown) =>
        this.boot.log.warn('The event of a confirmation could not be emitted.', { cluster, incident, error }),
      );
  }

  async #readIncidents(
    cluster: RegisteredCluster,
  ): Promise<{ readonly open: readonly Problem[]; readonly confirmedIds: readonly string[] }> {
    const { problemList, clusters } = await this.problems.assessOpenProblems([cluster]);
    return {
      open: problemList.problems.filter(
        (problem) => problem.incident !== undefined && problem.clusters[0] === cluster.name,
      ),
      confirmedIds: clusters[0]!.acknowledged ?? [],
    };
  }

  /** A mass deletion can have grown since its id was printed. */
  async #requireClosedDeletions(cluster: RegisteredCluster, ids: readonly string[]): Promise<void> {
    const grown = (await this.#readIncidents(cluster)).open.find(
      ({ code, incident }) =>
        code === 'etcd.mass-deletion' && ids.some((id) => id !== incident && isSameIncident(id, incident!)),
    );
    if (grown !== undefined)
      throw new ApiError('incident.still-open', `The mass deletion has grown. ${grown.cause}`, {
        advice: `The confirmation covers only the earlier part. If the rest was intended too, confirm ${grown.incident!}.`,
      });
  }
}
