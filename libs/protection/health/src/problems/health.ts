/* The views of the problem list that other components show: the health of one cluster, and the samples of a metric. */
import { formatTime } from '@etcd-kloset/errors';
import { formatDuration } from '@etcd-kloset/timing';
import { type ClusterEvidence } from './evidence.ts';
import { PROBLEM_KINDS, type ProblemCode, SEVERITIES, type Severity } from './problem-kinds.ts';
import { type Problem, type ProblemList, type UnconfirmedCluster } from './problem.ts';

export const HEALTH_STATUSES = [
  'healthy',
  'unhealthy',
  'starting',
  'unknown',
  'retired',
  'suspended',
] as const;

export interface Health {
  readonly status: (typeof HEALTH_STATUSES)[number];
  /** One sentence: the first problem, the reason for the lack of evidence, or the age of the last backup. */
  readonly summary: string;
  /** The critical problems, the most serious one first. */
  readonly problems: readonly Problem[];
  /** The problems that are not critical. */
  readonly warnings: readonly Problem[];
}

export function assessHealth(
  list: ProblemList,
  { name, backups, policy, isRetired, backupsExpireAt }: ClusterEvidence,
): Health {
  if (isRetired === true)
    return {
      status: 'retired',
      summary:
        backupsExpireAt === undefined
          ? 'The cluster is retired. Its backups are kept, and it raises no alerts.'
          : `The cluster is retired, and raises no alerts. Its backups expire at ${formatTime(backupsExpireAt)}, unless they are pinned or held.`,
      problems: [],
      warnings: [],
    };
  const { problemsByCluster, unconfirmedByCluster, ongoingOutageIds } = getIndex(list);
  // During an outage, the cluster's health shows the outage and hides its consequences. After the outage, it shows the
  // consequences that are still open.
  const visibleProblems = (problemsByCluster.get(name) ?? []).filter(
    ({ causedBy, endedAt }) => endedAt === undefined && !ongoingOutageIds.has(causedBy),
  );
  const criticalProblems = visibleProblems.filter(({ severity }) => severity === 'critical');
  const warnings = visibleProblems.filter(({ severity }) => severity !== 'critical');
  if (criticalProblems[0] !== undefined)
    return { status: 'unhealthy', summary: criticalProblems[0].cause, problems: criticalProblems, warnings };
  const unconfirmedCluster = unconfirmedByCluster.get(name);
  if (unconfirmedCluster !== undefined)
    return {
      status: unconfirmedCluster.status,
      summary: unconfirmedCluster.reason,
      problems: criticalProblems,
      warnings,
    };
  const { time, isImport, proof } = backups!.restorable!;
  const backupAgeText = formatDuration(Math.max(0, Date.parse(list.time) - Date.parse(time)));
  const lastBackupSentence = `The last ${isImport ? 'imported ' : proof === 'unproven' ? '' : 'verified '}backup is ${backupAgeText} old.`;
  if (policy.isSuspended === true)
    return {
      status: 'suspended',
      summary: `The cluster is suspended, so it is not backed up. ${lastBackupSentence}`,
      problems: criticalProblems,
      warnings,
    };
  return { status: 'healthy', summary: lastBackupSentence, problems: criticalProblems, warnings };
}

/** Whether the list has an open problem of this kind for the cluster. */
export function hasProblem(list: ProblemList, cluster: string, code: ProblemCode): boolean {
  return (
    getIndex(list)
      .problemsByCluster.get(cluster)
      ?.some((problem) => problem.code === code) === true
  );
}

export type RpoState = 'ok' | 'too-old' | 'missing' | 'in-the-future';

const RPO_STATES: readonly (readonly [ProblemCode, RpoState])[] = [
  ['backup.missing', 'missing'],
  ['backup.predates-cluster', 'missing'],
  ['backup.in-the-future', 'in-the-future'],
  ['backup.too-old', 'too-old'],
];

function findPostponedRpoState(list: ProblemList, cluster: string): RpoState | undefined {
  const postponedCodes = getIndex(list).unconfirmedByCluster.get(cluster)?.postponed ?? [];
  return RPO_STATES.find(([code]) => postponedCodes.includes(code))?.[1];
}

/** Whether the cluster was just added or resumed, and still has time for its first backup. */
export function isAwaitingFirstBackup(list: ProblemList, cluster: string): boolean {
  return findPostponedRpoState(list, cluster) !== undefined;
}

/** What the list says about the RPO of a cluster whose store has been read. */
export function getRpoState(list: ProblemList, cluster: string): RpoState {
  return (
    findPostponedRpoState(list, cluster) ??
    RPO_STATES.find(([code]) => hasProblem(list, cluster, code))?.[1] ??
    'ok'
  );
}

export type DrillState = 'ok' | 'too-old' | 'missing' | 'failed';

/** What the list says about the last drill of a cluster. Drills are optional, so `missing` need not be a problem. */
export function getDrillState(list: ProblemList, { name, drill }: ClusterEvidence): DrillState {
  if (hasProblem(list, name, 'drill.failed')) return 'failed';
  if (drill === undefined) return 'missing';
  return hasProblem(list, name, 'drill.overdue') ? 'too-old' : 'ok';
}

