/*
 * The one incremental reader, for the hosts and the API. It keeps the result of `readStoredEvidence` and the list of snapshots
 * current with three listings.
 *
 * This file detects no problem. It only recognizes the changes that cannot open or close one: the next ordinary
 * snapshots and segments. After any other change, it reads the cluster again.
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
  hasChangeLog,
  listJournal,
  listWithinMemoryLimit,
  parseObjectName,
  chunkName,
  decryptRecordSummary,
  type NeededObject,
  readRecordWithoutDecrypting,
  tableName,
  SKEW_MS,
  SMALL_FOLDER_OBJECTS,
  snapshotRecordName,
  type SnapshotSummary,
  withReadMemo,
  type JournalObject,
} from '@etcd-kloset/kloset';
import { type ObjectInfo } from '@etcd-kloset/storage';
import {
  advanceChangeLog,
  type ChangeLogPosition,
  expectsTooManyObjects,
  findLastStoredMs,
  readChangeLogPosition,
} from './change-log-position.ts';
import { toClusterEvidence } from './cluster-evidence.ts';
import { recordOpenDeletions } from './open-deletions.ts';
import { attachesEncryptionConfig } from './problems/encryption-keys.ts';
import { findHostFilesVersion } from './problems/host-file-versions.ts';
import { lacksRequiredHostFiles } from './problems/host-files.ts';
import { listProblems } from './problems/list-problems.ts';
import { type ProblemCode } from './problems/problem-kinds.ts';
import {
  type ReadOptions,
  readStoredEvidence,
  type StoredEvidence,
  resolveEvidencePolicy,
} from './stored-evidence.ts';
import { addKeptSnapshot, type KeptSnapshots, readKeptSnapshots } from './kept-snapshots.ts';
import { addRestores, readStoredResults, type StoredResult } from './stored-results.ts';
import { chooseSentinels, hasLostSentinel, listLostRecords } from './unannounced-changes.ts';

interface WatchedFolder {
  readonly prefix: string;
  readonly after?: string | undefined;
}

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
  readonly folder: WatchedFolder & { readonly digest: string; readonly lastStoredMs: number };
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
  'store.tampered',
];
/** How often the reports, the damage notes and the older records are listed. A worker can die before it announces a report. */
const SWEEP_MS = 19 * 60_000;
/** A new snapshot's summary is enough to tell whether these problems remain open. */
const JUDGED_BY_SUMMARY: readonly ProblemCode[] = [
  'backup.due',
  'backup.too-old',
  'certificate.expiring',
  'drill.failed',
  'drill.overdue',
  'maintenance.failed',
  'schedule.paused',
];
const BACKUP_OBJECT_KINDS = ['chunk', 'snapshot', 'table'];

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
  const isChangeLogStored = changeLog.objects.length > 0 || (await hasChangeLog(cluster)) === true;
  const lostNames = previous && (await listLostRecords(cluster, previous.snapshots));
  const stored = await readStoredEvidence(cluster, isChangeLogStored, { ...options, lostNames });
  await recordTampering(cluster, stored.operations?.tampering?.object, now);
  await recordOpenDeletions(cluster, stored, now);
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
      ...describeListing(objects.filter(({ name }) => name.startsWith(prefix) && name > after)),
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
  // A recent mass deletion can still grow, and has to be recorded if it stays open.
  const hasRecentDeletion = (stored.operations?.massDeletions?.length ?? 0) > 0;
  if (hasRecentDeletion && problems.some(({ code }) => code === 'etcd.mass-deletion')) return undefined;
  // The problem `etcd.data-lost` names the last write before the loss. A delayed follower can still store a newer one.
  if (stored.dataLoss !== undefined) return undefined;
  if (expectsTooManyObjects(previous.changeLog, +now - +previous.checkedAt)) return undefined;
  const entries = await listJournal(cluster, { since: journal.since });
  options.onJournalListed?.(entries);
  if (digestJournal(entries) !== journal.digest) return undefined;
  if (await hasUnannouncedChange(cluster, previous, options)) return undefined;

  const objects = await listObjects(cluster, folder);
  const added = objects.filter(({ modified }) => +modified > folder.lastStoredMs);
  if (digest(objects.filter((object) => !added.includes(object))) !== folder.digest) return undefined;
  const isSmallFolder = folder.prefix === clusterPrefix(cluster.id);
  if (added.length > 0) {
    // A snapshot with the new key does not show that the follower has it too.
    if (stored.oldKeyRetiresAt !== undefined) return undefined;
    if (stored.newest === undefined || (isSmallFolder && objects.length > SMALL_FOLDER_OBJECTS))
      return undefined;
    if (added.some(({ name }) => !BACKUP_OBJECT_KINDS.includes(parseObjectName(name).kind))) return undefined;
    if (problems.some(({ code }) => !JUDGED_BY_SUMMARY.includes(code))) return undefined;
  }
  for (const { name, modified } of added) {
    const { kind, id } = parseObjectName(name);
    if (kind !== 'snapshot') continue;
    const summary = await ignoreObjectError(
      readCompleteSummary(cluster, id, isSmallFolder ? objects : undefined),
    );
    if (summary === undefined || !isOrdinarySuccessor(summary, stored, options)) return undefined;
    stored = {
      ...stored,
      newest: summary,
      newestVerified: summary,
      restorable: summary,
      verifiedUpTo: summary.revision,
      retiredAt: undefined,
      expiryStartsAt: undefined,
    };
    snapshots = addKeptSnapshot(snapshots, summary, modified);
  }

  const advanced = await advanceChangeLog(
    cluster,
    previous.changeLog,
    stored,
    resolveEvidencePolicy(stored, options.overrides).policy.massDeletion,
  );
  if (advanced === undefined) return undefined;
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
    folder: { ...folder, ...describeListing(objects) },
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

