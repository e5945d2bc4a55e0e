/*
 * Finds the problems that are consequences of another one, so that one cause is one incident.
 *
 * Invariants:
 * - A problem that was already open on its own never becomes a consequence, because its cause cannot have begun later.
 * - A consequence always refers to a problem that is in the list and is no consequence itself.
 * - An outage that has ended explains nothing that began later.
 * - After an outage, a cluster has one RPO period to catch up. Then its problems are reported on their own.
 */
import { type ClusterEvidence } from './evidence.ts';
import { PROBLEM_CODES, PROBLEM_KINDS, SEVERITIES, type Severity } from './problem-kinds.ts';
import { type Problem, type ProblemList } from './problem.ts';

export interface Candidate {
  readonly problem: Problem;
  readonly hasOwnCause?: boolean | undefined;
  /** The time of the newest evidence, which can be later than the start of the problem. */
  readonly evidenceAt?: string | undefined;
}

interface LinkOptions {
  readonly now: Date;
  readonly previous: ProblemList | undefined;
  readonly settleMs: number;
  readonly clustersByName: ReadonlyMap<string, ClusterEvidence>;
}

/** The least time that backups have to catch up after an outage. */
const CATCH_UP_MS = 15 * 60_000;
/** A problem whose evidence has no start may have begun this long before it was first seen, because an outage hides evidence. */
const DETECTION_MS = 5 * 60_000;

/**
 * Sets `causedBy`, and drops the outages that are over and have no consequences left.
 *
 * @param candidates in the order of `PROBLEM_KINDS`
 */
export function linkProblemsToCauses(candidates: readonly Candidate[], options: LinkOptions): Problem[] {
  const previousProblemsById = new Map(options.previous?.problems.map((problem) => [problem.id, problem]));
  const previousInfoProblemIds = new Set(
    [...previousProblemsById.values(), ...(options.previous?.pending ?? [])]
      .filter(({ severity }) => severity === 'info')
      .map(({ id }) => id),
  );
  // Any other cause explains only problems of its own clusters. The kinds of outages come first.
  const rootOutages: Problem[] = [];
  const rootCausesByCluster = new Map<string, Problem[]>();
  const listRootCauses = ({ clusters }: Problem): Problem[] => [
    ...rootOutages,
    ...[...new Set(clusters.flatMap((name) => rootCausesByCluster.get(name) ?? []))].sort(
      (a, b) => PROBLEM_CODES.indexOf(a.code) - PROBLEM_CODES.indexOf(b.code),
    ),
  ];
  const linkedProblems = candidates.map((candidate): Problem => {
    const previousProblem = previousProblemsById.get(candidate.problem.id);
    const possibleCauses =
      previousProblem !== undefined && previousProblem.causedBy === undefined
        ? []
        : listRootCauses(candidate.problem).filter((cause) =>
            isPossibleCauseOf(cause, candidate, previousProblem, options),
          );
    // A failure that persists is a better explanation than an outage that is over.
    const cause = possibleCauses.find(({ endedAt }) => endedAt === undefined) ?? possibleCauses[0];
    // A change-log gap stays in the problem list for a while. If its cause was reported, it must not become an incident
    // when the cause ends.
    const isExplainedGap =
      candidate.problem.code === 'change-log.gap' &&
      (cause !== undefined || previousInfoProblemIds.has(candidate.problem.id));
    const severity = isExplainedGap ? 'info' : candidate.problem.severity;
    const problem = { ...candidate.problem, severity, causedBy: cause?.id };
    const { explains, isOutage } = PROBLEM_KINDS[problem.code];
    if (cause !== undefined || explains === undefined) return problem;
    if (isOutage) rootOutages.push(problem);
    else
      for (const name of problem.clusters)
        rootCausesByCluster.set(name, [...(rootCausesByCluster.get(name) ?? []), problem]);
    return problem;
  });
  const consequencesByCauseId = Map.groupBy(linkedProblems, ({ causedBy }) => causedBy);
  const openProblems = linkedProblems.flatMap((problem) => {
    if (problem.endedAt === undefined) return [problem];
    // An interruption stays open longer after it has ended, because it is noticed only afterwards, and its consequences
    // appear only when the stores have been read again.
    const keepOpenMs = problem.severity === 'info' ? CATCH_UP_MS : options.settleMs;
    if (+options.now - Date.parse(problem.endedAt) < keepOpenMs) return [problem];
    const remainingConsequences =
      consequencesByCauseId.get(problem.id)?.filter(({ severity }) => severity !== 'info') ?? [];
    const clusters = [...new Set(remainingConsequences.flatMap((each) => each.clusters))];
    return remainingConsequences.length === 0
      ? []
      : [{ ...problem, clusters, hasUnknownClusters: undefined }];
  });
  const openIds = new Set<string | undefined>(openProblems.map(({ id }) => id));
  return openProblems.map((problem) =>
    openIds.has(problem.causedBy) ? problem : { ...problem, causedBy: undefined },
  );
}

