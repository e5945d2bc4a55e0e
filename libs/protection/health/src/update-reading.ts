/*
 * The one incremental reader, for the hosts and the API. It keeps the result of `readStoredEvidence` and the list of snapshots
 * current with three listings.
 *
 * This file detects no problem. It only recognizes the changes that cannot open or close one: the next scheduled
 * snapshot and the next ordinary segments. After any other change, it reads the cluster again.
 */
import { isDeepStrictEqual } from 'node:util';
import { hash } from 'node:crypto';
import {
  recordTampering,
  sampleForTampering,
  type Cluster,
  clusterPrefix,
  findKeyLosses,
  ignoreObjectError,
  isExtraBaseSnapshot,
  JOURNAL_TOLERANCE_MS,
  listClustersWithChangeLog,
  listJournal,
  listWithinMemoryLimit,
  parseIdTime,
  parseObjectName,
  readSummaryAndEpoch,
  SKEW_MS,
  SMALL_FOLDER_OBJECTS,
  snapshotRecordName,
  type SnapshotSummary,
  withReadMemo,
  type JournalObject,
  readConfirmations,
} from '@etcd-kloset/kloset';
import { type ObjectInfo } from '@etcd-kloset/storage';
import { advanceChangeLog, type ChangeLogPosition, readChangeLogPosition } from './change-log-position.ts';
import { toClusterEvidence } from './cluster-evidence.ts';
import { lacksRequiredHostFiles } from './problems/host-files.ts';
import { listProblems } from './problems/list-problems.ts';
import { type ProblemCode } from './problems/problem-kinds.ts';
import {
  chooseMassDeletionPolicy,
  type ReadOptions,
  readStoredEvidence,
  type StoredEvidence,
} from './stored-evidence.ts';
import { addKeptSnapshot, type KeptSnapshots, readKeptSnapshots } from './kept-snapshots.ts';
import { addRestores, readStoredResults, type StoredResult } from './stored-results.ts';
import { chooseSentinels, hasLostSentinel, listLostRecords } from './unannounced-changes.ts';

/** The evidence about a cluster, and what is needed to tell whether it still holds. */
export interface ClusterReading {
  readonly stored: StoredEvidence;
  readonly snapshots: KeptSnapshots;
  /** Oldest first. It is empty without the option `resultsSince`. */
  readonly results: readonly StoredResult[];
  /** When the whole cluster was last read. */
  readonly readAt: Date;
  /** When the evidence was last known to be current. */
  readonly checkedAt: Date;
  readonly epoch: number;
  readonly journal: { readonly since: Date; readonly digest: string };
  /** The watched objects: the newest snapshot records, or all objects of a small folder, whose changes the journal does not announce. */
  readonly folder: { readonly prefix: string; readonly after?: string | undefined; readonly digest: string };
  readonly reportsDigest: string;
  readonly sentinels: readonly ObjectInfo[];
  readonly changeLog: ChangeLogPosition;
}

/** The types of journal entries that do not affect a cluster's health. */
const IGNORED_ENTRY_TYPES = ['access', 'answer', 'checkpoint', 'evidence', 'incident', 'request'];
/** These problems can end without a journal entry, so the cluster is read again for as long as one is open. */
const UNANNOUNCED_ENDS: readonly ProblemCode[] = [
  'backup.incomplete',
  'change-log.mismatch',
  'change-log.unusable',
  'etcd.mass-deletion',
  'store.tampered',
];
/** How often the reports, the damage notes and the older records are listed. A worker can die before it announces a report. */
const SWEEP_MS = 19 * 60_000;
/** A snapshot that follows its parent sooner than this was probably taken by hand, to fix something. */
const MIN_SCHEDULED_GAP_MS = 4 * 60_000;

interface UpdateOptions extends ReadOptions {
  /** Reads the whole cluster, whatever has changed. */
  readonly readsAll?: boolean | undefined;
  /** Set on the cluster's own hosts. */
  readonly isHost?: boolean | undefined;
  /** A standby host leaves the sweeps to the active one. */
  readonly isStandby?: boolean | undefined;
  /** A complete reading includes the results that were stored from this time on. */
  readonly resultsSince?: Date | undefined;
  /** Receives the journal, or at least its entries since the previous reading, so that the caller need not list it too. */
  readonly onJournalListed?: (journal: readonly JournalObject[]) => void;
}

