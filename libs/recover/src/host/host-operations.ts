/*
 * Everything that the engine can ask of a host. The engine calls the local host directly, and other hosts through their
 * agents.
 */
import { hash } from 'node:crypto';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { existsOnHost, resolveHostPath } from '@etcd-kloset/hosts';
import { readKnownMembers } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  type AttachedFile,
  compareAttachmentsWithHost,
  type DatabaseFile,
  findRestoreTool,
  type KnownMember,
  OWN_PREFIX,
  removeTree,
} from '@etcd-kloset/restore';
import { type HostContext } from '../host-context.ts';
import { createFileOperations } from '../ssh/transfer.ts';
import { copyToolIfInContainer, findHostTools, makeToolFolder } from './choose-tools.ts';
import { copyMemberDataAndApplyWal, removeMemberCopy } from './copy-member.ts';
import { deleteStaleLeases } from './delete-stale-kubernetes-leases.ts';
import { startControlPlanePods, startEtcd } from './host-control.ts';
import { lockHost } from './host-lock.ts';
import { createHostProbes } from './host-probes.ts';
import { chooseAddress, identifyHost, inspectHost, inspectMember } from './inspect-host.ts';
import { inspectKubernetes } from './inspect-kubernetes.ts';
import * as joining from './join-member.ts';
import {
  type Journal,
  type NewClusterOptions,
  removeJournal,
  writeJournal,
  writePlanFile,
} from './journal.ts';
import {
  listDataAndWalFolders,
  type RecoverableMember,
  getRecoveryFolderNames,
  withDataInSubfolder,
} from './member-folders.ts';
import { findRunningMembers } from './members.ts';
import { readPreRecoveryData } from './pre-recovery-data.ts';
import { requireNoNestedMounts, requireDiskSpaceForRestore } from './preconditions.ts';
import { resolveTlsPaths, waitForPeerPort } from './probe-peer-ports.ts';
import { stageReplacements } from './replace-files.ts';
import { listRestoredFiles, removeRestoredFiles, restoreAttachedFiles } from './restore-attachments.ts';
import { finalizeNewControlPlaneNode, issueHostCertificates } from './set-up-new-kubeadm-host.ts';
import { ensureFolderWithOwner, restoreFileIntoSubfolder } from './stage-restored-data.ts';
import { type RecoveryStep, runRecoveryStep, runUndoStep, type StepRequest, type UndoStep } from './steps.ts';

export type HostOperations = ReturnType<typeof createHostOperations>;

/** Each operation takes at most one argument. Arguments and results must be plain data: see `encodeFrame`. */
export function createHostOperations(context: HostContext) {
  return {
    ...createHostProbes(context),
    ...createFileOperations(),
    ...createInspectOperations(context),
    ...createRecoveryOperations(context),
    ...createJoinOperations(context),
  };
}

function createInspectOperations(context: HostContext) {
  const { files, signal } = context;
  let unlock: (() => void) | undefined;
  return {
    /** Takes the host's lock, which is held until `unlock` or the end of the process. */
    async lock(operator: string): Promise<void> {
      unlock = await lockHost(context, operator);
    },
    unlock: () => Promise.resolve(unlock?.()),
    identify: () => identifyHost(context),
    inspectHost: (options: Parameters<typeof inspectHost>[1]) => inspectHost(context, options),
    /** Only the local host can be given a snapshot, because the key stays on the operator's machine. */
    inspectMember: ({
      member,
      snapshot,
    }: {
      member: RecoverableMember;
      snapshot?: OpenedSnapshot | undefined;
    }) => inspectMember(context, member, snapshot),
    inspectKubernetes: (member: RecoverableMember) => inspectKubernetes(context, member),
    chooseAddress,
    hasFile: (file: string) => existsOnHost(files, file),
    async requireSpace({ member, bytes }: { member: RecoverableMember; bytes: number }) {
      await requireNoNestedMounts(files, member);
      await requireDiskSpaceForRestore(listDataAndWalFolders(files, member)[0]!, bytes);
    },
    findRunningMembers: ({ member, others }: { member: RecoverableMember; others: readonly KnownMember[] }) =>
      findRunningMembers(files, member, others),
    findTools: ({ member, version }: { member: RecoverableMember; version: string | undefined }) =>
      findHostTools(files, member, version),
    /** @returns a path of the program that remains valid after etcd's container has stopped */
    keepTool: (file: string) => copyToolIfInContainer(files, file),
    /** @returns where a program of this name should be uploaded */
    placeTool: async (name: string) => path.join(await makeToolFolder(files), name),
    identifyTool: (file: string) => findRestoreTool(file, signal),
    /**
     * Compares attached files with the host's files. The caller may omit their content, because they can contain
     * private keys.
     */
    async compareFiles(attachedFiles: readonly AttachedFile[]) {
      const {
        missing: missingFiles,
        different: differingFiles,
        present: presentFiles,
        elsewhere: namesOutsidePresets,
      } = await compareAttachmentsWithHost(attachedFiles, files.root);
      const sha256s: Record<string, string> = {};
      for (const name of [...differingFiles, ...presentFiles])
        sha256s[name] = hash('sha256', await readFile(resolveHostPath(files, name).here).catch(() => ''));
      return { missing: missingFiles.map(({ name }) => name), sha256s, elsewhere: namesOutsidePresets };
    },
    /** Reads the members from the data that a recovery has moved aside, or is about to. */
    async readOldMembers({ host, id }: Journal): Promise<readonly KnownMember[]> {
      const { here: localDataDir } = resolveHostPath(files, host.dataDir);
      const membersInOldData = await readKnownMembers(
        path.join(localDataDir, getRecoveryFolderNames(id).before),
      );
      const members =
        typeof membersInOldData === 'string' ? await readKnownMembers(localDataDir) : membersInOldData;
      return typeof members === 'string' ? [] : members;
    },
  };
}

