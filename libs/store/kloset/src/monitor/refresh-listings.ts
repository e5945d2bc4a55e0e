/*
 * Brings the listings of a monitor's previous round up to date. A listing costs as much as twelve reads, so a quiet
 * round lists only the ends of the journal and of the change log, and asks for single objects otherwise.
 *
 * Invariant: only routine additions are applied to the old listings. After anything else, the round lists everything.
 */
import { type ObjectInfo } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import { isExtraBaseSnapshot } from '../change-log/replay-limit.ts';
import { SKEW_MS } from '../change-log/segment-header-summaries.ts';
import { type Cluster, readSnapshot } from '../cluster/cluster-folder.ts';
import { isNewestMonitoringRecord } from '../cluster/monitoring-records.ts';
import { ignoreObjectError } from '../errors.ts';
import { INDEX_FOLDER, RECENT_FOLDER } from '../format/change-log-names.ts';
import {
  changeLogPrefix,
  chunkName,
  clusterPrefix,
  damageNoteName,
  formatIdTime,
  journalPrefix,
  markerName,
  monitoringPrefix,
  parseIdTime,
  parseObjectName,
  snapshotRecordName,
  tableName,
} from '../format/object-names.ts';
import { SMALL_FOLDER_OBJECTS } from '../journal/change-notices.ts';
import { JOURNAL_TOLERANCE_MS } from '../journal/journal.ts';
import { isSameVersion, type ListingMirror } from '../store/listing-mirror.ts';
import { hasUnannouncedWrites } from './unannounced-writes.ts';

/** Both times are by the store's clock. */
export interface RoundTimes {
  readonly startedAtMs: number;
  readonly fullyListedAtMs: number;
}

const HOUR_MS = 3_600_000;
/** The longest time for which a monitor continues its listings. */
const MAX_LISTING_AGE_MS = 13 * HOUR_MS;
/** The types of journal entry after which the ends of the folders show all changes. */
const ROUTINE_ENTRY_TYPES: readonly string[] = [
  'stored',
  'checkpoint',
  'request',
  'answer',
  'access',
  'readiness',
];
/** For a snapshot with more objects than this, listing the cluster's folder is cheaper than asking for each. */
const MAX_PROBED_OBJECTS = 200;
const PROBE_CONCURRENCY = 16;
/** If more minutes than this lie between two rounds of a host, it has missed rounds. */
const MAX_HOSTS = 5;
/** A sweep lists the records of this time. Most older records are forgotten, so it asks for the kept ones instead. */
const SWEPT_RECORDS_MS = 72 * HOUR_MS;

/**
 * @param cluster has a memo with the listings of the previous round
 * @returns false if those listings must be discarded
 * @throws StorageError
 */
export async function refreshListings(
  cluster: Cluster,
  previous: RoundTimes,
  nowMs: number,
): Promise<boolean> {
  const { mirror } = cluster.store.memo!;
  const canContinue =
    previous.startedAtMs <= nowMs &&
    nowMs - previous.startedAtMs < HOUR_MS &&
    nowMs - previous.fullyListedAtMs < MAX_LISTING_AGE_MS &&
    // A round that has written to one of these folders has dropped its listing.
    [journalPrefix, monitoringPrefix].every((toPrefix) => mirror.listings.has(toPrefix(cluster.id))) &&
    // The margin keeps a prune from shrinking the folder to a size for which changes are no longer announced.
    mirror.getKnownObjects(clusterPrefix(cluster.id)).length > SMALL_FOLDER_OBJECTS + 10;
  if (!canContinue) return false;
  // The follower has stored the index of an hour a few minutes after its end.
  const isNewHour = getHour(nowMs - SKEW_MS) !== getHour(previous.startedAtMs - SKEW_MS);
  discardVolatileListings(mirror, cluster.id, isNewHour);
  const refresh = async (): Promise<boolean> =>
    (await areMonitoringRecordsUnchanged(cluster)) &&
    (await refreshClusterFolder(cluster, previous, nowMs)) &&
    (await refreshChangeLog(cluster, nowMs, isNewHour));
  // The reader decides what a denied request or a corrupt record means.
  return (await ignoreObjectError(refresh())) === true;
}

function getHour(timeMs: number): number {
  return Math.floor(timeMs / HOUR_MS);
}

function refreshSince(
  mirror: ListingMirror,
  prefix: string,
  timeMs: number,
): ReturnType<ListingMirror['refresh']> {
  return mirror.refresh(prefix, prefix + formatIdTime(new Date(timeMs)));
}

