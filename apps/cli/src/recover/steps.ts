import path from 'node:path';
import { checkMember } from './check-member.ts';
import {
  hasMemberFolder,
  startControlPlanePods,
  startEtcd,
  stopEtcdAndControlPlane,
} from './host-control.ts';
import {
  type RecoveryContext,
  type Journal,
  parseJournalPlan,
  writeJournal,
  writePlanFile,
} from './journal.ts';
import { prepareRestoredData } from './stage-restored-data.ts';
import {
  listMemberFolders,
  isFolder,
  moveIntoSubfolder,
  moveOutOfSubfolder,
  recoveryFolderNames,
} from './member-folders.ts';
import { planAttachmentRestore, restoreAttachedFiles, listFileRemovalSteps } from './restore-attachments.ts';
import { saveMemberAsSnapshot } from './save-member-as-snapshot.ts';
import { deleteStaleLeases } from './delete-stale-kubernetes-leases.ts';
import { bumpPreRecoveryRevision } from './bump-revision-on-undo.ts';
import { createHostProbes } from './checks/host-probes.ts';
import { runsOnHostItself } from './run-on-host.ts';
import { waitForApiServer } from './wait-for-api-server.ts';

/** One idempotent step of a recovery or an undo. Its name is stored in the journal. */
export interface Step {
  readonly name: string;
  /** The description in the plan, as an imperative: `stop etcd`. */
  readonly what: string;
  /** @returns the fields to update in the journal */
  readonly act: (journal: Journal) => Promise<Partial<Journal>>;
}

/**
 * Lists the steps of a recovery on a host that runs etcd as a static pod or a unit. The steps that need the
 * store, a program or disk space come before the old data is moved.
 */
export function recoverySteps(
  context: RecoveryContext,
  journal: Pick<Journal, 'id' | 'host' | 'way'>,
): Step[] {
  const { files, signal } = context;
  const { host: member } = journal;
  const control = { files, member, signal };
  const names = recoveryFolderNames(journal.id);
  // The last manifest is that of etcd, unless a unit runs it.
  const hasClients = member.manifests.length > (member.unit === undefined ? 1 : 0);
  const stop = (name: string): Step => ({
    name,
    what: `stop etcd${hasClients ? ' and the API server' : ''}: ${describeStopMethod(journal.host)}`,
    act: async () => withoutJournalUpdate(stopEtcdAndControlPlane(control)),
  });
  return [
    ...(journal.way === 'member'
      ? [
          stop('stop for saving'),
          {
            name: 'save',
            what: `store a copy of ${member.dataDir} as a snapshot; the directory itself is not changed`,
            act: (now: Journal) => saveMemberAsSnapshot(context, now),
          },
        ]
      : []),
    {
      name: 'restore',
      what: `restore the snapshot into ${member.dataDir}/${names.ready}, beside the old data`,
      act: (now) => prepareRestoredData(context, now),
    },
    {
      name: 'files',
      what: 'restore the attached files that this host lacks, if any',
      act: async (now) => {
        const { snapshot, cluster } = parseJournalPlan(now);
        const opened = await context.openSnapshot(snapshot, cluster);
        await restoreAttachedFiles(
          context,
          await planAttachmentRestore(context, opened, member.name),
          journal.id,
        );
        return {};
      },
    },
    stop('stop'),
    {
      name: 'aside',
      what: `move the old data to ${member.dataDir}/${names.before}; nothing is deleted`,
      act: async () => {
        // A resumed recovery may run this step long after `stop`, so etcd could be running again.
        await stopEtcdAndControlPlane(control);
        let hadData = false;
        for (const folder of listMemberFolders(files, member)) {
          await moveIntoSubfolder(folder, names.before);
          hadData ||= await isFolder(path.join(folder, names.before));
        }
        return { hadData };
      },
    },
    {
      name: 'place',
      what: `move the restored data into place in ${member.dataDir}`,
      act: async () => {
        await stopEtcdAndControlPlane(control);
        // The WAL directory is moved first: an etcd that finds a database without a log would create a new
        // log.
        for (const folder of listMemberFolders(files, member).reverse())
          await moveOutOfSubfolder(folder, names.ready);
        return {};
      },
    },
    {
      name: 'start',
      what: 'start etcd',
      act: async (now) => {
        // The plan file is written first, so that the operator can start on the next host while this one
        // waits.
        await writePlanFile(files, now);
        return withoutJournalUpdate(startEtcd(control));
      },
    },
    {
      name: 'check',
      what: 'wait for etcd, compare its data with the snapshot, and disarm a restored NOSPACE alarm',
      act: (now) => checkMember(context, now),
    },
    ...(hasClients
      ? [
          {
            name: 'clients',
            what: 'start the API server and the rest of the control plane',
            act: async (now: Journal) => {
              const { members, revision, bumpRevision } = parseJournalPlan(now);
              // With several members, the control plane of another host may still run.
              if (members.size === 1) await deleteStaleLeases(context, member, revision + bumpRevision);
              await startControlPlanePods(control, async () => {
                // Without a quorum, the API server stays unhealthy until more hosts are recovered.
                if (now.isServing === true && runsOnHostItself(files))
                  await waitForApiServer(createHostProbes(context), signal);
              });
              return {};
            },
          },
        ]
      : []),
  ];
}

