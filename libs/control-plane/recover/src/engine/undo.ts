/*
 * `recover --undo` restores the data that the last recovery moved aside. If all old members take part, they get the
 * same copy of it with a revision bump.
 */
import {
  describeError,
  formatCount,
  formatFields,
  formatNameList,
  isKlosetError,
  formatCountWithNoun,
} from '@etcd-kloset/errors';
import { formatChecks } from '../check-result.ts';
import { RecoverError } from '../errors.ts';
import { type Journal } from '../host/journal.ts';
import { getRecoveryFolderNames } from '../host/member-folders.ts';
import { type UndoStep } from '../host/steps.ts';
import { receiveFile, sendFile } from '../ssh/transfer.ts';
import { registerUndoFailureAdvice } from './advise-on-failure.ts';
import { listApiServerUndoPhases } from './api-server-hosts.ts';
import { planDependentUnits } from './dependent-units.ts';
import { type Host, type Hosts, requireConsentToExcludeHosts } from './hosts.ts';
import { getNewClusterTitleAndMembers } from './other-host-instructions.ts';
import {
  formatAllHostsSuffix,
  type Participant,
  type RunStep,
  runStepOnAll,
  startMembersSequentially,
  updateJournals,
  formatManagedPrograms,
} from './participants.ts';
import { confirmPlan, formatPhases, type Phase, runPhases, formatNumberedList } from './phases.ts';
import {
  planUndo,
  listUndoWarnings,
  mayHaveServedRecoveredData,
  type Undo,
  describeUndoLeases,
} from './plan-undo.ts';
import { recordUndo } from './record-recovery.ts';
import { restoreDatabaseFileOnHosts } from './restore-on-hosts.ts';
import { type Session } from './session.ts';
import { reportFailedChecksAndGetExitCode, verifyCluster } from './verify-cluster.ts';

const REMOVE_FILES = 'remove the attached files that the recovery restored, unless they have changed';

export async function undoRecovery(session: Session, { hosts, unreachable }: Hosts): Promise<0 | 1> {
  const { options, report, isLocal } = session;
  const [lastJournal] = hosts
    .flatMap(({ journal }) => (journal === undefined || journal.state === 'undone' ? [] : [journal]))
    .sort((a, b) => (a.startedAt < b.startedAt ? 1 : -1));
  if (lastJournal === undefined) return undoFilesOnlyRecovery(session, hosts);
  const participants = hosts.flatMap(({ name, operations, journal }): Participant[] =>
    journal !== undefined && belongsToRecovery(journal, lastJournal)
      ? [{ name, operations, journal, hasJournal: true }]
      : [],
  );
  const plannedUndo = await planUndo(session, participants);
  listUndoWarnings(participants, plannedUndo).forEach(report.warn);

  const participantHostNames = participants.map(({ name }) => name);
  // Without SSH, the other hosts are undone by their own commands.
  const memberNamesLeftOut = isLocal ? [] : listMembersLeftOutOfUndo(hosts, participants, lastJournal);
  const units = await planDependentUnits(
    session,
    participants.map((each) => ({ ...each, member: each.journal.host })),
    () => plannedUndo.undoPlan !== undefined,
  );
  const leases = await describeUndoLeases(session, participants, plannedUndo);
  leases.warnings.forEach(report.warn);
  const phases = [...(await listUndoPhases(session, participants, plannedUndo)), ...units.phases];
  const confirmationLines = [
    `This undoes the recovery of ${lastJournal.startedAt} on ${formatNameList(participantHostNames)}: ${describeDiscardedWrites(plannedUndo.discardedRevisions)}.`,
    ...(plannedUndo.laterMembers.length === 0
      ? []
      : [
          `Undo it on ${formatNameList(plannedUndo.laterMembers)} first: they joined later and still serve the restored data.`,
        ]),
    ...unreachable.map(({ name, reason }) => `Cannot reach ${name}: ${reason}`),
    ...(memberNamesLeftOut.length === 0
      ? []
      : [
          `${formatNameList(memberNamesLeftOut)} keep the recovered data. Keep them off, or they can form a second cluster.`,
        ]),
    ...leases.lines,
    ...units.lines,
    formatPhases(session, phases),
  ];
  requireConsentToExcludeHosts(session, memberNamesLeftOut);
  const jsonOutput = { undone: lastJournal.id, hosts: participantHostNames, unreachable };
  await confirmPlan(session, confirmationLines.join('\n'), {
    ...jsonOutput,
    steps: phases.map(({ description }) => description),
  });
  registerUndoFailureAdvice(session, participants);
  const wasBumpConfirmed = plannedUndo.undoPlan !== undefined;
  await runPhases(session, phases);
  const startedUnits = await units.finish();
  // Recovered data that was never served has no backups.
  const recordWarnings = participants.some(({ journal }) => mayHaveServedRecoveredData(journal))
    ? await recordUndo(session, lastJournal, `undo on ${formatNameList(participantHostNames)}`)
    : [];

  // Without a revision bump, the hosts return to their old state, which is probably broken, so the checks run only on request.
  const isBumped = plannedUndo.undoPlan !== undefined;
  const shouldRunChecks = (wasBumpConfirmed && !isLocal) || options.requireChecks === true;
  const checks = shouldRunChecks
    ? await verifyCluster(session, {
        hosts: participants.map(({ name, operations, journal }) => ({
          name,
          probes: operations,
          member: journal.host,
        })),
        leftBehind: [],
        clusterName: lastJournal.choices.cluster,
        startsBackup: true,
        isEtcdStarting: isBumped,
      })
    : [];
  checks.push(...startedUnits.checks);
  await updateJournals(session, participants, () => ({ state: 'undone' }));
  const warnings = [...listUndoWarnings(participants, plannedUndo), ...leases.warnings, ...recordWarnings];
  const restoredDataFolder = await findRestoredDataFolder(participants[0]!);
  const { name: member, dataDir } = participants[0]!.journal.host;
  const localHostJsonFields = { member, dataDir, restoredData: restoredDataFolder ?? null };
  // --json: with --undo (member, dataDir and restoredData only without --ssh)
  report.answer(
    {
      ...jsonOutput,
      ...(isLocal && localHostJsonFields),
      bumpRevision: plannedUndo.undoPlan?.bumpRevision ?? 0,
      warnings,
      checks,
    },
    () =>
      [
        isLocal
          ? `the recovery of ${member} is undone`
          : `undid the recovery on ${formatNameList(participantHostNames)}`,
        ...(restoredDataFolder === undefined
          ? []
          : [
              formatFields([
                ['restored data', `${restoredDataFolder} (delete it when you no longer need it)`],
              ]),
            ]),
        ...(checks.length > 0 ? ['', formatChecks(checks, lastJournal.choices)] : []),
        ...(startedUnits.next.length > 0 ? ['', formatNumberedList('Next:', startedUnits.next)] : []),
        ...warnings.map((warning) => `\nImportant: ${warning}.`),
      ].join('\n'),
  );
  const exitCode = reportFailedChecksAndGetExitCode(session, checks);
  // The clients miss changes until the operator has acted on the warning.
  return wasBumpConfirmed && !isBumped ? 1 : exitCode;
}

