import {
  findRevisionInTimelines,
  getRangeEndTime,
  readRestorePoints,
  resolveRestorePoint,
  type RestorePoint,
  type RestorePointCatalog,
  type TargetTime,
} from '@etcd-kloset/catalog';
import { offerPointBeforeDeletion } from '@etcd-kloset/health';
import { clusterByName } from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { type Principal, BOOT, type Boot, type OpenedStore } from '@etcd-kloset/platform';
import {
  type RestoreRequest,
  type SelectedPoint,
  selectRestorePoint,
  toUncertaintyFields,
} from '@etcd-kloset/restore-plan';
import { isStorageError } from '@etcd-kloset/storage';
import { Inject, Injectable } from '@nestjs/common';
import { type Response } from 'express';
import type * as z from 'zod';
import { ApiError } from '../api-error.ts';
import { LATEST } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/snapshots.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { compareByKey, paginate } from '../http/pagination.ts';
import { createCloseSignal } from '../http/stream-response.ts';
import { ReadLimitsService } from './read-limits.service.ts';
import { requireThawed, type SnapshotScope, SnapshotFinderService } from './snapshot-finder.service.ts';

interface RestorePointQuery extends SnapshotScope {
  /** An id, or `latest`. */
  readonly snapshot: string;
  readonly revision?: number | undefined;
  readonly time?: TargetTime | undefined;
  /** See `RestorePointRequest`. */
  readonly isStartOfRange?: boolean | undefined;
}

