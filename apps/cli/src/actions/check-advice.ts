import { type CheckResult, isIndexId, parseObjectName, STORE_FILE } from '@etcd-kloset/kloset';
import { formatShellCommand } from '../output/shell-command.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { buildStoreArguments } from '../store/open-keys-from-options.ts';
import { PROGRAM } from '../version.ts';

/** The kinds of object that a backup stores again if they are missing or recorded as corrupt. */
const STORED_AGAIN: ReadonlySet<string> = new Set(['chunk', 'table', 'config']);
/** Problems whose own message already includes the advice. */
const HAS_OWN_ADVICE: ReadonlySet<string> = new Set([
  'copied',
  'endangered',
  'newer-format',
  'other-cluster',
  'ended-keys',
]);

/**
 * Returns the steps to repair a damaged store, the most urgent first. A new backup comes before repairing old
 * snapshots, because the cluster still has the data.
 *
 * @param isDamageRecorded whether the check recorded the damage in the store, which needs a key
 * @param ownerKeyArguments the options with which the user gave the owner key
 */
export function listRepairSteps(
  {
    problems,
    noted,
    putBack = [],
    tamperedSince,
  }: Pick<CheckResult, 'problems' | 'noted'> & Partial<CheckResult>,
  store: string,
  isDamageRecorded: boolean,
  ownerKeyArguments: readonly string[] = [],
): string[] {
  const keyOptions =
    ownerKeyArguments.length === 0 ? '--key-file FILE' : formatShellCommand(ownerKeyArguments);
  const { undeletable = [], other = [] } = Object.groupBy(problems, ({ problem }) =>
    problem === 'overwritten' || problem === 'deleted' ? 'undeletable' : 'other',
  );
  const steps = listStepsForDamage({ problems: other, noted }, store, isDamageRecorded, keyOptions);
  if (undeletable.length === 0 || putBack.length > 0) return steps;
  const undeleteCommand = `${buildCommandForStore('check', store)} --undelete`;
  if (tamperedSince === undefined)
    return [`Restore the objects from their older versions: ${undeleteCommand}`, ...steps];
  // Backups and repairs would write into a store that an intruder may control.
  return [
    `Revoke the hosts' access key, and follow "After an intrusion" in the manual. It recovers with --as-of and a time before ${tamperedSince.toISOString()}.`,
    `Only if your own team changed these objects, restore them instead: ${undeleteCommand}`,
  ];
}

function listStepsForDamage(
  { problems, noted: recordedCorruptDigests }: Pick<CheckResult, 'problems' | 'noted'>,
  store: string,
  isDamageRecorded: boolean,
  keyOptions: string,
): string[] {
  // A corrupt backup copy of the key files needs no action: a new one is written within a week.
  const problemsNeedingAdvice = problems.filter(
    ({ problem: problemType, kind: objectKind }) =>
      !HAS_OWN_ADVICE.has(problemType) && objectKind !== 'epoch' && objectKind !== 'roots',
  );
  const steps: string[] = [];
  if (problemsNeedingAdvice.some(({ problem: problemType }) => problemType === 'unreadable')) {
    steps.push(
      'Inspect the disk, the mount and the permissions first, then check again: an unreadable object may be intact.',
    );
  }
  // Neither `backup` nor `copy` can open a store without `kloset.json`, so it gets a step of its own.
  const snapshotProblems = problemsNeedingAdvice.filter(
    ({ kind: objectKind }) => objectKind !== 'store' && objectKind !== 'followed',
  );
  if (problemsNeedingAdvice.some(({ kind: objectKind }) => objectKind === 'store')) {
    steps.push(
      `Restore ${STORE_FILE} with the storage's own tools, from a copy or a backup of this store. Any old copy will do, because the file never changes. Then check again.`,
    );
  }
  const changeLogSteps = listChangeLogSteps(problemsNeedingAdvice, store, keyOptions);
  if (snapshotProblems.length === 0) return [...steps, ...changeLogSteps];
  const damagedSnapshotIds = new Set(snapshotProblems.flatMap(({ neededBy }) => neededBy));
  const needsBackup = snapshotProblems.some(({ kind }) => STORED_AGAIN.has(kind));
  if (needsBackup) {
    // Backups reuse any object of the right size unless it has been recorded as corrupt.
    const hasUnrecordedCorruption =
      !isDamageRecorded &&
      snapshotProblems.some(
        ({ problem: problemType }) => problemType !== 'missing' && problemType !== 'wrong-size',
      );
    if (hasUnrecordedCorruption && recordedCorruptDigests.length === 0) {
      steps.push(
        `Record the damage, or the next backup will reuse the corrupt objects: ${buildCommandForStore('check', store)} ${keyOptions}`,
      );
    }
    steps.push(
      'Back up the cluster now. The new snapshot will be complete, because the backup stores the corrupt and missing data again.',
    );
  }
  if (snapshotProblems.some(({ kind: objectKind }) => objectKind !== 'key')) {
    const repairTargetPhrase =
      damagedSnapshotIds.size === 0
        ? 'the damage'
        : formatCountWithNoun(damagedSnapshotIds.size, needsBackup ? 'older snapshot' : 'snapshot');
    const keylessCheckNote = isDamageRecorded
      ? ''
      : ' If you have already repaired the store, run the check with a key. Without one, it also reports the losses that `repair` has already recorded.';
    steps.push(
      `${steps.length === 0 ? 'Repair' : 'Then repair'} ${repairTargetPhrase}: \`${buildCommandForStore('repair', store)} ${keyOptions}\`, with --from COPY if there is a copy of this store. It shows its plan first.${keylessCheckNote}`,
    );
    return [...steps, ...changeLogSteps];
  }
  const subject =
    damagedSnapshotIds.size === 0
      ? 'The damaged objects'
      : formatCountWithNoun(damagedSnapshotIds.size, 'older snapshot');
  const deleteCorruptFirstPhrase = snapshotProblems.some(
    ({ problem: problemType }) => problemType !== 'missing',
  )
    ? 'delete the corrupt objects here, then run '
    : '';
  steps.push(
    `${subject} can be restored from a copy of this store, if there is one: ${deleteCorruptFirstPhrase}${formatShellCommand([PROGRAM, 'copy', '--from'])} COPY ${formatShellCommand(['--to', buildStoreArguments(store)[1]!])}`,
  );
  return [...steps, ...changeLogSteps];
}

function listChangeLogSteps(problems: CheckResult['problems'], store: string, keyOptions: string): string[] {
  const changeLogProblems = problems.filter(({ kind: objectKind }) => objectKind === 'followed');
  if (changeLogProblems.length === 0) return [];
  const repairCommand = `${buildCommandForStore('repair', store)} ${keyOptions}`;
  return [
    changeLogProblems.every(({ object: objectName }) => isIndexId(parseObjectName(objectName).id))
      ? `Remove the damaged indexes, which the next prune writes again: ${repairCommand}`
      : `The revisions in the damaged change-log segments cannot be restored, unless another segment has them too. Back up the cluster now to save those that etcd has not compacted yet. Then repair the change log, with --from COPY if there is a copy of this store: ${repairCommand}`,
  ];
}

function buildCommandForStore(name: string, store: string): string {
  return formatShellCommand([PROGRAM, name, ...buildStoreArguments(store)]);
}

/** Returns the word to print for a problem. Reports and `--json` keep the stored value. */
export function formatProblemLabel(problemType: string): string {
  return problemType === 'rotten' ? 'corrupt' : problemType;
}
