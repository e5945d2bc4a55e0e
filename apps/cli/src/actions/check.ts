import { describeError, isKlosetError } from '@etcd-kloset/errors';
import {
  type CheckReads,
  checkStore,
  resolveClusterName,
  CLUSTERS_PREFIX,
  type KeyRing,
  listClusters,
  openStore,
  type Store,
} from '@etcd-kloset/kloset';
import { mergePlans, planThaw, type ThawPlan } from '@etcd-kloset/restore';
import { type Storage } from '@etcd-kloset/storage';
import { type checkOptions } from '../commands/check.ts';
import { type Action, type Invocation } from '../commands/command.ts';
import { testObjectLocks, warnIfDeletedObjectsAreUnknown } from '../store/object-locks.ts';
import { toFlagName } from '../options/option.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { type Report } from '../output/report.ts';
import { buildStoreOpeningOptions } from '../store/store-identity.ts';
import { buildOwnerKeyArguments, openGivenKey, openGivenKeyIfAny } from '../store/open-keys-from-options.ts';
import { toServerCapabilitiesDocument, withStorage } from '../store/with-storage.ts';
import { thawIfNeeded, type ThawRequest } from '../thaw/thaw-if-needed.ts';
import { UsageError } from '../usage-error.ts';
import { showLastChecks } from './check-show-saved-reports.ts';
import { listRepairSteps } from './check-advice.ts';
import { describeChangeLogResult, verifyChangeLogs } from './check-change-log.ts';
import { describeImpact, formatCheckResult, toCheckDocument } from './check-output.ts';
import { type ClusterNames } from './check-problem-lines.ts';

type CheckInvocation = Invocation<typeof checkOptions>;

export const check: Action<typeof checkOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const readData = options.readData === true;
  const savesReport = options.saveReport ?? options.asOf === undefined;
  requireCompatibleOptions(invocation);
  if (options.last === true) return showLastChecks(invocation);
  const checkOutcomeOrExitCode = await withStorage(
    options.store,
    { report, signal, retryTimeoutMs: options.retryTimeout, asOf: options.asOf },
    async (storage) => {
      const ring = await openKeyIfPossible(storage, invocation);
      if (options.thaw !== undefined || options.thawPlan === true) {
        const thawExitCode = await thawIfNeeded(buildThawRequest(storage, ring, invocation), invocation);
        if (thawExitCode !== undefined) return thawExitCode;
      }
      // The lock test mostly waits for a few seconds, so it runs alongside the check.
      const objectLockTestPromise = testObjectLocks(storage, { report, signal, isNew: false });
      objectLockTestPromise.catch(() => undefined);
      const changeLogReportsByCluster = await verifyChangeLogs(storage, ring, invocation);
      const checkResult = await checkStore(
        { storage },
        {
          ring,
          readData,
          changeLogResults: changeLogReportsByCluster,
          cluster: options.cluster,
          reads: chooseReadScope(options),
          note: savesReport,
          report: savesReport,
          putBack: options.undelete,
          temporaryFolder: options.tempDir,
          signal,
          progress: (progress) => report.progress({ stage: 'check', ...progress }),
        },
      );
      if ((await objectLockTestPromise)?.versioned !== false)
        await warnIfDeletedObjectsAreUnknown(storage, report);
      return {
        result: checkResult,
        verified: [...changeLogReportsByCluster.values()].flatMap((results) =>
          results.filter((each, index) => each.status === 'mismatch' || index === results.length - 1),
        ),
        locks: await objectLockTestPromise,
        server: toServerCapabilitiesDocument(storage),
        withKey: ring !== undefined,
        // Only the owner key can repair.
        ownerKeyArguments: ring?.role === 'owner' ? buildOwnerKeyArguments(options) : [],
        names:
          (checkResult.sound && checkResult.lostRevisions.length === 0) || ring === undefined
            ? NO_NAMES
            : await readClusterNames(storage, ring, report),
      };
    },
  );
  if (typeof checkOutcomeOrExitCode === 'number') return checkOutcomeOrExitCode;
  const {
    result,
    verified: changeLogReports,
    locks: objectLockStatus,
    server: serverCapabilities,
    withKey: wasCheckedWithKey,
    ownerKeyArguments,
    names: clusterNamesById,
  } = checkOutcomeOrExitCode;
  for (const sentence of [...result.warnings, ...result.skipped]) report.warn(sentence);
  const followUpSteps = listRepairSteps(
    result,
    options.store,
    wasCheckedWithKey && savesReport,
    ownerKeyArguments,
  );
  const changeLogMismatches = changeLogReports.filter(({ status }) => status === 'mismatch');
  for (const { snapshot, reason } of changeLogMismatches)
    report.warn(`after snapshot ${snapshot}, ${reason!}. Take a full backup`);
  const isIntact = result.sound && changeLogMismatches.length === 0;
  const changeLogVerifications = changeLogReports.map(({ snapshot, status, verifiedUpTo = null }) => ({
    snapshot,
    verification: status,
    verifiedUpTo,
  }));
  report.answer(
    {
      readData,
      ...toCheckDocument(result, clusterNamesById),
      sound: isIntact,
      changeLog: changeLogVerifications,
      locks: objectLockStatus,
      next: followUpSteps,
      server: serverCapabilities,
    },
    () =>
      [
        formatCheckResult(result, clusterNamesById, {
          isTerminal: report.isTerminal,
          readData,
          withKey: wasCheckedWithKey,
          locks: objectLockStatus,
          next: followUpSteps,
          server: serverCapabilities,
        }),
        ...changeLogReports.map(describeChangeLogResult),
      ].join('\n'),
  );
  if (result.sound) {
    const lacksRequestedLocks = objectLockStatus?.enforced === false && objectLockStatus.asked !== null;
    if (!isIntact || lacksRequestedLocks) return 1;
    return result.skipped.length === 0 ? 0 : 5;
  }
  // In a terminal, the result itself is visible, and ends with the next step.
  if (!report.json && !report.isTerminal) {
    report.warn(
      `${formatCountWithNoun(result.problems.length, 'problem')} in the store: ${describeImpact(result)}`,
    );
  }
  return 1;
};

