import { findDataLoss, findNewestWriteAfterSnapshot } from '@etcd-kloset/catalog';
import { narrowToPrefix } from '@etcd-kloset/inspect';
import { clusterByName, KlosetStoreError, readSummary } from '@etcd-kloset/kloset';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import {
  computeSafeBump,
  deriveSnapshotAtRevision,
  describeVerification,
  encryptionNotes,
  findRevisionToExceed,
  openSnapshot,
  restoreNotices,
  revisionRange,
  readAlarmsAndAuthState,
  streamOpenedSnapshot,
  determineVerificationStatus,
} from '@etcd-kloset/restore';
import { Inject, Injectable } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/restore-tickets.ts';
import { tooManyDownloadsError } from '../snapshots/download.service.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { RestoreAccessService, withoutClusterLimit } from '../snapshots/restore-access.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { requireThawed } from '../snapshots/snapshot-finder.service.ts';
import { RestoreDestinationService } from './restore-destination.service.ts';

/** Describes a restore point before anything is stopped, and refuses one whose download would be refused. */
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
    const { cluster, store } = await this.access.find(caller, reference, query);
    const request = { ...query, cluster, store, snapshot: reference };
    const point = await this.restorePoints
      .find(withoutClusterLimit(caller), request, signal)
      .catch(async (error: unknown) => {
        throw (await this.#explainDataLoss(error, request)) ?? error;
      });
    // A time may resolve to an older snapshot, which can have other labels.
    const found = await this.access.find(caller, point.snapshot, { cluster, store });
    const opened = await this.boot.stores.open(store, 'decrypt');
    const destination = await this.destinations.find(caller, query.into);
    const { free } = await this.readLimits.downloads.take(tooManyDownloadsError, signal);
    try {
      await requireThawed(this.boot, found);
      const base = await openSnapshot(opened.store, opened.ring, found.id, cluster);
      const revision = point.revision ?? revisionRange(base.summary).to;
      const whole = await deriveSnapshotAtRevision(base, revision, signal);
      const { prefix, aboveRevision = 0, users = 'snapshot' } = query;
      const snapshot =
        prefix === undefined ? whole : await narrowToPrefix(whole, Buffer.from(prefix), signal);
      const file = await streamOpenedSnapshot(() => Promise.resolve(snapshot), signal);
      await file.close();

      const verification = await determineVerificationStatus(whole);
      const highest = await findRevisionToExceed(base, { markCompacted: true }, signal);
      const newer =
        (query.revision ?? query.time) === undefined ? await findNewestWriteAfterSnapshot(base) : undefined;
      const alarms = prefix === undefined ? (await readAlarmsAndAuthState(whole)).alarms : [];
      const authentication =
        prefix === undefined
          ? await this.destinations.compareUsers(base, found, destination, users, signal)
          : undefined;
      const changes =
        prefix === undefined || destination === undefined
          ? undefined
          : await this.destinations.compareKeys(whole, destination, prefix, signal);
      return {
        cluster,
        store,
        snapshot: found.id,
        snapshotTime: base.summary.time,
        labels: base.summary.labels,
        revision,
        authentication,
        changes: typeof changes === 'object' ? changes : undefined,
        writtenAt: point.at?.written.toISOString(),
        verification: verification.status,
        bytes: file.size,
        bumpRevision: computeSafeBump(whole.summary.revision, Math.max(highest, aboveRevision)),
        warnings: [
          ...point.warnings,
          // A caller that chooses the users gets the warnings about them in `authentication`.
          ...restoreNotices(whole, {
            alarms,
            authEnabled: query.users === undefined && authentication?.enabled === true,
          }).warnings,
          ...(typeof changes === 'string' ? [changes] : []),
          ...(whole.verify === undefined || verification.status === 'verified'
            ? []
            : [describeVerification(verification, revision)]),
          ...(newer === undefined
            ? []
            : [
                `the change log has newer writes, up to revision ${newer.revision}: the time "now" includes them`,
              ]),
          ...encryptionNotes(base.summary),
        ],
      };
    } finally {
      free();
    }
  }

  /** The catalog's advice is a `recover` command, which would replace the etcd of a host and not the one that is being planned. */
  async #explainDataLoss(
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
