import { toMassDeletionReport, summarizeTimeline, type TargetTime } from '@etcd-kloset/catalog';
import { buildAccessOptions, type CommandAccess, formatRollbackCommand } from '@etcd-kloset/health';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import { previewRestorePoint, toUncertaintyFields } from '@etcd-kloset/restore-plan';
import { listBursts, resolvePeriod, withHistory } from '@etcd-kloset/revert';
import { DAY_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { LATEST } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/incidents.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { SnapshotReaderService } from '../inspection/snapshot-reader.service.ts';
import { prepareCommandAccess } from '../notifier/command-access.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { SnapshotFinderService } from '../snapshots/snapshot-finder.service.ts';

/** Answers the questions of an incident: what happened when, and which state a restore would produce. */
@Injectable()
export class IncidentsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(SnapshotReaderService) private readonly reader!: SnapshotReaderService;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;

  async readActivityTimeline(
    caller: Principal,
    name: string,
    query: InputOf<typeof routes.readTimeline>['query'],
  ): Promise<routes.TimelineView> {
    const { cluster, store } = await this.finder.find(caller, LATEST, { cluster: name, store: query.store });
    const restorePointCatalog = await this.restorePoints.readCatalog({ cluster, store });
    const now = new Date();
    const startTime = new Date(Math.min(+(resolveNowKeyword(query.since) ?? +now - DAY_MS), +now - 60_000));
    const massDeletionPolicy = this.boot.stores.config(store).massDeletion;
    const { massDeletions, ...activitySummary } = summarizeTimeline(
      restorePointCatalog,
      startTime,
      now,
      massDeletionPolicy,
    );
    const access = await this.#findAccess(caller, cluster, store);
    return {
      cluster,
      store,
      since: startTime.toISOString(),
      until: now.toISOString(),
      ...activitySummary,
      massDeletions: massDeletions.map((deletion) => ({
        ...toMassDeletionReport(cluster, deletion, massDeletionPolicy),
        command: formatRollbackCommand(access, cluster, deletion.revisionBefore),
      })),
    };
  }

  /** @throws SnapshotOperationError `moment.none` for a revision that cannot be restored; what `RestorePointsService.find` throws */
  async resolveRestorePoint(
    caller: Principal,
    cluster: string,
    { snapshot: snapshotIdOrLatest = LATEST, ...query }: InputOf<typeof routes.resolveRestorePoint>['query'],
    signal: AbortSignal,
  ): Promise<routes.RestorePointView> {
    const restorePoint = await this.restorePoints.find(
      caller,
      { ...query, cluster, snapshot: snapshotIdOrLatest },
      signal,
    );
    const { snapshot, store } = restorePoint;
    const { time, warnings, ...preview } = await previewRestorePoint(restorePoint, () =>
      this.restorePoints.readCatalog({ cluster, store }),
    );
    return {
      ...preview,
      ...toUncertaintyFields(restorePoint.at),
      cluster,
      store,
      snapshot,
      time: time.toISOString(),
      warnings: [...warnings],
    };
  }

  async searchBursts(
    caller: Principal,
    name: string,
    query: InputOf<typeof routes.searchBursts>['query'],
  ): Promise<routes.BurstsView> {
    const { cluster, store } = await this.finder.find(caller, LATEST, { cluster: name, store: query.store });
    const catalog = await this.restorePoints.readCatalog({ cluster, store });
    const period = resolvePeriod(catalog, { since: resolveNowKeyword(query.since) });
    const selection = { namespaces: query.namespace === undefined ? [] : [query.namespace] };
    const commandOptions = buildAccessOptions(await this.#findAccess(caller, cluster, store), cluster);
    const { bursts, total } = await withHistory(
      period,
      (snapshot, revision, work) =>
        this.reader.withSnapshot(
          caller,
          { snapshot, revision, cluster, store },
          async ({ view, cachedView }) => work({ view, decryptor: await cachedView.loadDecryptor() }),
        ),
      async (history) => {
        const { releaseSlot } = await this.readLimits.lookups.take(tooManyReadsError);
        return listBursts(history, commandOptions, selection).finally(releaseSlot);
      },
    );
    return {
      cluster,
      store,
      until: period.findWriteTime(period.to).toISOString(),
      items: bursts,
      total,
    };
  }

  async #findAccess(caller: Principal, cluster: string, store: string): Promise<CommandAccess> {
    const place = { store, clusters: [cluster] };
    return (await prepareCommandAccess(this.boot, [place], this.clusterAccess.findOwnStore, caller))(place);
  }
}

export function resolveNowKeyword(time: TargetTime | undefined): Date | undefined {
  return time === 'now' ? new Date() : time;
}
