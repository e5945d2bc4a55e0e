import { type ObjectInfo } from '@etcd-kloset/storage';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  clusterPrefix,
  getIdHourPrefix,
  journalPrefix,
  markerName,
  parseObjectName,
  snapshotRecordName,
} from '../format/object-names.ts';
import { SMALL_FOLDER_OBJECTS } from '../journal/change-notices.ts';
import { JOURNAL_TOLERANCE_MS } from '../journal/journal.ts';

const DAY_MS = 86_400_000;
/** Prune deletes a notice after two days, unless it is locked. Eight days cover a weekly check. */
const LOOKBACK_DAYS = { least: 2, most: 8 };

/**
 * Whether a recent report or snapshot lacks its change notice, which shows that release 0.3 still writes to the cluster.
 * This makes no request.
 *
 * @param cluster has a memo with the listings of its folder and its journal
 */
export function hasUnannouncedWrites({ store, id }: Cluster, nowMs: number): boolean {
  const { mirror } = store.memo!;
  const lockDays = store.storage.lock?.requestedTerms?.days ?? 0;
  const lookbackDays = Math.min(Math.max(lockDays, LOOKBACK_DAYS.least), LOOKBACK_DAYS.most);
  const storedTimes = mirror.getKnownObjects(clusterPrefix(id)).map(({ modified }) => +modified);
  // No writer announces a change to a small folder.
  const largeSinceMs = storedTimes.sort((a, b) => a - b)[SMALL_FOLDER_OBJECTS] ?? nowMs;
  const sinceMs = Math.max(nowMs - lookbackDays * DAY_MS, largeSinceMs);
  const isRecent = ({ modified }: ObjectInfo): boolean => +modified > sinceMs;
  const notices = mirror.getKnownObjects(journalPrefix(id)).filter(({ name }) => name.includes('-stored-'));
  const isAnnounced = ({ modified }: ObjectInfo): boolean =>
    notices.some(
      (notice) => notice.modified >= modified && +notice.modified - +modified <= JOURNAL_TOLERANCE_MS,
    );
  const recordsByHour = Map.groupBy(
    mirror.getKnownObjects(snapshotRecordName(id, '')).filter(isRecent),
    ({ name }) => getIdHourPrefix(parseObjectName(name).id),
  );
  return ![
    ...mirror.getKnownObjects(markerName(id, 'report', '')).filter(isRecent),
    ...[...recordsByHour.values()].flatMap((records) => records.slice(1)),
  ].every(isAnnounced);
}
