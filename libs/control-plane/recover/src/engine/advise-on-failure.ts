/* The last lines after a failure or an interrupt: whether the cluster is up, and how to resume or undo. */
import { formatNameList } from '@etcd-kloset/errors';
import { hasControlPlanePods } from '../host/host-control.ts';
import { type Journal } from '../host/journal.ts';
import { suggestRecoverForSameHosts, suggestRecoveryOfJournal } from './commands.ts';
import { type Participant } from './participants.ts';
import { type Session } from './session.ts';

/**
 * Registers the text to print if the recovery fails later. The text is built from the hosts' journals at the time of
 * the failure, so one call covers all later steps.
 */
export function registerRecoveryFailureAdvice(
  session: Session,
  participants: readonly Participant[],
  isOtherStore = false,
): void {
  session.report.adviseOnFailure(() => {
    if (!participants.some(({ hasJournal }) => hasJournal))
      return `No host was stopped or changed.\nTo try again: ${suggestRecoveryOfJournal(session, participants[0]!.journal)}`;
    const { store, api, apiKeyFile, storeId, keyFile, keyCommand, passphraseFile } = session.repeatedOptions;
    const { cluster, asOf } = participants[0]!.journal.choices;
    const storeOptions = isOtherStore ? { store: 'STORE' } : { store, api, apiKeyFile, storeId };
    return [
      describeRecoveryState(participants),
      `To resume the recovery: ${suggestRecoverForSameHosts(session, { ...storeOptions, asOf, cluster, keyFile, keyCommand, passphraseFile })}`,
      `To undo it: ${suggestRecoverForSameHosts(session, { undo: true })}`,
    ].join('\n');
  });
}

function describeRecoveryState(participants: readonly Participant[]): string {
  const hostNamesText = formatNameList(participants.map(({ name }) => name));
  const journals = participants.map(({ journal }) => journal);
  const haveAllCompletedStep = (step: string): boolean =>
    journals.every(({ done: completedSteps }) => completedSteps.includes(step));
  const isControlPlaneStopped = ({ host, done: completedSteps }: Journal): boolean =>
    hasControlPlanePods(host) && !completedSteps.includes('clients');
  if (journals.every(({ state }) => state === 'done'))
    return `The recovered data is still in use on ${hostNamesText}.`;
  if (!haveAllCompletedStep('files') && !journals.some(({ done }) => done.includes('stop for saving')))
    return `Nothing was stopped on ${hostNamesText}, and etcd still has its old data.`;
  if (!haveAllCompletedStep('start'))
    return `THE CLUSTER IS DOWN: ${describeStoppedPrograms(journals)} stopped or stopping on ${hostNamesText}, and a reboot does not start them. The old data is kept.`;
  if (journals.some(isControlPlaneStopped))
    return `THE CLUSTER IS DOWN: etcd was started with the restored data on ${hostNamesText}, but the control plane has not finished starting.`;
  return `The cluster was started with the restored data on ${hostNamesText}, but the checks have not confirmed that it works.`;
}

export function registerUndoFailureAdvice(session: Session, participants: readonly Participant[]): void {
  session.report.adviseOnFailure(
    () =>
      `${describeUndoState(participants)}\nTo finish the undo: ${suggestRecoverForSameHosts(session, { undo: true })}`,
  );
}

function describeUndoState(participants: readonly Participant[]): string {
  const hostNamesText = formatNameList(participants.map(({ name }) => name));
  const journals = participants.map(({ journal }) => journal);
  if (journals.every(({ undone: completedUndoSteps }) => completedUndoSteps?.includes('start')))
    return `The cluster was started with its old data on ${hostNamesText}, but the checks have not confirmed that it works.`;
  if (
    journals.some(({ state, done: completedSteps }) => state === 'undoing' && completedSteps.includes('stop'))
  )
    return `THE CLUSTER IS DOWN: the undo is unfinished on ${hostNamesText}, where ${describeStoppedPrograms(journals)} stopped or stopping.`;
  return describeRecoveryState(participants);
}

function describeStoppedPrograms(journals: readonly Journal[]): string {
  return journals.some(({ host }) => hasControlPlanePods(host))
    ? 'etcd and the control plane are'
    : 'etcd and the units that need it are';
}
