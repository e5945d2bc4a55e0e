import { connectEtcd, type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { type VerifyClusterTask } from '@etcd-kloset/kubernetes';
import { disarmRestoredAlarms, checkVotersHealthAndHashes } from '@etcd-kloset/recover';
import { computeClusterId, isAuthOrPermissionError, parseInitialCluster } from '@etcd-kloset/restore';
import { pollUntil } from '@etcd-kloset/timing';
import { CliError } from '../cli-error.ts';
import { type JobContext, loadEtcdConnectionSettings } from './job-context.ts';

const RETRY_DELAY_MS = 500;
/** Members are still starting, so a short timeout and another attempt are faster than waiting. */
const CALL_TIMEOUT_MS = 3000;

type Verdict = { readonly status: 'passed' | 'pending' | 'failed'; readonly detail: string };

/**
 * Waits until the planned members serve as one cluster with equal hashes. The cluster id derives from the restore's own token, so
 * it also shows that no member started from other data.
 *
 * @throws CliError `restore-job.not-verified`
 */
export async function verifyRestoredCluster(task: VerifyClusterTask, context: JobContext): Promise<string> {
  const { signal } = context;
  const timeouts = { dialTimeoutMs: CALL_TIMEOUT_MS, commandTimeoutMs: CALL_TIMEOUT_MS };
  const connectionSettings = {
    ...(await loadEtcdConnectionSettings(task.etcd, context)),
    ...timeouts,
    signal,
  };
  let verdict!: Verdict;
  const refreshVerdictAndCheckFinal = async (): Promise<boolean> => {
    verdict = await checkRestoredClusterOnce(task, connectionSettings, context).catch((error: unknown) =>
      toVerdictOrRethrow(error, signal),
    );
    return verdict.status !== 'pending';
  };
  const timeoutMs = task.timeoutSeconds * 1000;
  await pollUntil(refreshVerdictAndCheckFinal, {
    intervalMs: RETRY_DELAY_MS,
    timeoutMs,
    onTimeout: () => false,
    signal,
  });
  if (verdict.status === 'passed') return verdict.detail;
  throw new CliError(
    'restore-job.not-verified',
    `the restored cluster cannot be verified: ${verdict.detail}`,
    {
      advice: 'Check that the members can reach each other, and that nothing else changes the StatefulSet.',
    },
  );
}

/** Rethrows an error that says nothing about the restored cluster. */
function toVerdictOrRethrow(error: unknown, signal: AbortSignal): Verdict {
  if (!(error instanceof EtcdError) || signal.aborted) throw error;
  if (isAuthOrPermissionError(error)) {
    throw new CliError('restore-job.no-access', error.message, {
      advice:
        'Give credentials that the restored etcd accepts in into.tls and into.auth of a new RestoreRun.',
      cause: error,
    });
  }
  return { status: error.code === 'etcd.different-clusters' ? 'failed' : 'pending', detail: error.message };
}

async function checkRestoredClusterOnce(
  { initialCluster, initialClusterToken }: VerifyClusterTask,
  connection: EtcdConnection,
  { report }: JobContext,
): Promise<Verdict> {
  const plannedMembers = parseInitialCluster(initialCluster);
  const expectedClusterId = computeClusterId(plannedMembers, initialClusterToken);
  const client = await connectEtcd(connection);
  try {
    if (client.clusterId !== expectedClusterId)
      return {
        status: 'failed',
        detail: `etcd has the cluster id ${client.clusterId} instead of ${expectedClusterId}`,
      };
    await client.linearizableRevision();
    const members = await client.members();
    const [actualMemberNamesText, plannedMemberNamesText] = [
      members.map(({ name }) => name),
      [...plannedMembers.keys()],
    ].map((list) => list.sort().join(', '));
    if (actualMemberNamesText !== plannedMemberNamesText)
      return {
        status: 'pending',
        detail: `etcd has the members ${actualMemberNamesText!} instead of ${plannedMemberNamesText!}`,
      };
    const alarmTypes = (await client.alarms()).map(({ type }) => type);
    await disarmRestoredAlarms(client, members, alarmTypes, report);
    const { status, detail } = await checkVotersHealthAndHashes(client, members[0]!.name);
    return { status: status === 'passed' ? 'passed' : 'pending', detail };
  } finally {
    client.close();
  }
}
