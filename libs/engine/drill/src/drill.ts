import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { BoltError } from '@etcd-kloset/bbolt';
import { type KlosetError } from '@etcd-kloset/errors';
import { EtcdError } from '@etcd-kloset/etcd';
import {
  type Cluster,
  isContradicted,
  KlosetStoreError,
  listClusterObjects,
  readSnapshotWithRepairs,
  type SnapshotSummary,
  readSegmentsAfterSnapshot,
} from '@etcd-kloset/kloset';
import {
  preferAbortReason,
  type Observer,
  type OpenedSnapshot,
  SnapshotOperationError,
  type SnapshotOperationErrorCode,
  type Verification,
} from '@etcd-kloset/snapshot-io';
import {
  deriveSnapshotAtRevision,
  describeVerification,
  determineVerificationStatus,
  findAmbiguousLatestWarning,
  findLaterCompactRevision,
  buildEtcdutlRestoreArguments,
  resolveRestoreOptions,
  listRestoreWarnings,
  restoreToFile,
  runTool,
  readAlarmsAndAuthState,
} from '@etcd-kloset/restore';
import {
  getComparableRevision,
  verifyRestoredData,
  type ConfirmedBy,
  type EtcdAnswer,
  disableAuthAndReadRows,
  type RestoredRows,
} from './verify-restored-data.ts';
import { type DrillReport, isDrillReport, readNewestReports } from './drill-report.ts';
import { type DrillTools, requireCompatibleEtcd, selectToolsForSnapshot } from './find-etcd-programs.ts';
import { createDrillWorkspace, type DrillWorkspace } from './workspace.ts';
import { saveReport } from './save-report.ts';
import { type Probe, runProbe } from './run-probe.ts';
import { startTemporaryEtcd, type ThrowawayEtcd, generateMemberName } from './throwaway-etcd.ts';
import { encryptProbeOutput } from './encrypt-probe-output.ts';
import { verifyChangeLog } from '@etcd-kloset/change-log';

export interface DrillOptions extends Observer {
  /** See `findDrillTools`. */
  readonly tools: DrillTools;
  /** Any revision in the snapshot or in the change log after it. Default: the snapshot's last revision. */
  readonly revision?: number | undefined;
  /**
   * The folder for the drill's temporary files. It needs space for two copies of the database. Default: the system's
   * temporary folder.
   */
  readonly temporaryFolder?: string | undefined;
  /** A limit on the disk space to use in `temporaryFolder`. Default: all free space. */
  readonly temporaryBytes?: number | undefined;
  readonly probe?: Probe | undefined;
  /** Whether to save the result in the store, which needs an owner or maintenance key. Default: true. */
  readonly record?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly now?: () => Date;
}

/** The stages of a drill, in order. A real recovery consists of the first three. */
type DrillStage = 'restore' | 'data-dir' | 'start' | 'compare' | 'probe';

export interface DrillResult {
  readonly snapshot: string;
  readonly passed: boolean;
  readonly afterDataLoss?: DrillReport['afterDataLoss'];
  /** Why the drill failed. */
  readonly failure: KlosetError | undefined;
  readonly confirmedBy?: ConfirmedBy | 'probe' | undefined;
  /** Whether the members verified the snapshot when it was taken. Undefined if its record is unreadable. */
  readonly proof?: SnapshotSummary['proof'] | undefined;
  readonly proofReason?: string | undefined;
  /** If the change log was replayed, the last revision that etcd's own hashes confirm. */
  readonly verifiedUpTo?: number | undefined;
  /** The revision of the restored etcd, or undefined if the drill failed before etcd reported it. */
  readonly revision?: number | undefined;
  readonly keys?: number | undefined;
  /** The time from the first request to the store until etcd served requests. */
  readonly recoveryMs?: number | undefined;
  readonly stages: Readonly<Partial<Record<DrillStage, number>>>;
  readonly etcd: string;
  readonly warnings: readonly string[];
  /** The id of the drill's report in the store. */
  readonly report: string | undefined;
}

