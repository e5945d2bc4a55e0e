import { planHoleRepairs } from './change-log-repair.ts';
import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { checkStore, resolveClusterFolder } from '../check/check-store.ts';
import { type CheckProblem } from '../check/check-types.ts';
import { type Claim } from '../check/check-records-against-tables.ts';
import { chunkName, parseObjectName, snapshotRecordName, tableName } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { type TableSection } from '../format/row-index-table.ts';
import { type KeyRing, needsOwnerError } from '../keys/key-ring.ts';
import {
  type Cluster,
  clusterById,
  type ClusterListing,
  listClusterObjects,
  readTable,
  type SnapshotContent,
} from '../cluster/cluster-folder.ts';
import { listAccessibleClusterIds } from '../cluster/cluster-config.ts';
import { parseIncompleteMarker, isClearedMarker } from '../damage/snapshot-losses.ts';
import { type Marker, readValidMarkers } from '../markers/markers.ts';
import {
  listReplacementObjects,
  readActiveReplacements,
  type Replacement,
  type Replacements,
} from '../damage/replaced-object-markers.ts';
import {
  computeLossAfterRepair,
  type LostChunks,
  createLostKeyReader,
  createLostRowFinder,
} from './lost-rows.ts';
import {
  collectObjectReferences,
  type ReadContent,
  readWithReplacements,
  type Uses,
} from './damaged-object-references.ts';
import {
  type UnrepairedDamage,
  type ChunkRebuild,
  type RecordedLoss,
  type RepairOptions,
  type RepairPlan,
  type RepairStep,
} from './repair-types.ts';
import { getMaxObjectBytes, findIntactCopy } from './intact-copy.ts';
import { type Store } from '../store/store.ts';
import { isIndexId } from '../format/change-log-names.ts';
import { readPolicy } from '../policy/read-policy.ts';
import { readDiscardedObjects } from '../pending-deletion/discarded-objects.ts';
import { DECISION_ENTRY, PIN_ENTRY, readSnapshotDecisions } from '../markers/snapshot-decisions.ts';

/**
 * Finds the damaged and missing objects in a store and plans how to repair each. It changes nothing, except
 * that it writes damage notes as a check does.
 *
 * An object is restored from an intact copy if there is one. Otherwise a table is rebuilt from its chunks,
 * and a chunk from rows that later backups stored again. Snapshots whose data cannot be recovered are marked
 * incomplete.
 *
 * @throws KlosetStoreError `key.needs-owner`, `key.wrong-store` if `from` has other keys, and the errors of
 * `checkStore`
 */
