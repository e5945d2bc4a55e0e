import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { HELD_MANIFESTS_FOLDER, type HostFiles } from '@etcd-kloset/hosts';
import {
  type AttachedFile,
  selectSharedHostFiles,
  restoreHostFiles,
  type RestoredHostFile,
  removeRestoredHostFiles,
} from '@etcd-kloset/restore';
import { type HostContext } from '../host-context.ts';
import { STATE_FOLDER } from '../host-folders.ts';
import { isManifestCopy, listOtherPods, MANIFESTS, markMountedFiles } from './attached-pods.ts';
import { writeStateFile } from './journal.ts';
import { isFolder } from './member-folders.ts';

/** A blank host without etcd's package gets this unit among the administrator's. */
export const PACKAGED_UNIT = /^(usr\/(local\/)?)?lib\/systemd\/system\/etcd\.service$/;

/** A host that has a member keeps the way in which it starts its programs. */
const UNITS = /\/systemd\/system\/(etcd|kubelet)/;

/**
 * Returns the attached files that a host should have. A host other than the one that was backed up gets only the
 * files that all hosts share.
 *
 * @param memberName the name of the host's member. Undefined for a blank host that replaces a lost one: it gets all
 * files, and its manifests are held back until etcd has its data
 */
export function selectAttachmentsForHost(
  attachedFiles: readonly AttachedFile[],
  memberName: string | undefined,
): AttachedFile[] {
  if (memberName === undefined) {
    return markMountedFiles(attachedFiles).map((file) => ({
      ...file,
      name: file.name
        .replace(MANIFESTS, `etc/kubernetes/${HELD_MANIFESTS_FOLDER}/`)
        .replace(PACKAGED_UNIT, 'etc/systemd/system/etcd.service'),
    }));
  }
  return (
    areFromMemberHost(attachedFiles, memberName) ? attachedFiles : selectFilesForOtherHosts(attachedFiles)
  ).filter(({ name }) => !MANIFESTS.test(name) && !UNITS.test(name));
}

/**
 * Returns the files for a host that takes over the name and the address of a lost one. Pods that do not use etcd start
 * at once.
 *
 * @param hasKubelet a host without one may be the workstation, which must not get files outside the preset locations
 */
export function selectFilesForSameIdentity(
  attachedFiles: readonly AttachedFile[],
  hasKubelet: boolean,
): AttachedFile[] {
  const otherManifests = listOtherPods(attachedFiles).map(({ manifest }) => manifest);
  return selectAttachmentsForHost(attachedFiles, undefined).map((file, index) => {
    const { name } = attachedFiles[index]!;
    if (otherManifests.includes(name.replace(MANIFESTS, ''))) return { ...file, name };
    return hasKubelet ? file : { ...file, isMounted: false };
  });
}

/** /etc/kubernetes can hold anything of the backed-up host, so other hosts get only its keys and what the pods mount. */
export function selectFilesForOtherHosts(attachedFiles: readonly AttachedFile[]): AttachedFile[] {
  const marked = markMountedFiles(attachedFiles);
  return selectSharedHostFiles(
    attachedFiles.filter(
      ({ name }, index) =>
        marked[index]!.isMounted === true || !/^etc\/kubernetes\/(?!(pki|ssl)\/)/.test(name),
    ),
  );
}

/**
 * Writes the files and records them for `--undo`. @param recoveryId the id of the recovery, or undefined if there is no journal
 */