/**
 * Tests that a snapshot can be restored. It restores the snapshot with etcd's own tool, starts an etcd on it
 * that listens only on loopback, and compares that etcd's answers with the backup. It leaves nothing behind
 * but the report.
 *
 * @param id the snapshot id
 * @returns a result even if the snapshot is bad or the probe fails
 * @throws errors that prevent a drill: SnapshotOperationError `drill.unfit-etcd`, `drill.no-space`,
 * `restore.output-full`, and `moment.*` for an unavailable revision; KlosetStoreError `key.*`; StorageError;
 * the signal's reason
 */
export async function drillSnapshot(
  cluster: Cluster,
  id: string,
  options: DrillOptions,
): Promise<DrillResult> {
  const { record: shouldSaveReport = true, now = () => new Date(), signal } = options;
  // Fail early if the key cannot decrypt data.
  cluster.ring.dataPrivateKey(cluster.ring.epoch);
  const { markers } = await listClusterObjects(cluster, signal);
  const lastPassedReportByType = await readNewestReports(
    cluster,
    markers.report,
    ['drill'],
    (marker) => isDrillReport(marker) && marker.passed && marker.keys !== undefined,
  );
  const warnings: string[] = [];
  const warn = (sentence: string): void => {
    warnings.push(sentence);
    options.warn?.(sentence);
  };
  const partialResult: PartialResult = { stages: {} };
  let failure: KlosetError | undefined;
  // Bypass the cache, because a real disaster recovery will not have one.
  const store = { ...cluster.store, cache: undefined };
  try {
    await runStages({ ...cluster, store }, id, { ...options, warn }, partialResult);
  } catch (error) {
    const errorOrAbortReason = preferAbortReason(error, signal);
    if (!isDrillFailure(errorOrAbortReason)) throw errorOrAbortReason;
    failure = errorOrAbortReason;
  }
  const lastPassedDrill =
    lastPassedReportByType.drill !== undefined && isDrillReport(lastPassedReportByType.drill)
      ? lastPassedReportByType.drill
      : undefined;
  const keyCountBaseline = warnIfMostKeysVanished(partialResult, lastPassedDrill, warn);
  const { restore: restoreMs, 'data-dir': dataDirCreationMs, start: etcdStartMs } = partialResult.stages;
  const result = {
    snapshot: id,
    passed: failure === undefined,
    ...(partialResult.summary?.lastUnambiguousId !== undefined && { afterDataLoss: true as const }),
    confirmedBy: failure === undefined ? partialResult.confirmedBy : undefined,
    revision: partialResult.answer?.revision,
    keys: partialResult.answer?.keys,
    recoveryMs: etcdStartMs === undefined ? undefined : restoreMs! + dataDirCreationMs! + etcdStartMs,
    stages: partialResult.stages,
    etcd: (partialResult.tools ?? options.tools).etcd.version,
    warnings,
  };
  const probeOutput = failure?.context['output'];
  const report: DrillReport = {
    type: 'drill',
    ...result,
    ...(keyCountBaseline && { before: keyCountBaseline }),
    ...(partialResult.changeLog && { changeLog: [{ snapshot: id, ...partialResult.changeLog }] }),
    ...(failure && { code: failure.code, message: failure.message }),
    ...(typeof probeOutput === 'string' &&
      probeOutput !== '' && { output: encryptProbeOutput(cluster, probeOutput) }),
  };
  const { proof, proofReason } = partialResult.summary ?? {};
  return {
    ...result,
    failure,
    proof,
    proofReason,
    verifiedUpTo: partialResult.replay?.verifiedUpTo,
    report: shouldSaveReport ? await saveReport(cluster, report, now(), warn) : undefined,
  };
}

/** The results collected so far, which survive a failure of a later stage. */
interface PartialResult {
  summary?: SnapshotSummary;
  tools?: DrillTools;
  readonly stages: Partial<Record<DrillStage, number>>;
  answer?: EtcdAnswer;
  replay?: Verification;
  changeLog?: Verification;
  confirmedBy?: DrillResult['confirmedBy'];
}