/** Resolves times and revisions to restore points, for point-in-time recovery. */
@Injectable()
export class RestorePointsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;

  /**
   * Replaces `latest` and a time by a base snapshot and a revision. A response header says how exact the time is.
   *
   * @throws what {@link find} throws
   */
  async resolveQueryAndSetHeader<Query extends RestorePointQuery>(
    caller: Principal,
    query: Query,
    response: Response,
  ): Promise<Omit<Query, 'time'>> {
    const { time, ...queryWithoutTime } = query;
    if (time === undefined && queryWithoutTime.snapshot !== LATEST) return queryWithoutTime;
    const {
      snapshot,
      store,
      revision,
      at: revisionAtTime,
    } = await this.find(caller, query, createCloseSignal(response));
    setRestorePointHeader(response, revisionAtTime);
    return { ...queryWithoutTime, snapshot, store, revision };
  }

  /**
   * Resolves a request with the catalog, exactly as the command line does. A time outside the change log needs the owner key.
   *
   * @throws ApiError `http.bad-parameter` for both a revision and a time; what `resolveRestorePoint` throws
   */
  find(
    caller: Principal,
    query: RestorePointQuery,
    signal?: AbortSignal,
  ): Promise<RestorePoint & { readonly store: string }> {
    return this.#lookUpRestorePoint(caller, query, (openedStore, request) =>
      resolveRestorePoint(openedStore, request, signal),
    );
  }

  /** Like {@link find}, for a restore: the result is the input of `planRestore`. */
  selectForRestore(
    caller: Principal,
    query: RestorePointQuery,
    options: Pick<RestoreRequest, 'allowIncomplete' | 'ignoresNewerWrites'>,
    signal?: AbortSignal,
  ): Promise<SelectedPoint & { readonly store: string }> {
    return this.#lookUpRestorePoint(caller, query, async (openedStore, request) =>
      offerPointBeforeDeletion(
        await selectRestorePoint(openedStore, { ...request, ...options }, signal),
        (revision) => `choose the revision ${revision}`,
      ),
    );
  }

  async #lookUpRestorePoint<Point>(
    caller: Principal,
    query: RestorePointQuery,
    resolve: (openedStore: OpenedStore, request: RestoreRequest) => Promise<Point>,
  ): Promise<Point & { readonly store: string }> {
    const { snapshot, revision, time, isStartOfRange } = query;
    rejectRevisionWithTime(revision, time);
    const foundSnapshot = await this.finder.find(caller, snapshot, query);
    const openedStore = await this.boot.stores.open(
      foundSnapshot.store,
      this.boot.stores.hasKeyFor(foundSnapshot.store, 'decrypt') ? 'decrypt' : 'read',
    );
    const request = {
      reference: snapshot === LATEST ? LATEST : foundSnapshot.id,
      cluster: foundSnapshot.cluster,
      revision,
      time,
      isStartOfRange,
    };
    const { releaseSlot } = await this.readLimits.lookups.take(tooManyReadsError);
    try {
      return { ...(await resolve(openedStore, request)), store: foundSnapshot.store };
    } catch (error) {
      if (isStorageError(error) && error.code === 'storage.frozen')
        await requireThawed(this.boot, foundSnapshot);
      throw error;
    } finally {
      releaseSlot();
    }
  }

  /** Reads the restore points of a cluster. It needs no owner key. */
  async readCatalog(scope: {
    readonly cluster: string;
    readonly store: string;
  }): Promise<RestorePointCatalog> {
    const { store, ring } = await this.boot.stores.open(scope.store, 'read');
    const { releaseSlot } = await this.readLimits.lookups.take(tooManyReadsError);
    try {
      return await readRestorePoints(clusterByName(store, ring, scope.cluster));
    } finally {
      releaseSlot();
    }
  }

  /**
   * Resolves a restore point that a worker will restore later, and refuses it now if it cannot be restored.
   *
   * @throws SnapshotOperationError `moment.none`
   */
  async resolveRestorable(
    caller: Principal,
    query: Omit<RestorePointQuery, 'snapshot'> & { readonly cluster: string; readonly store: string },
    response: Response,
  ): Promise<{ readonly snapshot: string; readonly revision: number }> {
    const {
      snapshot,
      at: revisionAtTime,
      ...restorePoint
    } = await this.find(caller, { ...query, snapshot: LATEST }, createCloseSignal(response));
    setRestorePointHeader(response, revisionAtTime);
    const revision = restorePoint.revision ?? revisionAtTime?.revision ?? 0;
    const { ranges: restorableRanges } = await this.readCatalog(query);
    if (
      findRevisionInTimelines(restorableRanges, revision).some(({ range }) =>
        range.snapshots.some(({ id }) => id === snapshot),
      )
    )
      return { snapshot, revision };
    throw new SnapshotOperationError(
      'moment.none',
      `revision ${revision} of ${query.cluster} cannot be restored`,
      {
        advice: `GET /v1/clusters/${query.cluster}/moments lists the restore points.`,
      },
    );
  }

  /** A page of the revision ranges to which a cluster can be restored, newest first. */
  async list(
    caller: Principal,
    clusterName: string,
    query: InputOf<typeof routes.listMoments>['query'],
  ): Promise<z.infer<typeof routes.restorePointsPage>> {
    const { cluster, store } = await this.finder.find(caller, LATEST, { ...query, cluster: clusterName });
    const { ranges: restorableRanges, warnings } = await this.readCatalog({ cluster, store });
    const rangeViews = restorableRanges.map((range) => ({
      timeline: range.timeline.number,
      currentTimeline: range.isCurrentTimeline,
      from: range.from,
      to: range.to,
      verifiedUpTo: range.verifiedUpTo,
      beginsAfter: range.previous?.time,
      ends: getRangeEndTime(range),
      snapshots: range.snapshots.map(({ id }) => id),
    }));
    const getFirstSnapshotId = ({ snapshots: [first] }: (typeof rangeViews)[number]): string => first!;
    const rangesNewestFirst = rangeViews.sort(compareByKey(getFirstSnapshotId)).reverse();
    return {
      cluster,
      store,
      warnings: [...warnings],
      ...paginate(rangesNewestFirst, getFirstSnapshotId, query, { descending: true }),
    };
  }
}

/** @throws ApiError `http.bad-parameter` */
export function rejectRevisionWithTime(revision: number | undefined, time: TargetTime | undefined): void {
  if (revision === undefined || time === undefined) return;
  throw new ApiError('http.bad-parameter', 'A revision and a time cannot be combined.', {
    advice: 'Give one of them.',
    issues: [{ at: 'query.time', message: 'cannot be combined with a revision' }],
  });
}

function setRestorePointHeader(response: Response, revisionAtTime: RestorePoint['at']): void {
  if (revisionAtTime === undefined) return;
  const { revision, written, next, uncertainUpTo } = revisionAtTime;
  const { uncertaintySeconds, followerSeenAt } = toUncertaintyFields(revisionAtTime);
  const fields = Object.entries({
    revision,
    written: written.toISOString(),
    next: next?.toISOString(),
    'uncertain-up-to': uncertainUpTo,
    'uncertainty-seconds': uncertaintySeconds,
    'follower-seen': followerSeenAt,
  });
  response.set(
    'X-Kloset-Moment',
    fields.flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`)).join('; '),
  );
}
