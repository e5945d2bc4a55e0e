import { tmpdir } from 'node:os';
import { isStorageError, type Storage } from '@etcd-kloset/storage';
import { KlosetStoreError } from '../errors.ts';
import {
  changeLogPrefix,
  clusterPrefix,
  clusterConfigObjectName,
  deletionListName,
  getIdSuffix,
  type MarkerKind,
  markerName,
  damageNoteName,
  parseObjectName,
  snapshotRecordName,
} from '../format/object-names.ts';
import { type PlainRecord } from '../objects/snapshot-record.ts';
import { type Cluster, listClusterObjects, MAX_DELETION_LIST_BYTES } from '../cluster/cluster-folder.ts';
import { decryptClusterName } from '../cluster/cluster-config.ts';
import { classifyRetiredKeyWrite } from '../keys/late-writes-with-retired-keys.ts';
import { parseIncompleteMarker, isClearedMarker } from '../damage/snapshot-losses.ts';
import { verifyAndDecryptMarker } from '../markers/markers.ts';
import { decryptDamageNote, collectDamagedDigests, type Note } from '../damage/damage-notes.ts';
import {
  readUnverifiedReplacements,
  readActiveReplacements,
  findReplacement,
  findStillLostChunks,
} from '../damage/replaced-object-markers.ts';
import {
  createChunkClaimIndex,
  reportTableDisagreement,
  reportRecordsContradictingTables,
  createTableChecker,
} from './check-records-against-tables.ts';
import { checkRootCopies } from './check-root-files.ts';
import { type SnapshotExtent } from '../change-log/change-log-holes.ts';
import { checkChangeLog } from './check-change-log.ts';
import { checkChunkOrTableDigests, checkSmallObjects } from './check-objects.ts';
import { checkSnapshotMap, checkRecords, decryptSummaryAndEffectiveMap } from './check-records.ts';
import {
  FULL_SHARE,
  type CheckedCluster,
  isDigestInReadRange,
  readLastCheckReport,
  EMPTY_SHARE,
  putCheckReport,
  type ReadProgress,
  addDigestRangeToReadProgress,
  type Share,
  computeDigestRangeToRead,
} from './check-reports.ts';
import { verifySnapshotHashes } from './check-snapshots.ts';
import { type CheckOptions, type CheckProblem } from './check-types.ts';
import { createTableSectionComparator, createChunkVerifier } from './verify-chunks.ts';
import {
  type ClusterCheck,
  type KnownDamage,
  addFinding,
  decryptUnlessKeyTooOld,
  collectProblems,
} from './cluster-check-state.ts';
import { createNeededObjectIndex } from './needed-objects.ts';
import { warnAboutUnconfirmedDamageNotes, writeDamageNotes } from './note-damage.ts';
import { type Survey, withDeletedObjects } from './list-store-contents.ts';
import { type Report } from './findings.ts';
import { COPIED_KINDS, toCopiedSummary } from '../journal/checkpoint-entry.ts';
import { checkJournal } from './check-journal.ts';
import { readDiscardedObjects } from '../pending-deletion/discarded-objects.ts';
import { findLostSnapshot } from './lost-objects.ts';
import { updateLossWitnesses } from './update-loss-witnesses.ts';
import { checkTampering } from './check-tampering.ts';

/**
 * Checks one cluster's folder. Clusters share no objects, so each is checked independently.
 *
 * @param cluster the cluster with its keys. If undefined, nothing is decrypted
 * @param survey the store's survey, which may already contain the cluster's listing
 */