async function runStages(
  cluster: Cluster,
  id: string,
  options: DrillOptions,
  partialResult: PartialResult,
): Promise<void> {
  const { temporaryFolder = tmpdir(), temporaryBytes: maxTemporaryBytes, probe, signal, warn } = options;
  const runTimedStage = async <T>(stage: DrillStage, work: () => Promise<T>): Promise<T> => {
    const startedAt = performance.now();
    const result = await work();
    partialResult.stages[stage] = Math.round(performance.now() - startedAt);
    return result;
  };
  const startedAt = performance.now();
  const { markers } = await listClusterObjects(cluster, signal);
  const baseSnapshot = { cluster, ...(await readSnapshotWithRepairs({ cluster, id, markers })) };
  partialResult.summary = baseSnapshot.summary;
  const { revision = baseSnapshot.summary.revision } = options;
  const snapshot: OpenedSnapshot =
    revision === baseSnapshot.summary.revision
      ? baseSnapshot
      : await deriveSnapshotAtRevision(baseSnapshot, revision, signal);
  const summary = summaryWithoutInapplicableProof(snapshot);
  partialResult.summary = summary;
  const tools = await selectToolsForSnapshot(summary, options.tools, signal);
  partialResult.tools = tools;
  requireCompatibleEtcd(summary, tools);
  const snapshotOpenDurationMs = performance.now() - startedAt;
  const estimatedDatabaseBytes = estimateDatabaseBytes(snapshot);
  const workspace = await createDrillWorkspace(
    temporaryFolder,
    2 * estimatedDatabaseBytes + LOG_BYTES,
    warn,
    maxTemporaryBytes,
  );
  let etcdToStop: ThrowawayEtcd | undefined;
  let restoredRows: RestoredRows | undefined;
  try {
    const snapshotFilePath = path.join(workspace.folder, 'snapshot.db');
    const dataDir = path.join(workspace.folder, 'data');
    const memberName = generateMemberName();
    await runTimedStage('restore', async () => {
      // The newest writes are nearly always unverified, so the result states that instead of a warning of the restore.
      const { verify, ...withoutVerification } = snapshot;
      if (verify !== undefined) partialResult.replay = await determineVerificationStatus(snapshot);
      await restoreToFile(withoutVerification, snapshotFilePath, {
        ...options,
        bumpRevision: 0,
        isTemporary: true,
      });
    });
    partialResult.stages.restore! += Math.round(snapshotOpenDurationMs);
    options.note?.(`${tools.restore.program} ${tools.restore.version} is creating a data directory`);
    await runTimedStage('data-dir', async () => {
      const restoreOptions = resolveRestoreOptions(snapshot, { name: memberName, bumpRevision: 0 });
      await runTool(
        tools.restore.path,
        buildEtcdutlRestoreArguments(restoreOptions, snapshotFilePath, dataDir),
        signal,
      );
      await rm(snapshotFilePath);
    });
    const databasePath = path.join(dataDir, 'member', 'snap', 'db');
    restoredRows = await disableAuthAndReadRestoredRows(databasePath, workspace, snapshot, signal);
    options.note?.(`starting etcd ${tools.etcd.version} on the restored data`);
    const { path: etcdBinaryPath } = tools.etcd;
    const runningEtcd = await runTimedStage('start', () =>
      startTemporaryEtcd({
        program: etcdBinaryPath,
        dataDir,
        name: memberName,
        databaseBytes: estimatedDatabaseBytes,
        workspace,
        signal,
      }),
    );
    etcdToStop = runningEtcd;
    await runTimedStage('compare', async () => {
      try {
        partialResult.answer = await readEtcdHashAndKeyCount(runningEtcd, getComparableRevision(summary), id);
      } catch (error) {
        throw await runningEtcd.explainRequestFailure(error);
      }
      partialResult.confirmedBy = await verifyRestoredData(summary, partialResult.answer, restoredRows);
    });
    await emitRestoreWarnings(baseSnapshot, warn);
    await verifyChangeLogAfterSnapshot(baseSnapshot, partialResult, signal);
    if (probe !== undefined)
      await runTimedStage('probe', () =>
        runProbe(probe, buildProbeEnvironment(runningEtcd.endpoint, summary), workspace, signal),
      );
    // This comes after the probe, with which a user can examine the doubtful data.
    requireNoContradiction(baseSnapshot.summary, partialResult.replay, revision);
    if (partialResult.confirmedBy === undefined && probe === undefined)
      throw unverifiableOpaqueSnapshotError(id);
    partialResult.confirmedBy ??= 'probe';
  } finally {
    restoredRows?.close();
    await etcdToStop?.stop();
    await workspace.remove();
  }
}

