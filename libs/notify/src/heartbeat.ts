import { formatTruncatedList, isOngoingCriticalProblem } from '@etcd-kloset/catalog';
import { escapeForTerminal } from '@etcd-kloset/errors';
import { type ChannelSettings } from './channel-settings.ts';
import { selectChannelProblems, type Situation } from './compare-incidents.ts';

/**
 * Builds the success or failure ping for the clusters that a heartbeat channel covers.
 *
 * @returns undefined while their health is unknown. No ping is sent then, so the external monitor alerts if the health
 *   stays unknown.
 */
export function buildHeartbeatPing(
  situation: Situation,
  channel: ChannelSettings,
): { readonly kind: 'success' | 'fail'; readonly text: string } | undefined {
  const { list: problemList, labels: labelsByCluster } = situation;
  const problems = selectChannelProblems(situation, channel);
  const ongoingCriticalProblems = problems.filter(isOngoingCriticalProblem);
  const criticalProblemIds = new Set<string | undefined>(ongoingCriticalProblems.map(({ id }) => id));
  const rootCauseLines = ongoingCriticalProblems
    .filter(({ causedBy }) => !criticalProblemIds.has(causedBy))
    .map(({ clusters, cause }) =>
      clusters.length === 0 ? cause : `${formatTruncatedList(clusters)}: ${cause}`,
    );
  if (rootCauseLines.length > 0) return { kind: 'fail', text: escapeForTerminal(rootCauseLines.join('\n')) };
  const coveredClusters = new Set(
    [...labelsByCluster].flatMap(([name, clusterLabels]) =>
      channel.selects?.(clusterLabels) === false ? [] : name,
    ),
  );
  const unconfirmedClusters = problemList.unconfirmed.filter(({ cluster }) => coveredClusters.has(cluster));
  if (
    problemList.hasUnknownClusters === true ||
    unconfirmedClusters.some(({ status }) => status === 'unknown')
  )
    return undefined;
  if (coveredClusters.size === 0) return { kind: 'fail', text: 'No cluster matches this heartbeat.' };
  const warnings = problems.filter(({ severity, endedAt }) => severity !== 'info' && endedAt === undefined);
  const successSentences = [
    `Clusters checked: ${coveredClusters.size}.`,
    warnings.length === 0 ? 'None has a problem.' : `Problems that are not critical: ${warnings.length}.`,
    // A heartbeat may be the only channel, and nothing else would remind the user.
    ...new Set(
      warnings
        .filter(({ code }) => code === 'drill.overdue')
        .map(({ cause, remedy }) => `${cause} ${remedy}`),
    ),
    ...(unconfirmedClusters.length === 0
      ? []
      : [`Clusters that are starting: ${unconfirmedClusters.length}.`]),
  ];
  return { kind: 'success', text: successSentences.join(' ') };
}