export async function planRepair(
  store: Store,
  ring: KeyRing,
  options: RepairOptions = {},
): Promise<RepairPlan & { readonly losses: readonly RecordedLoss[] }> {
  const { from: otherStore, signal } = options;
  if (ring.role !== 'owner') throw needsOwnerError(ring.role);
  if (otherStore !== undefined && otherStore.id !== store.id) {
    throw new KlosetStoreError(
      'key.wrong-store',
      `${otherStore.storage.url} is store ${otherStore.id}, not ${store.id}: its objects cannot be decrypted with this store's keys`,
      {
        advice:
          'Use a store that was created with --copy-keys-from this one, or that `copy` fills with its objects.',
      },
    );
  }
  const {
    problems,
    known: knownDamage,
    incomplete,
    frozen: frozenTotals,
  } = await checkStore(store, {
    ring,
    readData: true,
    reads: options.readAll === true ? 'all' : 'noted',
    cluster: options.cluster,
    temporaryFolder: options.temporaryFolder,
    now: options.now,
    signal,
    progress: options.progress,
  });
  const allProblems = [...problems, ...knownDamage];
  const steps: RepairStep[] = [];
  const losses: RecordedLoss[] = [...incomplete];
  const unrepairedDamage: UnrepairedDamage[] = allProblems
    .filter(({ cluster }) => cluster === undefined)
    .map(({ object, message }) => ({ object, why: message }));
  const remainingDamagePerCluster: RepairPlan['notes'][number][] = [];
  const { cluster: onlyCluster } = options;
  for (const id of onlyCluster === undefined
    ? await listAccessibleClusterIds(store, ring)
    : [await resolveClusterFolder(store.storage, onlyCluster, ring)]) {
    const cluster = clusterById(
      { ...store, onRecovered: store.onRecovered ?? ignoreRecoveredObject },
      ring,
      id,
    );
    const clusterPlan = await planClusterRepair(
      cluster,
      allProblems.filter(
        (problem) => problem.cluster === id && (problem.kind !== 'followed' || problem.problem !== 'missing'),
      ),
      options,
    );
    const hasChangeLogRepairs = clusterPlan.steps.some(
      ({ object }) => parseObjectName(object).kind === 'followed',
    );
    const holePlan = await planHoleRepairs(cluster, options, hasChangeLogRepairs);
    steps.push(...clusterPlan.steps, ...holePlan.steps);
    losses.push(...holePlan.losses);
    unrepairedDamage.push(...clusterPlan.unrepairedDamage);
    // Keep the damage notes if any object was frozen, because it could not be verified.
    if (frozenTotals.objects === 0)
      remainingDamagePerCluster.push({ cluster, damaged: clusterPlan.stillDamagedDigests });
  }
  // Mark losses before writing partial replacements, so that an interrupted repair never leaves a snapshot
  // that only seems complete.
  steps.sort((a, b) => STEP_ORDER.indexOf(a.do) - STEP_ORDER.indexOf(b.do));
  return { steps, left: unrepairedDamage, notes: remainingDamagePerCluster, losses };
}

/**
 * A no-op `onRecovered` callback, which enables reading from older versions. It reports nothing, because deleted
 * objects are reported as repair steps.
 */
const ignoreRecoveredObject = (): void => undefined;

const STEP_ORDER: readonly RepairStep['do'][] = [
  ...([
    'put back',
    'remove',
    'mark incomplete',
    'make chunk',
    'make table',
    'mark whole',
    'mark lost',
  ] as const),
];

/** The state of one cluster's repair planning. */
interface RepairPlanner {
  readonly cluster: Cluster;
  readonly options: RepairOptions;
  readonly listing: ClusterListing;
  readonly steps: RepairStep[];
  readonly unrepairedDamage: UnrepairedDamage[];
  /** The digests of chunks and tables that remain damaged or missing after the repair. */
  readonly stillDamagedDigests: Set<string>;
  /** The damaged objects that may yet become readable. The markers of their snapshots are left unchanged. */
  readonly maybeReadableDigests: Set<string>;
}

