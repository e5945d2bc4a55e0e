import { PROGRAM } from '@etcd-kloset/errors';
import { RecoverError } from '../errors.ts';
import { type Journal, parseJournalPlan } from '../host/journal.ts';
import { readPlan, type RecoveryPlan } from '../recovery-plan.ts';
import { type Session } from './session.ts';

/** Reads the file of `--recovery-plan`, with which the first host's recovery continues on this one. */
export async function readRecoveryPlanOption(
  { options, requireStore }: Session,
  previous: Journal | undefined,
): Promise<RecoveryPlan | undefined> {
  if (options.recoveryPlan === undefined) return undefined;
  const plan = await readPlan(options.recoveryPlan, requireStore().store.id);
  requirePlanNotYetUsed(plan, previous);
  return plan;
}

const REPLACE_MEMBER_ADVICE =
  'replace the member with `etcdctl member remove`, `etcdctl member add` and an empty data directory.';

/**
 * Rejects a plan with which this host has already started etcd. A member cannot be restored into the same
 * cluster twice: the others expect the raft log that it had, and it panics without that log.
 *
 * @param lastJournal the journal of this host's previous recovery
 * @throws RecoverError `recover.nothing-there`
 */
export function requirePlanNotYetUsed(
  { token, madeOn: planCreatorName }: RecoveryPlan,
  lastJournal: Journal | undefined,
): void {
  if (
    lastJournal?.plan === undefined ||
    parseJournalPlan(lastJournal).token !== token ||
    !lastJournal.done.includes('start')
  )
    return;
  if (lastJournal.state === 'done') {
    throw new RecoverError('recover.nothing-there', 'this host was already recovered with this plan', {
      advice: `If etcd is not running, read its log. If its data is lost again, ${REPLACE_MEMBER_ADVICE}\nTo undo the recovery: ${PROGRAM} recover --undo`,
    });
  }
  throw new RecoverError(
    'recover.nothing-there',
    'this host left the recovered cluster with --undo, and cannot use the plan again',
    {
      advice:
        `If that cluster is serving, ${REPLACE_MEMBER_ADVICE}\n` +
        `If the recovery was undone on every host, start again on ${planCreatorName} without a plan.`,
    },
  );
}
