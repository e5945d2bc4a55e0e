/*
 * Everything that the engine can ask of a host. The engine calls the local host directly, and other hosts through their
 * agents.
 */
import { hash } from 'node:crypto';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { existsOnHost, readHostText, resolveHostPath } from '@etcd-kloset/hosts';
import { hashMemberRows, readKnownMembers } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  type AttachedFile,
  compareAttachmentsWithHost,
  type DatabaseFile,
  findProgram,
  findRestoreTool,
  type KnownMember,
  OWN_PREFIX,
  removeTree,
  endLeasesInDatabase,
} from '@etcd-kloset/restore';
import { type HostContext } from '../host-context.ts';
import { findDependentUnits, startDependentUnits } from './dependent-units.ts';
import { type MemberLeaseRequest, readMemberLeases } from './member-leases.ts';
import { createSpareOperations } from './rehearsal/spare-operations.ts';
import { createFileOperations } from '../ssh/transfer.ts';
import { createApiServerOperations } from './api-server-host.ts';
import { copyToolIfInContainer, findHostTools, makeToolFolder } from './choose-tools.ts';
import { groupMembersByHash } from './compare-members.ts';
import { provideImage, pullImage } from './containerd.ts';
import { copyMemberDataAndApplyWal, removeMemberCopy } from './copy-member.ts';
import { deleteStaleLeases } from './delete-stale-kubernetes-leases.ts';
import { startControlPlanePods, startEtcd, hasMemberFolder } from './host-control.ts';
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
import { readPreRecoveryData } from './pre-recovery-data.ts';
import { requireNoNestedMounts, requireDiskSpaceForRestore } from './preconditions.ts';
import { probePeers } from './probe-member.ts';
import { resolveTlsPaths, waitForPeerPort } from './probe-peer-ports.ts';
import { stageReplacements } from './replace-files.ts';
import { listRestoredFiles, removeRestoredFiles, restoreAttachedFiles } from './restore-attachments.ts';
import { finalizeNewControlPlaneNode, issueHostCertificates } from './set-up-new-kubeadm-host.ts';
import { ensureFolderWithOwner, restoreFileIntoSubfolder } from './stage-restored-data.ts';
import { type RecoveryStep, runRecoveryStep, runUndoStep, type StepRequest, type UndoStep } from './steps.ts';
import { hasV2Keys } from './v2-keys.ts';

export type HostOperations = ReturnType<typeof createHostOperations>;

/** Each operation takes at most one argument. Arguments and results must be plain data: see `encodeFrame`. */
export function createHostOperations(context: HostContext) {
  return {
    ...createHostProbes(context),
    ...createFileOperations(),
    ...createInspectOperations(context),
    ...createRecoveryOperations(context),
    ...createJoinOperations(context),
    ...createApiServerOperations(context),
    ...createSpareOperations(context),
  };
}

