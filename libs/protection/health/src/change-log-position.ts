/* Follows the end of a change log for as long as its new segments cannot open or close a problem. */
import { findFollowerLiveness, mayBeFromOtherEtcd } from '@etcd-kloset/catalog';
import { describeMemberHashMismatch } from '@etcd-kloset/change-log';
import {
  type Cluster,
  findMassDeletionsInActivity,
  getLastWriteTime,
  ignoreObjectError,
  isRecentSegmentId,
  isRoutinelyDeletedKind,
  listChangeLog,
  listOrdinaryObjects,
  MASS_DELETION_LOOKBACK_MS,
  type MassDeletionPolicy,
  parseIdTime,
  readHeadersOfObject,
  readSegmentOutlines,
  recordsEtcdHistory,
  type SegmentActivity,
  type SegmentOutline,
  toSegmentOutline,
} from '@etcd-kloset/kloset';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { type StoredEvidence } from './stored-evidence.ts';

export interface ChangeLogPosition {
  readonly sinceMs: number;
  /** The ids of the objects since that time. */
  readonly objects: readonly string[];
  /** When the last of them was stored, by the store's clock. */
  readonly lastStoredMs: number;
  /** Whether a follower may store recent segments, whose folders cost further listings. */
  readonly listsSeries: boolean;
  /** The uninterrupted watches that have stored the last segments. */
  readonly watches: readonly string[];
  /** The recent creations and deletions, as JSON, which needs a fraction of the memory. */
  readonly activity: string;
}

/** Reading more new objects than this costs as much as reading the whole cluster. */
const MAX_NEW_OBJECTS = 30;
/** A monitor notices at once that an object of this period is lost or overwritten. */
const WATCHED_MS = 60 * MINUTE_MS;

export async function readChangeLogPosition(cluster: Cluster, now: Date): Promise<ChangeLogPosition> {
  const sinceMs = +now - WATCHED_MS;
  const activitySinceMs = +now - MASS_DELETION_LOOKBACK_MS;
  const { objects = [], series = [] } =
    (await ignoreObjectError(listChangeLog(cluster, sinceMs, undefined))) ?? {};
  const segments = objects.length === 0 ? [] : await readSegmentOutlines(cluster, new Date(activitySinceMs));
  return {
    sinceMs,
    objects: objects.map(({ id }) => id),
    lastStoredMs: findLastStoredMs(objects),
    listsSeries: series.length > 0 || objects.length === 0,
    watches: [...new Set(segments.map(identifyWatch))],
    activity: encodeActivity(
      segments.flatMap(({ activity = [] }) => activity),
      activitySinceMs,
    ),
  };
}

/** Whether a follower that has kept its pace has stored more objects since a reading than {@link advanceChangeLog} accepts. */
export function expectsTooManyObjects({ objects }: ChangeLogPosition, elapsedMs: number): boolean {
  return (objects.length * elapsedMs) / WATCHED_MS > MAX_NEW_OBJECTS;
}

/** @returns undefined if the cluster must be read again */
export async function advanceChangeLog(
  cluster: Cluster,
  position: ChangeLogPosition,
  { changeLog: state, newest }: Pick<StoredEvidence, 'changeLog' | 'newest'>,
  policy: MassDeletionPolicy,
): Promise<{ position: ChangeLogPosition; state: StoredEvidence['changeLog'] } | undefined> {
  const listed =
    (await ignoreObjectError(
      position.listsSeries
        ? listChangeLog(cluster, position.sinceMs, undefined).then(({ objects }) => objects)
        : listOrdinaryObjects(cluster, position.sinceMs),
    )) ?? [];
  const ids = listed.map(({ id }) => id);
  // A recent segment disappears when it is rolled up.
  if (position.objects.some((id) => !ids.includes(id) && !isRecentSegmentId(id))) return undefined;
  const known = listed.filter(({ id }) => position.objects.includes(id));
  if (findLastStoredMs(known) > position.lastStoredMs) return undefined;
  const added = listed.filter((object) => !known.includes(object));
  if (added.length === 0) return { position, state };
  if (state?.follower === undefined || added.length > MAX_NEW_OBJECTS) return undefined;
  const headers = await ignoreObjectError(
    Promise.all(added.map((object) => readHeadersOfObject(cluster, object))),
  );
  const segments = headers?.flat().map(toSegmentOutline) ?? [];
  const follower = findFollowerLiveness(segments);
  if (follower === undefined) return undefined;

  let { revision, time } = state;
  for (const segment of segments) {
    const isOrdinary =
      segment.after <= revision &&
      segment.epoch === cluster.ring.epoch &&
      recordsEtcdHistory(segment) &&
      position.watches.includes(identifyWatch(segment)) &&
      !(newest !== undefined && mayBeFromOtherEtcd(segment, newest)) &&
      describeMemberHashMismatch(segment.hashes ?? []) === undefined;
    if (!isOrdinary) return undefined;
    if (segment.to > revision) [revision, time] = [segment.to, getLastWriteTime(segment)];
  }
  const newActivity = segments.flatMap(({ activity = [] }) => activity);
  const activity = [...(JSON.parse(position.activity) as SegmentActivity[]), ...newActivity];
  // With this short history, the rule finds more deletions than the complete read will confirm.
  const deletions = findMassDeletionsInActivity(activity, [], policy);
  if (deletions.some(({ until }) => newActivity.some(({ minute }) => +until > minute * MINUTE_MS)))
    return undefined;

  const endMs = Math.min(+parseIdTime(ids.at(-1)!), +listed.at(-1)!.modified);
  const sinceMs = Math.max(position.sinceMs, endMs - WATCHED_MS);
  const upToDateAt = new Date(Math.max(+follower.upToDateAt, +state.follower.upToDateAt));
  return {
    position: {
      ...position,
      sinceMs,
      objects: ids.filter((id) => +parseIdTime(id) >= sinceMs),
      lastStoredMs: findLastStoredMs(listed),
      activity: encodeActivity(activity, sinceMs + WATCHED_MS - MASS_DELETION_LOOKBACK_MS),
    },
    state: { ...state, revision, time, follower: { ...follower, upToDateAt } },
  };
}

export function findLastStoredMs(objects: readonly { readonly modified: Date }[]): number {
  return objects.reduce((latestMs, { modified }) => Math.max(latestMs, +modified), 0);
}

function identifyWatch({ etcdCluster, timeline, connectedAt }: SegmentOutline): string {
  return [etcdCluster, timeline, connectedAt].join();
}

/** Keeps the entries that can count towards a mass deletion. An empty entry marks the start, so that quiet minutes lower the usual deletion rate. */
function encodeActivity(activity: readonly SegmentActivity[], sinceMs: number): string {
  const start: SegmentActivity = {
    minute: Math.floor(sinceMs / MINUTE_MS),
    kind: '',
    written: 0,
    deleted: 0,
  };
  return JSON.stringify([
    start,
    ...activity.filter(
      ({ minute, kind, groups }) =>
        minute > start.minute && (groups !== undefined || !isRoutinelyDeletedKind(kind)),
    ),
  ]);
}
