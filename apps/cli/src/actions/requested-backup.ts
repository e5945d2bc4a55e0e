import { answerBackupRequest, type BackupRequest } from '@etcd-kloset/tasks';
import { createStageTimer, reportBackupResult } from './backup-result.ts';
import { takeSnapshot } from './backup.ts';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { type UnitInvocation, withClusterInStore } from '../host/unit-context.ts';

/** Takes the backup that the store asks for, with this host's own settings. The request only adds labels. */
export function takeRequestedBackup(invocation: UnitInvocation, request: BackupRequest): Promise<void> {
  const { options, report } = invocation;
  const label = Object.entries({ ...request.labels, ...Object.fromEntries(options.label) });
  report.note(`${request.actor} has requested a backup`);
  // The store gets no abort signal, so that a unit that is being stopped can still answer that it has failed.
  return withClusterInStore({ ...invocation, signal: new AbortController().signal }, (cluster) =>
    answerBackupRequest(cluster, request, async () => {
      const stageTimer = createStageTimer();
      const summary = await takeSnapshot(
        { ...invocation, options: { ...options, label } },
        await buildEtcdConnectionSettings(invocation),
        stageTimer,
        {
          fullEveryMs: options.fullEvery,
          verifyChangeLog: options.verifyChangeLog,
          keepForMs: request.keepForMs,
        },
      );
      reportBackupResult(summary, report, stageTimer);
      return summary.id;
    }),
  );
}
