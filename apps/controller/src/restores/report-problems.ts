import { isDeepStrictEqual } from 'node:util';
import { clusterDefinitionSchema } from '@etcd-kloset/platform';
import { type RestoreApi, type ReportedProblem } from '../api/kloset-api.ts';
import { interleaveByNamespace } from '../namespace-fairness.ts';
import { isRestoreActive, type RestoreRun } from '../resources/restore-run.ts';
import { formatClusterName, parseClusterName } from '../targets/cluster-declaration.ts';
import { isUnableToPlanOrStart } from './drive-restore.ts';

/** The API's limits on the number of problems in a report and on the length of each cause. */
const MAX_ITEMS = 200;
const MAX_CAUSE = 2000;
/** The problem report is resent at this interval, because Redis may have lost it. */
const RENEW_MS = 60_000;
/** A step that times out gets this long to start its rollback. */
const OVERDUE_MS = 60_000;
const BLOCKED_MS = 5 * 60_000;

/** Returns a function that puts the runs that need attention into the API's list of open problems. */
export function createProblemReporter(
  api: Pick<RestoreApi, 'replaceReportedProblems'>,
  managementClusterName: string | undefined,
): (runs: readonly RestoreRun[]) => Promise<void> {
  const reporterName =
    managementClusterName === undefined ? 'restore-runs' : `restore-runs.${managementClusterName}`;
  let lastReport: { readonly items: readonly ReportedProblem[]; readonly at: number } | undefined;
  return async (runs) => {
    const problems = listRunProblems(runs, managementClusterName);
    if (
      lastReport !== undefined &&
      isDeepStrictEqual(problems, lastReport.items) &&
      performance.now() - lastReport.at < RENEW_MS
    )
      return;
    await api.replaceReportedProblems(reporterName, problems);
    lastReport = { items: problems, at: performance.now() };
  };
}

/** Orders the problems round-robin by namespace, newest run first, so that one namespace cannot fill the report. */
export function listRunProblems(
  runs: readonly RestoreRun[],
  managementClusterName: string | undefined,
): ReportedProblem[] {
  const runsNewestFirst = runs.toSorted((a, b) =>
    b.metadata.creationTimestamp!.localeCompare(a.metadata.creationTimestamp!),
  );
  const runProblemPairs = runsNewestFirst.flatMap((run) => {
    const problem = buildStuckRunProblem(run) ?? findFailedRunProblem(run, runs);
    return problem === undefined ? [] : [{ run, problem }];
  });
  return interleaveByNamespace(runProblemPairs, ({ run }) => run.metadata.namespace!)
    .slice(0, MAX_ITEMS)
    .map(({ run: { metadata, spec }, problem }) => {
      const { namespace = '', name } = metadata;
      const sourceBackupTargetRef = parseClusterName(spec.from.cluster, managementClusterName);
      // Use the source cluster only if it is in the run's namespace. A run may name any cluster, but must not raise a
      // problem for a cluster of another namespace.
      const backupTargetName =
        spec.into.target ??
        (sourceBackupTargetRef?.namespace === namespace ? sourceBackupTargetRef.name : undefined);
      const cluster = formatClusterName(managementClusterName, { namespace, name: backupTargetName ?? '' });
      return {
        ...problem,
        subject: `${namespace}/${name}`,
        cluster:
          backupTargetName !== undefined && clusterDefinitionSchema.shape.name.safeParse(cluster).success
            ? cluster
            : undefined,
        cause: `The RestoreRun ${namespace}/${name} ${problem.cause}`.slice(0, MAX_CAUSE),
        remedy: `Read \`kubectl --namespace ${namespace} describe restorerun ${name}\`. ${problem.remedy}`,
      };
    });
}

type Finding = Omit<ReportedProblem, 'subject' | 'cluster'>;

/**
 * An active run is reported in advance, with `since` set to just after its step's deadline, so that the problem also
 * opens if the controller dies while etcd is stopped.
 */
function buildStuckRunProblem(run: RestoreRun): Finding | undefined {
  const { metadata, spec, status } = run;
  const addMilliseconds = (time: string, ms: number): string => new Date(Date.parse(time) + ms).toISOString();
  const currentStep = status?.steps?.at(-1);
  if (isRestoreActive(run) && currentStep !== undefined) {
    return {
      code: 'restore.stuck',
      severity: 'critical',
      since: addMilliseconds(currentStep.startedAt, spec.stepTimeoutSeconds * 1000 + OVERDUE_MS),
      cause: `has not finished the step ${currentStep.name} in time, so etcd or its clients may be stopped.`,
      remedy: 'Its message says what it waits for. Also check that the controller is running.',
    };
  }
  if (!isUnableToPlanOrStart(run)) return undefined;
  return {
    code: 'restore.stuck',
    since: addMilliseconds(metadata.creationTimestamp!, BLOCKED_MS),
    cause: `cannot start. ${status?.message ?? 'The log of the controller says why.'}`,
    remedy: 'Fix the cause, or delete the run.',
  };
}

function findFailedRunProblem(
  { metadata, spec, status }: RestoreRun,
  runs: readonly RestoreRun[],
): Finding | undefined {
  if (status?.phase !== 'Failed' || status.finishedAt === undefined) return undefined;
  const { finishedAt, approval, outcome, message = '' } = status;
  const getDestinationIdentity = ({
    statefulSet,
    prefix,
    tenantControlPlane,
  }: RestoreRun['spec']['into']): unknown[] => [statefulSet, prefix, tenantControlPlane];
  // A later successful run with any destination supersedes a refused run, which may have misspelled its destination.
  const isSuperseded = runs.some(
    (otherRun) =>
      otherRun.metadata.namespace === metadata.namespace &&
      otherRun.status?.phase === 'Complete' &&
      otherRun.status.finishedAt! > finishedAt &&
      (approval === undefined ||
        isDeepStrictEqual(getDestinationIdentity(otherRun.spec.into), getDestinationIdentity(spec.into))),
  );
  if (isSuperseded) return undefined;
  const remedy = 'The problem closes when a later run completes, or when you delete this one.';
  return approval === undefined
    ? { code: 'restore.refused', since: finishedAt, cause: `was refused. ${message}`, remedy }
    : {
        code: 'restore.failed',
        since: finishedAt,
        cause: `failed with the outcome ${outcome!}. ${message}`,
        remedy,
      };
}
