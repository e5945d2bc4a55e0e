/*
 * Finds the snapshots that have lost most keys of the snapshot before. It needs only summaries, so it works without a follower.
 * The list of problems, retention and the warning of a backup all use this rule.
 */
import { isExtraBaseSnapshot } from './replay-limit.ts';
import { isIgnoredFolder, isIgnoredNamespace, type RoutineDeletions } from './routine-deletions.ts';
import { type KeyCensus } from '../format/key-census.ts';
import { parseIdTime } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';

interface CountedSnapshot extends Pick<
  SnapshotSummary,
  | 'id'
  | 'time'
  | 'source'
  | 'encoding'
  | 'parent'
  | 'lastUnambiguousId'
  | 'labels'
  | 'revision'
  | 'compactRevision'
  | 'rows'
  | 'keys'
  | 'kubernetes'
> {
  readonly etcd: Pick<SnapshotSummary['etcd'], 'timeline' | 'linkedRevision'>;
}

interface KeyCounts {
  readonly keysBefore: number;
  readonly keysAfter: number;
}

export interface KeyLoss extends KeyCounts {
  /** The state before the loss. If no snapshot was taken between a restore and the loss, it is the restored state. */
  readonly before: CountedSnapshot;
  readonly after: CountedSnapshot;
  /** False if the cause is a restore, a loss of etcd's data or a change of cluster, and if the counts are estimated from rows. */
  readonly isDeletion: boolean;
}

/** Fewer lost keys count only if etcd is left empty. */
const MIN_LOST_KEYS = 3;
/** A smaller difference between two samples may be chance. */
const MIN_LOST_SAMPLES = 40;
/** An estimate from rows is too rough for a smaller cluster. */
const MIN_ESTIMATED_KEYS = 100;

/** @param oldestFirst the snapshots of one cluster */
export function findKeyLosses(
  oldestFirst: readonly CountedSnapshot[],
  routine: RoutineDeletions = {},
): KeyLoss[] {
  const backups = oldestFirst.filter(({ source, encoding }) => source === 'cluster' && encoding === 'rows');
  const summariesById = new Map(oldestFirst.map((each) => [each.id, each]));
  const losses: KeyLoss[] = [];
  // Extra base snapshots could split one large loss into small steps, so the last scheduled backup is compared too.
  let lastScheduled: CountedSnapshot | undefined;
  for (const [index, after] of backups.entries()) {
    const previous = choosePredecessor(after, backups[index - 1], summariesById);
    const loss =
      findLossSinceRestore(after, previous, routine) ??
      findLossBetween(previous, after, routine) ??
      (previous && isExtraBaseSnapshot(previous)
        ? findLossBetween(lastScheduled, after, routine)
        : undefined);
    if (loss !== undefined) losses.push(loss);
    if (loss !== undefined || previous === undefined || !isExtraBaseSnapshot(after)) lastScheduled = after;
  }
  return losses;
}

/** Returns undefined if retention has removed several snapshots in between, because a slow decline would then look like one loss. */
function choosePredecessor(
  summary: CountedSnapshot,
  previousBackup: CountedSnapshot | undefined,
  summariesById: ReadonlyMap<string, CountedSnapshot>,
): CountedSnapshot | undefined {
  if (summary.parent === undefined) return previousBackup;
  const parent = summariesById.get(summary.parent);
  if (parent?.encoding === 'rows') return parent.source === 'cluster' ? parent : (previousBackup ?? parent);
  if (parent !== undefined || previousBackup === undefined || summary.keys?.live === 0) return previousBackup;
  const parentTimeMs = +parseIdTime(summary.parent);
  const intervalMs = Date.parse(summary.time) - parentTimeMs;
  return parentTimeMs - Date.parse(previousBackup.time) <= 2 * intervalMs ? previousBackup : undefined;
}

