import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import {
  type AuthenticationPlan,
  describeEndedLeases,
  getRevisionRange,
  streamOpenedSnapshot,
} from '@etcd-kloset/restore';
import { planRestore, toUncertaintyFields } from '@etcd-kloset/restore-plan';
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
    const restorePointQuery = { ...query, cluster, store, snapshot: reference };
    const restorePoint = await this.restorePoints.selectForRestore(
      withoutClusterLimit(caller),
      restorePointQuery,
      {},
      signal,
    );
    const { base: baseSnapshot } = restorePoint;
    // Check access to the base snapshot too, because a time may resolve to an older snapshot with different labels.
    const foundSnapshot = await this.access.findAccessibleSnapshot(caller, baseSnapshot.summary.id, {
      cluster,
      store,
    });
    // This fails if the API has no owner key.
    await this.boot.stores.open(store, 'decrypt');
    const destinationCluster = await this.destinations.find(caller, query.into);
    const { releaseSlot } = await this.readLimits.downloads.take(tooManyDownloadsError, signal);
    try {
      const coldStorageWarnings = await requireThawed(this.boot, foundSnapshot);
      const { prefix, into: destinationClusterName, users: usersSourceChoice = 'snapshot' } = query;
      // The backups of the base snapshot's cluster stand in for those of a destination that is not registered.
      const destinationBackupScope = {
        cluster: destinationCluster?.name ?? foundSnapshot.cluster,
        store: destinationCluster?.store ?? foundSnapshot.store,
      };
      const restoreOptions = {
        prefix: prefix === undefined ? undefined : Buffer.from(prefix),
        markCompacted: query.bump === 'kubernetes' ? undefined : true,
        seenRevision: query.aboveRevision,
        endsLeases: query.leases === 'end' && prefix === undefined,
        isDownload: true,
        hasOwnUsers: (prefix === undefined ? query.users : destinationClusterName) !== undefined,
        authentication:
          prefix === undefined
            ? await this.destinations.gatherAuthEvidence(
                destinationBackupScope,
                destinationCluster,
                usersSourceChoice,
                signal,
              )
            : undefined,
      };
      const restorePlan = await planRestore(restorePoint, restoreOptions, signal);
      const snapshotStreamForSize = await streamOpenedSnapshot(
        () => Promise.resolve(restorePlan.snapshot),
        signal,
      );
      await snapshotStreamForSize.close();

      const changeCountsOrFailureText =
        prefix === undefined || destinationCluster === undefined
          ? undefined
          : await this.destinations.countChangesAgainstLive(
              await restorePoint.openState(),
              destinationCluster,
              prefix,
              signal,
            );
      const { newerWrite } = restorePlan;
      return {
        cluster,
        store,
        snapshot: foundSnapshot.id,
        snapshotTime: baseSnapshot.summary.time,
        labels: baseSnapshot.summary.labels,
        revision: restorePlan.revision ?? getRevisionRange(baseSnapshot.summary).to,
        authentication:
          restorePlan.authentication &&
          describeAuthentication(restorePlan.authentication, destinationBackupScope),
        changes: typeof changeCountsOrFailureText === 'object' ? changeCountsOrFailureText : undefined,
        writtenAt: restorePlan.time?.toISOString(),
        ...toUncertaintyFields(restorePlan.at),
        verification: restorePlan.verification.status,
        newerChanges: newerWrite && { revision: newerWrite.revision, time: newerWrite.time.toISOString() },
        encryptionKeys: baseSnapshot.summary.kubernetes?.encrypted.map(({ provider, key }) => ({
          provider,
          name: key,
        })),
        bytes: snapshotStreamForSize.size,
        bumpRevision: restorePlan.bumpRevision,
        warnings: [
          ...restorePlan.warnings,
          ...coldStorageWarnings,
          ...(typeof changeCountsOrFailureText === 'string' ? [changeCountsOrFailureText] : []),
        ],
        notes: [
          ...restorePlan.notes,
          ...describeEndedLeases(restorePlan.leases, 'set into.keepLeases in a RestoreRun'),
        ],
      };
    } finally {
      releaseSlot();
    }
  }
}

function describeAuthentication(
  { usersFrom, warnings, ...otherAuthPlanFields }: AuthenticationPlan,
  destinationBackupScope: { readonly cluster: string; readonly store: string },
): routes.RestorePlanView['authentication'] {
  return {
    ...otherAuthPlanFields,
    warnings: [...warnings],
    usersFrom:
      usersFrom === undefined || usersFrom === 'none'
        ? usersFrom
        : { ...destinationBackupScope, snapshot: usersFrom },
  };
}
