/*
 * A heartbeat's monitor alerts only when its state changes. A mass deletion stays open for a day, so it fails the
 * heartbeat only briefly, and a later failure changes the state again. For the same reason, the services'
 * heartbeat leaves the problems of clusters to the channels that report them.
 */
import {
  formatRecoveryInstructions,
  formatTruncatedList,
  isOngoingCriticalProblem,
  type Problem,
  PROBLEM_KINDS,
} from '@etcd-kloset/health';
import { escapeForTerminal } from '@etcd-kloset/errors';
import { type ChannelSettings } from './channel-settings.ts';
import { adviseOn, selectChannelProblems, type Situation } from './compare-incidents.ts';
import { type HeartbeatState } from './state.ts';

/** For how long a mass deletion fails a heartbeat after its first delivery. */
const DELETION_FAILURE_MS = 10 * 60_000;

interface Ping {
  readonly kind: 'success' | 'fail';
  readonly text: string;
}

/**
 * Plans the pings of one round, and the state that applies once they are delivered.
 *
 * @param isReportedElsewhere whether another channel reports a problem
 * @returns undefined while the health of the channel's clusters is unknown. No ping is sent then, so the external
 *   monitor alerts if the health stays unknown.
 */
export function planHeartbeat(
  situation: Situation,
  channel: ChannelSettings,
  previous: HeartbeatState,
  isReportedElsewhere: (problem: Problem) => boolean,
): { readonly pings: readonly Ping[]; readonly state: HeartbeatState } | undefined {
  const { time } = situation.problemList;
  const { delegated = [], problems = [] } = Object.groupBy(
    selectChannelProblems(situation, channel),
    (problem) =>
      isOngoingCriticalProblem(problem) &&
      !PROBLEM_KINDS[problem.code].isOutage &&
      isReportedElsewhere(problem)
        ? 'delegated'
        : 'problems',
  );
  const deletions = problems.filter(({ code }) => code === 'etcd.mass-deletion');
  const deliveredAt = Object.fromEntries(deletions.map(({ id }) => [id, previous.deletions[id] ?? time]));
  const healthPing = buildHealthPing(
    situation,
    channel,
    problems.filter((problem) => !deletions.includes(problem)),
    deletions.length > 0,
    new Set(delegated.flatMap(({ clusters }) => clusters)),
  );
  const hasRecentDeletion = Object.values(deliveredAt).some(
    (at) => Date.parse(time) - Date.parse(at) < DELETION_FAILURE_MS,
  );
  const failure = healthPing?.kind === 'fail' ? 'problem' : hasRecentDeletion ? 'deletion' : undefined;
  if (failure === undefined && healthPing === undefined) return undefined;
  const lines = [
    failure === 'deletion' ? undefined : healthPing?.text,
    ...deletions.flatMap((deletion) => [
      `${failure === undefined ? 'Still open in ' : ''}${formatCause(deletion)}`,
      adviseOn(deletion, situation).instructions,
    ]),
  ];
  const text = escapeForTerminal(lines.filter((line) => line !== undefined).join('\n'));
  const wouldGoUnnoticed =
    (previous.failure === 'deletion' && failure === 'problem') ||
    (previous.failure !== undefined && deletions.some(({ id }) => previous.deletions[id] === undefined));
  return {
    pings: [
      ...(wouldGoUnnoticed
        ? [{ kind: 'success', text: 'This ping only resets the monitor. A new failure follows.' } as const]
        : []),
      { kind: failure === undefined ? 'success' : 'fail', text },
    ],
    state: { deletions: deliveredAt, failure },
  };
}

function formatCause({ clusters, cause }: Problem): string {
  return clusters.length === 0 ? cause : `${formatTruncatedList(clusters)}: ${cause}`;
}

/**
 * Builds the ping for all problems except mass deletions.
 *
 * @param delegatedClusters the clusters with a critical problem that another channel reports
 */
function buildHealthPing(
  situation: Situation,
  channel: ChannelSettings,
  problems: readonly Problem[],
  hasDeletions: boolean,
  delegatedClusters: ReadonlySet<string>,
): Ping | undefined {
  const { problemList, labels: labelsByCluster } = situation;
  const ongoingCriticalProblems = problems.filter(isOngoingCriticalProblem);
  const criticalProblemIds = new Set<string | undefined>(ongoingCriticalProblems.map(({ id }) => id));
  const rootCauseLines = ongoingCriticalProblems
    .filter(({ causedBy }) => !criticalProblemIds.has(causedBy))
    .flatMap((problem) =>
      [formatCause(problem), formatRecoveryInstructions(adviseOn(problem, situation)) ?? []].flat(),
    );
  if (rootCauseLines.length > 0) return { kind: 'fail', text: rootCauseLines.join('\n') };
  const coveredClusters = new Set(
    [...labelsByCluster].flatMap(([name, clusterLabels]) =>
      channel.selects?.(clusterLabels, name) === false ? [] : name,
    ),
  );
  const unconfirmedClusters = problemList.unconfirmed.filter(
    ({ cluster }) => coveredClusters.has(cluster) && !delegatedClusters.has(cluster),
  );
  if (
    problemList.hasUnknownClusters === true ||
    unconfirmedClusters.some(({ status }) => status === 'unknown')
  )
    return undefined;
  if (coveredClusters.size === 0) return { kind: 'fail', text: 'No cluster matches this heartbeat.' };
  const warnings = problems.filter(({ severity, endedAt }) => severity !== 'info' && endedAt === undefined);
  const counts = [
    delegatedClusters.size > 0 &&
      `Clusters with a critical problem that another channel reports: ${delegatedClusters.size}.`,
    warnings.length > 0 && `Problems that are not critical: ${warnings.length}.`,
  ].filter((sentence) => sentence !== false);
  const successSentences = [
    `Clusters checked: ${coveredClusters.size}.`,
    ...(counts.length > 0 ? counts : [hasDeletions ? 'Their backups work.' : 'None has a problem.']),
    // A heartbeat may be the only channel, and nothing else would remind the user.
    ...new Set(
      warnings
        .filter(({ code }) => ['drill.overdue', 'etcd.member-down', 'host.not-installed'].includes(code))
        .map((problem) => `${problem.cause} ${adviseOn(problem, situation).remedy}`),
    ),
    ...(unconfirmedClusters.length === 0
      ? []
      : [`Clusters that are starting: ${unconfirmedClusters.length}.`]),
  ];
  return { kind: 'success', text: successSentences.join(' ') };
}