/** The health of a cluster in the JSON of `status` and of the API. @param formatAdvice the remedy for that interface */
export function toHealthDocument(
  { status, summary, problems, warnings }: Health,
  formatAdvice: (problem: Problem) => string,
) {
  const toEntry = (problem: Problem) => ({
    code: problem.code,
    message: problem.cause,
    advice: formatAdvice(problem),
    incident: problem.incident,
  });
  return { status, summary, problems: problems.map(toEntry), warnings: warnings.map(toEntry) };
}

/**
 * The problems that affect some clusters, each with only those clusters.
 *
 * @param includesUnknown whether to include outages that may affect unknown clusters
 */
export function filterProblemsByCluster(
  { problems }: Pick<ProblemList, 'problems'>,
  isSelected: (cluster: string) => boolean,
  includesUnknown: boolean,
): Problem[] {
  const narrowedProblems = problems.map((problem) => ({
    ...problem,
    clusters: problem.clusters.filter(isSelected),
  }));
  const selectedProblems = narrowedProblems.filter(
    ({ clusters, hasUnknownClusters }) =>
      clusters.length > 0 || (includesUnknown && hasUnknownClusters === true),
  );
  const selectedAndCauseIds = new Set(selectedProblems.flatMap(({ id, causedBy }) => [id, causedBy]));
  return narrowedProblems.filter(({ id }) => selectedAndCauseIds.has(id));
}

/** The problems that make `status` and heartbeats fail. */
export function isOngoingCriticalProblem({ severity, endedAt }: Problem): boolean {
  return severity === 'critical' && endedAt === undefined;
}

/** Problems that make a restore of `latest` fail or return the wrong data. */
const UNRESTORABLE: readonly ProblemCode[] = [
  'etcd.data-lost',
  'name.ambiguous',
  'backup.incomplete',
  'change-log.unusable',
  'change-log.mismatch',
];

export function hasNoRestoreBlockingProblem(list: ProblemList, cluster: string): boolean {
  return !UNRESTORABLE.some((code) => hasProblem(list, cluster, code));
}

/** The labels of `kloset_problem`. An outage has no cluster, so that it raises one alert. */
export interface ProblemLabels {
  readonly code: ProblemCode;
  readonly severity: Severity;
  readonly store: string;
  readonly cluster: string;
}

/**
 * The samples of `kloset_problem`. Problems caused by an outage get no sample, and raise the severity of the outage's
 * sample instead. A problem caused by any other problem gets a sample only if it is more severe than its cause.
 */
export function listProblemMetricSamples(list: ProblemList): ProblemLabels[] {
  const outageIds = listOutageIds({ problems: [...list.problems, ...list.pending] }, () => true);
  const problemsById = new Map(list.problems.map((problem) => [problem.id, problem]));
  const samples = list.problems.flatMap(({ id, code, severity, store = '', clusters, causedBy }) => {
    const causingProblem = causedBy === undefined ? undefined : problemsById.get(causedBy);
    const isCauseAtLeastAsSevere =
      causingProblem !== undefined &&
      SEVERITIES.indexOf(causingProblem.severity) <= SEVERITIES.indexOf(severity);
    if (outageIds.has(causedBy) || isCauseAtLeastAsSevere) return [];
    const worstProblemOfOutage = outageIds.has(id)
      ? list.problems.find((each) => [each.id, each.causedBy].includes(id))
      : undefined;
    const cluster = worstProblemOfOutage === undefined && clusters.length === 1 ? clusters[0]! : '';
    return [{ code, severity: worstProblemOfOutage?.severity ?? severity, store, cluster }];
  });
  return [...new Map(samples.map((labels) => [JSON.stringify(labels), labels])).values()];
}

interface ListIndex {
  readonly problemsByCluster: ReadonlyMap<string, readonly Problem[]>;
  readonly unconfirmedByCluster: ReadonlyMap<string, UnconfirmedCluster>;
  readonly ongoingOutageIds: ReadonlySet<string | undefined>;
}

/** The gauges look up every cluster of a fleet in one list, which may have a problem for each. */
const indexByList = new WeakMap<ProblemList, ListIndex>();

function getIndex(list: ProblemList): ListIndex {
  if (!indexByList.has(list)) {
    const problemsByCluster = new Map<string, Problem[]>();
    for (const problem of list.problems)
      for (const name of new Set(problem.clusters))
        problemsByCluster.set(name, [...(problemsByCluster.get(name) ?? []), problem]);
    indexByList.set(list, {
      problemsByCluster,
      unconfirmedByCluster: new Map(list.unconfirmed.map((each) => [each.cluster, each])),
      ongoingOutageIds: listOutageIds(list, ({ endedAt }) => endedAt === undefined),
    });
  }
  return indexByList.get(list)!;
}

function listOutageIds(
  { problems }: Pick<ProblemList, 'problems'>,
  isSelected: (outage: Problem) => boolean,
): ReadonlySet<string | undefined> {
  const outages = problems.filter((problem) => PROBLEM_KINDS[problem.code].isOutage && isSelected(problem));
  return new Set(outages.map(({ id }) => id));
}