async function listUndoPhases(
  session: Session,
  participants: readonly Participant[],
  undo: Undo,
): Promise<Phase[]> {
  const firstParticipant = participants[0]!;
  const { host, id, choices } = firstParticipant.journal;
  const apiServerPhases = await listApiServerUndoPhases(session, firstParticipant.journal);
  const programs = formatManagedPrograms(participants.map(({ journal }) => journal.host));
  const hostsSuffix = formatAllHostsSuffix(session);
  const createStepRunner =
    (step: UndoStep): RunStep =>
    ({ operations, journal }) =>
      operations.runUndoStep({ journal, step });
  const runUndoStepOnAllHosts = (step: UndoStep): Promise<unknown> =>
    runStepOnAll(session, participants, createStepRunner(step));
  const bumpedOldDataRevision = (undo.undoPlan?.revision ?? 0) + (undo.undoPlan?.bumpRevision ?? 0);
  const restoredFileNamesPerHost = await Promise.all(
    participants.map(({ operations, journal }) => operations.listRestoredFiles(journal.id)),
  );
  const copyOldDataPhase: Phase = {
    description: `restore a copy of the old data of ${undo.source?.name}${hostsSuffix}, at revision ${formatCount(bumpedOldDataRevision)}`,
    execute: () => tryRestoreOldDataWithBump(session, participants, undo),
  };
  const stopPhase: Phase = {
    description: `stop ${programs}${hostsSuffix}`,
    execute: async () => {
      const { undoPlan, servedRevision } = undo;
      const pendingParticipants = participants.filter(
        ({ journal }) => undo.source !== undefined || !['undoing', 'undone'].includes(journal.state),
      );
      await updateJournals(session, pendingParticipants, () => ({
        undoPlan,
        servedRevision,
        state: 'undoing',
        undone: undoPlan ? ['bump'] : [],
      }));
      await runUndoStepOnAllHosts('stop');
    },
  };
  return [
    ...(undo.source === undefined ? [] : [copyOldDataPhase]),
    stopPhase,
    ...apiServerPhases.stop,
    {
      description: `move the recovered data to ${host.dataDir}/${getRecoveryFolderNames(id).undone}; nothing is deleted`,
      execute: () => runUndoStepOnAllHosts('aside'),
    },
    {
      description: `move the old data${choices.restoresManifests === true ? ' and the replaced manifests' : ''} back into place`,
      execute: () => runUndoStepOnAllHosts('place'),
    },
    ...(restoredFileNamesPerHost.flat().length > 0
      ? [{ description: REMOVE_FILES, execute: () => runUndoStepOnAllHosts('files') }]
      : []),
    {
      description: `start ${programs}${hostsSuffix}`,
      execute: async () => {
        await startMembersSequentially(session, participants, createStepRunner('start'));
        if (undo.undoPlan !== undefined)
          await firstParticipant.operations.deleteStaleLeases({ host, revision: bumpedOldDataRevision });
      },
    },
    ...apiServerPhases.start,
  ];
}

