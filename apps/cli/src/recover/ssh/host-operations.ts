/* Everything that `recover --ssh` can ask of a host. The steps are those of a local `recover`, and they keep the same journal. */
import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { existsOnHost } from '@etcd-kloset/hosts';
import {
  type AttachedFile,
  type DatabaseFile,
  findRestoreTool,
  type KnownMember,
  compareAttachmentsWithHost,
  OWN_PREFIX,
  removeTree,
} from '@etcd-kloset/restore';
import { finishNewNode, issueHostCertificates } from '../set-up-new-kubeadm-host.ts';
import { checkRestoredMember } from '../check-member.ts';
import { createHostProbes } from '../checks/host-probes.ts';
import { findHostTools, copyToolIfInContainer, makeToolFolder } from '../choose-tools.ts';
import { type MemberOptions } from '../find-member.ts';
import { startControlPlanePods, startEtcd } from '../host-control.ts';
import * as joining from '../join-member.ts';
import {
  type RecoveryContext,
  type Journal,
  type NewClusterOptions,
  removeJournal,
  writeJournal,
} from '../journal.ts';
import { makeFolder, restoreFileIntoSubfolder } from '../stage-restored-data.ts';
import {
  listMemberFolders,
  withDataInSubfolder,
  recoveryFolderNames,
  type RecoverableMember,
} from '../member-folders.ts';
import { requireMembersStopped } from '../members.ts';
import { resolveTlsPaths, waitForPeerPort } from '../probe-peer-ports.ts';
import { lockHost, requireNoNestedMounts, requireSpace } from '../preconditions.ts';
import { restoreAttachedFiles } from '../restore-attachments.ts';
import { copyMember, removeMemberCopy } from '../save-member-as-snapshot.ts';
import { deleteStaleLeases } from '../delete-stale-kubernetes-leases.ts';
import { recoverySteps, runSteps, undoSteps } from '../steps.ts';
import { readPreRecoveryData, requirePreRecoveryData } from '../bump-revision-on-undo.ts';
import { MISSED_PINGS, PING_MS } from './message-frames.ts';
import { chooseAddress, identifyHost, inspectHost, inspectMember } from './inspect-host.ts';
import { createFileOperations } from './transfer.ts';

export type HostOperations = ReturnType<typeof createHostOperations>;

/** Each operation takes at most one argument. Arguments and results must be plain data: see `encodeFrame`. */
export function createHostOperations(context: RecoveryContext) {
  return {
    ...createHostProbes(context),
    ...createFileOperations(),
    ...createInspectOperations(context),
    ...createRecoveryOperations(context),
    ...createJoinOperations(context),
  };
}

/** An agent that lost its connection without noticing holds the lock until it has missed its pings. */
const LOCK_WAIT_MS = (MISSED_PINGS + 4) * PING_MS;

function createInspectOperations(context: RecoveryContext) {
  const { files, signal } = context;
  return {
    /** Takes the host's lock, which is held until the agent ends. */
    async lock(): Promise<void> {
      for (const until = Date.now() + LOCK_WAIT_MS; ;) {
        try {
          await lockHost(files);
          return;
        } catch (error) {
          if (Date.now() > until) throw error;
          await sleep(500, undefined, { signal });
        }
      }
    },
    identify: () => identifyHost(context),
    inspectHost: (options: MemberOptions) => inspectHost(context, options),
    inspectMember: (member: RecoverableMember) => inspectMember(context, member),
    chooseAddress,
    hasFile: (file: string) => existsOnHost(files, file),
    async requireRoom({ member, bytes }: { member: RecoverableMember; bytes: number }) {
      await requireNoNestedMounts(files, member);
      await requireSpace(listMemberFolders(files, member)[0]!, bytes);
    },
    requireStopped: ({ member, others }: { member: RecoverableMember; others: readonly KnownMember[] }) =>
      requireMembersStopped(files, member, others),
    async findTools({ member, version }: { member: RecoverableMember; version: string | undefined }) {
      const { restore, etcd } = await findHostTools(context, member, version);
      return {
        restore: restore && (await copyToolIfInContainer(files, restore)),
        etcd: etcd && (await copyToolIfInContainer(files, etcd)),
      };
    },
    /** @returns where a program of this name should be uploaded */
    placeTool: async (name: string) => path.join(await makeToolFolder(files), name),
    identifyTool: (file: string) => findRestoreTool(file, signal),
    async listMissingFiles(attached: readonly AttachedFile[]): Promise<string[]> {
      return (await compareAttachmentsWithHost(attached, files.root)).missing.map(({ name }) => name);
    },
  };
}

