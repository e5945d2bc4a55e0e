import { type ObjectKind } from '../format/object-names.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type CheckReport } from './check-reports.ts';

/**
 * Which chunks and tables a check reads: `all`, `none`, those in damage notes (`noted`), or a rotating share
 * that covers all of them within a period. Those in damage notes are read in every case. For the others, only the
 * listed size is checked. All other objects are small and are always read.
 */
export type CheckReads = 'all' | 'none' | 'noted' | { readonly allWithinMs: number };

export interface CheckOptions {
  /**
   * A key ring of any role, with which the check also decrypts records, tables, configurations and notes.
   * Default: none, which checks only that objects are intact and present.
   */
  readonly ring?: KeyRing | undefined;
  /** Compare every plain row, and both hashes of every snapshot. Needs the owner's key ring. Default: false. */
  readonly readData?: boolean | undefined;
  /**
   * Results of verifying the change logs, by cluster id. They are stored with the report of this check. */
  readonly changeLogResults?: ReadonlyMap<string, CheckReport['changeLog']> | undefined;
  /** Default: `all`. With a share, `readData` verifies only the rows in that share, and no snapshot hashes.
   */
  readonly reads?: CheckReads | undefined;
  /**
   * Store a report in each cluster's folder. This needs a maintenance or owner key, and is skipped otherwise.
   * Default: false.
   */
  readonly report?: boolean | undefined;
  /** Called if a report cannot be stored, which is otherwise only a warning. */
  readonly onReportFailure?: ((error: Error) => void) | undefined;
  /** The only cluster to check: its name (which needs a key ring) or its folder id. Default: all. */
  readonly cluster?: string | undefined;
  /**
   * Write damage notes, so that the next backup stores the damaged data again. Needs a key ring. Default:
   * true.
   */
  readonly note?: boolean | undefined;
  /** Restore deleted and overwritten objects from an intact older version or a root file copy. Default: false. */
  readonly putBack?: boolean | undefined;
  readonly progress?: ((progress: CheckProgress) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * The folder for private temporary files, which `readData` needs for large stores. Default: the system's.
   */
  readonly temporaryFolder?: string | undefined;
  readonly now?: (() => Date) | undefined;
}

export interface CheckProgress {
  readonly objects: number;
  /** Bytes of the objects that were read. */
  readonly bytes: number;
  /** Bytes of all objects that are to be read. */
  readonly expected: number;
}

/** The kinds of problem that a check reports. These values are released and must not change. */
export type ProblemKind =
  /** The object is corrupt: it does not match its own digest or checksum. */
  | 'rotten'
  /** The object is corrupt and has another size than a record says, for example because it was truncated. */
  | 'wrong-size'
  /** The object is needed but does not exist. */
  | 'missing'
  /** The storage cannot read the object. */
  | 'unreadable'
  /** The checksum is right, but the content violates the format. */
  | 'malformed'
  /** A newer version wrote the object, so this version cannot check it. */
  | 'newer-format'
  /**
   * Decryption or the signature failed: the object was altered, renamed, or copied from another cluster or
   * store.
   */
  | 'does-not-open'
  /**
   * The object claims to belong to a cluster that has another folder. It was forged with this folder's key.
   */
  | 'other-cluster'
  /** The snapshot was made with retired keys and does not count as a backup. */
  | 'ended-keys'
  /** The object contradicts another object. */
  | 'inconsistent'
  /** The snapshot's rows do not produce the hashes in its record. */
  | 'not-equal'
  /** The object was overwritten. The storage has an intact older version, which is used. */
  | 'overwritten'
  /** The object was deleted. The storage has an intact older version, which is used. */
  | 'deleted'
  /** A root file is missing or damaged. A cluster folder has an intact copy, which is used. */
  | 'copied'
  /** A lifecycle rule of the bucket will delete or archive objects that the store needs. */
  | 'endangered';

export interface CheckProblem {
  /** The object's name in the store. */
  readonly object: string;
  readonly kind: Exclude<ObjectKind, 'unknown'>;
  /** The folder id of its cluster. Undefined for a store-wide object. */
  readonly cluster: string | undefined;
  readonly problem: ProblemKind;
  /** A description of the problem in one or more sentences. */
  readonly message: string;
  /**
   * Ids of the affected snapshots, oldest first. They cannot be restored, or only from an older version of
   * the object.
   */
  readonly neededBy: readonly string[];
}

export interface CheckResult {
  /** True if there are no problems. Warnings and orphans do not count, and frozen objects were not read. */
  readonly sound: boolean;
  /** Sorted by object name. */
  readonly problems: readonly CheckProblem[];
  /** Lost objects that a repair has already recorded, and that no complete snapshot needs. */
  readonly known: readonly CheckProblem[];
  readonly warnings: readonly string[];
  /** What the check should have verified and could not, as sentences. The store may then be damaged although it is `sound`. */
  readonly skipped: readonly string[];
  /** Whether the check has skipped something, and only because its key is from before a rotation. */
  readonly needsOnlyNewerKey: boolean;
  /** Objects that were read, and their bytes. */
  readonly objects: number;
  readonly bytes: number;
  readonly clusters: number;
  /** The number of snapshot records that were examined, including damaged ones. */
  readonly snapshots: number;
  /**
   * Chunks and tables that no record needs. They come from failed backups, or from deleted or damaged
   * records.
   */
  readonly orphans: { readonly count: number; readonly bytes: number };
  /**
   * Objects that have the right size but were not read, because they are in cold storage. With `readData`,
   * `snapshots` counts the snapshots that could not be verified as a result.
   */
  readonly frozen: { readonly objects: number; readonly bytes: number; readonly snapshots: number };
  /** Chunks and tables that were checked only for existence and size; see `reads`. */
  readonly listed: { readonly objects: number; readonly bytes: number };
  /** Snapshots that are marked as having permanently lost data. They do not count as problems. */
  readonly incomplete: readonly { readonly cluster: string; readonly snapshot: string }[];
  /**
   * Gaps in the change log that no snapshot covers, from `after` (exclusive) to `to`. A gap is not damage.
   * Only a full check with a key finds them.
   */
  readonly gaps: readonly { readonly cluster: string; readonly after: number; readonly to: number }[];
  /** The revisions that a repair has recorded as permanently lost. They do not count as problems. */
  readonly lostRevisions: CheckResult['gaps'];
  /** False if the storage's lifecycle rules could not be read; see `Lifecycle`. */
  readonly rulesKnown: boolean;
  /** The earliest time at which an object was hidden or overwritten, by the storage's clock. */
  readonly tamperedSince?: Date | undefined;
  /** The digests for which this check wrote damage notes. */
  readonly noted: readonly string[];
  /** The names of the objects that this check restored. */
  readonly putBack: readonly string[];
}
