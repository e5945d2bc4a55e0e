import { isStorageError, type Storage, type StorageError, type StorageErrorCode } from '@etcd-kloset/storage';
import { KlosetStoreError, type StoreErrorCode } from '../errors.ts';
import { CHANGE_LOG_PREFIX } from '../format/object-names.ts';
import {
  type CheckOptions,
  type CheckProblem,
  type CheckProgress,
  type CheckResult,
  type ProblemKind,
} from './check-types.ts';
import { type RootFilesCopy } from '../open/root-files.ts';
import { describeColdVersion, findIntactVersion, type Verify } from '../store/read-object.ts';

/** A problem with one object. */
export interface Finding {
  readonly problem: ProblemKind;
  readonly message: string;
}

/** Runs `work`, and returns an object error as a finding instead of throwing it. */
export async function catchErrorAsFinding<T>(
  work: () => Promise<T> | T,
): Promise<T | { readonly found: Finding }> {
  try {
    return await work();
  } catch (error) {
    return { found: toFinding(error) };
  }
}

export function isFinding(value: unknown): value is { readonly found: Finding } {
  return typeof value === 'object' && value !== null && 'found' in value;
}

const PROBLEM_BY_STORE_ERROR: Partial<Record<StoreErrorCode, ProblemKind>> = {
  'object.rotten': 'rotten',
  'object.missing': 'missing',
  'object.malformed': 'malformed',
  'object.unreadable': 'unreadable',
  'object.too-large': 'unreadable',
  'object.other-cluster': 'other-cluster',
  'store.newer-format': 'newer-format',
  'seal.does-not-open': 'does-not-open',
  'seal.not-the-keeper': 'does-not-open',
  'key.epoch': 'does-not-open',
};

/**
 * Storage errors that affect one object. Any other storage error ends the check, because it would affect all
 * objects.
 */
const PROBLEM_BY_STORAGE_ERROR: Partial<Record<StorageErrorCode, ProblemKind>> = {
  'storage.not-found': 'missing',
  'storage.too-large': 'rotten',
  'storage.bad-range': 'rotten',
  'storage.not-an-object': 'unreadable',
  'storage.io': 'unreadable',
  'storage.denied': 'unreadable',
  // This applies only to metadata that a lifecycle rule has moved to cold storage. Frozen chunks and tables are handled earlier.
  'storage.frozen': 'unreadable',
};

/** Converts an object error to a finding, and rethrows any other error. */
function toFinding(error: unknown): Finding {
  const problemKind =
    error instanceof KlosetStoreError
      ? PROBLEM_BY_STORE_ERROR[error.code]
      : isStorageError(error) && !error.retryable
        ? PROBLEM_BY_STORAGE_ERROR[error.code]
        : undefined;
  if (problemKind === undefined) throw error;
  const { message, advice } = error as KlosetStoreError | StorageError;
  // Include the advice for this rare problem, because a repair cannot fix it.
  return {
    problem: problemKind,
    message: problemKind === 'other-cluster' ? [message, advice].join(' ') : message,
  };
}

/** Collects the results and progress of a check. */
export interface Report {
  readonly problems: CheckProblem[];
  readonly warnings: string[];
  readonly skipped: string[];
  readonly undecrypted: string[];
  /** The digests for which damage notes were written. */
  readonly noted: string[];
  /** The names of the objects that were restored. */
  readonly putBack: string[];
  tamperedSince?: Date;
  /** Ids of the snapshots whose records were examined. */
  readonly snapshots: string[];
  /** The newest root file copy of each cluster. */
  readonly rootCopies: RootFilesCopy[];
  readonly orphans: { count: number; bytes: number };
  readonly readTotals: { objects: number; bytes: number; expected: number };
  readonly knownLosses: CheckProblem[];
  readonly incomplete: { readonly cluster: string; readonly snapshot: string }[];
  readonly gaps: CheckResult['gaps'][number][];
  readonly lostRevisions: CheckResult['gaps'][number][];
  /** Objects that were checked only through the listing. */
  readonly listedOnlyTotals: { objects: number; bytes: number };
  /**
   * Objects that were skipped because they are in cold storage, and the snapshots that were skipped as a
   * result.
   */
  readonly frozenTotals: { objects: number; bytes: number; snapshots: number };
  /** Counts an object in cold storage. */
  countFrozenObject(bytes: number): void;
  /** Counts an object that was not due to be read. */
  countSkippedObject(bytes: number): void;
  /** Counts an object that was read, and reports progress. */
  countReadObject(bytes: number): void;
}

