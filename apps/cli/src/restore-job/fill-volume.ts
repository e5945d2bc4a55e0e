import { chmod, mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { type FillVolumeTask } from '@etcd-kloset/kubernetes';
import {
  findReleasePrograms,
  findRestoreTool,
  planFileRestore,
  readClusterVersion,
  restoreFileToDataDir,
} from '@etcd-kloset/restore';
import { requireCompatibleRestoredAuth } from './check-authentication.ts';
import { downloadWithTicket } from './download-with-ticket.ts';
import { type JobContext, loadEtcdConnectionSettings } from './job-context.ts';

/** Creates a member's data directory. A volume that already holds data is refused, not overwritten. */
export async function restoreDataDirIntoVolume(task: FillVolumeTask, context: JobContext): Promise<string> {
  const { report, signal } = context;
  const createdFolder = await mkdir(task.dataDir, { recursive: true, mode: 0o700 });
  // Set the modes of the new folders now: a retry of the Job could not tell them from folders that the volume already had.
  if (task.shareFiles && createdFolder !== undefined) await makeGroupWritableRecursively(createdFolder);
  const dataDirPlan = await planFileRestore({ ...task, signal });
  const downloadedSnapshotFile = await downloadWithTicket(task.source, context);
  await requireCompatibleRestoredAuth(
    downloadedSnapshotFile,
    { ...(await loadEtcdConnectionSettings(task.etcd, context)), signal },
    task.users,
  );
  const { etcdutl } = await findReleasePrograms(await readClusterVersion(downloadedSnapshotFile));
  const tool = etcdutl === undefined ? dataDirPlan.tool : await findRestoreTool(etcdutl, signal);
  await restoreFileToDataDir(
    { file: downloadedSnapshotFile, hasChecksum: true },
    { ...dataDirPlan, tool },
    {
      note: report.note,
      warn: report.warn,
      signal,
    },
  );
  if (task.shareFiles) await makeGroupWritableRecursively(path.join(task.dataDir, 'member'));
  return `${tool.program} ${tool.version} created the data directory of ${task.name}`;
}

/** Sets the modes that the kubelet gives the files of a pod with `fsGroup`. New files inherit the group from their folder. */
async function makeGroupWritableRecursively(folder: string): Promise<void> {
  await chmod(folder, 0o2770);
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true }))
    await chmod(path.join(entry.parentPath, entry.name), entry.isDirectory() ? 0o2770 : 0o660);
}