async function planClusterRepair(
  cluster: Cluster,
  problems: readonly CheckProblem[],
  options: RepairOptions,
): Promise<RepairPlanner> {
  const listing = await listClusterObjects(cluster, options.signal);
  const planningState: RepairPlanner = {
    cluster,
    options,
    listing,
    steps: [],
    unrepairedDamage: [],
    stillDamagedDigests: new Set(),
    maybeReadableDigests: new Set(),
  };
  const replacements = await readActiveReplacements(cluster, listing.markers.replaced);
  // Try to improve on partial replacements. With another store, also try to restore the originals that have complete
  // replacements.
  const partialReplacements = new Map(
    [...replacements].filter(([, replacement]) => isPartialReplacementChunk(replacement)),
  );
  const replacementsToRepair = options.from === undefined ? partialReplacements : replacements;
  const rebuiltTablesByLostDigest = await readRebuiltTables(cluster, replacements);
  if (problems.length + listing.markers.incomplete.length + replacements.size === 0) return planningState;
  const discardedNames = await readDiscardedObjects(cluster);
  const neededObjectProblems: CheckProblem[] = [];
  for (const problem of problems) {
    const isNeededChunkOrTable =
      problem.neededBy.length > 0 && (problem.kind === 'chunk' || problem.kind === 'table');
    if (isNeededChunkOrTable) neededObjectProblems.push(problem);
    else if (!discardedNames.has(problem.object)) await planStandaloneObjectRepair(planningState, problem);
    else if (problem.kind === 'followed')
      await tryPlanRestoreFromCopy(planningState, problem, getMaxObjectBytes(problem.object));
  }
  neededObjectProblems.push(
    ...[...replacementsToRepair].map(([digest, { kind }]) =>
      buildLostOriginalProblem(listing, cluster.id, kind, digest),
    ),
  );
  const incompleteMarkers = await readValidMarkers(cluster, 'incomplete', listing.markers.incomplete);
  const affectedSnapshotIds =
    replacements.size > 0
      ? listing.snapshots
      : [
          ...new Set([
            ...neededObjectProblems.flatMap(({ neededBy }) => neededBy),
            ...incompleteMarkers.keys(),
          ]),
        ].sort();
  const fullReplacements = new Map([...replacements].filter(([digest]) => !partialReplacements.has(digest)));
  const readSnapshotContent = (snapshot: string): Promise<SnapshotContent | undefined> =>
    readWithReplacements(cluster, snapshot, fullReplacements);
  const objectReferences = await collectObjectReferences(readSnapshotContent, affectedSnapshotIds, [
    ...neededObjectProblems.map(({ object }) => parseObjectName(object).id),
    ...[...rebuiltTablesByLostDigest.values()].map(({ table }) => table),
  ]);

  const lostChunkDigests = new Set<string>();
  const lostTableDigests = new Set<string>();
  const partialReplacementDigests = new Set(
    [...partialReplacements.values()].flatMap(listReplacementObjects).map(({ digest }) => digest),
  );
  for (const problem of neededObjectProblems) {
    const { id: digest } = parseObjectName(problem.object);
    const size = objectReferences.sizes.get(digest);
    if (size !== undefined && (await tryPlanRestoreFromCopy(planningState, problem, size))) continue;
    planningState.stillDamagedDigests.add(digest);
    // Skip an object that has a complete replacement, or is an unneeded part of a partial replacement.
    if (
      fullReplacements.has(digest) ||
      (size === undefined && (partialReplacements.has(digest) || partialReplacementDigests.has(digest)))
    )
      continue;
    // Without a readable record, the expected content is unknown.
    if (size === undefined || !isPermanentlyLost(problem)) {
      planningState.unrepairedDamage.push({ object: problem.object, why: problem.message });
      planningState.maybeReadableDigests.add(digest);
    } else (problem.kind === 'chunk' ? lostChunkDigests : lostTableDigests).add(digest);
  }
  const rebuildsByLostDigest = findRowsAlreadyRecovered(planningState, partialReplacements, lostChunkDigests);
  for (const [digest, rebuild] of await searchForLostRows(
    planningState,
    lostChunkDigests,
    lostTableDigests,
    objectReferences,
    [...replacements.keys(), ...problems.map(({ object }) => parseObjectName(object).id)],
  )) {
    if (rebuild.found <= (rebuildsByLostDigest.get(digest)?.found ?? 0)) continue;
    rebuildsByLostDigest.set(digest, rebuild);
    const lostChunkName = neededObjectProblems.find(
      (problem) => parseObjectName(problem.object).id === digest,
    )!.object;
    planningState.steps.push({ cluster, object: lostChunkName, do: 'make chunk', rebuild });
  }
  await planIncompleteMarkers(
    planningState,
    readSnapshotContent,
    affectedSnapshotIds,
    { lostChunks: lostChunkDigests, rebuilds: rebuildsByLostDigest },
    incompleteMarkers,
  );
  const listSectionsOfSurvivingChunks = (table: string): Claim[] =>
    [...(objectReferences.sectionsByTable.get(table)?.values() ?? [])].filter(
      (claim) => !lostChunkDigests.has(claim.digest),
    );
  for (const [lostDigest, { table, described: describedChunkDigests }] of rebuiltTablesByLostDigest) {
    const lostTableName = tableName(cluster.id, lostDigest);
    const sections = listSectionsOfSurvivingChunks(table);
    const hasUndescribedChunks = sections.some(({ digest }) => !describedChunkDigests.has(digest));
    if (
      !hasUndescribedChunks ||
      lostTableDigests.has(table) ||
      planningState.steps.some((step) => step.object === lostTableName)
    )
      continue;
    planningState.steps.push({
      cluster,
      object: lostTableName,
      do: 'make table',
      sections,
      isOpaque: objectReferences.opaque.has(table),
    });
  }
  for (const digest of lostTableDigests) {
    const sections = listSectionsOfSurvivingChunks(digest);
    const lostTableName = neededObjectProblems.find(
      (problem) => parseObjectName(problem.object).id === digest,
    )!.object;
    planningState.steps.push({
      cluster,
      object: lostTableName,
      do: 'make table',
      sections,
      isOpaque: objectReferences.opaque.has(digest),
    });
  }
  return planningState;
}

