import { isKlosetError } from '@etcd-kloset/errors';
import { isStorageError } from '@etcd-kloset/storage';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { MAX_NOTED_OBJECTS, putDamageNote } from '../damage/damage-notes.ts';
import { findReplacement } from '../damage/replaced-object-markers.ts';
import { KlosetStoreError } from '../errors.ts';
import { parseObjectName } from '../format/object-names.ts';
import { type CheckProblem, type ProblemKind } from './check-types.ts';
import { type ClusterCheck, type KnownDamage } from './cluster-check-state.ts';

/**
 * The problems that get no damage note. A backup detects missing objects by itself, and an object in a newer format may
 * be intact.
 */
const NOT_NOTED: ReadonlySet<ProblemKind> = new Set(['missing', 'deleted', 'newer-format']);

/**
 * Writes damage notes for corrupt chunks and tables, so that the next backup stores their rows again and a
 * repair finds them. A failed write only causes a warning.
 */
export async function writeDamageNotes(
  { options, report }: Pick<ClusterCheck, 'options' | 'report'>,
  cluster: Cluster,
  problems: readonly CheckProblem[],
  alreadyNoted: ReadonlySet<string>,
  corruptSegmentDigests: readonly string[] = [],
): Promise<void> {
  if (options.note === false) return;
  const newlyDamagedDigests = problems
    .filter(({ kind, problem }) => (kind === 'chunk' || kind === 'table') && !NOT_NOTED.has(problem))
    .map(({ object: objectName }) => parseObjectName(objectName).id)
    .concat(corruptSegmentDigests)
    .filter((digest) => !alreadyNoted.has(digest));
  try {
    for (let start = 0; start < newlyDamagedDigests.length; start += MAX_NOTED_OBJECTS) {
      const batch = newlyDamagedDigests.slice(start, start + MAX_NOTED_OBJECTS);
      await putDamageNote(cluster, { type: 'damaged', objects: batch }, options.now?.() ?? new Date());
      report.noted.push(...batch.filter((digest) => !corruptSegmentDigests.includes(digest)));
    }
  } catch (error) {
    if (!isStorageError(error) && !(error instanceof KlosetStoreError)) throw error;
    const reason = isKlosetError(error) ? error.message : '';
    report.warnings.push(
      `the damage could not be recorded in the store, so the next backup will not store that data again: ${reason}`,
    );
  }
}

/**
 * Warns if a damage note lists a needed object in which this check has found no fault.
 * Without the warning, the check would contradict `status`, which distrusts the object's snapshots until a repair.
 */
export function warnAboutUnconfirmedDamageNotes(
  { neededObjects, report }: ClusterCheck,
  { damaged: notedDigests, lost: lostDigests, replacements }: KnownDamage,
  problems: readonly CheckProblem[],
): void {
  const reportedDigests = new Set(problems.map(({ object: objectName }) => parseObjectName(objectName).id));
  const isNeeded = (digest: string): boolean =>
    (['chunk', 'table'] as const).some(
      (kind) => neededObjects.get(kind, digest) !== undefined && !findReplacement(replacements, kind, digest),
    );
  if (
    [...notedDigests].some(
      (digest) => isNeeded(digest) && !reportedDigests.has(digest) && !lostDigests.has(digest),
    )
  )
    report.warnings.push(
      'an earlier check recorded corrupt objects, and `status` distrusts their snapshots until `etcd-kloset repair` has repaired them or found them intact',
    );
}