function describeStopMethod({ manifests, unit }: Journal['host']): string {
  const actions = [
    ...(manifests.length > 0 ? [`move ${manifests.join(', ')} out of the kubelet's folder`] : []),
    ...(unit === undefined ? [] : [`systemctl stop ${unit}`]),
  ];
  return actions.join('; ');
}

/** Lists the steps of an undo, which moves the restored data aside and the old data back into place. */
export function undoSteps(context: RecoveryContext, journal: Journal): Step[] {
  const { files, report, signal } = context;
  const { host: member, done } = journal;
  const control = { files, member, signal };
  const names = recoveryFolderNames(journal.id);
  const folders = () => listMemberFolders(files, member);
  const start: Step = {
    name: 'start',
    what: 'start etcd and the control plane',
    act: async () => {
      // etcd would start an empty cluster, and the kubelets would then stop all their pods.
      if (!(await hasMemberFolder(files, member))) {
        report.warn(`etcd stays stopped: there was no data in ${member.dataDir} before the recovery`);
        return {};
      }
      await startEtcd(control);
      await startControlPlanePods(control);
      return {};
    },
  };
  const away = listFileRemovalSteps(context, journal.id);
  // No data is moved before the step `stop` is done.
  if (!done.includes('stop')) return [...away, start];
  return [
    ...(journal.undoPlan === undefined && journal.undone?.includes('bump') !== true
      ? []
      : [
          {
            name: 'bump',
            what: `restore a copy of the old data, with a revision bump, into ${member.dataDir}/${names.bumped}`,
            act: (now: Journal) => bumpPreRecoveryRevision(context, now),
          },
        ]),
    {
      name: 'stop',
      what: 'stop etcd and the control plane',
      act: async () => withoutJournalUpdate(stopEtcdAndControlPlane(control)),
    },
    // An interrupted recovery may not have moved the old data yet.
    ...(done.includes('aside')
      ? [
          {
            name: 'aside',
            what: `move the restored data to ${member.dataDir}/${names.undone}; nothing is deleted`,
            act: async () => {
              await stopEtcdAndControlPlane(control);
              for (const folder of folders()) await moveIntoSubfolder(folder, names.undone);
              return {};
            },
          },
        ]
      : []),
    {
      name: 'place',
      what: `move the old data back into place in ${member.dataDir}`,
      act: async ({ undoPlan }) => {
        await stopEtcdAndControlPlane(control);
        const source = undoPlan === undefined ? names.before : names.bumped;
        for (const folder of folders().reverse()) await moveOutOfSubfolder(folder, source);
        return {};
      },
    },
    ...away,
    start,
  ];
}

/** Runs the steps that the journal does not list as finished, and records each one after it has finished. */
export async function runSteps(
  { files, report, signal }: Pick<RecoveryContext, 'files' | 'report' | 'signal'>,
  from: Journal,
  steps: readonly Step[],
  list: 'done' | 'undone',
): Promise<Journal> {
  let journal = from;
  for (const [at, { name, what, act }] of steps.entries()) {
    if (journal[list]?.includes(name) === true) continue;
    signal.throwIfAborted();
    report.note(`step ${at + 1} of ${steps.length}: ${what}`);
    const changes = await act(journal);
    journal = await writeJournal(files, {
      ...journal,
      ...changes,
      [list]: [...(journal[list] ?? []), name],
    });
  }
  return journal;
}

/** Wraps a step that has nothing to add to the journal. */
async function withoutJournalUpdate(work: Promise<void>): Promise<Partial<Journal>> {
  await work;
  return {};
}
