import {
  type ClusterEvidence,
  getRpoState,
  hasNoRestoreBlockingProblem,
  listProblemMetricSamples,
  type ProblemList,
  assessHealth,
  showsCorruptMember,
} from '@etcd-kloset/health';
import { type Metrics, type RegisteredCluster } from '@etcd-kloset/platform';
import { mapWithYields } from '@etcd-kloset/timing';
import { type Assessment } from '../problems/problems.service.ts';

type ReadValue = (cluster: ClusterEvidence, problemList: ProblemList) => number | boolean | undefined;

/** Registers the gauges that come from the problem list and its evidence. @returns a function that unregisters them */
export function registerClusterGauges(
  metrics: Metrics,
  listClusters: () => readonly RegisteredCluster[],
  assess: () => Promise<Assessment>,
): () => void {
  // The gauges of one scrape share an assessment.
  let runningAssessment: Promise<Assessment> | undefined;
  const readAssessment = (): Promise<Assessment> =>
    (runningAssessment ??= assess().finally(() => (runningAssessment = undefined)));
  const createClusterSampler = (readValue: ReadValue) => async () => {
    const { clusters, problemList } = await readAssessment();
    const samples = await mapWithYields(clusters, (cluster) => {
      const value = readValue(cluster, problemList);
      return value === undefined
        ? []
        : [{ value: Number(value), labels: { cluster: cluster.name, store: cluster.store } }];
    });
    return samples.flat();
  };
  const toSeconds = (ms: number | undefined): number | undefined => ms && ms / 1000;
  const secondsSince = (time: string): number => (Date.now() - Date.parse(time)) / 1000;
  const unregisterCallbacks = [
    metrics.problem.observe(async () => {
      const labelsByCluster = new Map(listClusters().map(({ name, labels }) => [name, labels]));
      return listProblemMetricSamples((await readAssessment()).problemList).map((sample) => ({
        value: 1,
        labels: { ...sample, ...toRoutingLabels(labelsByCluster.get(sample.cluster)) },
      }));
    }),
    metrics.clusterHealthy.observe(
      createClusterSampler(
        (cluster, problemList) =>
          !['unhealthy', 'unknown'].includes(assessHealth(problemList, cluster).status),
      ),
    ),
    metrics.backupAge.observe(
      createClusterSampler(({ backups }) => backups?.restorable && secondsSince(backups.restorable.time)),
    ),
    // Until the store has been scanned, a missing snapshot must not look like a missed RPO.
    metrics.backupRpo.observe(
      createClusterSampler(({ backups, policy }) => backups && toSeconds(policy.rpoMs)),
    ),
    metrics.objectiveMet.observe(
      createClusterSampler(
        ({ name, backups, policy: { rpoMs } }, problemList) =>
          backups && rpoMs && getRpoState(problemList, name) === 'ok',
      ),
    ),
    metrics.backupWarning.observe(createClusterSampler(({ policy }) => toSeconds(policy.warnAgeMs))),
    metrics.clusterRestorable.observe(
      createClusterSampler(
        ({ name, backups }, problemList) => backups?.latest && hasNoRestoreBlockingProblem(problemList, name),
      ),
    ),
    metrics.changeLogLag.observe(
      createClusterSampler(({ follower }) => {
        const lagStartTime = [follower?.storedUntil, follower?.enabledAt]
          .filter((time) => time !== undefined)
          .sort()
          .at(-1);
        return lagStartTime === undefined
          ? undefined
          : Math.max(0, secondsSince(lagStartTime) - (follower?.readAt ? secondsSince(follower.readAt) : 0));
      }),
    ),
    metrics.changeLogLagLimit.observe(createClusterSampler(({ follower }) => toSeconds(follower?.maxLagMs))),
    metrics.snapshotMismatch.observe(async () =>
      (
        await createClusterSampler(({ backups }) => backups?.latest && showsCorruptMember(backups.latest))()
      ).map(({ value, labels }) => ({
        value,
        labels: { cluster: labels.cluster },
      })),
    ),
  ];
  return () => {
    for (const unregisterGauge of unregisterCallbacks) unregisterGauge();
  };
}

/** The alert rules must name the labels that they keep, so a cluster's labels share one value. Prometheus drops an empty label. */
function toRoutingLabels(
  labels: RegisteredCluster['labels'] = {},
): Record<'label_team' | 'cluster_labels', string> {
  const pairs = Object.entries(labels)
    .map((pair) => pair.join('='))
    .sort();
  return {
    label_team: labels['team'] ?? '',
    cluster_labels: pairs.length === 0 ? '' : `,${pairs.join(',')},`,
  };
}