export async function checkCluster(
  storage: Storage,
  id: string,
  cluster: Cluster | undefined,
  options: CheckOptions,
  report: Report,
  {
    removed: deletedObjectsByName,
    listings: listingsByCluster,
    changeLogs: changeLogObjectsByCluster,
    suspects,
  }: Pick<Survey, 'suspects' | 'removed' | 'listings' | 'changeLogs'>,
): Promise<void> {
  const listing = withDeletedObjects(
    listingsByCluster?.get(id) ??
      (await listClusterObjects({ store: { storage, id: '', created: '' }, id }, options.signal)),
    id,
    deletedObjectsByName,
  );
  const now = options.now?.() ?? new Date();
  const shouldStoreReport =
    options.report === true && cluster !== undefined && cluster.ring.role !== 'writer';
  const newestReport = cluster && (await readLastCheckReport(cluster, listing.markers.report));
  // A check that writes no report must not continue an earlier one, or it would read the same share every time.
  const lastReport = shouldStoreReport ? newestReport : undefined;
  const digestRangeToRead = chooseDigestRangeToRead(options.reads, now, lastReport?.share);
  const knownDamage: KnownDamage = {
    damaged: new Set(),
    replacements: new Map(),
    incomplete: new Map(),
    lost: new Set(),
  };
  const clusterCheckState: ClusterCheck = {
    storage,
    options,
    report,
    id,
    cluster,
    listing,
    ...knownDamage,
    // A partial check also reads the objects that earlier checks found corrupt, because `status` reads only the newest report.
    shouldReadObject: (digest) =>
      knownDamage.damaged.has(digest) ||
      (options.reads === 'noted'
        ? knownDamage.lost.has(digest)
        : isDigestInReadRange(digestRangeToRead, digest)),
    skipsMarker(name) {
      const { kind, id: snapshotId } = parseObjectName(name);
      return (
        kind === 'forgotten' &&
        typeof options.reads === 'object' &&
        (newestReport?.problems ?? 0) === 0 &&
        !isDigestInReadRange(digestRangeToRead, getIdSuffix(snapshotId))
      );
    },
    mustReadChangeLog: () =>
      options.reads === 'noted' ||
      // A digest in a damage note that is not a listed chunk or table may belong to a segment.
      [...knownDamage.damaged].some((digest) => !listing.chunks.has(digest) && !listing.tables.has(digest)) ||
      lastReport?.found.some(({ object }) => object.startsWith(changeLogPrefix(id))) === true,
    removed: deletedObjectsByName,
    neededObjects: createNeededObjectIndex(),
    readContents: new Map(),
    findings: new Map(),
    frozenObjectNames: new Set(),
  };
  const totalsBeforeCluster = {
    done: { ...report.readTotals },
    left: { ...report.frozenTotals },
    snapshots: report.snapshots.length,
  };
  await checkMetadataObjects(clusterCheckState, knownDamage);
  const snapshotExtents =
    cluster === undefined
      ? await checkWithoutKey(clusterCheckState)
      : await checkWithKey(clusterCheckState, cluster);
  const lostSnapshotId = cluster && (await findLostSnapshot(cluster, listing, newestReport));
  if (lostSnapshotId !== undefined)
    addFinding(clusterCheckState, snapshotRecordName(id, lostSnapshotId), {
      problem: 'missing',
      message:
        'It was the newest snapshot at an earlier check. Unless a copy of the store has it, only a new backup ends this problem.',
    });
  const { corruptSegmentDigests, extents, lostSegmentIds } = await checkChangeLog(
    clusterCheckState,
    changeLogObjectsByCluster && (changeLogObjectsByCluster.get(id) ?? []),
    snapshotExtents,
    newestReport?.extents ?? [],
  );
  await checkJournal(clusterCheckState, lastReport?.found.map(({ object }) => object) ?? []);

  const tampering = await checkTampering(clusterCheckState, suspects.get(id) ?? [], (name) =>
    clusterCheckState.findings.has(name),
  );
  for (const { object, problem, message } of tampering)
    addFinding(clusterCheckState, object, { problem, message });

  const allProblems = await dropProblemsOfPrunedSnapshots(
    clusterCheckState,
    collectProblems(clusterCheckState),
  );
  const discardedNames =
    cluster !== undefined && allProblems.length > 0 ? await readDiscardedObjects(cluster) : undefined;
  const isDiscarded = ({ object, neededBy }: CheckProblem): boolean =>
    neededBy.length === 0 && discardedNames?.has(object) === true;
  const knownLosses = new Set(
    allProblems.filter((problem) => isDiscarded(problem) || isKnownLoss(clusterCheckState, problem)),
  );
  const problemsExceptKnownLosses = allProblems.filter((problem) => !knownLosses.has(problem));
  const incompleteSnapshotIds = [...knownDamage.incomplete.keys()].filter((snapshotId) =>
    listing.snapshots.includes(snapshotId),
  );
  report.problems.push(...problemsExceptKnownLosses);
  report.knownLosses.push(...knownLosses);
  report.incomplete.push(
    ...incompleteSnapshotIds.map((snapshotId) => ({ cluster: id, snapshot: snapshotId })),
  );
  addOrphanCountsToReport(clusterCheckState);
  if (cluster === undefined) return;
  warnAboutUnconfirmedDamageNotes(clusterCheckState, knownDamage, allProblems);
  await writeDamageNotes(clusterCheckState, cluster, allProblems, knownDamage.damaged, corruptSegmentDigests);
  await updateLossWitnesses(clusterCheckState, cluster, lostSnapshotId, lostSegmentIds);
  if (!shouldStoreReport) return;
  const clusterResult: CheckedCluster = {
    problems: problemsExceptKnownLosses,
    snapshots: report.snapshots.length - totalsBeforeCluster.snapshots,
    incomplete: incompleteSnapshotIds.length,
    read: subtractObjectAndByteCounts(report.readTotals, totalsBeforeCluster.done),
    frozen: subtractObjectAndByteCounts(report.frozenTotals, totalsBeforeCluster.left),
    rows: options.readData === true,
    changeLog: options.changeLogResults?.get(cluster.id),
    extents,
    newestSnapshot: lostSnapshotId ?? listing.snapshots.at(-1),
    share:
      digestRangeToRead.width === 0
        ? undefined
        : addDigestRangeToReadProgress(digestRangeToRead, now, lastReport?.share),
  };
  try {
    await putCheckReport(cluster, clusterResult, lastReport, listing, now);
  } catch (error) {
    if (!isStorageError(error) && !(error instanceof KlosetStoreError)) throw error;
    report.warnings.push(`the report of this check could not be written: ${error.message}`);
    options.onReportFailure?.(error);
  }
}

