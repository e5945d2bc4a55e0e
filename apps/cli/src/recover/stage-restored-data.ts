import { lchown, mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { type HostFiles, resolveHostPath } from '@etcd-kloset/hosts';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import {
  deriveSnapshotAtRevision,
  type DatabaseFile,
  type FileRestorePlan,
  formatInitialCluster,
  OWN_PREFIX,
  planDataDir,
  planFileRestore,
  removeTree,
  computeExpectedHashKV,
  restoreFileToDataDir,
  restoreToDataDir,
  readAlarmsAndAuthState,
} from '@etcd-kloset/restore';
import { type RecoveryContext, type Journal, parseJournalPlan, type NewClusterOptions } from './journal.ts';
import {
  listMemberFolders,
  isFolder,
  recoveryFolderNames,
  type RecoverableMember,
} from './member-folders.ts';

/**
 * Restores the snapshot into a subfolder of etcd's data directory, and of its WAL directory. The slow and
 * fallible work is thus done before the old data is touched, and the later swap is a rename within one file
 * system.
 */
export async function prepareRestoredData(
  context: RecoveryContext,
  journal: Journal,
): Promise<Partial<Journal>> {
  const { files, report, signal } = context;
  const { host: member } = journal;
  const plan = parseJournalPlan(journal);
  const whole = await context.openSnapshot(plan.snapshot, plan.cluster);
  const snapshot = plan.isEarlier ? await deriveSnapshotAtRevision(whole, plan.revision, signal) : whole;
  const { clusterVersion } = await readAlarmsAndAuthState(snapshot);
  const target = await prepareRestoreFolders(files, member, recoveryFolderNames(journal.id).ready);
  if (target !== undefined) {
    const planned = await planDataDir(snapshot, {
      ...target,
      initialCluster: formatInitialCluster(plan.members),
      initialClusterToken: plan.token,
      bumpRevision: plan.bumpRevision,
      etcdutl: journal.tools.restore,
      clusterVersion,
      signal,
    });
    await restoreToDataDir(snapshot, withFolderOwner(planned, member), { ...report, signal });
  }
  return predictHashAndAlarms(context, snapshot, plan.bumpRevision);
}

/** Returns the hash and the alarms that etcd will have on the restored data. */
export async function predictHashAndAlarms(
  context: RecoveryContext,
  snapshot: OpenedSnapshot,
  bumpRevision: number,
): Promise<Pick<Journal, 'expected' | 'alarms'>> {
  const { alarms } = await readAlarmsAndAuthState(snapshot);
  return {
    expected: await computeExpectedHash(context, snapshot, bumpRevision),
    alarms: [...new Set(alarms.map(({ alarm }) => alarm))],
  };
}

/** Restores a database file into the subfolder `name` of etcd's folders, replacing what an earlier attempt left there. */
export async function restoreFileIntoSubfolder(
  { files, report, signal }: Pick<RecoveryContext, 'files' | 'report' | 'signal'>,
  { host, tools }: Journal,
  source: DatabaseFile,
  name: string,
  { token, members, bumpRevision }: NewClusterOptions,
): Promise<void> {
  for (const folder of listMemberFolders(files, host)) await removePartialRestore(folder, name);
  const planned = await planFileRestore({
    ...(await prepareRestoreFolders(files, host, name))!,
    initialCluster: members,
    initialClusterToken: token,
    bumpRevision,
    etcdutl: tools.restore,
    signal,
  });
  await restoreFileToDataDir(source, withFolderOwner(planned, host), { ...report, signal });
}

/** Returns where `etcdutl` should write, or undefined if a complete restore is already there. */
async function prepareRestoreFolders(
  files: HostFiles,
  member: RecoverableMember,
  name: string,
): Promise<{ dataDir: string; walDir: string | undefined; name: string } | undefined> {
  const folders = listMemberFolders(files, member);
  for (const folder of folders) await makeFolder(folder, member);
  const [dataDir, walDir] = folders.map((folder) => path.join(folder, name));
  if (await isFolder(dataDir!)) return undefined;
  for (const folder of folders) await removePartialRestore(folder, name);
  const within = findNestedWalDir(files, member);
  return { dataDir: dataDir!, walDir: walDir ?? (within && path.join(dataDir!, within)), name: member.name };
}

/**
 * Returns the WAL directory relative to the data directory, if it is inside that but not at the default
 * place.
 */
function findNestedWalDir(files: HostFiles, { dataDir, walDir }: RecoverableMember): string | undefined {
  if (walDir === undefined) return undefined;
  const within = path.relative(resolveHostPath(files, dataDir).here, resolveHostPath(files, walDir).here);
  return within.startsWith('..') || within === path.join('member', 'wal') ? undefined : within;
}

async function computeExpectedHash(
  { report, signal }: RecoveryContext,
  snapshot: OpenedSnapshot,
  bumpRevision: number,
): Promise<Journal['expected']> {
  if (snapshot.summary.encoding === 'opaque') {
    report.warn('the restored etcd cannot be compared with the snapshot, because the snapshot is opaque');
    return undefined;
  }
  return computeExpectedHashKV(snapshot, bumpRevision, signal);
}

function withFolderOwner(plan: FileRestorePlan, { owner }: RecoverableMember): FileRestorePlan {
  return { ...plan, dataDir: { ...plan.dataDir, owner }, walDir: plan.walDir && { ...plan.walDir, owner } };
}

export async function makeFolder(folder: string, { owner }: RecoverableMember): Promise<void> {
  if (await isFolder(folder)) return;
  await mkdir(folder, { recursive: true, mode: 0o700 });
  if (owner !== undefined) await lchown(folder, owner.uid, owner.gid);
}

/** Deletes the incomplete output of an interrupted restore. */
async function removePartialRestore(folder: string, ready: string): Promise<void> {
  for (const entry of await readdir(folder).catch(() => [])) {
    if (entry !== ready && !entry.startsWith(`${OWN_PREFIX}restore-`)) continue;
    await removeTree(path.join(folder, entry));
  }
}