function isPartialReplacementChunk(replacement: Replacement): boolean {
  return replacement.kind === 'chunk' && replacement.held !== undefined;
}

/**
 * Returns the chunks that each rebuilt table describes. A rebuilt table omits the chunks that were lost when it was
 * rebuilt, even if they have been restored since.
 */
async function readRebuiltTables(
  cluster: Cluster,
  replacements: Replacements,
): Promise<Map<string, { readonly table: string; readonly described: ReadonlySet<string> }>> {
  const rebuiltTablesByLostDigest = new Map<string, { table: string; described: Set<string> }>();
  for (const [lostDigest, { kind, table }] of replacements) {
    if (kind !== 'table') continue;
    const sections = await tryReadSections(cluster, table.digest);
    rebuiltTablesByLostDigest.set(lostDigest, {
      table: table.digest,
      described: new Set(sections.map(({ digest }) => digest)),
    });
  }
  return rebuiltTablesByLostDigest;
}

/** Builds a problem for the lost original of a replacement, which a check does not report. */
function buildLostOriginalProblem(
  { chunks, tables }: ClusterListing,
  cluster: string,
  kind: Replacement['kind'],
  digest: string,
): CheckProblem {
  const objectName = (kind === 'chunk' ? chunkName : tableName)(cluster, digest);
  const problemCode = (kind === 'chunk' ? chunks : tables).has(digest) ? 'rotten' : 'missing';
  return {
    object: objectName,
    kind,
    cluster,
    problem: problemCode,
    message: `${objectName} is lost.`,
    neededBy: [],
  };
}

/** Returns the rows of each lost chunk that its intact partial replacement already has. */
function findRowsAlreadyRecovered(
  { listing, stillDamagedDigests }: RepairPlanner,
  partial: Replacements,
  lostChunks: ReadonlySet<string>,
): Map<string, Pick<ChunkRebuild, 'held' | 'found'>> {
  const isIntact = ({ kind, digest, size }: NeededObject): boolean =>
    (kind === 'chunk' ? listing.chunks : listing.tables).get(digest) === size &&
    !stillDamagedDigests.has(digest);
  return new Map(
    [...partial].flatMap(([digest, replacement]) =>
      replacement.kind === 'chunk' &&
      lostChunks.has(digest) &&
      listReplacementObjects(replacement).every(isIntact)
        ? [[digest, { held: Buffer.from(replacement.held!, 'base64'), found: replacement.rows }]]
        : [],
    ),
  );
}

/**
 * Plans the repair of an object other than a needed chunk or table, such as a record, a configuration or an
 * orphan.
 */
