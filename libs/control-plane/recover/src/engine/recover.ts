/*
 * `recover` replaces the etcd data of control-plane hosts with a restore point. One engine drives all participants in
 * lockstep: this machine directly, or the hosts of `--ssh` through an agent. It keeps these invariants:
 *
 * 1. No etcd is stopped and no data is moved before the operator has confirmed the plan, and every host has its images,
 *    programs and files.
 * 2. The old data is never deleted or modified. It is moved within its file system, and `--undo` can restore it.
 * 3. The restored data is complete on every participant before any old data is moved.
 * 4. While data is moved, etcd and the static pods that use it are stopped, and a reboot does not start them. `recover` never
 *    starts etcd on an empty data directory, because etcd would create a new cluster there.
 * 5. Every step can be repeated, and is recorded in the host's journal only after it has finished. An interrupted recovery can
 *    therefore be resumed or undone. The journal's fields and step names are a stored format.
 * 6. All members are restored from one plan: the same snapshot, revision, bump, leases, member list and new cluster token.
 * 7. A recovery is refused while an old member that it excludes is seen to run, because two clusters would accept writes.
 * 8. If etcd reports a hash that differs from the snapshot's, the API server is not started.
 * 9. Only one `recover` changes a host at a time.
 * 10. With `--ssh`, the owner key and the store's credentials never leave the operator's machine.
 * 11. During an intrusion alarm, `--yes` alone restores nothing. A failure to read the alarms never blocks a recovery.
 * 12. Every refusal that can be known without changing a host comes before the confirmation.
 */
import { isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import { isHostKind } from '@etcd-kloset/hosts';
import { removeAbandonedPlaintextFolders } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { rehearseRecovery } from './rehearsal/rehearse.ts';
import { registerRecoveryFailureAdvice, registerUndoFailureAdvice } from './advise-on-failure.ts';
import { AttachedFiles } from './attached-files.ts';
import { runPostRecoveryChecks } from './check-hosts.ts';
import { findLastBackup, reportDiagnosisOnly } from './diagnose-hosts.ts';
import { prepareDistributionRestore, hasDistributionRestoreCommand } from './hand-over.ts';
import { type Host, type Hosts, withInspectedHosts } from './hosts.ts';
import { setUpReplacementHost } from './inspect-members.ts';
import { addMissingMembers } from './missing-members.ts';
import { reportOpenProblems } from './open-problems.ts';
import { PlanOnly } from './phases.ts';
import { planRecovery, type RequestedSource } from './plan-recovery.ts';
import { readRecoveryPlanOption } from './read-given-plan.ts';
import { rejoinHosts } from './rejoin.ts';
import { openLastGoodSnapshot, openRestorePointOfPlan, openRestorePoint } from './restore-point.ts';
import { listHostsWithJournal, needsStoreToResume, rebuildInterruptedRecovery } from './resume-recovery.ts';
import { runRecovery } from './run-recovery.ts';
import { type RecoverRequest, type Session, startSession, withOpenStore } from './session.ts';
import { undoRecovery } from './undo.ts';

/** Begins, resumes, undoes or checks a recovery, or rejoins hosts. @returns the exit code */
export async function recover(request: RecoverRequest): Promise<0 | 1> {
  const session = startSession(request);
  const { options, report } = session;
  let reachedHosts: readonly Host[] = [];
  try {
    await removeAbandonedPlaintextFolders(report);
    if (options.rehearse === true) return await withOpenStore(session, rehearseRecovery);
    // Without SSH and a shell, as on Talos, there is no host to inspect.
    if (
      options.distribution !== undefined &&
      !isHostKind(options.distribution) &&
      options.undo !== true &&
      options.check !== true
    )
      return await withOpenStore(session, async (sessionWithStore) =>
        prepareDistributionRestore(sessionWithStore, undefined, await openRecoverySource(sessionWithStore)),
      );
    return await withInspectedHosts(session, (connected, apiServerHosts) => {
      reachedHosts = connected.hosts;
      return runRequestedRecoverAction({ ...session, apiServerHosts }, connected);
    });
  } catch (error) {
    if (!(error instanceof PlanOnly)) throw await addMissingMembers(session, reachedHosts, error);
    // --json: with --dry-run, or with --ssh and without --yes
    report.answer(
      { dryRun: true, ...error.plan },
      () =>
        `This was a dry run. No etcd was changed.${error.hasFindings ? '\nNext: follow the steps of the diagnosis above.' : ''}`,
    );
    return 0;
  } finally {
    session.waitNotices.stop();
  }
}

async function runRequestedRecoverAction(session: Session, connected: Hosts): Promise<0 | 1> {
  const { options } = session;
  const { hosts } = connected;
  if (options.check === true) return runPostRecoveryChecks(session, connected);
  if (options.rejoin.length > 0) return rejoinHosts(session, connected);
  if (session.isLocal && hosts[0]!.joinState !== undefined) {
    throw new RecoverError('recover.under-way', 'this host was interrupted while it rejoined a cluster', {
      advice: `Finish that from your workstation: ${suggestCommand('recover', [], { ssh: 'MEMBER', rejoin: hosts[0]!.hostname })}`,
    });
  }
  if (options.undo === true) return undoRecovery(session, connected);
  const undoingHost = hosts.find(({ journal }) => journal?.state === 'undoing');
  if (undoingHost !== undefined) {
    registerUndoFailureAdvice(session, listHostsWithJournal(hosts, undoingHost.journal!));
    throw new RecoverError('recover.under-way', `an undo was interrupted on ${undoingHost.name}`);
  }
  const interruptedJournal = hosts.find(({ journal }) => journal?.state === 'under way')?.journal;
  if (interruptedJournal === undefined) return openStoreAndBeginRecovery(session, connected);
  registerRecoveryFailureAdvice(session, listHostsWithJournal(hosts, interruptedJournal));
  const resumeInterruptedRecovery = async (current: Session): Promise<0 | 1> =>
    runRecovery(current, await rebuildInterruptedRecovery(current, connected, interruptedJournal));
  return needsStoreToResume(session, hosts, interruptedJournal)
    ? withOpenStore(session, resumeInterruptedRecovery)
    : resumeInterruptedRecovery(session);
}

async function openStoreAndBeginRecovery(session: Session, connected: Hosts): Promise<0 | 1> {
  const store = { isOpen: false };
  try {
    return await withOpenStore(session, (sessionWithStore) => {
      store.isOpen = true;
      return beginRecovery(sessionWithStore, connected);
    });
  } catch (error) {
    if (store.isOpen || !isKlosetError(error) || !error.code.startsWith('storage.')) throw error;
    session.report.warn('the store cannot be read, so it is unknown whether the members have lost data');
    await reportDiagnosisOnly(session, connected.hosts, undefined);
    throw error;
  }
}

async function beginRecovery(session: Session, connected: Hosts): Promise<0 | 1> {
  const firstHost = connected.hosts[0]!;
  const source = await openRecoverySource(session, connected.hosts).catch(async (error: unknown) => {
    // A member may have the writes that the store has lost, so the operator needs the diagnosis too.
    if (isKlosetError(error) && error.code === 'moment.doubtful')
      await reportDiagnosisOnly(
        session,
        connected.hosts,
        await findLastBackup(session, session.options.cluster),
      );
    throw error;
  });
  const needsReplacementHostSetup = session.isLocal && firstHost.member === undefined;
  const hosts = needsReplacementHostSetup
    ? [await setUpReplacementHost(session, firstHost, source.snapshot, source.attachedFiles)]
    : connected.hosts;
  const hostWithOwnRestoreCommand = hosts.find(hasDistributionRestoreCommand);
  if (hostWithOwnRestoreCommand !== undefined)
    return prepareDistributionRestore(session, hostWithOwnRestoreCommand, source);
  return runRecovery(session, await planRecovery(session, { ...connected, hosts }, source));
}

async function openRecoverySource(session: Session, hosts: readonly Host[] = []): Promise<RequestedSource> {
  const { options } = session;
  // With `--recovery-plan`, the first host has decided, and the cluster is in the middle of its recovery.
  const intrusion = options.recoveryPlan === undefined ? await reportOpenProblems(session) : undefined;
  if (options.fromMember === true) {
    const snapshot = await openLastGoodSnapshot(session);
    return {
      point: undefined,
      snapshot,
      attachedFiles: new AttachedFiles(session, snapshot),
      givenPlan: undefined,
      intrusion,
    };
  }
  const givenPlan = await readRecoveryPlanOption(session, hosts[0]?.journal);
  const point = await (givenPlan === undefined
    ? openRestorePoint(session, options)
    : openRestorePointOfPlan(session, givenPlan));
  return {
    point,
    snapshot: point.snapshot,
    attachedFiles: new AttachedFiles(session, point.snapshot),
    givenPlan,
    intrusion,
  };
}