/** @param previous undefined reads the whole cluster @throws StorageError */
export async function updateReading(
  cluster: Cluster,
  previous: ClusterReading | undefined,
  options: UpdateOptions,
): Promise<ClusterReading> {
  const canAdvance = previous?.epoch === cluster.ring.epoch && options.readsAll !== true;
  const advanced = canAdvance ? await advance(cluster, previous, options) : undefined;
  if (advanced !== undefined) return advanced;
  const handle = withReadMemo(cluster);
  if (options.isHost === true) {
    // A forged checkpoint must not mislead the alarms, and a host's cache already has what a checkpoint would supply.
    handle.store.memo!.usesCheckpoints = false;
    handle.store.memo!.readIndexedSummaries = undefined;
  }
  return readCompletely(handle, previous, options);
}

/** @param cluster lists each folder only once, so the positions and the evidence describe the same objects */
async function readCompletely(
  cluster: Cluster,
  previous: ClusterReading | undefined,
  options: UpdateOptions,
): Promise<ClusterReading> {
  const { now } = options;
  // The journal is listed first, because a change is announced there after it was stored.
  const entries = await listJournal(cluster);
  options.onJournalListed?.(entries);
  const lastEntry = entries.at(-1);
  const since = new Date(Math.max(0, Math.min(+now, +(lastEntry?.time ?? 0)) - JOURNAL_TOLERANCE_MS));
  const journal = { since, digest: digestJournal(await listJournal(cluster, { since })) };
  const objects = await listObjects(cluster, { prefix: clusterPrefix(cluster.id) });
  const changeLog = await readChangeLogPosition(cluster, now);
  const hasChangeLog =
    changeLog.objects.length > 0 ||
    (await listClustersWithChangeLog(cluster.store))?.has(cluster.id) === true;
  const lostNames = previous && (await listLostRecords(cluster, previous.snapshots));
  const stored = await readStoredEvidence(cluster, hasChangeLog, { ...options, lostNames });
  await recordTampering(cluster, stored.operations?.tampering?.object, now);
  const recordPrefix = snapshotRecordName(cluster.id, '');
  const watched =
    objects.length <= SMALL_FOLDER_OBJECTS
      ? { prefix: clusterPrefix(cluster.id) }
      : {
          prefix: recordPrefix,
          after: stored.restorable && recordPrefix + stored.restorable.id.slice(0, -1),
        };
  const { prefix, after = '' } = watched;
  return {
    stored,
    readAt: now,
    checkedAt: now,
    snapshots: await readKeptSnapshots(cluster),
    results:
      options.resultsSince === undefined
        ? []
        : await readStoredResults(cluster, entries, options.resultsSince),
    epoch: cluster.ring.epoch,
    journal,
    reportsDigest: await digestReports(cluster),
    sentinels: await chooseSentinels(cluster, stored.restorable?.id),
    folder: {
      ...watched,
      digest: digest(objects.filter(({ name }) => name.startsWith(prefix) && name > after)),
    },
    changeLog,
  };
}

/** @returns undefined if the cluster must be read again */
async function advance(
  cluster: Cluster,
  previous: ClusterReading,
  options: UpdateOptions,
): Promise<ClusterReading | undefined> {
  const { now } = options;
  const { journal, folder } = previous;
  let { stored, snapshots } = previous;
  const evidence = toClusterEvidence(cluster.id, '', stored, { now: previous.checkedAt });
  const { problems } = listProblems({ clusters: [evidence], stores: [] }, { now });
  if (problems.some(({ code }) => UNANNOUNCED_ENDS.includes(code)) || stored.unreadable.length > 0)
    return undefined;
  // The problem `etcd.data-lost` names the last write before the loss. A delayed follower can still store a newer one.
  if (stored.dataLoss !== undefined) return undefined;
  const entries = await listJournal(cluster, { since: journal.since });
  options.onJournalListed?.(entries);
  if (digestJournal(entries) !== journal.digest) return undefined;
  if (await hasUnannouncedChange(cluster, previous, options)) return undefined;

  const objects = await listObjects(cluster, folder);
  if (digest(objects) !== folder.digest) {
    const { kind, id } = parseObjectName(objects.at(-1)?.name ?? '');
    if (kind !== 'snapshot' || digest(objects.slice(0, -1)) !== folder.digest) return undefined;
    if (problems.some(({ code }) => code !== 'drill.overdue')) return undefined;
    const record = await ignoreObjectError(readSummaryAndEpoch(cluster, id));
    if (record?.epoch !== cluster.ring.epoch || !isScheduledSuccessor(record.summary, stored, options))
      return undefined;
    const { summary } = record;
    stored = {
      ...stored,
      newest: summary,
      newestVerified: summary,
      restorable: summary,
      verifiedUpTo: summary.revision,
      retiredAt: undefined,
      oldKeyRetiresAt: undefined,
    };
    snapshots = addKeptSnapshot(snapshots, summary, objects.at(-1)!.modified);
  }

  const advanced = await advanceChangeLog(
    cluster,
    previous.changeLog,
    stored.changeLog,
    chooseMassDeletionPolicy(stored.policy, options),
  );
  if (advanced === undefined) return undefined;
  // Release 0.4 acknowledges a problem outside the journal.
  if (problems.some(({ acknowledgement }) => acknowledgement !== undefined)) {
    const acknowledged = [
      ...(stored.operations?.acknowledged ?? []),
      ...(await readConfirmations(cluster, [])).flatMap(({ incidents }) => incidents),
    ];
    stored = { ...stored, operations: { ...stored.operations, acknowledged: [...new Set(acknowledged)] } };
  }
  return {
    ...previous,
    stored: { ...stored, changeLog: advanced.state },
    snapshots,
    results:
      options.resultsSince === undefined
        ? []
        : await addRestores(
            cluster,
            previous.results,
            entries.filter(({ time }) => +time >= +previous.checkedAt - JOURNAL_TOLERANCE_MS),
          ),
    checkedAt: now,
    folder: { ...folder, digest: digest(objects) },
    changeLog: advanced.position,
  };
}