/**
 * @param folderListing all objects of the cluster, if they were listed
 * @returns undefined if the snapshot has another key epoch, or needs an object that is not listed
 */
async function readCompleteSummary(
  cluster: Cluster,
  id: string,
  folderListing: readonly ObjectInfo[] | undefined,
): Promise<SnapshotSummary | undefined> {
  const record = await readRecordWithoutDecrypting(cluster, id);
  const isMissing = ({ kind, digest, size }: NeededObject): boolean => {
    const name = (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest);
    return folderListing?.some((object) => object.name === name && object.size === size) === false;
  };
  return record.epoch !== cluster.ring.epoch || record.neededObjects.some(isMissing)
    ? undefined
    : decryptRecordSummary(cluster, id, record);
}

/** Whether a snapshot is verified, and differs from the newest known one only in ordinary writes. */
function isOrdinarySuccessor(
  next: SnapshotSummary,
  { newest, restorable, policy }: StoredEvidence,
  options: ReadOptions,
): boolean {
  if (newest === undefined || next.parent !== newest.id || restorable?.id !== newest.id) return false;
  const describe = (summary: SnapshotSummary): unknown[] => [
    summary.source,
    summary.encoding,
    summary.lastUnambiguousId,
    summary.etcd.clusterId,
    summary.etcd.timeline,
    lacksRequiredHostFiles(summary),
    findHostFilesVersion(summary),
    (summary.kubernetes?.encrypted.length ?? 0) > 0 && attachesEncryptionConfig(summary),
    summary.kubernetes?.version,
    summary.kubernetes?.encrypted.map(({ provider, key }) => [provider, key]),
  ];
  return (
    next.proof === 'proven' &&
    next.etcd.linkedRevision !== 0 &&
    next.revision >= newest.revision &&
    !isExtraBaseSnapshot(next) &&
    next.time >= newest.time &&
    Date.parse(next.time) <= +options.now + SKEW_MS &&
    isDeepStrictEqual(describe(next), describe(newest)) &&
    findKeyLosses([newest, next], resolveEvidencePolicy({ policy }, options.overrides).policy.massDeletion)
      .length === 0
  );
}

async function listObjects({ store }: Cluster, { prefix, after }: WatchedFolder): Promise<ObjectInfo[]> {
  const objects: ObjectInfo[] = [];
  for await (const object of listWithinMemoryLimit(store.storage, prefix, { after })) objects.push(object);
  return objects;
}

function describeListing(objects: readonly ObjectInfo[]): { digest: string; lastStoredMs: number } {
  return { digest: digest(objects), lastStoredMs: findLastStoredMs(objects) };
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