function createInspectOperations(context: HostContext) {
  const { hostFileSystem, signal } = context;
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
    groupMembersByHash: ({ member, names }: { member: RecoverableMember; names: readonly string[] }) =>
      groupMembersByHash(context, member, names),
    hashMemberRows: ({ member, revision }: { member: RecoverableMember; revision: number }) =>
      hashMemberRows(resolveHostPath(hostFileSystem, member.dataDir).here, revision),
    inspectKubernetes: (member: RecoverableMember) => inspectKubernetes(context, member),
    findDependentUnits: (unit: string) => findDependentUnits(context, unit),
    hasV2Keys: (request: Parameters<typeof hasV2Keys>[1]) => hasV2Keys(context, request),
    readMemberLeases: (request: MemberLeaseRequest) => readMemberLeases(hostFileSystem, request),
    chooseAddress,
    hasFile: (file: string) => existsOnHost(hostFileSystem, file),
    hasProgram: async (name: string) => (await findProgram(name)) !== undefined,
    readText: (file: string) => readHostText(hostFileSystem, file),
    async requireSpace({ member, bytes }: { member: RecoverableMember; bytes: number }) {
      await requireNoNestedMounts(hostFileSystem, member);
      await requireDiskSpaceForRestore(listDataAndWalFolders(hostFileSystem, member)[0]!, bytes);
    },
    probePeers: ({ member, others }: { member: RecoverableMember; others: readonly KnownMember[] }) =>
      probePeers(context, member, others),
    findTools: ({ member, version }: { member: RecoverableMember; version: string | undefined }) =>
      findHostTools(hostFileSystem, member, version),
    /** @returns why the image could not be pulled */
    pullImage: (image: string) => pullImage(context, image),
    provideImage: (image: string) => provideImage(context, image),
    /** @returns a path of the program that remains valid after etcd's container has stopped */
    keepTool: (file: string) => copyToolIfInContainer(hostFileSystem, file),
    /** @returns where a program of this name should be uploaded */
    placeTool: async (name: string) => path.join(await makeToolFolder(hostFileSystem), name),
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
      } = await compareAttachmentsWithHost(attachedFiles, hostFileSystem.root);
      const sha256ByFileName: Record<string, string> = {};
      for (const name of [...differingFiles, ...presentFiles])
        sha256ByFileName[name] = hash(
          'sha256',
          await readFile(resolveHostPath(hostFileSystem, name).here).catch(() => ''),
        );
      return {
        missing: missingFiles.map(({ name }) => name),
        sha256s: sha256ByFileName,
        elsewhere: namesOutsidePresets,
      };
    },
    /** Reads the members from the data that a recovery has moved aside, or is about to. */
    async readOldMembers({ host, id }: Journal): Promise<readonly KnownMember[]> {
      const { here: localDataDir } = resolveHostPath(hostFileSystem, host.dataDir);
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
  const { hostFileSystem } = context;
  const getIncomingFolder = ({ host }: Journal): string =>
    path.join(listDataAndWalFolders(hostFileSystem, host)[0]!, `${OWN_PREFIX}incoming`);
  return {
    async writeJournal(journal: Journal): Promise<Journal> {
      await writeJournal(hostFileSystem, journal);
      // Remove the state of an interrupted --rejoin, because the recovery supersedes it.
      await joining.removeJoinState(hostFileSystem);
      return journal;
    },
    writePlanFile: (journal: Journal) => writePlanFile(hostFileSystem, journal),
    /** @returns where a database should be written: on etcd's own disk, which was checked for space */
    async placeDatabase(journal: Journal): Promise<string> {
      await ensureFolderWithOwner(listDataAndWalFolders(hostFileSystem, journal.host)[0]!, journal.host);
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
      const { journal, source: databaseFile, into: targetSubfolderKind, options } = request;
      try {
        await restoreFileIntoSubfolder(
          context,
          journal,
          databaseFile,
          getRecoveryFolderNames(journal.id)[targetSubfolderKind],
          options,
        );
      } finally {
        await removeTree(getIncomingFolder(journal));
      }
    },
    /** Removes data that was prepared but never used, including that of earlier attempts. */
    async discardPrepared({
      journal,
      kind: subfolderKind,
    }: {
      journal: Journal;
      kind: 'ready' | 'bumped';
    }): Promise<void> {
      await removeTree(getIncomingFolder(journal));
      for (const folder of listDataAndWalFolders(hostFileSystem, journal.host)) {
        for (const name of await readdir(folder).catch(() => []))
          if (name.startsWith(getRecoveryFolderNames('')[subfolderKind]))
            await removeTree(path.join(folder, name));
      }
    },
    /** The step `files`. @param replacements the content of the journal's `replacedFiles` */
    async putFiles(request: {
      journal: Journal;
      attached: readonly AttachedFile[];
      replacements: readonly Uint8Array[];
    }): Promise<Journal> {
      const { journal, attached: attachedFiles, replacements: replacementFileContents } = request;
      await restoreAttachedFiles(context, attachedFiles, journal.id);
      if (journal.newHost !== undefined) await issueHostCertificates(context, journal.newHost);
      if (journal.replacedFiles !== undefined)
        await stageReplacements(hostFileSystem, journal, replacementFileContents);
      return writeJournal(hostFileSystem, { ...journal, done: [...journal.done, 'files'] });
    },
    /** Restores files on a host that has no journal, or none yet. */
    restoreFiles: (attachedFiles: readonly AttachedFile[]) =>
      restoreAttachedFiles(context, attachedFiles, undefined),
    listRestoredFiles: (recoveryId: string | undefined) =>
      Promise.resolve(listRestoredFiles(hostFileSystem, recoveryId)),
    removeRestoredFiles: () => removeRestoredFiles(context, undefined),
    runRecoveryStep: (request: StepRequest<RecoveryStep>) => runRecoveryStep(context, request),
    runUndoStep: (request: StepRequest<UndoStep>) => runUndoStep(context, request),
    waitForPeerPort: ({ host, timeoutMs }: { host: RecoverableMember; timeoutMs: number }) =>
      waitForPeerPort(host.peerUrls, resolveTlsPaths(hostFileSystem, host.tls), timeoutMs, context.signal),
    deleteStaleLeases: ({ host, revision }: { host: RecoverableMember; revision: number }) =>
      deleteStaleLeases(context, host, revision),
    async finishNewNode({ newHost }: Journal): Promise<void> {
      if (newHost !== undefined && newHost.hasControlPlane !== false)
        await finalizeNewControlPlaneNode(context, newHost);
    },
    copyMember({ journal, data: currentOrOldData }: { journal: Journal; data: 'current' | 'old' }) {
      const { host, id } = journal;
      return copyMemberDataAndApplyWal(
        context,
        journal,
        currentOrOldData === 'old' ? withDataInSubfolder(host, getRecoveryFolderNames(id).before) : host,
      );
    },
    endLeases: ({ file, ageSeconds }: { file: string; ageSeconds: number }) =>
      endLeasesInDatabase(file, ageSeconds),
    /** If an undo leaves etcd stopped for lack of data, its units stay stopped until the next recovery. */
    startDependentUnits: async ({ member, waits }: { member: RecoverableMember; waits: boolean }) =>
      (await hasMemberFolder(hostFileSystem, member)) ? startDependentUnits(context, waits) : [],
    removeMemberCopy: (journal: Journal) => removeMemberCopy(context, journal),
    readOldData: (journal: Journal) => readPreRecoveryData(hostFileSystem, journal),
  };
}

