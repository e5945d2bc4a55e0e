import { lchown, mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { type HostFiles, resolveHostPath } from '@etcd-kloset/hosts';
import {
  type DatabaseFile,
  type FileRestorePlan,
  OWN_PREFIX,
  planFileRestore,
  removeTree,
  restoreFileToDataDir,
} from '@etcd-kloset/restore';
import { type HostContext } from '../host-context.ts';
import { type Journal, type NewClusterOptions } from './journal.ts';
import { listDataAndWalFolders, isFolder, type RecoverableMember } from './member-folders.ts';

/**
 * Restores a database file into the subfolder `name` of etcd's data directory and of its WAL directory, replacing what
 * an earlier attempt left there. The slow and fallible work is thus done before the old data is touched, and the later
 * swap is a rename within one file system.
 */
export async function restoreFileIntoSubfolder(
  { hostFileSystem, report, signal }: HostContext,
  { host, tools }: Journal,
  source: DatabaseFile,
  name: string,
  { token: clusterToken, members, bumpRevision }: NewClusterOptions,
): Promise<void> {
  report.waitingFor('etcdutl is creating the data directory');
  const restorePlan = await planFileRestore({
    ...(await prepareRestoreFolders(hostFileSystem, host, name)),
    initialCluster: members,
    initialClusterToken: clusterToken,
    bumpRevision,
    etcdutl: tools.restore,
    signal,
  });
  await restoreFileToDataDir(source, withFolderOwner(restorePlan, host), { signal });
}

/** Returns where `etcdutl` should write. */
async function prepareRestoreFolders(
  hostFileSystem: HostFiles,
  member: RecoverableMember,
  name: string,
): Promise<{ dataDir: string; walDir: string | undefined; name: string }> {
  const dataAndWalFolders = listDataAndWalFolders(hostFileSystem, member);
  for (const folder of dataAndWalFolders) await ensureFolderWithOwner(folder, member);
  const [dataDir, walDir] = dataAndWalFolders.map((folder) => path.join(folder, name));
  for (const folder of dataAndWalFolders) await removePartialRestore(folder, name);
  const nestedWalDir = findNestedWalDir(hostFileSystem, member);
  return {
    dataDir: dataDir!,
    walDir: walDir ?? (nestedWalDir && path.join(dataDir!, nestedWalDir)),
    name: member.name,
  };
}

/**
 * Returns the WAL directory relative to the data directory, if it is inside the data directory but not in the default location.
 */
function findNestedWalDir(
  hostFileSystem: HostFiles,
  { dataDir, walDir }: RecoverableMember,
): string | undefined {
  if (walDir === undefined) return undefined;
  const relativeWalDir = path.relative(
    resolveHostPath(hostFileSystem, dataDir).here,
    resolveHostPath(hostFileSystem, walDir).here,
  );
  return relativeWalDir.startsWith('..') || relativeWalDir === path.join('member', 'wal')
    ? undefined
    : relativeWalDir;
}

function withFolderOwner(plan: FileRestorePlan, { owner }: RecoverableMember): FileRestorePlan {
  return { ...plan, dataDir: { ...plan.dataDir, owner }, walDir: plan.walDir && { ...plan.walDir, owner } };
}

export async function ensureFolderWithOwner(folder: string, { owner }: RecoverableMember): Promise<void> {
  if (await isFolder(folder)) return;
  // etcd's user must be able to pass through the parent folders.
  await mkdir(path.dirname(folder), { recursive: true, mode: 0o755 });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  if (owner !== undefined) await lchown(folder, owner.uid, owner.gid);
}

/** Deletes the incomplete output of an interrupted restore. */
async function removePartialRestore(folder: string, stagingName: string): Promise<void> {
  for (const entry of await readdir(folder).catch(() => [])) {
    if (entry !== stagingName && !entry.startsWith(`${OWN_PREFIX}restore-`)) continue;
    await removeTree(path.join(folder, entry));
  }
}
