import { forEachConcurrently } from '@etcd-kloset/timing';
import { rankSnapshotSources, type EtcdClient, EtcdError, type RankedMember } from '@etcd-kloset/etcd';
import {
  type Cluster,
  isNearQuota,
  isObjectError,
  lowestCompactRevision,
  type SnapshotSummary,
  createTableLoader,
} from '@etcd-kloset/kloset';
import { hashKVInSteps } from '@etcd-kloset/mvcc';
import {
  runWithYields,
  type Observer,
  type WorkerThreads,
  listKubernetesKeyPrefixes,
  timeStage,
} from '@etcd-kloset/snapshot-io';
import { ENDED_LEASE_SECONDS } from '@etcd-kloset/restore';
import { describeSourceCluster } from '../1-take/describe-source.ts';
import { chooseSpoolFolder } from '../1-take/spool-file.ts';
import { findV2Data } from '../1-take/source-warnings.ts';
import { warnAboutSkippedMembers, warnAboutSourceMember } from '../1-take/spool-snapshot-stream.ts';
import { PendingHashes } from '../3-prove/member-hashes.ts';
import { compareHashes, type Verdict } from '../3-prove/compare-hashes.ts';
import { type SampledKey } from '../4-store/key-sample.ts';
import { type ReadParent } from '../4-store/parent-snapshot.ts';
import { type SnapshotFacts } from '../5-commit/record-inputs.ts';
import { type AssembledRows, assembleRows, type AssembleRowsOptions } from './assemble-rows.ts';
import { findChangeRange, requireAffordableChanges } from './change-range.ts';
import { FullSnapshotNeeded, NoUsableParent, UnknownOrder } from './fallback-errors.ts';
import {
  ASSUME_SINGLE_WRITE,
  loadChangeLogSubRevisionLookup,
  type SubRevisionLookup,
} from './sub-revisions.ts';
import {
  type BasisSnapshot,
  requireIncrementalParent,
  requireIntactParent,
  requireUnchangedClusterState,
} from './require-usable-parent.ts';
import { readBackParentIfDue } from '../4-store/read-back-parent.ts';
import { listsKeysWithLeases, readSampledLeases } from './sampled-leases.ts';
import { SpooledRows } from './spooled-rows.ts';

interface ReadChangesOptions extends Observer {
  readonly client: EtcdClient;
  readonly cluster: Cluster;
  readonly parent: ReadParent;
  readonly startedAt: Date;
  /** The maximum age of the last full snapshot. */
  readonly fullEveryMs: number;
  readonly beforeReading?: ((databaseBytes: number) => Promise<void>) | undefined;
  readonly spoolFolder: string | undefined;
  readonly makeThreads: () => WorkerThreads;
  readonly signal: AbortSignal | undefined;
  readonly now: () => Date;
}

/** A verified state of a cluster, assembled without reading its whole database. */
export interface ReadChanges extends AssembledRows {
  readonly parent: BasisSnapshot;
  readonly facts: Pick<SnapshotFacts, 'time' | 'etcd'>;
  /** The granted TTL of each lease, in seconds. */
  readonly leases: ReadonlyMap<bigint, number>;
  readonly sampledKeys: readonly SampledKey[];
  readonly verdict: Verdict;
  readonly ranked: readonly RankedMember[];
  readonly databaseBytes: number;
  readonly receivedBytes: number;
  readonly spooledRows: SpooledRows;
  /** The threads that build chunks from the spooled rows. */
  readonly threads: WorkerThreads;
  /** Closes the threads and the spool. */
  close(): Promise<void>;
}

/**
 * Reading the changes is attempted this many times, because etcd may compact revisions while they are being read.
 * Kubernetes compacts every five minutes.
 */
const ATTEMPTS = 2;
/** Each lease needs its own request, so a cluster with more leases gets a full snapshot. */
const MAX_LEASES = 10_000;
const LEASES_AT_ONCE = 16;
/** The size limit for changes is never lower than this, however small the database is. */
const MIN_SIZE_LIMIT = 16 * 1024 * 1024;

/**
 * Reads the writes since the parent snapshot, and verifies that the parent plus these writes equals the
 * members' data.
 * @returns undefined if a full snapshot is needed; the reason has then been reported to the observer
 * @throws StorageError; the signal's reason
 */