function chooseDigestRangeToRead(
  readScope: CheckOptions['reads'],
  now: Date,
  previousProgress: ReadProgress | undefined,
): Share {
  if (typeof readScope === 'object')
    return computeDigestRangeToRead(readScope.allWithinMs, now, previousProgress);
  return readScope === undefined || readScope === 'all' ? FULL_SHARE : EMPTY_SHARE;
}

function subtractObjectAndByteCounts<Of extends { readonly objects: number; readonly bytes: number }>(
  currentCounts: Of,
  earlierCounts: Of,
) {
  return {
    objects: currentCounts.objects - earlierCounts.objects,
    bytes: currentCounts.bytes - earlierCounts.bytes,
  };
}

/**
 * Checks notes, configurations, deletion lists, markers and root file copies, and collects the known damage.
 */
async function checkMetadataObjects(check: ClusterCheck, knownDamage: KnownDamage): Promise<void> {
  const { id, listing, cluster, options } = check;
  const damageNoteNamesById = new Map(listing.notes.map((each) => [each, damageNoteName(id, each)]));
  const notesById = new Map<string, Note>();
  await checkSmallObjects(check, 'KLN', damageNoteNamesById, (each, bytes) => {
    const decryptedNote =
      cluster && decryptUnlessKeyTooOld(check, () => decryptDamageNote(cluster, each, bytes));
    if (decryptedNote !== undefined) notesById.set(each, decryptedNote);
  });
  for (const digest of collectDamagedDigests(notesById)) knownDamage.damaged.add(digest);
  const configNamesById = new Map(
    listing.configs.map((each) => [each, clusterConfigObjectName(id, Number(each))]),
  );
  await checkSmallObjects(check, 'KLG', configNamesById, (each, bytes) => {
    if (cluster !== undefined) decryptUnlessKeyTooOld(check, () => decryptClusterName(cluster, each, bytes));
  });
  const deletionListNamesById = new Map(
    [...listing.deletionLists.keys()].map((each) => [each, deletionListName(id, each)]),
  );
  await checkSmallObjects(check, 'KLD', deletionListNamesById, () => undefined, MAX_DELETION_LIST_BYTES);
  const isFullCheck = options.reads === undefined || options.reads === 'all';
  for (const [kind, ids] of Object.entries(listing.markers) as [MarkerKind, readonly string[]][]) {
    // Only a full check reads the reports, because they are numerous and no snapshot depends on them.
    if (kind === 'report' && !isFullCheck) continue;
    const markerNamesById = new Map(
      ids
        .map((each) => [each, markerName(id, kind, each)] as const)
        .filter(([, name]) => !check.skipsMarker(name)),
    );
    await checkSmallObjects(check, 'KLM', markerNamesById, (each, bytes) => {
      const marker =
        cluster !== undefined
          ? decryptUnlessKeyTooOld(check, () => verifyAndDecryptMarker(cluster, kind, each, bytes))
          : undefined;
      if (COPIED_KINDS.has(kind))
        check.readContents.set(markerName(id, kind, each), { content: bytes.toString('base64') });
      if (marker !== undefined && kind === 'incomplete' && !isClearedMarker(marker))
        knownDamage.incomplete.set(each, new Set(parseIncompleteMarker(marker)?.objects));
    });
  }
  const clusterLocation = cluster ?? { store: { storage: check.storage, id: '', created: '' }, id };
  const { replaced: replacedDigests } = listing.markers;
  const replacements =
    cluster !== undefined
      ? await readActiveReplacements(cluster, replacedDigests)
      : replacedDigests.length > 0
        ? await readUnverifiedReplacements(clusterLocation, options.signal)
        : [];
  for (const [digest, replacement] of replacements) knownDamage.replacements.set(digest, replacement);
  for (const [snapshotId, markedLostDigests] of knownDamage.incomplete) {
    const stillLostDigests = await findStillLostChunks(clusterLocation, replacedDigests, [
      ...markedLostDigests,
    ]);
    knownDamage.incomplete.set(snapshotId, stillLostDigests);
    for (const digest of stillLostDigests) knownDamage.lost.add(digest);
  }
  await checkRootCopies(check);
}

