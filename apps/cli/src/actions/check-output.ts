import { type CheckResult, formatRevisionSpan } from '@etcd-kloset/kloset';
import { formatBytes, formatCountWithNoun } from '../output/format.ts';
import { type LocksDocument, formatLocks } from '../store/object-locks.ts';
import { type ServerDocument, formatServerCapabilities } from '../store/with-storage.ts';
import { type ClusterNames, listEachProblem, listProblemGroups } from './check-problem-lines.ts';

/**
 * Says whether the problems prevent a restore. A damaged object does not prevent one while an older version or a copy
 * of it survives.
 */
export function describeImpact({ problems }: CheckResult): string {
  const hasUnrestorableData = problems.some(
    ({ problem: problemType }) => !['overwritten', 'deleted', 'copied', 'endangered'].includes(problemType),
  );
  return hasUnrestorableData
    ? 'the list above shows what cannot be restored'
    : 'everything can still be restored while the older versions and copies exist; see above for the fix';
}

export function toCheckDocument(result: CheckResult, names: ClusterNames) {
  const {
    sound: isIntact,
    problems,
    warnings,
    objects: objectCount,
    bytes,
    clusters,
    snapshots,
    orphans: orphanObjectTotals,
    frozen: frozenObjectTotals,
    noted: recordedCorruptDigests,
    putBack: undeletedObjects,
  } = result;
  const { listed: listedOnlyTotals, incomplete, gaps, rulesKnown: areLifecycleRulesKnown } = result;
  return {
    sound: isIntact,
    problems: problems.map(({ cluster, ...problem }) => ({
      ...problem,
      cluster: cluster ?? null,
      clusterName: (cluster !== undefined && names.get(cluster)) || null,
    })),
    warnings,
    skipped: result.skipped,
    objects: objectCount,
    bytes,
    clusters,
    snapshots,
    orphans: orphanObjectTotals,
    frozen: frozenObjectTotals,
    listed: listedOnlyTotals,
    incomplete: incomplete.map(({ cluster, snapshot }) => ({
      snapshot,
      cluster,
      clusterName: names.get(cluster) ?? null,
    })),
    gaps: gaps.map(({ cluster, ...gap }) => ({ ...gap, cluster, clusterName: names.get(cluster) ?? null })),
    lostRevisions: result.lostRevisions.map((lost) => ({
      ...lost,
      clusterName: names.get(lost.cluster) ?? null,
    })),
    rulesKnown: areLifecycleRulesKnown,
    tamperedSince: result.tamperedSince?.toISOString() ?? null,
    noted: recordedCorruptDigests,
    putBack: undeletedObjects,
  };
}