async function planStandaloneObjectRepair(planner: RepairPlanner, problem: CheckProblem): Promise<void> {
  const { cluster, steps, unrepairedDamage: remainingProblems, listing } = planner;
  const { object, kind, message } = problem;
  // A damaged header index can be deleted, because the next prune writes it again.
  if (
    isIndexId(parseObjectName(object).id) &&
    ['rotten', 'malformed', 'does-not-open'].includes(problem.problem)
  )
    return void steps.push({ cluster, object, do: 'remove' });
  const isRestorableKind = ['snapshot', 'config', 'followed', 'journal'].includes(kind);
  if (isRestorableKind && (await tryPlanRestoreFromCopy(planner, problem, getMaxObjectBytes(object)))) return;
  // Without the entry, an older policy would silently apply again, and it may keep less.
  if (kind === 'journal' && (await readPolicy(cluster)).rejected.some(({ id }) => object.endsWith(`/${id}`)))
    return void remainingProblems.push({
      object,
      why: `${message} It may hold the current policy. Restore it from another store with --from, or record the policy again with \`etcd-kloset policy set\` and repeat the repair.`,
    });
  if (
    kind === 'journal' &&
    [DECISION_ENTRY, PIN_ENTRY].some(({ name }) => object.includes(`-${name}-`)) &&
    (await readSnapshotDecisions(cluster, listing, { isForRemoval: true })).doubts.length > 0
  )
    return void remainingProblems.push({
      object,
      why: `${message} It may hold a pin or an undo. List the snapshots at risk with \`etcd-kloset snapshots --forgotten\`, undo or repeat the forgetting of each with the owner key, and repeat the repair.`,
    });
  const isSupersededConfig = kind === 'config' && parseObjectName(object).id !== listing.configs.at(-1);
  // A damaged object can be deleted if no snapshot needs it or a newer object supersedes it.
  const isDeletable =
    isSupersededConfig ||
    ['chunk', 'table', 'note', 'report', 'doomed', 'followed', 'journal'].includes(kind);
  if (isDeletable && (problem.problem === 'rotten' || problem.problem === 'malformed')) {
    steps.push({ cluster, object, do: 'remove' });
  } else remainingProblems.push({ object, why: explainUnrepaired(problem, message) });
}

function explainUnrepaired({ kind, problem }: CheckProblem, message: string): string {
  if (problem !== 'rotten' && problem !== 'missing' && problem !== 'does-not-open') return message;
  switch (kind) {
    case 'snapshot':
      return `${message} No copy of it was found: this snapshot cannot be restored. Another store may have it (--from).`;
    case 'config':
      return `${message} The next backup writes it again.`;
    default:
      return message;
  }
}

/**
 * @returns true if an intact copy was found, or if a frozen copy must be thawed before anything is decided
 */
async function tryPlanRestoreFromCopy(
  planner: RepairPlanner,
  { object, problem }: CheckProblem,
  size: number,
): Promise<boolean> {
  const { cluster, options, steps, unrepairedDamage: remainingProblems } = planner;
  // Only the listed problems are repaired from a copy. An unreadable object may be intact, and a copy cannot improve an
  // object whose digest is right.
  const isRestorable = [
    'missing',
    'deleted',
    'rotten',
    'wrong-size',
    'overwritten',
    'does-not-open',
  ].includes(problem);
  if (!isRestorable) return false;
  const isMissing = problem === 'missing' || problem === 'deleted';
  const intactCopy = await findIntactCopy(cluster, object, size, isMissing, options.from, options.signal);
  if (intactCopy === undefined) return false;
  if (intactCopy === 'frozen') {
    remainingProblems.push({ object, why: 'A copy of it is in a cold storage class: thaw that copy first.' });
    planner.stillDamagedDigests.add(parseObjectName(object).id);
    planner.maybeReadableDigests.add(parseObjectName(object).id);
  } else steps.push({ cluster, object, do: 'put back', from: intactCopy.place, size });
  return true;
}