async function hasUnannouncedChange(
  cluster: Cluster,
  previous: ClusterReading,
  { now, isHost, isStandby }: UpdateOptions,
): Promise<boolean> {
  const { stored, snapshots, sentinels, checkedAt } = previous;
  const isSweepDue = isStandby !== true && Math.floor(+now / SWEEP_MS) !== Math.floor(+checkedAt / SWEEP_MS);
  if (isSweepDue && (await digestReports(cluster)) !== previous.reportsDigest) return true;
  // The hosts of `setup` look for tampering themselves, and record a finding in the journal.
  if (stored.policy?.managedBy === 'setup' && isHost !== true) return false;
  return (
    (await sampleForTampering(cluster, checkedAt, now)) !== undefined ||
    (isHost === true &&
      ((await hasLostSentinel(cluster, sentinels)) ||
        (isSweepDue && (await listLostRecords(cluster, snapshots)).length > 0)))
  );
}

/** Whether a snapshot is verified, on time, and differs from the newest known one only in ordinary writes. */
function isScheduledSuccessor(
  next: SnapshotSummary,
  { newest, restorable, policy }: StoredEvidence,
  options: ReadOptions,
): boolean {
  if (newest?.parent === undefined || next.parent !== newest.id || restorable?.id !== newest.id) return false;
  const gapMs = Date.parse(next.time) - Date.parse(newest.time);
  const previousGapMs = Date.parse(newest.time) - +parseIdTime(newest.parent);
  const describe = (summary: SnapshotSummary): unknown[] => [
    summary.source,
    summary.encoding,
    summary.lastUnambiguousId,
    summary.etcd.clusterId,
    summary.etcd.timeline,
    lacksRequiredHostFiles(summary),
    summary.kubernetes?.encrypted.map(({ provider, key }) => [provider, key]),
  ];
  return (
    next.proof === 'proven' &&
    next.etcd.linkedRevision !== 0 &&
    next.revision >= newest.revision &&
    !isExtraBaseSnapshot(next) &&
    gapMs >= Math.max(MIN_SCHEDULED_GAP_MS, 0.8 * previousGapMs) &&
    Date.parse(next.time) <= +options.now + SKEW_MS &&
    isDeepStrictEqual(describe(next), describe(newest)) &&
    findKeyLosses([newest, next], chooseMassDeletionPolicy(policy, options)).length === 0
  );
}

async function listObjects(
  { store }: Cluster,
  { prefix, after }: Omit<ClusterReading['folder'], 'digest'>,
): Promise<ObjectInfo[]> {
  const objects: ObjectInfo[] = [];
  for await (const object of listWithinMemoryLimit(store.storage, prefix, { after })) objects.push(object);
  return objects;
}

function digestJournal(entries: readonly JournalObject[]): string {
  return digest(entries.filter(({ type }) => !IGNORED_ENTRY_TYPES.includes(type)));
}

async function digestReports(cluster: Cluster): Promise<string> {
  const list = (folder: string) => listObjects(cluster, { prefix: clusterPrefix(cluster.id) + folder });
  return digest(await Promise.all(['notes/', 'reports/'].map(list)));
}

function digest(listing: readonly object[]): string {
  return hash('sha256', JSON.stringify(listing), 'base64url');
}
