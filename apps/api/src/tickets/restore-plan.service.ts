import { findDataLoss } from '@etcd-kloset/catalog';
import { clusterByName, KlosetStoreError, readSummary } from '@etcd-kloset/kloset';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import { type AuthenticationPlan, getRevisionRange, streamOpenedSnapshot } from '@etcd-kloset/restore';
import { planRestore } from '@etcd-kloset/restore-plan';
import { Inject, Injectable } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/restore-tickets.ts';
import { tooManyDownloadsError } from '../snapshots/download.service.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { RestoreAccessService, withoutClusterLimit } from '../snapshots/restore-access.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { requireThawed } from '../snapshots/snapshot-finder.service.ts';
import { RestoreDestinationService } from './restore-destination.service.ts';

/** Returns the plan of a restore, and compares it with the live cluster that the restore will replace. */
@Injectable()
export class RestorePlanService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(RestoreAccessService) private readonly access!: RestoreAccessService;
  @Inject(RestoreDestinationService) private readonly destinations!: RestoreDestinationService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;

  async plan(
    caller: Principal,
    reference: string,
    query: InputOf<typeof routes.readRestorePlan>['query'],
    signal: AbortSignal,
  ): Promise<routes.RestorePlanView> {
    const { cluster, store } = await this.access.findAccessibleSnapshot(caller, reference, query);
    const request = { ...query, cluster, store, snapshot: reference };
    const point = await this.restorePoints
      .selectForRestore(withoutClusterLimit(caller), request, {}, signal)
      .catch(async (error: unknown) => {
        throw (await this.#rewriteDataLossAdvice(error, request)) ?? error;
      });
    const { base } = point;
    // Check access to the base snapshot too, because a time may resolve to an older snapshot with different labels.
    const foundSnapshot = await this.access.findAccessibleSnapshot(caller, base.summary.id, {
      cluster,
      store,
    });
    // This fails if the API has no owner key.
    await this.boot.stores.open(store, 'decrypt');
    const destination = await this.destinations.find(caller, query.into);
    const { free: releaseSlot } = await this.readLimits.downloads.take(tooManyDownloadsError, signal);
    try {
      const coldStorageWarnings = await requireThawed(this.boot, foundSnapshot);
      const { prefix, into, users = 'snapshot' } = query;
      // The backups of the base snapshot's cluster stand in for those of a destination that is not registered.
      const destinationBackupScope = {
        cluster: destination?.name ?? foundSnapshot.cluster,
        store: destination?.store ?? foundSnapshot.store,
      };
      const restoreOptions = {
        prefix: prefix === undefined ? undefined : Buffer.from(prefix),
        markCompacted: query.bump === 'kubernetes' ? undefined : true,
        seenRevision: query.aboveRevision,
        isDownload: true,
        hasOwnUsers: (prefix === undefined ? query.users : into) !== undefined,
        authentication:
          prefix === undefined
            ? await this.destinations.gatherAuthEvidence(destinationBackupScope, destination, users, signal)
            : undefined,
      };
      const plan = await planRestore(point, restoreOptions, signal);
      const file = await streamOpenedSnapshot(() => Promise.resolve(plan.snapshot), signal);
      await file.close();

      const prefixChanges =
        prefix === undefined || destination === undefined
          ? undefined
          : await this.destinations.countChangesAgainstLive(
              await point.openState(),
              destination,
              prefix,
              signal,
            );
      const { newerWrite } = plan;
      return {
        cluster,
        store,
        snapshot: foundSnapshot.id,
        snapshotTime: base.summary.time,
        labels: base.summary.labels,
        revision: plan.revision ?? getRevisionRange(base.summary).to,
        authentication:
          plan.authentication && describeAuthentication(plan.authentication, destinationBackupScope),
        changes: typeof prefixChanges === 'object' ? prefixChanges : undefined,
        writtenAt: plan.time?.toISOString(),
        verification: plan.verification.status,
        newerChanges: newerWrite && { revision: newerWrite.revision, time: newerWrite.time.toISOString() },
        bytes: file.size,
        bumpRevision: plan.bumpRevision,
        warnings: [
          ...plan.warnings,
          ...coldStorageWarnings,
          ...(typeof prefixChanges === 'string' ? [prefixChanges] : []),
        ],
        notes: [...plan.notes],
      };
    } finally {
      releaseSlot();
    }
  }

  /**
   * Returns a data-loss error with advice for API users, or undefined for any other error. The original advice is a
   * `recover` command, which would replace a host's etcd instead of this restore's destination.
   */
  async #rewriteDataLossAdvice(
    error: unknown,
    scope: { readonly cluster: string; readonly store: string },
  ): Promise<Error | undefined> {
    if (!(error instanceof KlosetStoreError) || error.context['reason'] !== 'data-loss') return undefined;
    const { store, ring } = await this.boot.stores.open(scope.store, 'read');
    const cluster = clusterByName(store, ring, scope.cluster);
    const loss = await findDataLoss(cluster, await readSummary(cluster, String(error.context['snapshot'])));
    if (loss === undefined) return undefined;
    return new KlosetStoreError(error.code, error.message, {
      advice: `To restore the last write before the loss, request the snapshot ${loss.lastWrite.snapshot} with the time "now". An earlier time also works.`,
      context: error.context,
    });
  }
}

function describeAuthentication(
  { usersFrom, warnings, ...plan }: AuthenticationPlan,
  destinationBackupScope: { readonly cluster: string; readonly store: string },
): routes.RestorePlanView['authentication'] {
  return {
    ...plan,
    warnings: [...warnings],
    usersFrom:
      usersFrom === undefined || usersFrom === 'none'
        ? usersFrom
        : { ...destinationBackupScope, snapshot: usersFrom },
  };
}