export async function restoreAttachedFiles(
  context: Pick<HostContext, 'hostFileSystem' | 'report'>,
  missing: readonly AttachedFile[],
  recoveryId: string | undefined,
): Promise<void> {
  const { root } = context.hostFileSystem;
  const previousRecord = readRestoredFilesRecord(context.hostFileSystem);
  const isRecordOfSameRecovery =
    previousRecord !== undefined && [undefined, recoveryId].includes(previousRecord.recovery);
  if (missing.length === 0 && !isRecordOfSameRecovery) return;
  const createdFolders = new Set(isRecordOfSameRecovery ? previousRecord.folders : []);
  for (const { name } of missing) {
    for (let folder = path.dirname(name); folder !== '.'; folder = path.dirname(folder)) {
      if (!(await isFolder(path.join(root, folder)))) createdFolders.add(folder);
    }
  }
  const addedFiles = missing.map(({ name, bytes, linkTo }) => ({
    name,
    linkTo,
    sha256: hash('sha256', bytes, 'hex'),
  }));
  // The list is written first, so that `--undo` finds the files even if this process is killed.
  const restoredFilesRecord: RestoredFilesRecord = {
    recovery: recoveryId,
    files: [...(isRecordOfSameRecovery ? previousRecord.files : []), ...addedFiles],
    folders: [...createdFolders],
  };
  await writeStateFile(
    context.hostFileSystem,
    RESTORED_FILES_RECORD,
    `${JSON.stringify(restoredFilesRecord, undefined, 2)}\n`,
  );
  const restoredFiles = await restoreHostFiles(missing, root);
  if (restoredFiles.length > 0)
    context.report.note(`restored ${formatCountWithNoun(restoredFiles.length, 'attached file')}`);
}

/**
 * The record of restored files. It is separate from the journal, because a blank host gets its files before it has a journal.
 */
interface RestoredFilesRecord {
  readonly recovery?: string | undefined;
  readonly files: readonly RestoredHostFile[];
  readonly folders: readonly string[];
}

const RESTORED_FILES_RECORD = 'put-back.json';

function readRestoredFilesRecord({ root }: HostFiles): RestoredFilesRecord | undefined {
  const file = path.join(root, STATE_FOLDER, RESTORED_FILES_RECORD);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as RestoredFilesRecord) : undefined;
}

/**
 * Returns the names of the files that a recovery has restored.
 *
 * @param recoveryId the id of the recovery, or undefined for files that were restored without a journal
 */
export function listRestoredFiles(hostFileSystem: HostFiles, recoveryId: string | undefined): string[] {
  const restoredFilesRecord = readRestoredFilesRecord(hostFileSystem);
  return restoredFilesRecord !== undefined && [undefined, recoveryId].includes(restoredFilesRecord.recovery)
    ? restoredFilesRecord.files.map(({ name }) => name)
    : [];
}

/** Removes the files of {@link listRestoredFiles}, except those that have changed since. */
export async function removeRestoredFiles(
  { hostFileSystem, report }: Pick<HostContext, 'hostFileSystem' | 'report'>,
  recoveryId: string | undefined,
): Promise<void> {
  if (listRestoredFiles(hostFileSystem, recoveryId).length === 0) return;
  const restoredFilesRecord = readRestoredFilesRecord(hostFileSystem)!;
  const changedFiles = await removeRestoredHostFiles(
    restoredFilesRecord.files,
    restoredFilesRecord.folders,
    hostFileSystem.root,
  );
  if (changedFiles.length > 0) report.note(`kept because they have changed: ${changedFiles.join(', ')}`);
  await rm(path.join(hostFileSystem.root, STATE_FOLDER, RESTORED_FILES_RECORD), { force: true });
}

/**
 * Whether the files come from the host of this member, according to etcd's manifest or configuration among
 * them.
 */
function areFromMemberHost(files: readonly AttachedFile[], memberName: string): boolean {
  return files.some(
    ({ name, bytes }) =>
      /etcd/.test(name) &&
      !isManifestCopy(name) &&
      /\.(ya?ml|env|service)$|default\/etcd$/.test(name) &&
      new RegExp(`(--name[= ]|\\bname: *|ETCD_NAME=)["']?${escapeRegExp(memberName)}["']?\\s`).test(
        Buffer.from(bytes).toString('utf8'),
      ),
  );
}

export function escapeRegExp(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
}