/** Data that etcd's members or hashes contradict fails the drill, however well it restores. */
function requireNoContradiction(
  base: SnapshotSummary,
  replay: Verification | undefined,
  revision: number,
): void {
  const context = { snapshot: base.id };
  if (isContradicted(base))
    throw new SnapshotOperationError(
      'drill.not-equal',
      `snapshot ${base.id} can be restored, but it may have the data of a corrupt member: ${base.proofReason}`,
      { advice: 'Repair the cluster, and take a verified backup.', context },
    );
  if (replay?.status === 'mismatch')
    throw new SnapshotOperationError('drill.not-equal', describeVerification(replay, revision), { context });
}

/** A drill holds the owner key, which no other service needs, so it also compares the change log with etcd's newest hash. */
async function verifyChangeLogAfterSnapshot(
  snapshot: OpenedSnapshot,
  partialResult: PartialResult,
  signal: AbortSignal | undefined,
): Promise<void> {
  const segments = await readSegmentsAfterSnapshot(snapshot.cluster, snapshot.summary, signal);
  const result = await verifyChangeLog(snapshot, segments, { onlyNewest: true, signal });
  if (result.status !== 'unverified') partialResult.changeLog = result;
  if (result.status !== 'mismatch') return;
  throw new SnapshotOperationError(
    'drill.not-equal',
    `snapshot ${snapshot.summary.id} can be restored, but ${result.reason!}`,
    {
      advice: 'Take a full backup. Its verification shows whether an etcd member is corrupt.',
      context: { snapshot: snapshot.summary.id },
    },
  );
}

/** etcd preallocates two write-ahead log files of 64 MB each. */
const LOG_BYTES = 128_000_000;

/**
 * Marks the summary as unverified if it was derived for another revision than the snapshot's own, because the members
 * verified only the state that was backed up.
 */
function summaryWithoutInapplicableProof({ summary, baseSnapshot }: OpenedSnapshot): SnapshotSummary {
  return baseSnapshot === undefined
    ? summary
    : { ...summary, hashKV: [], proof: 'unproven', proofReason: undefined };
}

/** An allowance for the uncompacted history in the change log, on top of the live rows. */
const HISTORY_BYTES = 256 * 1024 * 1024;

/**
 * Estimates the size of the restored database without free pages, or the full size of an opaque snapshot. If
 * etcd compacted rows of the change log, the result is a guess of at most twice the snapshot plus
 * `HISTORY_BYTES`.
 */
function estimateDatabaseBytes(snapshot: OpenedSnapshot): number {
  const { summary, snapshotMap, baseSnapshot = snapshot } = snapshot;
  if (summary.encoding === 'opaque') return summary.stream.bytes;
  const snapshotBytes = summary.buckets.reduce((sum, { bytes }) => sum + bytes, 0);
  // The chunks from the change log follow the snapshot's own.
  const changeLogBytes = snapshotMap.rowChunks
    .slice(baseSnapshot.snapshotMap.rowChunks.length)
    .reduce((sum, { plainBytes }) => sum + plainBytes, 0);
  return (
    snapshotBytes +
    Math.min(
      changeLogBytes,
      findLaterCompactRevision(snapshot) === undefined ? Infinity : snapshotBytes + HISTORY_BYTES,
    )
  );
}

/**
 * Reads the restored rows. An opaque snapshot may be unreadable here, and then only etcd's verdict counts.
 */
async function disableAuthAndReadRestoredRows(
  file: string,
  { folder }: DrillWorkspace,
  { summary }: OpenedSnapshot,
  signal: AbortSignal | undefined,
): Promise<RestoredRows | undefined> {
  try {
    return await disableAuthAndReadRows(file, folder, signal);
  } catch (error) {
    if (summary.encoding === 'opaque' && error instanceof BoltError) return undefined;
    throw error;
  }
}