function isPossibleCauseOf(
  cause: Problem,
  candidate: Candidate,
  previousProblem: Problem | undefined,
  { now, clustersByName }: LinkOptions,
): boolean {
  const { problem } = candidate;
  const cluster = clustersByName.get(problem.clusters[0] ?? '');
  if (!PROBLEM_KINDS[cause.code].explains?.includes(problem.code) || !affects(cause, candidate, cluster))
    return false;
  // While the cluster is still backed up, a blocked host or an outdated join job explains no other problem.
  const isBackedUp = ['backup.blocked', 'join.outdated'].includes(cause.code) && cause.severity === 'warning';
  if (isBackedUp && previousProblem?.causedBy !== cause.id) return false;
  if (cause.endedAt === undefined) return true;
  const outageEndedAtMs = Date.parse(cause.endedAt);
  const wasExplained = previousProblem?.causedBy === cause.id;
  // Each failed backup is a new event, whereas other problems continue.
  if ((!wasExplained || problem.code === 'backup.failed') && estimateStartMs(candidate) > outageEndedAtMs)
    return false;
  if (PROBLEM_KINDS[problem.code].isOutage && problem.endedAt === undefined) return false;
  const rpoMs = cluster?.policy.rpoMs ?? 0;
  return +now - outageEndedAtMs < Math.max(CATCH_UP_MS, wasExplained ? rpoMs : 0);
}

function estimateStartMs({ problem: { code, since }, evidenceAt }: Candidate): number {
  if (code === 'backup.failed') return Date.parse(evidenceAt ?? since);
  // A gap is dated when the follower finds it.
  const isDatedByDetection = evidenceAt === undefined || code === 'change-log.gap';
  return Date.parse(since) - (isDatedByDetection ? DETECTION_MS : 0);
}

/** Whether a cause reaches the store and the cluster of another problem. */
function affects(
  cause: Problem,
  { problem, hasOwnCause }: Candidate,
  cluster: ClusterEvidence | undefined,
): boolean {
  const sharesCluster = (): boolean => problem.clusters.some((name) => cause.clusters.includes(name));
  if (!PROBLEM_KINDS[cause.code].isOutage)
    return cause.store === (problem.store ?? cause.store) && sharesCluster();
  if (hasOwnCause === true) return false;
  const isOwnBackup = cluster?.backsItselfUp === true && /^(backup|change-log)\./.test(problem.code);
  if (isOwnBackup && !cause.code.startsWith('store.')) return false;
  const outageAffectsStore = cause.store === undefined || cause.store === problem.store;
  // A replication problem can also be caused by an outage of the store that its clusters are backed up to.
  return outageAffectsStore || (problem.code.startsWith('copy.') && sharesCluster());
}

/** A problem with its consequences. It is what a person is notified of. */
export interface Incident {
  readonly problem: Problem;
  readonly consequences: readonly Problem[];
  /** The highest severity of the problem and its consequences. */
  readonly severity: Severity;
  /** The clusters of the problem and its consequences. */
  readonly clusters: readonly string[];
}

/** The most serious incident first. The consequences of a pending problem are left out until it opens. */
export function listIncidents({ problems }: Pick<ProblemList, 'problems'>): Incident[] {
  const problemsByCauseId = Map.groupBy(problems, ({ causedBy }) => causedBy);
  return (problemsByCauseId.get(undefined) ?? [])
    .map((problem): Incident => {
      const consequences = problemsByCauseId.get(problem.id) ?? [];
      const incidentProblems = [problem, ...consequences];
      return {
        problem,
        consequences,
        severity: SEVERITIES.find((severity) => incidentProblems.some((each) => each.severity === severity))!,
        clusters: [...new Set(incidentProblems.flatMap(({ clusters }) => clusters))],
      };
    })
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
}
