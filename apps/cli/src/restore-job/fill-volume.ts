import { chmod, mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { connectEtcd, type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { type FillVolumeTask } from '@etcd-kloset/kubernetes';
import { planFileRestore, restoreFileToDataDir } from '@etcd-kloset/restore';
import { isConnectionSettingsError } from '../recover/check-member.ts';
import { downloadWithTicket } from './download-with-ticket.ts';
import { type JobContext, toConnection } from './job-context.ts';
import { CliError } from '../cli-error.ts';

/** Creates a member's data directory. A volume that already holds data is refused, not overwritten. */
export async function fillVolume(task: FillVolumeTask, context: JobContext): Promise<string> {
  const { report, signal } = context;
  await requireAcceptedCredentials({ ...(await toConnection(task.etcd, context)), signal });
  const created = await mkdir(task.dataDir, { recursive: true });
  // A second attempt of the Job would find these folders, and could not tell them from the volume's own.
  if (task.shareFiles && created !== undefined) await makeTreeWorldWritable(created);
  const plan = await planFileRestore({ ...task, signal });
  const file = await downloadWithTicket(task.source, context);
  await restoreFileToDataDir({ file, hasChecksum: true }, plan, {
    note: report.note,
    warn: report.warn,
    signal,
  });
  if (task.shareFiles) await makeTreeWorldWritable(path.join(task.dataDir, 'member'));
  return `${plan.tool.program} ${plan.tool.version} created the data directory of ${task.name}`;
}

/** The restored cluster is verified with these credentials. An etcd that is down is no reason to stop, but one that rejects them is. */
async function requireAcceptedCredentials(connection: EtcdConnection): Promise<void> {
  try {
    (await connectEtcd(connection)).close();
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    if (!isConnectionSettingsError(error)) return;
    throw new CliError('restore-job.no-access', error.message, {
      advice: 'Give credentials that this etcd accepts in into.tls and into.auth of a new RestoreRun.',
      cause: error,
    });
  }
}

async function makeTreeWorldWritable(folder: string): Promise<void> {
  await chmod(folder, 0o777);
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true }))
    await chmod(path.join(entry.parentPath, entry.name), entry.isDirectory() ? 0o777 : 0o666);
}
