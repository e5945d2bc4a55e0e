import { describeError, formatNameList, isKlosetError, UsageError } from '@etcd-kloset/errors';
import { type Cluster, selectClusters } from '@etcd-kloset/kloset';
import { type Check, hasFailed } from '../check-result.ts';
import { type CheckRequest, pollChecksUntilPassOrTimeout } from '../checks/run-checks.ts';
import { suggestRecoverForSameHosts } from './commands.ts';
import { type Session, withOpenStore } from './session.ts';

interface VerifyRequest extends Omit<CheckRequest, 'cluster' | 'timeoutMs'> {
  /** The cluster's name in the store, used if `--cluster` is not given. */
  readonly clusterName: string | undefined;
}

/** Runs the checks. Only the check of backups needs the store, so the others run without it. */
export async function verifyCluster(
  session: Session,
  { clusterName, ...request }: VerifyRequest,
): Promise<Check[]> {
  const { options, report } = session;
  const hosts = [
    ...request.hosts,
    ...session.apiServerHosts.map(({ name, operations }) => ({
      name,
      probes: operations,
      member: undefined,
    })),
  ];
  const runClusterChecks = (cluster: Cluster | undefined): Promise<Check[]> =>
    pollChecksUntilPassOrTimeout({ ...request, hosts, cluster, timeoutMs: options.checkTimeout }, session);
  if (options.store === undefined) return runClusterChecks(undefined);
  const checksBegunFlag = { hasBegun: false };
  try {
    return await withOpenStore(session, async ({ requireStore }) => {
      const { store, ring } = requireStore();
      const clusters = await selectClusters(store, ring, options.cluster ?? clusterName);
      checksBegunFlag.hasBegun = true;
      return runClusterChecks(clusters.length === 1 ? clusters[0] : undefined);
    });
  } catch (error) {
    if (checksBegunFlag.hasBegun || !isKlosetError(error)) throw error;
    report.warn(`backups are not checked: ${describeError(error)}`);
    const checks = await runClusterChecks(undefined);
    // An undo and a rejoin need no store, and without a key the operator has not asked for this check.
    if ((options.requireChecks ?? options.check) !== true || error instanceof UsageError) return checks;
    const detail = `the store cannot be opened: ${error.message}`;
    return checks.map((check) =>
      check.name === 'backups' ? { name: 'backups', status: 'failed', detail } : check,
    );
  }
}

/** A failed check gives exit code 1, unless the operator has given `--no-require-checks`. */
export function reportFailedChecksAndGetExitCode(session: Session, checks: readonly Check[]): 0 | 1 {
  const { options, report } = session;
  const failedCheckNames = checks.filter(hasFailed).map(({ name }) => name);
  if (failedCheckNames.length === 0) return 0;
  const clusterStatusText = failedCheckNames.some((name) => name === 'etcd' || name === 'api-server')
    ? 'the cluster is not confirmed to be up'
    : 'the cluster is up';
  report.warn(
    `${clusterStatusText}, and these checks failed: ${formatNameList(failedCheckNames)}. After the remedy, repeat them: ${suggestRecoverForSameHosts(session, { check: true })}`,
  );
  return options.requireChecks === false ? 0 : 1;
}