async function checkWithoutKey(check: ClusterCheck): Promise<readonly SnapshotExtent[]> {
  await checkRecords(
    check,
    () => undefined,
    () => undefined,
  );
  await checkChunkOrTableDigests(check, 'table', () => undefined);
  await checkChunkOrTableDigests(check, 'chunk', () => undefined);
  return [];
}

/** @returns the revision range that each snapshot covers */
async function checkWithKey(check: ClusterCheck, cluster: Cluster): Promise<readonly SnapshotExtent[]> {
  const chunkClaims = createChunkClaimIndex();
  const snapshotExtents: SnapshotExtent[] = [];
  await checkRecords(
    check,
    (snapshotId, record) => decryptSummaryAndEffectiveMap(check, cluster, snapshotId, record),
    (snapshotId, record, content) => {
      check.readContents.set(snapshotRecordName(check.id, snapshotId), toCopiedSummary(record));
      reportIfMadeWithRetiredKey(check, cluster, snapshotId, record);
      checkSnapshotMap(check, snapshotId, record, content, chunkClaims);
      if (content === undefined) return;
      const { id, etcd, encoding, compactRevision, revision } = content.summary;
      snapshotExtents.push({
        id,
        revision,
        compactRevision,
        encoding,
        etcd: { clusterId: etcd.clusterId, timeline: etcd.timeline },
      });
    },
  );
  for (const { chunk: chunkDigest, snapshot: snapshotId } of chunkClaims.contradictions) {
    const name = snapshotRecordName(check.id, snapshotId);
    addFinding(check, name, {
      problem: 'inconsistent',
      message: `${name} and an older record disagree about whether the chunk ${chunkDigest} holds rows or blocks.`,
    });
  }
  const { tableSectionsByChunk, checkTable } = createTableChecker(check, cluster, chunkClaims);
  const { readData: shouldVerifyRows = false, reads: readScope = 'all' } = check.options;
  // Verifying a chunk's rows needs its table, even if this partial check would otherwise skip the table.
  const shouldReadTable = (tableDigest: string): boolean =>
    check.shouldReadObject(tableDigest) ||
    (shouldVerifyRows &&
      chunkClaims.listClaimsForTable(tableDigest).some(({ digest }) => check.shouldReadObject(digest)));
  await checkChunkOrTableDigests(check, 'table', checkTable, undefined, shouldReadTable);
  await reportRecordsContradictingTables(check, cluster, chunkClaims);
  if (!shouldVerifyRows) {
    for (const chunkDigest of tableSectionsByChunk.keys())
      reportTableDisagreement(check, tableSectionsByChunk, chunkDigest);
    await checkChunkOrTableDigests(check, 'chunk', () => undefined);
    return snapshotExtents;
  }
  const temporaryFolder = check.options.temporaryFolder ?? tmpdir();
  const chunkVerifier = createChunkVerifier(
    check,
    cluster,
    chunkClaims,
    tableSectionsByChunk,
    temporaryFolder,
  );
  try {
    await checkChunkOrTableDigests(
      check,
      'chunk',
      (chunk) => chunkVerifier.verify(chunk),
      createTableSectionComparator(tableSectionsByChunk),
    );
    chunkVerifier.reportUnreadChunkConflicts();
    if (readScope === 'all') await verifySnapshotHashes(check, cluster, chunkVerifier, temporaryFolder);
  } finally {
    chunkVerifier.keys.close();
  }
  return snapshotExtents;
}