/** Returns 0 for an empty folder. Names that are dated in the future come from a wrong clock, and do not count. */
function findNewestTimeMs(mirror: ListingMirror, prefix: string, nowMs: number): number {
  const getTimeMs = ({ name }: ObjectInfo): number => +parseIdTime(name.slice(prefix.length));
  const newest = mirror.getKnownObjects(prefix).findLast((object) => getTimeMs(object) <= nowMs);
  return newest === undefined ? 0 : getTimeMs(newest);
}

/** Discards what this module does not refresh, so that the reader asks for it again. */
function discardVolatileListings({ listings, answers }: ListingMirror, id: string, isNewHour: boolean): void {
  const refreshedPrefixes = [
    ...[clusterPrefix, changeLogPrefix, journalPrefix, monitoringPrefix].map((toPrefix) => toPrefix(id)),
    changeLogPrefix(id) + INDEX_FOLDER,
  ];
  for (const prefix of listings.keys()) if (!refreshedPrefixes.includes(prefix)) listings.delete(prefix);
  for (const [key, answer] of answers) {
    if (!key.startsWith('folders ')) continue;
    const folders = answer as readonly string[];
    // If a follower changes to a short interval, its roll-ups show its progress until the next hour.
    const isStable = key.endsWith(RECENT_FOLDER) ? folders.length === 0 && !isNewHour : folders.includes(id);
    if (!isStable) answers.delete(key);
  }
}

/** A new `notified` record means that another host has seen a change. This host must see it too, or it would reverse the notification. */
async function areMonitoringRecordsUnchanged(cluster: Cluster): Promise<boolean> {
  const { mirror } = cluster.store.memo!;
  const prefix = monitoringPrefix(cluster.id);
  const ids = mirror.getKnownObjects(prefix).map(({ name }) => name.slice(prefix.length));
  const direct = { ...cluster, store: { ...cluster.store, storage: mirror.source } };
  const areNewest = await Promise.all(
    (['notified', 'acknowledged'] as const).map((topic) => isNewestMonitoringRecord(direct, topic, ids)),
  );
  return areNewest.every(Boolean) || (await mirror.refresh(prefix)).added.length === 0;
}

async function refreshClusterFolder(
  cluster: Cluster,
  { startedAtMs }: RoundTimes,
  nowMs: number,
): Promise<boolean> {
  const { mirror } = cluster.store.memo!;
  const journal = await refreshSince(mirror, journalPrefix(cluster.id), startedAtMs - JOURNAL_TOLERANCE_MS);
  const isRoutine = ({ name }: ObjectInfo): boolean => ROUTINE_ENTRY_TYPES.includes(name.split('-').at(-2)!);
  if (journal.hasLosses || !journal.added.every(isRoutine)) return false;
  const isSweep = isSweepDue(startedAtMs, nowMs);
  const mayLackNotices = isSweep || hasUnannouncedWrites(cluster, nowMs);
  const mayHaveChanged = mayLackNotices || journal.added.length > 0;
  const recordPrefix = snapshotRecordName(cluster.id, '');
  const newestSnapshotMs = findNewestTimeMs(mirror, recordPrefix, nowMs);
  // The first snapshot of an hour is not announced.
  if (mayHaveChanged || getHour(newestSnapshotMs) < getHour(nowMs)) {
    const sinceMs = newestSnapshotMs - (isSweep ? SWEPT_RECORDS_MS : 2 * HOUR_MS);
    if ((await refreshSince(mirror, recordPrefix, sinceMs)).hasLosses) return false;
  }
  if (isSweep && !(await areOlderRecordsUnchanged(cluster, newestSnapshotMs - SWEPT_RECORDS_MS)))
    return false;
  if (mayHaveChanged)
    await refreshSince(mirror, markerName(cluster.id, 'report', ''), startedAtMs - 24 * HOUR_MS);
  if (mayLackNotices) await mirror.refresh(damageNoteName(cluster.id, ''));
  return (await areNewestSnapshotsUnchanged(cluster)) && (await isSampledSnapshotKept(cluster, nowMs));
}

/**
 * Once an hour, a host looks for changes that nobody has announced, such as a replaced record or the note of a check that
 * died. Hosts take turns minute by minute, so each can tell its position from its own rounds, and their sweeps are
 * spread evenly over the hour.
 */
