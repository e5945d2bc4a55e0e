import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { createKlosetApi } from '../api/kloset-api.ts';
import { type RunStatus } from '../resources/backup-run.ts';
import { advanceBackupRun } from '../runs/advance-run.ts';

/** Advances a BackupRun against a real API until it has ended. */
export async function runBackupWithApi(url: string, key: string, cluster: string): Promise<RunStatus> {
  const api = createKlosetApi(url, key);
  const metadata = { name: 'run', uid: randomUUID() };
  let status: RunStatus = { phase: 'Pending' };
  while (status.finishedAt === undefined) {
    await sleep(100);
    status = await advanceBackupRun({ api, cluster, now: new Date(), run: { metadata, spec: {}, status } });
  }
  return status;
}