/**
 * Restores one host's old data, with a revision bump, on every host. An undo must always be possible, so it continues
 * without the bump if that fails, and exits with 1.
 */
async function tryRestoreOldDataWithBump(
  session: Session,
  participants: readonly Participant[],
  undo: Undo,
): Promise<void> {
  const { operations, journal } = undo.source!;
  try {
    const { file: oldDatabaseCopyPath } = await operations.copyMember({ journal, data: 'old' });
    if (session.options.keepLeases !== true)
      await operations.endLeases({ file: oldDatabaseCopyPath, ageSeconds: undo.newestOldData!.ageSeconds });
    await restoreDatabaseFileOnHosts(
      session,
      participants,
      'bumped',
      undo.undoPlan!,
      async (destinations) => {
        await sendFile(receiveFile(operations, oldDatabaseCopyPath), destinations);
        await operations.removeMemberCopy(journal);
      },
    );
  } catch (error) {
    session.signal.throwIfAborted();
    if (isKlosetError(error) && error.code === 'recover.connection-lost') throw error;
    session.report.warn(
      `the old data is restored without a revision bump, and with all its leases, because it could not be copied: ${describeError(error)}`,
    );
    undo.undoPlan = undefined;
  } finally {
    await operations.removeMemberCopy(journal).catch(() => undefined);
  }
}

/** Hosts that were recovered one by one have different journal ids, but the same plan. */
function belongsToRecovery(journal: Journal, lastJournal: Journal): boolean {
  return journal.id === lastJournal.id || (journal.plan !== undefined && journal.plan === lastJournal.plan);
}

/** Returns the members that may have the recovered data, but are not undone. */
function listMembersLeftOutOfUndo(
  hosts: readonly Host[],
  participants: readonly Participant[],
  lastJournal: Journal,
): string[] {
  // Before anything is stopped, a host without the journal has not been touched.
  const coveredMemberNames = participants.some(({ journal }) => journal.done.includes('stop'))
    ? participants.map(({ journal }) => journal.host.name)
    : hosts.flatMap(({ member }) => member?.name ?? []);
  return [...getNewClusterTitleAndMembers(lastJournal).members.keys()].filter(
    (name) => !coveredMemberNames.includes(name),
  );
}

function describeDiscardedWrites(revisions: number | undefined): string {
  if (revisions === undefined) return 'all writes since then will be discarded';
  return revisions === 0
    ? 'nothing was written since then'
    : `${formatCountWithNoun(revisions, 'revision')} written since then will be discarded`;
}

/** Returns the folder with the restored data, which the undo moved aside or the recovery never moved into place. */
async function findRestoredDataFolder({
  operations,
  journal: { host, id },
}: Participant): Promise<string | undefined> {
  const { undone: undoneFolderName, ready: preparedDataFolderName } = getRecoveryFolderNames(id);
  for (const name of [undoneFolderName, preparedDataFolderName])
    if (await operations.hasFile(`${host.dataDir}/${name}`)) return `${host.dataDir}/${name}`;
  return undefined;
}

/**
 * Undoes a recovery that restored only attached files and wrote no journal. That happens if it was cancelled on a
 * replacement host, or if the distribution's own command restored etcd.
 */
async function undoFilesOnlyRecovery(session: Session, hosts: readonly Host[]): Promise<0> {
  const restoredFileNamesPerHost = await Promise.all(
    hosts.map(({ operations }) => operations.listRestoredFiles(undefined)),
  );
  if (restoredFileNamesPerHost.flat().length === 0)
    throw new RecoverError(
      'recover.nothing-there',
      `there is no recovery to undo on ${formatNameList(hosts.map(({ name }) => name))}`,
    );
  const paths = [...new Set(restoredFileNamesPerHost.flat())].map((name) => `/${name}`);
  await confirmPlan(
    session,
    formatPhases(session, [{ description: `${REMOVE_FILES}: ${paths.join(', ')}` }]),
  );
  await Promise.all(hosts.map(({ operations }) => operations.removeRestoredFiles()));
  // --json: with --undo, if the recovery had only restored files
  session.report.answer({ undone: null }, () => 'removed the attached files that the recovery had restored');
  return 0;
}