function isSweepDue(previousMs: number, nowMs: number): boolean {
  const hostCount = Math.max(1, Math.round((nowMs - previousMs) / 60_000));
  if (hostCount > MAX_HOSTS) return true;
  const offsetMs = ((new Date(nowMs).getUTCMinutes() % hostCount) * HOUR_MS) / hostCount;
  return getHour(nowMs - offsetMs) !== getHour(previousMs - offsetMs);
}

async function areOlderRecordsUnchanged({ store, id }: Cluster, beforeMs: number): Promise<boolean> {
  const { mirror } = store.memo!;
  const prefix = snapshotRecordName(id, '');
  const keptRecords = mirror.getKnownObjects(prefix).filter(({ name }) => {
    const snapshotId = name.slice(prefix.length);
    return +parseIdTime(snapshotId) < beforeMs && !mirror.find(markerName(id, 'forgotten', snapshotId));
  });
  if (keptRecords.length <= MAX_PROBED_OBJECTS && (await areObjectsUnchanged(mirror, keptRecords)))
    return true;
  return !(await mirror.refresh(prefix)).hasLosses;
}

/** Release 0.3 forgets snapshots without a notice, so each round asks for the marker of another kept snapshot. */
async function isSampledSnapshotKept({ store, id }: Cluster, nowMs: number): Promise<boolean> {
  const { mirror } = store.memo!;
  const absentMarkers = mirror
    .getKnownObjects(snapshotRecordName(id, ''))
    .slice(0, -1)
    .map(({ name }) => markerName(id, 'forgotten', parseObjectName(name).id))
    .filter((name) => mirror.find(name) === undefined);
  // Steps of the golden ratio spread any few consecutive samples over the whole history.
  const position = (Math.floor(nowMs / 60_000) * 0.6180339887) % 1;
  const sample = absentMarkers[Math.floor(position * absentMarkers.length)];
  return sample === undefined || (await mirror.source.stat(sample)) === undefined;
}

/** Asks for the objects that health depends on: those of the newest snapshot, and of the newest verified scheduled one. */
async function areNewestSnapshotsUnchanged(cluster: Cluster): Promise<boolean> {
  const { mirror } = cluster.store.memo!;
  const names = new Set<string>();
  for (const { name } of mirror.getKnownObjects(snapshotRecordName(cluster.id, '')).toReversed()) {
    const { id } = parseObjectName(name);
    if (mirror.find(markerName(cluster.id, 'forgotten', id)) !== undefined) continue;
    const { record, summary } = await readSnapshot(cluster, id);
    const isVerifiedAndScheduled = summary.proof === 'proven' && !isExtraBaseSnapshot(summary);
    if (names.size === 0 || isVerifiedAndScheduled) {
      names.add(name);
      for (const { kind, digest } of record.neededObjects)
        names.add((kind === 'chunk' ? chunkName : tableName)(cluster.id, digest));
    }
    if (isVerifiedAndScheduled) break;
  }
  if (names.size > MAX_PROBED_OBJECTS) return !(await mirror.refresh(clusterPrefix(cluster.id))).hasLosses;
  // The reader itself asks for the objects that the listing lacks, such as the chunks of a new snapshot.
  const knownObjects = [...names].flatMap((name) => mirror.find(name) ?? []);
  return areObjectsUnchanged(mirror, knownObjects);
}

async function areObjectsUnchanged(mirror: ListingMirror, objects: readonly ObjectInfo[]): Promise<boolean> {
  const areUnchanged = await mapConcurrently(objects, PROBE_CONCURRENCY, async (object) =>
    isSameVersion(object, await mirror.source.stat(object.name)),
  );
  return areUnchanged.every(Boolean);
}

/** Lists all segments since the newest snapshot again, because the loss of any of them cuts off the newest writes. */
async function refreshChangeLog(cluster: Cluster, nowMs: number, isNewHour: boolean): Promise<boolean> {
  const { mirror } = cluster.store.memo!;
  const prefix = changeLogPrefix(cluster.id);
  if (isNewHour) await refreshSince(mirror, prefix + INDEX_FOLDER, nowMs - 2 * HOUR_MS);
  // After an outage of the store, segments arrive long after the times in their names.
  const sinceMs = Math.min(
    findNewestTimeMs(mirror, snapshotRecordName(cluster.id, ''), nowMs),
    findNewestTimeMs(mirror, prefix, nowMs),
  );
  return !(await refreshSince(mirror, prefix, sinceMs - SKEW_MS)).hasLosses;
}
