import { type CheckResult, isIndexId, parseObjectName, STORE_FILE } from '@etcd-kloset/kloset';
import { formatShellCommand } from '../output/shell-command.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { buildStoreArguments } from '../store/open-keys-from-options.ts';
import { PROGRAM } from '../version.ts';

/** The kinds of object that a backup stores again if they are missing or recorded as corrupt. */
const STORED_AGAIN: ReadonlySet<string> = new Set(['chunk', 'table', 'config']);
/** Problems whose own message already includes the advice. */
const HAS_OWN_ADVICE: ReadonlySet<string> = new Set([
  'overwritten',
  'deleted',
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
 */
export function listRepairSteps(
  { problems, noted: recordedCorruptDigests }: Pick<CheckResult, 'problems' | 'noted'>,
  store: string,
  isDamageRecorded: boolean,
): string[] {
  // A corrupt backup copy of the key files needs no action: a new one is written within a week.
  const generalProblems = problems.filter(
    ({ problem, kind }) => !HAS_OWN_ADVICE.has(problem) && kind !== 'epoch' && kind !== 'roots',
  );
  const steps: string[] = [];
  if (generalProblems.some(({ problem }) => problem === 'unreadable')) {
    steps.push(
      'Inspect the disk, the mount and the permissions first, then check again: an unreadable object may be intact.',
    );
  }
  // Neither `backup` nor `copy` can open a store without `kloset.json`, so it gets a step of its own.
  const snapshotProblems = generalProblems.filter(({ kind }) => kind !== 'store' && kind !== 'followed');
  if (generalProblems.some(({ kind }) => kind === 'store')) {
    steps.push(
      `Restore ${STORE_FILE} with the storage's own tools, from a copy or a backup of this store. Any old copy will do, because the file never changes. Then check again.`,
    );
  }
  const changeLogSteps = listChangeLogSteps(generalProblems, store);
  if (snapshotProblems.length === 0) return [...steps, ...changeLogSteps];
  const damagedSnapshots = new Set(snapshotProblems.flatMap(({ neededBy }) => neededBy));
  if (snapshotProblems.some(({ kind }) => STORED_AGAIN.has(kind))) {
    // Backups reuse any object of the right size unless it has been recorded as corrupt.
    const hasUnrecordedCorruption =
      !isDamageRecorded &&
      snapshotProblems.some(({ problem }) => problem !== 'missing' && problem !== 'wrong-size');
    if (hasUnrecordedCorruption && recordedCorruptDigests.length === 0) {
      steps.push(
        `Record the damage, or the next backup will reuse the corrupt objects: ${buildCommandForStore('check', store)} --key-file FILE`,
      );
    }
    steps.push(
      'Back up the cluster now. The new snapshot will be complete, because the backup stores the corrupt and missing data again.',
    );
  }
  if (snapshotProblems.some(({ kind }) => kind !== 'key')) {
    const subject =
      damagedSnapshots.size === 0
        ? 'the damage'
        : formatCountWithNoun(damagedSnapshots.size, 'older snapshot');
    const keylessCheckNote = isDamageRecorded
      ? ''
      : ' If you have already repaired the store, run the check with a key. Without one, it also reports the losses that `repair` has already recorded.';
    steps.push(
      `Then repair ${subject}: \`${buildCommandForStore('repair', store)} --key-file FILE\`, with --from COPY if there is a copy of this store. It shows its plan first.${keylessCheckNote}`,
    );
    return [...steps, ...changeLogSteps];
  }
  const subject =
    damagedSnapshots.size === 0
      ? 'The damaged objects'
      : formatCountWithNoun(damagedSnapshots.size, 'older snapshot');
  const corruptionAdvice = snapshotProblems.some(({ problem }) => problem !== 'missing')
    ? 'delete the corrupt objects here, then run '
    : '';
  steps.push(
    `${subject} can be restored from a copy of this store, if there is one: ${corruptionAdvice}${formatShellCommand([PROGRAM, 'copy', '--from'])} COPY ${formatShellCommand(['--to', buildStoreArguments(store)[1]!])}`,
  );
  return [...steps, ...changeLogSteps];
}

function listChangeLogSteps(problems: CheckResult['problems'], store: string): string[] {
  const damagedObjects = problems.filter(({ kind }) => kind === 'followed');
  if (damagedObjects.length === 0) return [];
  const command = `${buildCommandForStore('repair', store)} --key-file FILE`;
  return [
    damagedObjects.every(({ object }) => isIndexId(parseObjectName(object).id))
      ? `Remove the damaged indexes, which the next prune writes again: ${command}`
      : `The revisions in the damaged change-log segments cannot be restored, unless another segment has them too. Back up the cluster now to save those that etcd has not compacted yet. Then repair the change log, with --from COPY if there is a copy of this store: ${command}`,
  ];
}

function buildCommandForStore(name: string, store: string): string {
  return formatShellCommand([PROGRAM, name, ...buildStoreArguments(store)]);
}

/** Returns the word to print for a problem. Reports and `--json` keep the stored value. */
export function formatProblemLabel(problem: string): string {
  return problem === 'rotten' ? 'corrupt' : problem; // wording: released
}
