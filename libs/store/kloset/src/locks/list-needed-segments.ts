/* Selects the objects of a change log that must stay locked. */
import { LOCK_MARGIN_MS, type LockState } from '@etcd-kloset/storage';
import { DAY_MS, mapConcurrently } from '@etcd-kloset/timing';
import { listRecentSegmentSeries, listRecentSegmentsWithoutRollUp } from '../change-log/list-change-log.ts';
import { readHeadersOfObject } from '../change-log/object-headers.ts';
import { SKEW_MS } from '../change-log/segment-header-summaries.ts';
import { ignoreObjectError } from '../errors.ts';
import { SERIES_MS } from '../format/change-log-names.ts';
import {
  changeLogObjectName,
  changeLogPrefix,
  formatIdTime,
  getIdHourPrefix,
  getSegmentId,
  isMergedObjectId,
  parseIdTime,
  parseObjectName,
} from '../format/object-names.ts';
import { isChangeLogNeededAt } from '../change-log/needed-change-log.ts';
import { type NeededName } from './list-needed-objects.ts';
import { computeLockSchedule, type LockShare, tryReadLock } from './lock-schedule.ts';
import { type ClusterLockPlan } from './plan-cluster-locks.ts';
import { listVersionedObjects, type VersionedObject } from './stored-versions.ts';

const HOURS_AT_ONCE = 8;

interface Segment extends VersionedObject {
  readonly id: string;
  readonly share: LockShare;
  readonly lock?: LockState | undefined;
}

/**
 * Lists the change log of the recovery window. Future restore points build on the part since the newest snapshot, so that
 * part needs the whole lock period.
 *
 * @param days the lock period. If it is given, an hour whose first locks are long enough is represented by two segments
 */
export async function listNeededSegments(
  plan: ClusterLockPlan,
  days: number | undefined,
  now: Date,
  signal: AbortSignal | undefined,
): Promise<NeededName[]> {
  const { changeLog, openSinceMs } = plan.decision;
  if (changeLog.sinceMs === Infinity) return [];
  const segments = (await listSegmentsSince(plan, Math.max(0, changeLog.sinceMs), signal))
    .filter(({ id }) => isChangeLogNeededAt(changeLog, +parseIdTime(id)))
    .map((object): Segment => ({
      ...object,
      share: +parseIdTime(object.id) >= openSinceMs ? 'whole' : 'half',
    }));
  const selected = await mapConcurrently(
    Map.groupBy(segments, ({ id }) => getIdHourPrefix(id)).values(),
    HOURS_AT_ONCE,
    async (hour) =>
      (days === undefined ? undefined : await sampleFirstLocks(plan, hour, days, now, signal)) ??
      withoutMergedSegments(plan, hour, signal),
  );
  return selected.flat().map((info) => ({ name: info.name, info, share: info.share, lock: info.lock }));
}

async function listSegmentsSince(
  plan: ClusterLockPlan,
  sinceMs: number,
  signal: AbortSignal | undefined,
): Promise<Omit<Segment, 'share'>[]> {
  const after = changeLogObjectName(plan.id, formatIdTime(new Date(sinceMs - SERIES_MS)));
  const ordinary = (
    await listVersionedObjects(plan.store.storage, changeLogPrefix(plan.id), { after, signal })
  )
    .map((object) => ({ ...object, ...parseObjectName(object.name) }))
    .filter(({ kind }) => kind === 'followed');
  const seriesIds = (await listRecentSegmentSeries(plan, signal)).filter(
    (id) => +parseIdTime(id) + SERIES_MS > sinceMs,
  );
  const recent = (await listRecentSegmentsWithoutRollUp(plan, seriesIds, ordinary, signal)).map((object) => ({
    ...object,
    name: changeLogObjectName(plan.id, object.id),
    isHidden: false,
    hasOtherVersions: false,
  }));
  return [...ordinary, ...recent].filter(({ id }) => +parseIdTime(id) >= sinceMs);
}

/**
 * Returns the first and the last segment that were written in an hour, if both still have the lock with which they were
 * written and that is long enough. The segments between them then need no request.
 */
async function sampleFirstLocks(
  { store }: ClusterLockPlan,
  hour: readonly Segment[],
  days: number,
  now: Date,
  signal: AbortSignal | undefined,
): Promise<Segment[] | undefined> {
  const singles = hour.filter(({ id }) => !isMergedObjectId(id)).sort((a, b) => +a.modified - +b.modified);
  if (singles.length <= 2 || hour.some(({ hasOtherVersions }) => hasOtherVersions)) return undefined;
  const { minimum } = computeLockSchedule(
    days,
    hour.some(({ share }) => share === 'whole') ? 'whole' : 'half',
    now,
  );
  const firstPeriodMs = (store.storage.lock?.requestedTerms?.days ?? days) * DAY_MS;
  const samples: Segment[] = [];
  for (const segment of [singles[0]!, singles.at(-1)!]) {
    const lock = await tryReadLock(store, segment.name, signal);
    const until = lock?.until;
    if (until === undefined || until < minimum) return undefined;
    // A bucket's default retention adds no margin.
    const marginMs = +until - +segment.modified - firstPeriodMs;
    if (Math.abs(marginMs) > SKEW_MS && Math.abs(marginMs - LOCK_MARGIN_MS) > SKEW_MS) return undefined;
    samples.push({ ...segment, lock });
  }
  return [...samples, ...hour.filter(({ id }) => isMergedObjectId(id))];
}

/** Leaves out the single segments that a validly signed merged object contains. */
async function withoutMergedSegments(
  { cluster }: ClusterLockPlan,
  hour: readonly Segment[],
  signal: AbortSignal | undefined,
): Promise<readonly Segment[]> {
  const mergedObjects = hour.filter(({ id }) => isMergedObjectId(id));
  if (cluster === undefined || mergedObjects.length === hour.length) return hour;
  const mergedIds = new Set<string>();
  for (const object of mergedObjects)
    for (const { id } of (await ignoreObjectError(readHeadersOfObject(cluster, object, signal), signal)) ??
      [])
      mergedIds.add(id);
  return hour.filter(({ id }) => !mergedIds.has(getSegmentId(id)));
}
