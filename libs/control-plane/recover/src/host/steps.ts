/* The steps that change a host's etcd. Each is idempotent, and the journal records its name after it has finished. */
import path from 'node:path';
import { type HostContext } from '../host-context.ts';
import { checkMemberRecoveredHostByHost, checkMemberStartedWithOthers } from './check-member.ts';
import {
  hasMemberFolder,
  startControlPlanePods,
  startEtcd,
  stopEtcdAndControlPlane,
} from './host-control.ts';
import { createHostProbes } from './host-probes.ts';
import { type Journal, writeJournal, writePlanFile } from './journal.ts';
import {
  isFolder,
  listDataAndWalFolders,
  moveEtcdFilesIntoSubfolder,
  moveEtcdFilesOutOfSubfolder,
  getRecoveryFolderNames,
} from './member-folders.ts';
import { replaceHostFilesFromBackup, restoreReplacedFiles } from './replace-files.ts';
import { removeRestoredFiles } from './restore-attachments.ts';
import { runsOnHostItself } from './run-on-host.ts';
import { enableEtcdUnit } from './set-up-etcd-unit.ts';
import { removeIssuedFiles, startOtherPods } from './set-up-new-kubeadm-host.ts';
import { waitForApiServer } from './wait-for-api-server.ts';

export interface StepRequest<Name> {
  readonly journal: Journal;
  readonly step: Name;
  /** Whether the other members are recovered later, by commands on their own hosts. */
  readonly isHostByHost?: boolean;
}

/** @returns the fields to update in the journal, if there are any */
type Step = (context: HostContext, request: StepRequest<string>) => Promise<Partial<Journal> | undefined>;

/** A resumed recovery may run a step long after `stop`, so each step that moves data stops etcd again. */
async function stop(context: HostContext, { journal }: StepRequest<string>): Promise<undefined> {
  await stopEtcdAndControlPlane({ ...context, member: journal.host });
}

/** The WAL directory is moved first: an etcd that finds a database without a log would create a new log. */
async function moveSubfolderDataIntoPlace(
  { hostFileSystem }: HostContext,
  { host }: Journal,
  subfolder: string,
): Promise<void> {
  for (const folder of listDataAndWalFolders(hostFileSystem, host).reverse())
    await moveEtcdFilesOutOfSubfolder(folder, subfolder);
}

const RECOVERY_STEPS = {
  'stop for saving': stop,
  stop,
  aside: async (context, request) => {
    await stop(context, request);
    const { before: preRecoveryFolder } = getRecoveryFolderNames(request.journal.id);
    let hadData = false;
    for (const folder of listDataAndWalFolders(context.hostFileSystem, request.journal.host)) {
      await moveEtcdFilesIntoSubfolder(folder, preRecoveryFolder);
      hadData ||= await isFolder(path.join(folder, preRecoveryFolder));
    }
    return { hadData };
  },
  place: async (context, request): Promise<undefined> => {
    await stop(context, request);
    await moveSubfolderDataIntoPlace(
      context,
      request.journal,
      getRecoveryFolderNames(request.journal.id).ready,
    );
    await replaceHostFilesFromBackup(context.hostFileSystem, request.journal);
  },
  start: async (context, { journal }): Promise<undefined> => {
    // The plan file is written first, so that the operator can start on the next host while this one waits.
    await writePlanFile(context.hostFileSystem, journal);
    if (journal.newHost?.etcdUnit !== undefined)
      await enableEtcdUnit(context, journal.host, journal.newHost.etcdUnit);
    await startEtcd({ ...context, member: journal.host });
  },
  check: (context, { journal, isHostByHost }) =>
    (isHostByHost === true ? checkMemberRecoveredHostByHost : checkMemberStartedWithOthers)(context, journal),
  clients: async (context, { journal }): Promise<undefined> => {
    await startOtherPods(context, journal.newHost);
    await startControlPlanePods(
      { hostFileSystem: context.hostFileSystem, member: journal.host },
      async () => {
        // Wait for the API server only if etcd is serving. Without a quorum, the API server stays unhealthy until more
        // hosts are recovered.
        if (journal.isServing === true && runsOnHostItself(context.hostFileSystem))
          await waitForApiServer(createHostProbes(context), context);
      },
    );
  },
} as const satisfies Record<string, Step>;

/**
 * The steps of an undo. A recovery moves no data until its `stop` step is done, so undoing a recovery that was
 * interrupted earlier only starts etcd again.
 */
const UNDO_STEPS = {
  stop: async (context, request): Promise<undefined> => {
    if (request.journal.done.includes('stop')) await stop(context, request);
  },
  aside: async (context, request): Promise<undefined> => {
    const { done: completedSteps, host, id } = request.journal;
    // Skip this step if the recovery was interrupted before it finished moving the old data aside.
    if (!completedSteps.includes('aside')) return;
    await stop(context, request);
    for (const folder of listDataAndWalFolders(context.hostFileSystem, host))
      await moveEtcdFilesIntoSubfolder(folder, getRecoveryFolderNames(id).undone);
  },
  place: async (context, request): Promise<undefined> => {
    const { journal } = request;
    if (!journal.done.includes('stop')) return;
    await stop(context, request);
    const { before: preRecoveryFolder, bumped: bumpedDataFolder } = getRecoveryFolderNames(journal.id);
    await moveSubfolderDataIntoPlace(
      context,
      journal,
      journal.undoPlan === undefined ? preRecoveryFolder : bumpedDataFolder,
    );
    await restoreReplacedFiles(context.hostFileSystem, journal);
  },
  files: async (context, { journal }): Promise<undefined> => {
    if (journal.newHost !== undefined) await removeIssuedFiles(context, journal.newHost);
    await removeRestoredFiles(context, journal.id);
  },
  start: async (context, { journal: { host } }): Promise<undefined> => {
    // Do not start etcd without data: it would create an empty cluster, and the kubelets would then stop all their pods.
    if (!(await hasMemberFolder(context.hostFileSystem, host))) {
      context.report.warn(`etcd stays stopped: there was no data in ${host.dataDir} before the recovery`);
      return;
    }
    await startEtcd({ ...context, member: host });
    await startControlPlanePods({ hostFileSystem: context.hostFileSystem, member: host });
  },
} as const satisfies Record<string, Step>;

export type RecoveryStep = keyof typeof RECOVERY_STEPS;
export type UndoStep = keyof typeof UNDO_STEPS;

export function runRecoveryStep(context: HostContext, request: StepRequest<RecoveryStep>): Promise<Journal> {
  return runAndJournalStepUnlessDone(context, request, RECOVERY_STEPS[request.step], 'done');
}

export function runUndoStep(context: HostContext, request: StepRequest<UndoStep>): Promise<Journal> {
  return runAndJournalStepUnlessDone(context, request, UNDO_STEPS[request.step], 'undone');
}

async function runAndJournalStepUnlessDone(
  context: HostContext,
  request: StepRequest<string>,
  act: Step,
  journalField: 'done' | 'undone',
): Promise<Journal> {
  const { journal, step } = request;
  const finishedSteps = journal[journalField] ?? [];
  if (finishedSteps.includes(step)) return journal;
  context.signal.throwIfAborted();
  const journalUpdates = await act(context, request);
  return writeJournal(context.hostFileSystem, {
    ...journal,
    ...journalUpdates,
    [journalField]: [...finishedSteps, step],
  });
}