function createJoinOperations(context: HostContext) {
  const { hostFileSystem, signal } = context;
  type Change = Record<'via' | 'member', RecoverableMember>;
  return {
    async retireOldMember(state: joining.JoinState): Promise<joining.JoinState> {
      const updatedJoinState = await joining.stopOldMemberAndMoveDataAside(context, state);
      // The journal is removed, because undoing or resuming an earlier recovery would restart an old cluster.
      await removeJournal(hostFileSystem);
      return updatedJoinState;
    },
    addLearner: ({ via: healthyMember, member }: Change) =>
      joining.addLearner(context, healthyMember, member),
    promoteLearner: ({ via: healthyMember, member }: Change) =>
      joining.promoteLearner(context, healthyMember, member),
    fetchAsLearner: ({ state, members: initialClusterText }: { state: joining.JoinState; members: string }) =>
      joining.syncDataAsLearner(context, state, initialClusterText),
    async startJoinedEtcd(state: joining.JoinState): Promise<void> {
      await joining.moveSyncedDataIntoPlace(context, state);
      await startEtcd({ hostFileSystem, member: state.host, signal });
    },
    async finishJoin({ host }: joining.JoinState): Promise<void> {
      await startControlPlanePods({ hostFileSystem, member: host });
      await joining.removeJoinState(hostFileSystem);
    },
  };
}