export function formatCheckResult(
  result: CheckResult,
  names: ClusterNames,
  {
    isTerminal,
    readData,
    withKey: wasCheckedWithKey,
    locks: objectLockStatus,
    next: repairSteps,
    server: serverCapabilities,
  }: {
    readonly isTerminal: boolean;
    readonly readData: boolean;
    readonly withKey: boolean;
    readonly locks: LocksDocument;
    readonly next: readonly string[];
    readonly server: ServerDocument;
  },
): string {
  const {
    sound: isIntact,
    problems,
    objects: objectCount,
    bytes,
    clusters,
    snapshots,
    orphans: orphanObjectTotals,
    frozen: frozenObjectTotals,
    noted: recordedCorruptDigests,
    putBack: undeletedObjects,
  } = result;
  const { listed: listedOnlyTotals, incomplete, gaps, lostRevisions } = result;
  const recordedLosses = [
    ...(incomplete.length === 0 ? [] : [formatCountWithNoun(incomplete.length, 'incomplete snapshot')]),
    ...(lostRevisions.length === 0 ? [] : ['the lost revisions']),
  ];
  const checkedObjectsPhrase =
    listedOnlyTotals.objects === 0 ? 'every object' : 'the objects scheduled for this run';
  const checkScopePhrase = readData
    ? listedOnlyTotals.objects === 0
      ? 'every object, every row and every hash'
      : 'the objects scheduled for this run, and their rows'
    : wasCheckedWithKey
      ? `${checkedObjectsPhrase} (with a key)`
      : `${checkedObjectsPhrase} (without a key)`;
  return [
    ...(isTerminal ? listProblemGroups : listEachProblem)(problems, names),
    `checked ${checkScopePhrase}: ${formatCountWithNoun(objectCount, 'object')}, ${formatBytes(bytes)}, ${formatCountWithNoun(snapshots, 'snapshot')} of ${formatCountWithNoun(clusters, 'cluster')}`,
    ...(listedOnlyTotals.objects === 0
      ? []
      : [
          `${formatCountWithNoun(listedOnlyTotals.objects, 'object')} (${formatBytes(listedOnlyTotals.bytes)}) present with the right size, but not read in this run`,
        ]),
    ...(incomplete.length === 0
      ? []
      : [
          `permanently incomplete, as recorded by \`repair\`: ${incomplete.map(({ snapshot }) => snapshot).join(', ')}`,
        ]),
    ...lostRevisions.map(
      (lost) =>
        `permanently lost, as recorded by \`repair\`: ${formatRevisionSpan(lost)} of ${names.get(lost.cluster) ?? lost.cluster}`,
    ),
    ...(orphanObjectTotals.count === 0
      ? []
      : [
          `${formatCountWithNoun(orphanObjectTotals.count, 'object')} (${formatBytes(orphanObjectTotals.bytes)}) not needed by any snapshot; this is not damage`,
        ]),
    ...(gaps.length === 0
      ? []
      : [
          `${formatCountWithNoun(gaps.length, 'gap')} in the change log, the last one after revision ${gaps.at(-1)!.after} up to ${gaps.at(-1)!.to}; the revisions in a gap cannot be restored`,
        ]),
    ...(recordedCorruptDigests.length === 0
      ? []
      : [`recorded as corrupt: ${recordedCorruptDigests.length}; the next backup stores this data again`]),
    ...(undeletedObjects.length === 0
      ? []
      : [`undeleted: ${undeletedObjects.length}; check again to see the current state`]),
    ...(result.tamperedSince === undefined
      ? []
      : [
          `TAMPERING: the first object was hidden or overwritten at ${result.tamperedSince.toISOString()}; see "After an intrusion" in the manual`,
        ]),
    ...formatColdObjects(frozenObjectTotals),
    ...(result.rulesKnown
      ? []
      : ['lifecycle rules: no permission to read them; make sure that none deletes objects of the store']),
    ...(serverCapabilities === null ? [] : [`server: ${formatServerCapabilities(serverCapabilities)}`]),
    ...(objectLockStatus === null ? [] : [`Object Lock: ${formatLocks(objectLockStatus)}`]),
    isIntact
      ? 'the store is intact' +
        (frozenObjectTotals.objects + listedOnlyTotals.objects + result.skipped.length === 0
          ? ''
          : ', as far as it was read') +
        (recordedLosses.length === 0 ? '' : `, except for ${recordedLosses.join(' and ')}`)
      : `the store ${undeletedObjects.length === 0 ? 'is DAMAGED' : 'was DAMAGED before the undeletion'}: ${formatCountWithNoun(problems.length, 'problem')}`,
    ...(repairSteps.length === 0
      ? []
      : ['', 'Next:', ...repairSteps.map((step, at) => `  ${at + 1}. ${step}`)]),
  ].join('\n');
}

function formatColdObjects({ objects: objectCount, bytes, snapshots }: CheckResult['frozen']): string[] {
  if (objectCount === 0) return [];
  return [
    `${formatCountWithNoun(objectCount, 'object')} (${formatBytes(bytes)}) in cold storage: present with the right size, but not read` +
      (snapshots === 0
        ? ''
        : `; ${formatCountWithNoun(snapshots, 'snapshot')} could therefore not be fully verified`),
    'to read them too, add --thaw standard; --thaw-plan shows the cost',
  ];
}