function reportIfMadeWithRetiredKey(
  check: ClusterCheck,
  { ring }: Cluster,
  snapshotId: string,
  { epoch }: PlainRecord,
): void {
  if (classifyRetiredKeyWrite(ring, epoch, snapshotId, check.listing.arrivals.get(snapshotId)) !== 'after')
    return;
  const name = snapshotRecordName(check.id, snapshotId);
  addFinding(check, name, {
    problem: 'ended-keys',
    message:
      `${name} was made with a key of epoch ${epoch}, which had already ended. Either the key was stolen, or a backup job did not get a new one. ` +
      'It does not count as a backup. Find out what made it, and give all backup jobs a new key.',
  });
}

/** Drops missing objects whose snapshots no longer exist, because they were pruned during the check. */
async function dropProblemsOfPrunedSnapshots(
  { storage, id, removed: deletedObjectsByName, options }: ClusterCheck,
  problems: readonly CheckProblem[],
): Promise<readonly CheckProblem[]> {
  const mayBePruned = ({ kind, problem }: CheckProblem): boolean =>
    problem === 'missing' && (kind === 'chunk' || kind === 'table');
  if (!problems.some(mayBePruned)) return problems;
  const listedOrDeletedObjectNames = new Set(deletedObjectsByName.keys());
  for await (const { name } of storage.list(`${clusterPrefix(id)}snapshots/`, options))
    listedOrDeletedObjectNames.add(name);
  return problems.flatMap((problem) => {
    if (!mayBePruned(problem)) return [problem];
    const affectedSnapshotIds = problem.neededBy.filter((snapshotId) =>
      listedOrDeletedObjectNames.has(snapshotRecordName(id, snapshotId)),
    );
    return affectedSnapshotIds.length === 0 ? [] : [{ ...problem, neededBy: affectedSnapshotIds }];
  });
}

/**
 * Whether a repair has already recorded this loss, so that it is not reported again. All affected snapshots must have an
 * `incomplete` marker for it. An object that no snapshot needs any longer must have a `replaced` marker.
 */
function isKnownLoss(
  { incomplete, listing }: ClusterCheck,
  { object: objectName, kind, neededBy }: CheckProblem,
): boolean {
  const { id: digest } = parseObjectName(objectName);
  if (neededBy.length === 0)
    return (kind === 'chunk' || kind === 'table') && listing.markers.replaced.includes(digest);
  return neededBy.every((snapshotId) => incomplete.get(snapshotId)?.has(digest) === true);
}

function addOrphanCountsToReport({ listing, neededObjects, report, replacements }: ClusterCheck): void {
  for (const [kind, sizesByDigest] of [
    ['chunk', listing.chunks],
    ['table', listing.tables],
  ] as const) {
    for (const [digest, size] of sizesByDigest) {
      if (neededObjects.get(kind, digest) !== undefined || findReplacement(replacements, kind, digest))
        continue;
      report.orphans.count++;
      report.orphans.bytes += size;
    }
  }
}
