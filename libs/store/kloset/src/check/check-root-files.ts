import { mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { KEYS_PREFIX, parseObjectName, rootCopyName, STORE_FILE } from '../format/object-names.ts';
import { parseSignedObject } from '../objects/signed-object.ts';
import { requireKeyFileMatchesDigest, parseKeyFileEpoch } from '../keys/key-file.ts';
import { parseRemovedKeyFileDigest, withoutRemovedKeyFiles } from '../keys/key-removal-marker.ts';
import {
  decodeRootCopy,
  decodeStoreFile,
  encodeStoreFile,
  findLostRootFiles,
  isOwnerKeyFile,
  MAX_ROOT_COPY_BYTES,
  type RootFilesCopy,
  type StoreFile,
} from '../open/root-files.ts';
import { type CheckProblem } from './check-types.ts';
import { READ_CONCURRENCY, readSmallObject } from './check-objects.ts';
import {
  type CheckContext,
  catchErrorAsFinding,
  isFinding,
  isObjectUnusable,
  tryRecoverFromOlderVersion,
  restoreObject,
} from './findings.ts';
import { type ClusterCheck, addFinding } from './cluster-check-state.ts';
import { type Survey } from './list-store-contents.ts';

/** The result of checking the root files: `kloset.json`, the key files and the epoch announcements. */
interface RootFilesResult {
  /** The content of `kloset.json`, or undefined if it cannot be read. */
  readonly storeFile: StoreFile | undefined;
  /**
   * Returns the problems. Call it after all clusters are checked, because a lost root file affects every
   * snapshot.
   */
  buildProblems(allSnapshots: readonly string[]): CheckProblem[];
}

const MAX_ROOT_BYTES = 1024 * 1024;

/** @param names the key files and epoch announcements */
export async function checkRootFiles(
  context: CheckContext,
  names: readonly string[],
): Promise<RootFilesResult> {
  const { storage, report } = context;
  const { signal } = context.options;
  const readRootFile = async (name: string): Promise<Buffer> => {
    const bytes = await readSmallObject(storage, name, MAX_ROOT_BYTES, signal);
    report.countReadObject(bytes.length);
    return bytes;
  };
  const decodeStoreFileBytes = (bytes: Buffer): StoreFile => decodeStoreFile(bytes, storage.url);
  const storeFileOrFinding = await catchErrorAsFinding(async () =>
    decodeStoreFileBytes(await readRootFile(STORE_FILE)),
  );
  const storeFileRecovery = isFinding(storeFileOrFinding)
    ? await tryRecoverFromOlderVersion(
        context,
        STORE_FILE,
        storeFileOrFinding.found,
        MAX_ROOT_BYTES,
        decodeStoreFileBytes,
      )
    : undefined;
  const damagedRootFiles: { name: string; problem: CheckProblem['problem']; message: string }[] = [];
  const recoverableFileProblems: CheckProblem[] = [];
  let intactOwnerKeyCount = 0;
  const verifyRootFile = (name: string, bytes: Buffer): void => {
    if (parseObjectName(name).kind === 'epoch') parseSignedObject('KLM', bytes, name);
    else requireKeyFileMatchesDigest(name.slice(KEYS_PREFIX.length), bytes);
  };
  const checkRootFile = (name: string) =>
    catchErrorAsFinding(async () => {
      verifyRootFile(name, await readRootFile(name));
    });
  for await (const { item: name, result: findingIfDamaged } of mapConcurrentlyInOrder(
    names,
    READ_CONCURRENCY,
    checkRootFile,
  )) {
    if (!isFinding(findingIfDamaged)) {
      if (isOwnerKeyFile(name)) intactOwnerKeyCount++;
      continue;
    }
    const { found: finding } = await tryRecoverFromOlderVersion(
      context,
      name,
      findingIfDamaged.found,
      MAX_ROOT_BYTES,
      (bytes) => {
        verifyRootFile(name, bytes);
      },
    );
    if (!isObjectUnusable(finding)) {
      if (isOwnerKeyFile(name)) intactOwnerKeyCount++;
      recoverableFileProblems.push({
        object: name,
        kind: getRootFileKind(name),
        cluster: undefined,
        ...finding,
        neededBy: [],
      });
    } else if (finding.problem !== 'missing') damagedRootFiles.push({ name, ...finding });
  }
  return {
    storeFile: isFinding(storeFileOrFinding) ? storeFileRecovery?.result : storeFileOrFinding,
    buildProblems: (allSnapshotIds) => [
      ...(storeFileRecovery === undefined
        ? []
        : [buildStoreFileProblem(storeFileRecovery.found, allSnapshotIds)]),
      ...recoverableFileProblems,
      ...damagedRootFiles.map((damaged) => buildKeyFileProblem(damaged, intactOwnerKeyCount, allSnapshotIds)),
      ...(intactOwnerKeyCount === 0 && !damagedRootFiles.some(({ name }) => isOwnerKeyFile(name))
        ? [buildNoKeyFileProblem(allSnapshotIds)]
        : []),
    ],
  };
}

const getRootFileKind = (name: string): 'key' | 'epoch' =>
  parseObjectName(name).kind === 'epoch' ? 'epoch' : 'key';

function buildStoreFileProblem(
  { problem, message }: Pick<CheckProblem, 'problem' | 'message'>,
  neededBy: readonly string[],
): CheckProblem {
  const consequenceSentence =
    problem === 'newer-format'
      ? 'This version cannot check its content.'
      : problem === 'overwritten' || problem === 'deleted'
        ? 'Backups do not use older versions of this file, so they fail until this is fixed.'
        : 'The store cannot be opened without it. The file never changes, so a copy from any time will do.';
  return {
    object: STORE_FILE,
    kind: 'store',
    cluster: undefined,
    problem,
    message: `${withFinalPeriod(message)} ${consequenceSentence}`,
    neededBy,
  };
}

function buildKeyFileProblem(
  { name, problem, message }: Pick<CheckProblem, 'problem' | 'message'> & { name: string },
  intactOwnerKeyCount: number,
  allSnapshotIds: readonly string[],
): CheckProblem {
  const epoch = parseKeyFileEpoch(name.slice(KEYS_PREFIX.length));
  if (epoch !== undefined || getRootFileKind(name) === 'epoch') {
    const epochConsequence =
      epoch === undefined
        ? 'No snapshot needs it: the next `etcd-kloset keys rotate` writes it again.'
        : `Without it, owners with an older key file cannot read backups of epoch ${epoch}. Restore a copy, or ask an owner who still has access to add them again.`;
    const kind = getRootFileKind(name);
    return {
      object: name,
      kind,
      cluster: undefined,
      problem,
      message: `${withFinalPeriod(message)} ${epochConsequence}`,
      neededBy: [],
    };
  }
  const otherKeysPhrase =
    intactOwnerKeyCount === 1 ? 'the other key file' : `any of the other ${intactOwnerKeyCount} key files`;
  const consequenceSentence =
    intactOwnerKeyCount > 0
      ? `Its owner cannot open the store with it; ${otherKeysPhrase} still opens the store.`
      : 'No other key file is intact: without a copy of one, nothing in this store can be restored.';
  return {
    object: name,
    kind: 'key',
    cluster: undefined,
    problem,
    message: `${withFinalPeriod(message)} ${consequenceSentence}`,
    neededBy: intactOwnerKeyCount > 0 ? [] : allSnapshotIds,
  };
}

function buildNoKeyFileProblem(neededBy: readonly string[]): CheckProblem {
  return {
    object: KEYS_PREFIX,
    kind: 'key',
    cluster: undefined,
    problem: 'missing',
    message: 'The store has no key file: without a copy of one, nothing in this store can be restored.',
    neededBy,
  };
}

function withFinalPeriod(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}

/** Checks the root file copies in a cluster's folder, and keeps the newest for {@link reviseProblemsWithRootCopies}. */
export async function checkRootCopies(check: ClusterCheck): Promise<void> {
  const { storage, report, options, listing, id } = check;
  const copyNamesOldestFirst = [...listing.roots]
    .sort(([, a], [, b]) => +a - +b)
    .map(([rootCopyId]) => rootCopyName(id, rootCopyId));
  const readRootFilesCopy = (name: string) =>
    catchErrorAsFinding(async () => {
      const bytes = await readSmallObject(storage, name, MAX_ROOT_COPY_BYTES, options.signal);
      report.countReadObject(bytes.length);
      return decodeRootCopy(bytes, name);
    });
  let newestCopy: RootFilesCopy | undefined;
  for await (const { item: name, result: rootCopyOrFinding } of mapConcurrentlyInOrder(
    copyNamesOldestFirst,
    READ_CONCURRENCY,
    readRootFilesCopy,
  )) {
    if (!isFinding(rootCopyOrFinding)) newestCopy = rootCopyOrFinding;
    // A copy that is missing now was pruned after the listing.
    else if (rootCopyOrFinding.found.problem !== 'missing') addFinding(check, name, rootCopyOrFinding.found);
  }
  if (newestCopy !== undefined) report.rootCopies.push(newestCopy);
}

/**
 * Revises the root file problems, using the backup copies of the root files in the cluster folders. A lost file that
 * has such a copy is reported as `copied`, and is restored on request.
 *
 * @param storeId the store id from `kloset.json` or a key, if known. Copies from other stores are ignored
 * @param foundProblems the problems that were found without the copies
 */
export async function reviseProblemsWithRootCopies(
  context: CheckContext,
  {
    keyFiles: keyFileNames,
    announcements: epochAnnouncementNames,
  }: Pick<Survey, 'keyFiles' | 'announcements'>,
  storeId: string | undefined,
  foundProblems: readonly CheckProblem[],
): Promise<CheckProblem[]> {
  const allRootCopies = context.report.rootCopies;
  const storeIds = new Set(allRootCopies.map(({ storeFile }) => storeFile.store));
  const expectedStoreId = storeId ?? (storeIds.size === 1 ? [...storeIds][0] : undefined);
  const ownStoreRootCopies = allRootCopies.filter(({ storeFile }) => storeFile.store === expectedStoreId);
  warnAboutReappearedKeyFiles(keyFileNames, context.report.warnings);
  const damagedNames = new Set(
    foundProblems
      .filter((each) => isObjectUnusable(each) && each.problem !== 'newer-format')
      .map(({ object: objectName }) => objectName),
  );
  const intactNames = new Set(
    [...keyFileNames, ...epochAnnouncementNames].filter((name) => !damagedNames.has(name)),
  );
  const recoverableBytesByName = new Map<string, Uint8Array>(
    findLostRootFiles(ownStoreRootCopies, intactNames),
  );
  const [firstRootCopy] = ownStoreRootCopies;
  if (damagedNames.has(STORE_FILE) && firstRootCopy !== undefined)
    recoverableBytesByName.set(STORE_FILE, encodeStoreFile(firstRootCopy.storeFile));
  if (recoverableBytesByName.size === 0) return [...foundProblems];
  const revisedProblems = foundProblems.filter(
    ({ object: objectName }) => !recoverableBytesByName.has(objectName) && objectName !== KEYS_PREFIX,
  );
  for (const [objectName, bytes] of recoverableBytesByName) {
    const existingProblem = foundProblems.find((problem) => problem.object === objectName);
    const objectExists = existingProblem !== undefined && existingProblem.problem !== 'missing';
    const undeleteOutcomeSentence =
      context.options.putBack === true && !objectExists
        ? await restoreObject(context.storage, objectName, Buffer.from(bytes), context.report)
        : undefined;
    const advice = objectExists
      ? 'Delete it with your storage provider’s tools, and it will be restored from the copy.'
      : 'Backups restore it within a week; a check with --undelete restores it now.';
    revisedProblems.push({
      object: objectName,
      kind: parseObjectName(objectName).kind as CheckProblem['kind'],
      cluster: undefined,
      problem: 'copied',
      message: `${objectName} is ${objectExists ? 'damaged' : 'missing'}; the store has an intact copy of it, which is used. ${undeleteOutcomeSentence ?? advice}`,
      neededBy: [],
    });
  }
  return revisedProblems;
}

/**
 * Warns about removed key files that have reappeared, for example through a tool that ignores removal
 * markers.
 */
function warnAboutReappearedKeyFiles(keyFileNames: readonly string[], warnings: string[]): void {
  const keyFileBaseNames = keyFileNames.map((name) => name.slice(KEYS_PREFIX.length));
  const activeNames = withoutRemovedKeyFiles(keyFileBaseNames);
  for (const name of keyFileBaseNames) {
    if (parseRemovedKeyFileDigest(name) !== undefined || activeNames.includes(name)) continue;
    warnings.push(
      `${KEYS_PREFIX}${name} was removed by an owner but has reappeared. It is no longer accepted; remove it again`,
    );
  }
}
