import { type Storage } from '@etcd-kloset/storage';
import { KlosetStoreError } from '../errors.ts';
import { clusterPrefix } from '../format/object-names.ts';
import { type KeyRing, needsOwnerError } from '../keys/key-ring.ts';
import { noSuchClusterError } from '../cluster/require-cluster.ts';
import { resolveClusterName } from '../cluster/cluster-config.ts';
import { mapReadableClusters } from '../cluster/refused-objects.ts';
import { findHarmfulRules } from '../store/harmful-lifecycle-rules.ts';
import { checkCluster } from './check-cluster.ts';
import { checkRootFiles, reviseProblemsWithRootCopies } from './check-root-files.ts';
import { type CheckOptions, type CheckProblem, type CheckResult } from './check-types.ts';
import { createCheckTracker } from './findings.ts';
import { type Survey, listStoreContents, listSuspects } from './list-store-contents.ts';
import { hasObjects } from '../store/list-ids.ts';
import { type Store } from '../store/store.ts';
import { checkTampering } from './check-tampering.ts';

/**
 * Checks a store. The depth depends on the options:
 * - Without a key, it verifies that every object is intact and that everything the snapshots need exists.
 * - With a key ring, it also verifies that the metadata decrypts under its name and is consistent.
 * - With `readData`, it also verifies every row and recomputes the hashes of each snapshot.
 * - `reads` limits how many chunks and tables are read. The others are checked only for existence and size.
 *
 * Damage is reported in the result, never thrown. Orphans and unknown names are not damage. Only a storage is
 * needed, so that a store with an unreadable `kloset.json` can be checked. The check writes only damage
 * notes, reports, and the objects that `putBack` restores.
 *
 * @throws KlosetStoreError `key.needs-owner` (before anything is read), `key.wrong-store`,
 * `store.not-a-store`, `store.no-such-cluster`; StorageError if the storage is unavailable; the signal's
 * reason
 */
export async function checkStore(
  { storage }: Pick<Store, 'storage'>,
  options: CheckOptions = {},
): Promise<CheckResult> {
  const { ring, readData: shouldVerifyRows = false, cluster, signal, progress: onProgress } = options;
  if (shouldVerifyRows && ring?.role !== 'owner') throw needsOwnerError(ring?.role);
  const selectedClusterId =
    cluster === undefined ? undefined : await resolveClusterFolder(storage, cluster, ring);
  const report = createCheckTracker(onProgress);
  const checkContext = { storage, options, report };
  if (options.putBack === true) {
    // Tampering is undone first, so that the damage notes and the stored report describe the restored objects.
    const tampering = await checkTampering(
      checkContext,
      await listSuspects(storage, selectedClusterId, signal),
    );
    const restoredNames = new Set(report.putBack);
    for (const problem of tampering) if (restoredNames.has(problem.object)) report.problems.push(problem);
  }
  // A full check takes hours, so it lists each cluster again when it gets there instead of keeping these
  // listings.
  const storeListing = await listStoreContents(
    storage,
    selectedClusterId,
    options.reads !== undefined && options.reads !== 'all',
    signal,
  );
  if (!storeListing.hasStoreFile && storeListing.clusters.length === 0)
    throw notAStoreError(storage, storeListing);

  report.readTotals.expected = storeListing.bytes;
  const rootFilesResult = await checkRootFiles(checkContext, [
    ...storeListing.keyFiles,
    ...storeListing.announcements,
  ]);
  if (
    ring !== undefined &&
    rootFilesResult.storeFile !== undefined &&
    rootFilesResult.storeFile.store !== ring.store
  ) {
    throw new KlosetStoreError(
      'key.wrong-store',
      `The key belongs to store ${ring.store}, but this is store ${rootFilesResult.storeFile.store}.`,
      { advice: 'Use the key that belongs to this store.' },
    );
  }
  const checkFolder = async (id: string): Promise<void> => {
    const openedCluster =
      ring === undefined || (ring.clusterOnly !== undefined && ring.clusterOnly.id !== id)
        ? undefined
        : {
            store: {
              storage,
              id: ring.store,
              created: rootFilesResult.storeFile?.created ?? '',
              onRecovered: ignoreRecovery,
            },
            ring,
            id,
          };
    await checkCluster(storage, id, openedCluster, options, report, storeListing);
  };
  await mapReadableClusters(storeListing.clusters, checkFolder, (id, { message }) => {
    report.skipped.push(`the cluster with the folder ${id} was not checked completely: ${message}`);
  });
  warnAboutUnknownNames(storeListing, report.warnings);
  const rootFileProblems = await reviseProblemsWithRootCopies(
    checkContext,
    storeListing,
    ring?.store ?? rootFilesResult.storeFile?.store,
    rootFilesResult.buildProblems([...report.snapshots].sort()),
  );
  const rootTampering = await checkTampering(checkContext, storeListing.suspects.get('') ?? [], (name) =>
    rootFileProblems.some(({ object }) => object === name),
  );
  const harmfulLifecycleRules = await findHarmfulRules(storage, signal);
  const fatalRules = (harmfulLifecycleRules ?? []).filter(({ isFatal }) => isFatal);
  report.warnings.push(
    ...(harmfulLifecycleRules ?? []).filter(({ isFatal }) => !isFatal).map(({ message }) => message),
  );
  const problems = [
    ...fatalRules.map(({ rule, message }): CheckProblem => {
      const ruleLabel = `the lifecycle rule ${JSON.stringify(rule)}`;
      return {
        object: ruleLabel,
        kind: 'store',
        cluster: undefined,
        problem: 'endangered',
        message,
        neededBy: [],
      };
    }),
    ...rootFileProblems,
    ...rootTampering,
    ...report.problems,
  ];
  return {
    sound: problems.length === 0,
    problems: problems.sort((a, b) => (a.object < b.object ? -1 : 1)),
    known: report.knownLosses,
    warnings: [...new Set(report.warnings)],
    skipped: [...new Set([...report.skipped, ...report.undecrypted])],
    needsOnlyNewerKey: report.skipped.length === 0 && report.undecrypted.length > 0,
    objects: report.readTotals.objects,
    bytes: report.readTotals.bytes,
    clusters: storeListing.clusters.length,
    snapshots: report.snapshots.length,
    orphans: report.orphans,
    frozen: report.frozenTotals,
    listed: report.listedOnlyTotals,
    incomplete: report.incomplete,
    gaps: report.gaps,
    lostRevisions: report.lostRevisions,
    rulesKnown: harmfulLifecycleRules !== undefined,
    tamperedSince: report.tamperedSince,
    noted: report.noted,
    putBack: report.putBack,
  };
}