function createRecoveryOperations(context: RecoveryContext) {
  const { files } = context;
  const incomingFolder = ({ host }: Journal): string =>
    path.join(listMemberFolders(files, host)[0]!, `${OWN_PREFIX}incoming`);
  const removeFolders = async ({ host }: Journal, isRemoved: (name: string) => boolean): Promise<void> => {
    for (const folder of listMemberFolders(files, host)) {
      const names = await readdir(folder).catch(() => []);
      for (const name of names.filter(isRemoved)) await removeTree(path.join(folder, name));
    }
  };
  return {
    async writeJournal(journal: Journal): Promise<Journal> {
      const written = await writeJournal(files, journal);
      // A recovery replaces an interrupted --rejoin.
      await joining.removeJoinState(files);
      return written;
    },
    /** @returns where a database should be uploaded: on etcd's own disk, which was checked for space */
    async placeDatabase(journal: Journal): Promise<string> {
      await makeFolder(listMemberFolders(files, journal.host)[0]!, journal.host);
      await removeTree(incomingFolder(journal));
      await mkdir(incomingFolder(journal), { mode: 0o700 });
      return path.join(incomingFolder(journal), 'db');
    },
    async restoreDatabase(request: {
      journal: Journal;
      source: DatabaseFile;
      into: 'ready' | 'bumped';
      options: NewClusterOptions;
    }) {
      const { journal, source, into, options } = request;
      try {
        await restoreFileIntoSubfolder(
          context,
          journal,
          source,
          recoveryFolderNames(journal.id)[into],
          options,
        );
      } finally {
        await removeTree(incomingFolder(journal));
      }
    },
    /** Removes data that was prepared but never used, including that of earlier attempts. */
    async discardPrepared({ journal, kind }: { journal: Journal; kind: 'ready' | 'bumped' }): Promise<void> {
      await removeTree(incomingFolder(journal));
      await removeFolders(journal, (name) => name.startsWith(recoveryFolderNames('')[kind]));
    },
    async putFiles({
      journal,
      attached,
    }: {
      journal: Journal;
      attached: readonly AttachedFile[];
    }): Promise<Journal> {
      await restoreAttachedFiles(context, { files: attached, lines: [] }, journal.id);
      if (journal.newHost !== undefined) await issueHostCertificates(context, journal.newHost);
      return writeJournal(files, { ...journal, done: [...journal.done, 'files'] });
    },
    /** Does nothing if the step is done, or if this host has no such step. */
    runStep({
      journal,
      name,
      list,
    }: {
      journal: Journal;
      name: string;
      list: 'done' | 'undone';
    }): Promise<Journal> {
      const steps = list === 'done' ? recoverySteps(context, journal) : undoSteps(context, journal);
      return runSteps(
        context,
        journal,
        steps.filter((step) => step.name === name),
        list,
      );
    },
    waitForPeerPort: ({ host, timeoutMs }: { host: RecoverableMember; timeoutMs: number }) =>
      waitForPeerPort(host.peerUrls, resolveTlsPaths(files, host.tls), timeoutMs, context.signal),
    async checkRestored(journal: Journal): Promise<Journal> {
      if (journal.done.includes('check')) return journal;
      return writeJournal(files, {
        ...journal,
        ...(await checkRestoredMember(context, journal)),
        done: [...journal.done, 'check'],
      });
    },
    deleteStaleLeases: ({ host, revision }: { host: RecoverableMember; revision: number }) =>
      deleteStaleLeases(context, host, revision),
    async finishNewNode({ newHost }: Journal): Promise<void> {
      if (newHost !== undefined) await finishNewNode(context, newHost);
    },
    copyMember: ({ journal, data }: { journal: Journal; data: 'current' | 'old' }) =>
      copyMember(
        context,
        journal,
        data === 'old'
          ? withDataInSubfolder(journal.host, recoveryFolderNames(journal.id).before)
          : journal.host,
      ),
    removeMemberCopy: (journal: Journal) => removeMemberCopy(context, journal),
    async readOldData(journal: Journal) {
      await requirePreRecoveryData(context, journal);
      return readPreRecoveryData(files, journal);
    },
  };
}

function createJoinOperations(context: RecoveryContext) {
  const { files, signal } = context;
  type Change = Record<'via' | 'member', RecoverableMember>;
  return {
    async retireOldMember(state: joining.JoinState): Promise<joining.JoinState> {
      const retired = await joining.retireOldMember(context, state);
      // The journal is removed, because undoing or resuming an earlier recovery would restart an old cluster.
      await removeJournal(files);
      return retired;
    },
    addLearner: ({ via, member }: Change) => joining.addLearner(context, via, member),
    promoteLearner: ({ via, member }: Change) => joining.promoteLearner(context, via, member),
    fetchAsLearner: ({ state, members }: { state: joining.JoinState; members: string }) =>
      joining.syncDataAsLearner(context, state, members),
    async startJoinedEtcd(state: joining.JoinState): Promise<void> {
      await joining.moveSyncedDataIntoPlace(context, state);
      await startEtcd({ files, member: state.host, signal });
    },
    async finishJoin({ host }: joining.JoinState): Promise<void> {
      await startControlPlanePods({ files, member: host });
      await joining.removeJoinState(files);
    },
  };
}