export async function readVerifiedChangesSinceParent(
  options: ReadChangesOptions,
): Promise<ReadChanges | undefined> {
  const { parent, signal, note, warn } = options;
  try {
    const usableParent = requireIncrementalParent(parent, options.fullEveryMs, options.now());
    let getSubRevision = ASSUME_SINGLE_WRITE;
    for (let attempt = 1; ; attempt++) {
      const spoolFolder = options.spoolFolder ?? chooseSpoolFolder(MIN_SIZE_LIMIT);
      const { ring, id } = options.cluster;
      const spooledRows = new SpooledRows(ring.rowHashKey(id, ring.epoch), spoolFolder);
      let changes: ReadChanges | undefined;
      try {
        changes = await attemptReadChanges(options, usableParent, spooledRows, getSubRevision);
        requireIntactParent(await readBackParentIfDue(parent, options));
        return changes;
      } catch (error) {
        if (changes === undefined) spooledRows.close();
        else await changes.close();
        const isCompacted = error instanceof EtcdError && error.code === 'etcd.compacted';
        if (isCompacted && attempt < ATTEMPTS) continue;
        const changeLogSubRevisionLookup =
          error instanceof UnknownOrder && getSubRevision === ASSUME_SINGLE_WRITE
            ? await loadChangeLogSubRevisionLookup(options.cluster, usableParent.summary, signal)
            : undefined;
        if (changeLogSubRevisionLookup === undefined) throw error;
        getSubRevision = changeLogSubRevisionLookup;
      }
    }
  } catch (error) {
    signal?.throwIfAborted();
    const canFallBackToFullSnapshot =
      error instanceof FullSnapshotNeeded || error instanceof EtcdError || isObjectError(error);
    if (!canFallBackToFullSnapshot) throw error;
    if (error instanceof FullSnapshotNeeded && error.isRoutine)
      note?.(`taking a full snapshot: ${error.message}`);
    else
      warn?.(
        `taking a full snapshot, because an incremental snapshot based on ${parent.snapshot!.summary.id} failed: ${error.message}`,
      );
    return undefined;
  }
}

async function attemptReadChanges(
  options: ReadChangesOptions,
  parent: BasisSnapshot,
  spooled: SpooledRows,
  getSubRevision: SubRevisionLookup,
): Promise<ReadChanges> {
  const { client, cluster, signal, now } = options;
  const { summary: parentSummary, map: parentSnapshotMap } = parent;
  const rankedMembers = await rankSnapshotSources(client);
  const source = rankedMembers.find(({ exclusionReason }) => exclusionReason === undefined);
  if (source?.status === undefined) throw new NoUsableParent('no member is available');
  await options.beforeReading?.(source.status.dbSize);
  const sourceEtcdInfo = await describeSourceCluster(client, source, rankedMembers);
  if (isNearQuota(sourceEtcdInfo.database)) {
    sourceEtcdInfo.database.largestPrefixes = parentSummary.etcd.database?.largestPrefixes;
    if (sourceEtcdInfo.database.largestPrefixes === undefined)
      throw new NoUsableParent(
        'the database is near its quota, and only a full snapshot shows what fills it',
      );
  }
  await requireUnchangedClusterState(client, parent, sourceEtcdInfo, rankedMembers);
  const maxBytes = Math.max(MIN_SIZE_LIMIT, source.status.dbSizeInUse / 2);

  const initialReceivedBytes = client.receivedBytes;
  // List leases before reading the revision, so that a lease that expires in between is still included.
  const leaseIds = await client.listLeaseIds(source.member);
  requireLeaseCountWithinLimit(leaseIds.length);
  const [snapshotTime, startedAt] = [now(), Date.now()];
  const clusterRevision = Number(await client.linearizableRevision());
  if (clusterRevision < parentSummary.revision)
    throw new NoUsableParent(
      `the cluster is at revision ${clusterRevision}, which is older than snapshot ${parentSummary.id}`,
    );
  const range = await findChangeRange(client, parentSummary.revision, clusterRevision);
  requireAffordableChanges(parent, range, rankedMembers, maxBytes);
  // Request the hashes immediately, before the next compaction.
  const memberHashRequests = new PendingHashes({
    client,
    source: source.member,
    ranked: rankedMembers,
    revision: clusterRevision,
    snapshotStartMs: startedAt,
    scope: 'all',
  });
  const threads = options.makeThreads();
  if (clusterRevision > parentSummary.revision) threads.prestartThread();
  try {
    const assembledRowsPromise = assembleRows({
      client,
      range,
      spooledRows: spooled,
      getSubRevision,
      signal,
      parent: toParentForRowAssembly(parent),
      fetchMemberHash: async (revision) => (await client.hashKV(source.member, BigInt(revision))).hash,
      maxBytes,
      loadTable: createTableLoader(cluster, parentSnapshotMap.tables),
    });
    const assembledRows = await timeStage(options, 'stream', assembledRowsPromise);
    const sampledKeys =
      leaseIds.length === 0 || rankedMembers.every(({ status }) => listsKeysWithLeases(status?.version))
        ? assembledRows.keySample.items
        : await readSampledLeases(
            client,
            assembledRows.keySample.items,
            clusterRevision,
            listKubernetesKeyPrefixes(parentSummary),
          );
    const receivedBytes = client.receivedBytes - initialReceivedBytes;
    const [verdict, leaseTtls, v2Data] = await Promise.all([
      timeStage(
        options,
        'prove',
        verifyRowsAgainstMemberHashes(
          memberHashRequests,
          rankedMembers,
          parentSummary,
          assembledRows,
          signal,
        ),
      ),
      readLeaseTtls(client, new Set([...leaseIds, ...spooled.leases])),
      findV2Data(client, source),
    ]);
    warnAboutSkippedMembers(options, rankedMembers);
    warnAboutSourceMember(options, source, v2Data);
    return {
      ...assembledRows,
      sampledKeys,
      parent,
      verdict,
      ranked: rankedMembers,
      spooledRows: spooled,
      threads,
      receivedBytes,
      facts: { time: snapshotTime, etcd: { ...sourceEtcdInfo, v2Data } },
      leases: leaseTtls,
      databaseBytes: source.status.dbSize,
      async close() {
        // Close the threads first, because they use the spool file.
        await threads.close();
        spooled.close();
      },
    };
  } catch (error) {
    memberHashRequests.stopRequesting();
    await threads.close();
    throw error;
  }
}