function findLossSinceRestore(
  after: CountedSnapshot,
  previous: CountedSnapshot | undefined,
  routine: RoutineDeletions,
): KeyLoss | undefined {
  if (after.keys?.restored === undefined || after.lastUnambiguousId !== undefined) return undefined;
  const { revision, keysPerSample, ...restoredCounts } = after.keys.restored;
  const keys = { ...after.keys, ...restoredCounts, keysPerSample };
  const counts = countLossOfMostKeys(keys, after.keys, routine);
  const before = { ...after, time: (previous ?? after).time, revision, keys };
  return counts && { ...counts, before, after, isDeletion: true };
}

function findLossBetween(
  before: CountedSnapshot | undefined,
  after: CountedSnapshot,
  routine: RoutineDeletions,
): KeyLoss | undefined {
  if (before === undefined) return undefined;
  const counts =
    after.keys === undefined
      ? estimateLossFromRows(before, after)
      : countLossOfMostKeys(before.keys, after.keys, routine);
  const isSameHistory =
    after.lastUnambiguousId === before.lastUnambiguousId &&
    after.etcd.linkedRevision !== 0 &&
    (before.etcd.timeline ?? after.etcd.timeline) === after.etcd.timeline;
  return counts && { ...counts, before, after, isDeletion: isSameHistory && after.keys !== undefined };
}

/** Returns undefined unless more than half of the keys are gone. */
export function countLossOfMostKeys(
  before: KeyCensus | undefined,
  after: KeyCensus,
  routine: RoutineDeletions = {},
): KeyCounts | undefined {
  const [keysBefore, keysAfter] =
    before === undefined
      ? [after.parentLive ?? 0, after.live]
      : [countProtectedKeys(before, routine), countProtectedKeys(after, routine)];
  return isLossOfMostKeys({ keysBefore, keysAfter }, before, after) ? { keysBefore, keysAfter } : undefined;
}

/** The two censuses give the precision of the counts. */
export function isLossOfMostKeys(
  { keysBefore, keysAfter }: KeyCounts,
  before: KeyCensus | undefined,
  after: KeyCensus | undefined,
): boolean {
  const keysPerSample = Math.max(before?.keysPerSample ?? 1, after?.keysPerSample ?? 1);
  const minLostKeys = keysPerSample > 1 ? MIN_LOST_SAMPLES * keysPerSample : MIN_LOST_KEYS;
  return 2 * keysAfter < keysBefore && (keysBefore - keysAfter >= minLostKeys || after?.live === 0);
}

/** Counts the live keys whose deletion is not routine. */
function countProtectedKeys(
  { namespaces, folders }: KeyCensus,
  { ignoreNamespaces, ignorePrefixes }: RoutineDeletions,
): number {
  return [
    ...namespaces.filter(([name]) => name === '' || !isIgnoredNamespace(name, ignoreNamespaces)),
    ...folders.filter(([name]) => !isIgnoredFolder(name, ignorePrefixes)),
  ].reduce((sum, [, count]) => sum + count, 0);
}

/** Releases up to 0.3 recorded only rows. Each uncompacted revision adds about one row to those of the live keys. */
function estimateLossFromRows(before: CountedSnapshot, after: CountedSnapshot): KeyCounts | undefined {
  const countRows = ({ kubernetes, rows }: CountedSnapshot): number =>
    before.kubernetes === undefined ? rows.total : (kubernetes?.keys ?? 0);
  const [keysBefore, keysAfter] = [countRows(before), countRows(after)];
  const hasHalved = (from: number, to: number): boolean => from >= MIN_ESTIMATED_KEYS && 2 * to < from;
  const compactedRows = Math.min(before.revision, after.compactRevision) - before.compactRevision;
  const isExplainedByCompaction =
    compactedRows > 0 &&
    (before.kubernetes === undefined || keysAfter >= MIN_ESTIMATED_KEYS) &&
    !hasHalved(keysBefore - compactedRows, keysAfter - (after.revision - after.compactRevision));
  return hasHalved(keysBefore, keysAfter) && !isExplainedByCompaction ? { keysBefore, keysAfter } : undefined;
}