/** @param requestedRevision the revision to query; expiring leases may have advanced etcd beyond it since it started */
async function readEtcdHashAndKeyCount(
  { reader }: ThrowawayEtcd,
  requestedRevision: number | undefined,
  id: string,
): Promise<EtcdAnswer> {
  let hashKVResponse = await reader.hashKV(0);
  const revision = requestedRevision ?? hashKVResponse.revision;
  if (hashKVResponse.revision < revision) {
    throw new SnapshotOperationError(
      'drill.not-equal',
      `etcd started at revision ${hashKVResponse.revision}, but snapshot ${id} is at revision ${revision}`,
      { advice: 'Use another snapshot, and run `etcd-kloset check --read-data`.', context: { snapshot: id } },
    );
  }
  if (hashKVResponse.revision > revision) hashKVResponse = await reader.hashKV(revision);
  return {
    revision,
    compactRevision: hashKVResponse.compactRevision,
    hash: hashKVResponse.hash,
    keys: await reader.countKeys(revision),
  };
}

/** Repeats the warnings that a real restore of this snapshot would print. */
async function emitRestoreWarnings(snapshot: OpenedSnapshot, warn: Observer['warn']): Promise<void> {
  const { alarms } = await readAlarmsAndAuthState(snapshot);
  for (const warning of listRestoreWarnings(snapshot, { alarms, authEnabled: false })) warn?.(warning);
  const ambiguousLatestWarning = await findAmbiguousLatestWarning(snapshot);
  if (ambiguousLatestWarning !== undefined) warn?.(ambiguousLatestWarning);
}

function buildProbeEnvironment(
  endpoint: string,
  { id, cluster, revision }: SnapshotSummary,
): Record<string, string> {
  return {
    ETCDCTL_API: '3',
    ETCDCTL_ENDPOINTS: endpoint,
    DRILL_ENDPOINT: endpoint,
    DRILL_CLUSTER: cluster,
    DRILL_SNAPSHOT: id,
    DRILL_REVISION: String(revision),
  };
}

/**
 * Warns if the snapshot has fewer than half the keys of an earlier drill. That indicates mass deletion, or a
 * forged snapshot that is consistent in itself. Every later drill repeats the warning, in case it was
 * overlooked.
 *
 * @returns the earlier snapshot that had the keys
 */
function warnIfMostKeysVanished(
  { answer: restoredEtcdState }: PartialResult,
  lastPassedDrill: DrillReport | undefined,
  warn: (sentence: string) => void,
): DrillReport['before'] {
  const keyCountBaseline = lastPassedDrill?.before ?? {
    snapshot: lastPassedDrill?.snapshot ?? '',
    keys: lastPassedDrill?.keys ?? 0,
  };
  if (restoredEtcdState === undefined) return lastPassedDrill?.before;
  if (restoredEtcdState.keys * 2 >= keyCountBaseline.keys) {
    if (restoredEtcdState.keys === 0)
      warn('the snapshot has no keys: check whether the cluster should be empty');
    return undefined;
  }
  warn(
    `the snapshot has ${restoredEtcdState.keys} keys, but an earlier snapshot that passed a drill, ${keyCountBaseline.snapshot}, had ${keyCountBaseline.keys}: ` +
      'check whether that many were deleted on purpose',
  );
  return keyCountBaseline;
}

function unverifiableOpaqueSnapshotError(id: string): SnapshotOperationError {
  return new SnapshotOperationError(
    'drill.not-confirmed',
    `etcd serves snapshot ${id}, but its data cannot be verified: it is an opaque snapshot, stored without decoding`,
    { advice: 'Use --probe to check for keys that you know.', context: { snapshot: id } },
  );
}

const DRILL_FAILURE_CODES: readonly SnapshotOperationErrorCode[] = [
  'restore.not-equal',
  'restore.etcdutl-failed',
  'drill.etcd-failed',
  'drill.not-equal',
  'drill.not-confirmed',
  'drill.probe-failed',
];

/** Whether an error means that the drill failed, as opposed to that it could not be run. */
export function isDrillFailure(error: unknown): error is KlosetError {
  if (error instanceof SnapshotOperationError) return DRILL_FAILURE_CODES.includes(error.code);
  if (error instanceof KlosetStoreError) return /^(object|seal)\./.test(error.code);
  return error instanceof EtcdError || error instanceof BoltError;
}
