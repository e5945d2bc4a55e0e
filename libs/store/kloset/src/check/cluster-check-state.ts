import { type ObjectInfo, type Storage } from '@etcd-kloset/storage';
import { KlosetStoreError } from '../errors.ts';
import { type ObjectKind, parseObjectName } from '../format/object-names.ts';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import {
  applyReplacementsToMap,
  type Replacement,
  type Replacements,
} from '../damage/replaced-object-markers.ts';
import { type CheckOptions, type CheckProblem } from './check-types.ts';
import { type CheckpointCopy } from '../journal/checkpoint-entry.ts';
import { type NeededObjectIndex } from './needed-objects.ts';
import { type Finding, type Report } from './findings.ts';
import { type SnapshotMap } from '../format/snapshot-map.ts';
import { withoutChunks } from '../damage/snapshot-losses.ts';

/** The shared state of one cluster's check. */
export interface ClusterCheck {
  readonly storage: Storage;
  readonly options: CheckOptions;
  readonly report: Report;
  /** The cluster's folder. */
  readonly id: string;
  /** The cluster with its keys. Undefined if its objects cannot be decrypted. */
  readonly cluster: Cluster | undefined;
  /** The cluster's objects, including deleted ones that still have an older version. */
  readonly listing: ClusterListing;
  /** Whether a chunk or table is to be read, by its digest. */
  readonly shouldReadObject: (digest: string) => boolean;
  /**
   * Whether an object is a `forgotten` marker outside the share of a partial check. A lock keeps hundreds of them, and a
   * corrupt one only keeps its snapshot. After a problem, all are read, because `status` reads only the newest report.
   */
  readonly skipsMarker: (name: string) => boolean;
  /**
   * Whether a partial check reads the whole change log. Damage notes do not name change-log objects, so a repair must read
   * all of them. So must a check after one that found damage there, because `status` reads only the newest report.
   */
  readonly mustReadChangeLog: () => boolean;
  /** The deleted objects that still have an older version, by name. */
  readonly removed: ReadonlyMap<string, ObjectInfo>;
  readonly replacements: Replacements;
  /**
   * The digests of lost objects, by the id of each snapshot with an `incomplete` marker. A snapshot is
   * removed from this map if it turns out to be complete again.
   */
  readonly incomplete: Map<string, ReadonlySet<string>>;
  readonly neededObjects: NeededObjectIndex;
  /** What a checkpoint must say about the records and markers that this check has read, by object name. */
  readonly readContents: Map<string, Pick<CheckpointCopy, 'content' | 'epoch'>>;
  /** By object name. Only the first finding for an object is kept, because it is the most specific. */
  readonly findings: Map<string, Finding>;
  /** The names of objects that were skipped because they are in cold storage. */
  readonly frozenObjectNames: Set<string>;
}

/** The damage that notes and markers have already recorded for a cluster. */
export interface KnownDamage {
  /** The digests in damage notes. */
  readonly damaged: Set<string>;
  readonly replacements: Map<string, Replacement>;
  readonly incomplete: Map<string, ReadonlySet<string>>;
  /** The lost objects of all incomplete snapshots. */
  readonly lost: Set<string>;
}

export function addFinding(check: ClusterCheck, objectName: string, finding: Finding): void {
  if (!check.findings.has(objectName)) check.findings.set(objectName, finding);
}

/**
 * Runs a decryption with the available keys.
 * @returns undefined, and reports the object as skipped, if a credential is too old for the object's key epoch
 */
export function decryptUnlessKeyTooOld<T>(
  { cluster, report }: ClusterCheck,
  decrypt: () => T,
): T | undefined {
  try {
    return decrypt();
  } catch (error) {
    if (!(error instanceof KlosetStoreError) || error.code !== 'key.epoch' || cluster?.ring.role === 'owner')
      throw error;
    report.undecrypted.push(`some objects could not be decrypted: ${error.message}`);
    return undefined;
  }
}

/** Turns the findings into problems, each with the snapshots that it affects. */
export function collectProblems(check: ClusterCheck): CheckProblem[] {
  const { findings, neededObjects, id } = check;
  const parsedFindingsByName = new Map(
    [...findings].map(([objectName, finding]) => [
      objectName,
      { found: finding, ...parseObjectName(objectName) },
    ]),
  );
  const findingsByDigest = new Map(
    [...parsedFindingsByName.values()].map(({ kind, id: digest, found: finding }) => [
      `${kind} ${digest}`,
      finding,
    ]),
  );
  const snapshotIdsByDamagedObject = new Map(
    [
      ...neededObjects.findSnapshotsNeeding(({ kind, digest }) => findingsByDigest.has(`${kind} ${digest}`)),
    ].map(([{ kind, digest }, snapshots]) => [`${kind} ${digest}`, snapshots]),
  );
  return [...parsedFindingsByName].flatMap(([objectName, { found: finding, kind, id: objectId }]) => {
    // An unknown kind of note from a newer version is only a warning, because no snapshot needs it.
    if (kind === 'note' && finding.problem === 'newer-format') {
      check.report.warnings.push(`${finding.message}: it was skipped`);
      return [];
    }
    return {
      object: objectName,
      kind: kind as Exclude<ObjectKind, 'unknown'>,
      cluster: id,
      ...finding,
      neededBy:
        kind === 'snapshot' ? [objectId] : (snapshotIdsByDamagedObject.get(`${kind} ${objectId}`) ?? []),
    };
  });
}

/** Returns a snapshot's map with replacements applied and known lost chunks removed. */
export function getEffectiveSnapshotMap(
  { replacements, incomplete }: Pick<ClusterCheck, 'replacements' | 'incomplete'>,
  snapshot: string,
  map: SnapshotMap,
): SnapshotMap {
  const lostDigests = incomplete.get(snapshot);
  const repairedMap = applyReplacementsToMap(map, replacements);
  return lostDigests === undefined ? repairedMap : withoutChunks(repairedMap, lostDigests);
}