/**
 * Setting `onRecovered` lets reads fall back to older object versions. This callback does nothing, because the check
 * has already reported each such object.
 */
const ignoreRecovery = (): void => undefined;

/**
 * Resolves a folder id, or a cluster name if a key is given, to the id of an existing cluster folder.
 *
 * @throws KlosetStoreError `store.no-such-cluster`, `key.wrong-cluster`
 */
export async function resolveClusterFolder(
  storage: Storage,
  cluster: string,
  ring: KeyRing | undefined,
): Promise<string> {
  const isFolderId = /^[0-9a-f]{32}$/.test(cluster);
  // The list of all folders takes many requests in a large fleet.
  if (isFolderId && (await hasObjects(storage, clusterPrefix(cluster)))) return cluster;
  const folders = await storage.folders('clusters/');
  const isExistingClusterId = isFolderId && folders.includes(cluster);
  const id =
    isExistingClusterId || ring === undefined
      ? cluster
      : ring.getClusterId(await resolveClusterName({ storage }, ring, cluster));
  if (folders.includes(id)) return id;
  // A versioned bucket does not list a folder whose objects were all deleted.
  const deletedObjects = ring && (await storage.versions?.removed?.(clusterPrefix(id)));
  if (deletedObjects !== undefined && deletedObjects.length > 0) return id;
  if (ring !== undefined)
    throw await noSuchClusterError({ storage, id: ring.store, created: '' }, ring, cluster);
  throw new KlosetStoreError(
    'store.no-such-cluster',
    `there is no cluster folder ${JSON.stringify(cluster)} in the store ${storage.url}, and a cluster's name needs a key`,
    {
      advice:
        'Give a key with --key-file, or the folder name (32 hex digits). For all clusters, omit --cluster and unset ETCD_KLOSET_CLUSTER.',
    },
  );
}

function warnAboutUnknownNames({ unknown: unknownObjects }: Survey, warnings: string[]): void {
  for (const name of unknownObjects.names) {
    warnings.push(`${name} is not a kind of object that this version knows, and was skipped`);
  }
  const unlistedCount = unknownObjects.count - unknownObjects.names.length;
  if (unlistedCount > 0)
    warnings.push(`${unlistedCount} more objects have names that this version does not know`);
}

function notAStoreError({ url }: Storage, { keyFiles }: Survey): KlosetStoreError {
  return new KlosetStoreError('store.not-a-store', `${url} is not a store: it has no kloset.json`, {
    advice:
      keyFiles.length === 0
        ? 'Check the store URL, or create a store there with `etcd-kloset init`.'
        : 'Key files exist, so restore kloset.json from a copy of the store, or choose an empty location for a new store.',
  });
}