function chooseReadScope({
  quick,
  readAllWithin: readAllWithinMs,
}: Pick<CheckInvocation['options'], 'quick' | 'readAllWithin'>): CheckReads {
  if (quick === true) return 'none';
  return readAllWithinMs === undefined ? 'all' : { allWithinMs: readAllWithinMs };
}

/** @throws UsageError */
function requireCompatibleOptions({ options }: CheckInvocation): void {
  const givenOptions = {
    ...options,
    readAllWithin: options.readAllWithin !== undefined,
    asOf: options.asOf !== undefined,
  };
  const exclusivePairs = [
    ['quick', 'readAllWithin'],
    ['quick', 'readData'],
    ['asOf', 'undelete'],
    ['asOf', 'saveReport'],
    ['last', 'quick'],
    ['last', 'readAllWithin'],
    ['last', 'readData'],
  ] as const;
  const conflictingPair = exclusivePairs.find(
    ([first, second]) => givenOptions[first] === true && givenOptions[second] === true,
  );
  if (conflictingPair === undefined) return;
  const [firstFlag, secondFlag] = conflictingPair.map(toFlagName);
  throw new UsageError(`${firstFlag} and ${secondFlag} exclude each other.`, 'Give one of them.');
}

/** Returns a retrieval request for all chunks of the checked clusters. */
function buildThawRequest(
  storage: Storage,
  ring: KeyRing | undefined,
  { options: { cluster }, signal }: CheckInvocation,
): ThawRequest {
  const planRetrieval = async (): Promise<ThawPlan> => {
    const clusterFolders = await storage.folders(CLUSTERS_PREFIX, { signal });
    const clusterFolder =
      cluster === undefined || clusterFolders.includes(cluster)
        ? cluster
        : ring?.getClusterId(await resolveClusterName({ storage }, ring, cluster));
    const thawPlans: ThawPlan[] = [];
    for (const id of clusterFolder === undefined ? clusterFolders : [clusterFolder]) {
      thawPlans.push(await planThaw({ store: { storage, id: '', created: '' }, id }, 'all', { signal }));
    }
    return mergePlans(thawPlans, storage.url);
  };
  return { storage, planRetrieval, document: {}, subject: 'a full check' };
}

/**
 * Opens the given key, if any. If `kloset.json` or the key files are damaged, the check continues without a
 * key.
 */
async function openKeyIfPossible(
  storage: Storage,
  { options, sourceOf, environment, report, signal }: CheckInvocation,
): Promise<KeyRing | undefined> {
  const keyOpeningContext = { given: options, sourceOf, environment, report, signal };
  // The check itself reports objects that were read from older versions.
  const openingOptions = buildStoreOpeningOptions(storage, { storeId: options.storeId, environment, report });
  const openWithoutWarnings = (): Promise<Store> =>
    openStore(storage, { ...openingOptions, onRecovered: () => undefined });
  if (options.readData === true)
    return openGivenKey(await openWithoutWarnings(), 'decrypt', keyOpeningContext);
  try {
    const ring = await openGivenKeyIfAny(await openWithoutWarnings(), 'read', keyOpeningContext);
    if (ring !== undefined || options.saveReport !== true) return ring;
  } catch (error) {
    if (!isKlosetError(error) || !ROOT_FILE_ERRORS.has(error.code)) throw error;
    const keyOpenErrorText = error.message.replace(/\.$/, '');
    report.warn(`${keyOpenErrorText}; checking without a key, and saving no report`);
    return undefined;
  }
  throw new UsageError(
    '--save-report needs a key to write to the store.',
    'Give any key of the store with --key-file or --passphrase-file, or omit --save-report.',
  );
}

/**
 * Errors that may concern only `kloset.json` or the key files. If the whole storage is failing, the check
 * then fails too.
 */
const ROOT_FILE_ERRORS: ReadonlySet<string> = new Set([
  'object.rotten',
  'store.not-a-store',
  'storage.frozen',
  'storage.io',
]);

const NO_NAMES: ClusterNames = new Map();

/**
 * Reads the cluster names. A failure is only a warning, because the problems found must still be reported.
 */
async function readClusterNames(storage: Storage, ring: KeyRing, report: Report): Promise<ClusterNames> {
  try {
    const clusters = await listClusters({ storage, id: ring.store, created: '' }, ring);
    return new Map(clusters.map(({ cluster, name }) => [cluster.id, name]));
  } catch (error) {
    report.warn(
      `clusters are shown by folder name, because their names cannot be read: ${describeError(error)}`,
    );
    return NO_NAMES;
  }
}