export function createCheckTracker(progress: ((done: CheckProgress) => void) | undefined): Report {
  const frozenTotals = { objects: 0, bytes: 0, snapshots: 0 };
  const listedOnlyTotals = { objects: 0, bytes: 0 };
  const readTotals = { objects: 0, bytes: 0, expected: 0 };
  return {
    problems: [],
    warnings: [],
    skipped: [],
    undecrypted: [],
    noted: [],
    putBack: [],
    snapshots: [],
    rootCopies: [],
    orphans: { count: 0, bytes: 0 },
    readTotals,
    frozenTotals,
    knownLosses: [],
    incomplete: [],
    gaps: [],
    lostRevisions: [],
    listedOnlyTotals,
    countSkippedObject(bytes) {
      listedOnlyTotals.objects++;
      listedOnlyTotals.bytes += bytes;
      readTotals.expected -= bytes;
    },
    countFrozenObject(bytes) {
      frozenTotals.objects++;
      frozenTotals.bytes += bytes;
      readTotals.expected -= bytes;
    },
    countReadObject(bytes) {
      readTotals.objects++;
      readTotals.bytes += bytes;
      progress?.({ ...readTotals });
    },
  };
}

/** The storage, options and report of a running check. */
export interface CheckContext {
  readonly storage: Storage;
  readonly options: Pick<CheckOptions, 'putBack' | 'signal'>;
  readonly report: Report;
}

/** A finding, revised after a search of the object's older versions. */
interface RevisedFinding<T> {
  readonly found: Finding;
  /** The verifier's result for the intact version. Undefined if there is none. */
  readonly result: T | undefined;
}

/**
 * Searches for an intact older version of a missing, damaged or unreadable object. If `putBack` is set,
 * that version becomes the current one again.
 *
 * @param originalFinding the problem with the current object
 * @param verify throws a KlosetStoreError for bytes that are not the expected object
 */
export async function tryRecoverFromOlderVersion<T>(
  { storage, options, report }: CheckContext,
  name: string,
  originalFinding: Finding,
  maxBytes: number,
  verify: Verify<T>,
): Promise<RevisedFinding<T>> {
  let olderVersionBytes: Buffer | undefined;
  const intactVersion = await findIntactVersion(
    storage,
    name,
    (each) => {
      olderVersionBytes = each;
      return verify(each);
    },
    { maxBytes, signal: options.signal },
  );
  if (intactVersion === undefined) return { found: originalFinding, result: undefined };
  if (!('result' in intactVersion)) {
    const message = [originalFinding.message, describeColdVersion(intactVersion), intactVersion.advice ?? '']
      .join(' ')
      .trimEnd();
    return { found: { ...originalFinding, message }, result: undefined };
  }
  const intactVersionPhrase = `version ${intactVersion.version} of ${intactVersion.modified.toISOString()} is intact`;
  const problem = originalFinding.problem === 'missing' ? 'deleted' : 'overwritten';
  const outcome =
    options.putBack === true ? await restoreObject(storage, name, olderVersionBytes!, report, problem) : '';
  // Restores find the change log by listing it, and a listing omits deleted objects.
  const effectOnRestores =
    problem === 'deleted' && name.startsWith(CHANGE_LOG_PREFIX)
      ? 'but restores do not find it'
      : 'and restores use it';
  return {
    result: intactVersion.result,
    found: {
      problem,
      message:
        `${name} was ${problem}; its older ${intactVersionPhrase}, ${effectOnRestores}. ${outcome}`.trimEnd(),
    },
  };
}

/** Writes an object back, and returns a sentence that describes the outcome. It deletes nothing, so no lock can prevent it. */
export async function restoreObject(
  storage: Storage,
  name: string,
  bytes: Buffer,
  report: Report,
  was: 'deleted' | 'overwritten' = 'deleted',
): Promise<string> {
  try {
    if (was === 'overwritten' && storage.versions?.putOver !== undefined)
      await storage.versions.putOver(name, bytes);
    // `exists` is not a success, because the existing object has not been verified.
    else if ((await storage.put(name, bytes)) === 'exists')
      return 'It was not restored, because an object with that name exists again. Run the check again.';
    report.putBack.push(name);
    return 'It was restored.';
  } catch (error) {
    if (!isStorageError(error)) throw error;
    return `It could not be restored: ${error.message}`;
  }
}

/**
 * Whether a finding means that the object is unusable, rather than available from an older version or a copy.
 */
export function isObjectUnusable(finding: Pick<Finding, 'problem'> | undefined): boolean {
  return (
    finding !== undefined && !['overwritten', 'deleted', 'copied', 'endangered'].includes(finding.problem)
  );
}