function toParentForRowAssembly({ summary, chunks }: BasisSnapshot): AssembleRowsOptions['parent'] {
  const { rows: keyBucketRowCount, bytes } = summary.buckets.find(({ name }) => name === 'key')!;
  return {
    ...summary,
    compacted: lowestCompactRevision(summary),
    total: summary.rows.total,
    chunks,
    rowBytes: bytes / Math.max(1, keyBucketRowCount),
    prefixes: listKubernetesKeyPrefixes(summary),
  };
}

/**
 * Verifies the assembled rows against the members' hashes.
 * @throws FullSnapshotNeeded; EtcdError
 */
async function verifyRowsAgainstMemberHashes(
  pendingHashes: PendingHashes,
  ranked: readonly RankedMember[],
  parentSummary: SnapshotSummary,
  assembledRows: AssembledRows,
  signal: AbortSignal | undefined,
): Promise<Verdict> {
  await verifyRowsUpToCompactRevision(assembledRows, signal);
  const {
    keepsParentRows,
    rows,
    newest: newestRowPositions,
    revision,
    minMemberCompactRevision,
  } = assembledRows;
  const voterCount = ranked.filter(({ member }) => !member.isLearner).length;
  const proofInputs = {
    rows,
    newest: newestRowPositions,
    revision,
    compactRevision: minMemberCompactRevision,
    voters: voterCount,
    scope: 'all',
  } as const;
  const verdict = await compareHashes(
    await pendingHashes.waitForAnswers(minMemberCompactRevision),
    proofInputs,
    signal,
  );
  if (verdict.decodingIsWrong) {
    const mismatchMessage =
      'the members report a different hash, which can be caused by a restore of the cluster';
    // All new rows came from the watch, so their order is certain.
    if (keepsParentRows) throw new FullSnapshotNeeded(mismatchMessage);
    throw new UnknownOrder(`${mismatchMessage} or by a transaction that wrote several keys`);
  }
  if (verdict.proof !== 'proven') throw new FullSnapshotNeeded(verdict.reason ?? verdict.proof);
  // A hash must cover the parent's last row, which shows that the cluster has not been restored since.
  if (
    keepsParentRows &&
    revision > parentSummary.revision &&
    lowestCompactRevision(verdict) >= parentSummary.revision
  )
    throw new EtcdError(
      'etcd.compacted',
      "etcd compacted the previous snapshot's revision during the verification",
    );
  return verdict;
}

/**
 * Verifies the rows up to the revision where the snapshot's history starts. The final hash does not cover
 * those that were superseded later.
 * @throws FullSnapshotNeeded; EtcdError
 */
async function verifyRowsUpToCompactRevision(
  { rows, newest: newestRowPositions, historyStartHash: memberHashPromise, compactRevision }: AssembledRows,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (memberHashPromise === undefined) return;
  // HashKV includes every assembled row up to `compactRevision`.
  const [computedHash] = await runWithYields(
    hashKVInSteps(rows, compactRevision, [0], newestRowPositions),
    signal,
  );
  if ((await memberHashPromise) !== computedHash)
    throw new UnknownOrder(
      `a member has different rows up to revision ${compactRevision}, which can be caused by a restore of the cluster or by a transaction that wrote several keys`,
    );
}

/** @throws FullSnapshotNeeded */
function requireLeaseCountWithinLimit(leaseCount: number): void {
  if (leaseCount > MAX_LEASES)
    throw new FullSnapshotNeeded(`the cluster has more than ${MAX_LEASES} leases`, { isRoutine: true });
}

async function readLeaseTtls(
  client: Pick<EtcdClient, 'leaseGrantedTtl'>,
  leases: ReadonlySet<bigint>,
): Promise<ReadonlyMap<bigint, number>> {
  requireLeaseCountWithinLimit(leases.size);
  const ttlByLease = new Map<bigint, number>();
  await forEachConcurrently([...leases], { atOnce: LEASES_AT_ONCE }, async (id) => {
    // A lease that has just ended may still have keys in the snapshot.
    ttlByLease.set(id, (await client.leaseGrantedTtl(id)) ?? ENDED_LEASE_SECONDS);
  });
  return ttlByLease;
}