function createRecoveryOperations(context: HostContext) {
  const { files } = context;
  const getIncomingFolder = ({ host }: Journal): string =>
    path.join(listDataAndWalFolders(files, host)[0]!, `${OWN_PREFIX}incoming`);
  return {
    async writeJournal(journal: Journal): Promise<Journal> {
      await writeJournal(files, journal);
      // Remove the state of an interrupted --rejoin, because the recovery supersedes it.
      await joining.removeJoinState(files);
      return journal;
    },
    writePlanFile: (journal: Journal) => writePlanFile(files, journal),
    /** @returns where a database should be written: on etcd's own disk, which was checked for space */
    async placeDatabase(journal: Journal): Promise<string> {
      await ensureFolderWithOwner(listDataAndWalFolders(files, journal.host)[0]!, journal.host);
      await removeTree(getIncomingFolder(journal));
      await mkdir(getIncomingFolder(journal), { mode: 0o700 });
      return path.join(getIncomingFolder(journal), 'db');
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
          getRecoveryFolderNames(journal.id)[into],
          options,
        );
      } finally {
        await removeTree(getIncomingFolder(journal));
      }
    },
    /** Removes data that was prepared but never used, including that of earlier attempts. */
    async discardPrepared({ journal, kind }: { journal: Journal; kind: 'ready' | 'bumped' }): Promise<void> {
      await removeTree(getIncomingFolder(journal));
      for (const folder of listDataAndWalFolders(files, journal.host)) {
        for (const name of await readdir(folder).catch(() => []))
          if (name.startsWith(getRecoveryFolderNames('')[kind])) await removeTree(path.join(folder, name));
      }
    },
    /** The step `files`. @param replacements the content of the journal's `replacedFiles` */
    async putFiles(request: {
      journal: Journal;
      attached: readonly AttachedFile[];
      replacements: readonly Uint8Array[];
    }): Promise<Journal> {
      const { journal, attached: attachedFiles, replacements } = request;
      await restoreAttachedFiles(context, attachedFiles, journal.id);
      if (journal.newHost !== undefined) await issueHostCertificates(context, journal.newHost);
      if (journal.replacedFiles !== undefined) await stageReplacements(files, journal, replacements);
      return writeJournal(files, { ...journal, done: [...journal.done, 'files'] });
    },
    /** Restores files on a host that has no journal, or none yet. */
    restoreFiles: (attachedFiles: readonly AttachedFile[]) =>
      restoreAttachedFiles(context, attachedFiles, undefined),
    listRestoredFiles: (recoveryId: string | undefined) =>
      Promise.resolve(listRestoredFiles(files, recoveryId)),
    removeRestoredFiles: () => removeRestoredFiles(context, undefined),
    runRecoveryStep: (request: StepRequest<RecoveryStep>) => runRecoveryStep(context, request),
    runUndoStep: (request: StepRequest<UndoStep>) => runUndoStep(context, request),
    waitForPeerPort: ({ host, timeoutMs }: { host: RecoverableMember; timeoutMs: number }) =>
      waitForPeerPort(host.peerUrls, resolveTlsPaths(files, host.tls), timeoutMs, context.signal),
    deleteStaleLeases: ({ host, revision }: { host: RecoverableMember; revision: number }) =>
      deleteStaleLeases(context, host, revision),
    async finishNewNode({ newHost }: Journal): Promise<void> {
      if (newHost !== undefined) await finalizeNewControlPlaneNode(context, newHost);
    },
    copyMember({ journal, data }: { journal: Journal; data: 'current' | 'old' }) {
      const { host, id } = journal;
      return copyMemberDataAndApplyWal(
        context,
        journal,
        data === 'old' ? withDataInSubfolder(host, getRecoveryFolderNames(id).before) : host,
      );
    },
    removeMemberCopy: (journal: Journal) => removeMemberCopy(context, journal),
    readOldData: (journal: Journal) => readPreRecoveryData(files, journal),
  };
}

function createJoinOperations(context: HostContext) {
  const { files, signal } = context;
  type Change = Record<'via' | 'member', RecoverableMember>;
  return {
    async retireOldMember(state: joining.JoinState): Promise<joining.JoinState> {
      const updatedJoinState = await joining.retireOldMember(context, state);
      // The journal is removed, because undoing or resuming an earlier recovery would restart an old cluster.
      await removeJournal(files);
      return updatedJoinState;
    },
    addLearner: ({ via: healthyMember, member }: Change) =>
      joining.addLearner(context, healthyMember, member),
    promoteLearner: ({ via: healthyMember, member }: Change) =>
      joining.promoteLearner(context, healthyMember, member),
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