/**
 * An object is not permanently lost if it has an intact older version, or if it only cannot be read or
 * checked now.
 */
function isPermanentlyLost({ problem }: CheckProblem): boolean {
  return !['unreadable', 'overwritten', 'deleted', 'newer-format'].includes(problem);
}

/**
 * Searches all intact chunks for the rows of the lost chunks.
 *
 * @param damagedDigests all objects that are damaged before the repair, including replaced and unneeded ones
 */
async function searchForLostRows(
  { cluster, listing, steps, options }: RepairPlanner,
  lostChunks: ReadonlySet<string>,
  lostTables: ReadonlySet<string>,
  { locationsByChunk }: Uses,
  damagedDigests: readonly string[],
): Promise<Map<string, ChunkRebuild>> {
  const lostSections: TableSection[] = [];
  for (const digest of lostChunks) {
    const location = locationsByChunk.get(digest);
    if (location === undefined || lostTables.has(location.table)) continue;
    const section = (await tryReadSections(cluster, location.table))[location.section];
    if (section?.digest === digest) lostSections.push(section);
  }
  if (lostSections.length === 0) return new Map();
  const unusableDigests = new Set(damagedDigests);
  for (const step of steps)
    if (step.do === 'put back') unusableDigests.delete(parseObjectName(step.object).id);
  const finder = createLostRowFinder(lostSections);
  for (const tableDigest of listing.tables.keys()) {
    options.signal?.throwIfAborted();
    for (const section of await tryReadSections(cluster, tableDigest)) {
      const isIntact =
        listing.chunks.get(section.digest) === section.objectSize && !unusableDigests.has(section.digest);
      if (isIntact) finder.matchLostRows(section);
    }
  }
  return new Map([...finder.rebuilds].filter(([, { found: foundRowCount }]) => foundRowCount > 0));
}

/** Returns the sections of a table, or none if it cannot be read. */
async function tryReadSections(cluster: Cluster, tableDigest: string): Promise<readonly TableSection[]> {
  return (await ignoreObjectError(readTable(cluster, tableDigest))) ?? [];
}

/**
 * Plans an `incomplete` marker for each new or changed loss, and the removal of markers that no longer apply.
 */
async function planIncompleteMarkers(
  { cluster, steps, options, maybeReadableDigests }: RepairPlanner,
  readContent: ReadContent,
  affectedSnapshotIds: readonly string[],
  lostChunks: LostChunks,
  incompleteMarkers: ReadonlyMap<string, Marker>,
): Promise<void> {
  const readLostKeys = createLostKeyReader(cluster, lostChunks);
  for (const snapshot of affectedSnapshotIds) {
    options.signal?.throwIfAborted();
    const content = await readContent(snapshot);
    if (
      content === undefined ||
      content.record.neededObjects.some(({ digest }) => maybeReadableDigests.has(digest))
    )
      continue;
    const recordName = snapshotRecordName(cluster.id, snapshot);
    const marker = incompleteMarkers.get(snapshot);
    const previousLoss = marker && parseIncompleteMarker(marker);
    const loss = computeLossAfterRepair(content.summary, content.snapshotMap, lostChunks);
    if (loss === undefined) {
      if (marker !== undefined && !isClearedMarker(marker))
        steps.push({ cluster, object: recordName, do: 'mark whole', snapshot });
    } else if (
      previousLoss === undefined ||
      JSON.stringify(toComparableLoss(previousLoss)) !== JSON.stringify(toComparableLoss(loss))
    ) {
      const lostUserKeys = await readLostKeys(content.snapshotMap);
      steps.push({ cluster, object: recordName, do: 'mark incomplete', snapshot, loss, keys: lostUserKeys });
    }
  }
}

function toComparableLoss({
  objects,
  rows,
  ofRows: totalRows,
  buckets,
  files,
}: NonNullable<ReturnType<typeof computeLossAfterRepair>>) {
  return { objects, rows, ofRows: totalRows, buckets, files };
}
