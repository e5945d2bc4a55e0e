/* What `status` shows in a terminal: the columns that fit, each problem once, and the step to take first. */
import { formatNameList } from '@etcd-kloset/errors';
import {
  type ClusterState,
  formatProblemTitle,
  isOngoingCriticalProblem,
  type Problem,
  PROBLEM_KINDS,
} from '@etcd-kloset/health';
import { formatDuration, formatTime } from '../output/format.ts';
import { formatTable } from '../output/table.ts';

export function formatClustersForTerminal(clusters: readonly ClusterState[], now: Date): string {
  const formatAge = (time: Date): string => formatDuration(Math.max(0, +now - +time));
  const columns: Record<string, (cluster: ClusterState) => string | undefined> = {
    CLUSTER: ({ cluster }) => cluster,
    HEALTH: ({ health }) => health.status,
    'NEWEST VERIFIED': ({ restorable }) =>
      restorable &&
      `${formatTime(restorable.time)}${restorable.proof === 'proven' ? '' : restorable.source === 'file' ? ' (import)' : ' (proof: none)'}`,
    AGE: ({ restorable }) => restorable && formatAge(new Date(restorable.time)),
    'LAST DRILL': ({ lastDrill }) =>
      lastDrill && `${lastDrill.passed ? 'passed' : 'failed'} ${lastDrill.time.slice(0, 10)}`,
    ...(clusters.some(({ changeLog }) => changeLog !== undefined) && {
      'CHANGE LOG': ({ changeLog }) => changeLog && `${formatAge(changeLog.time)} ago`,
    }),
    ...(clusters.some(({ protectedUntil }) => protectedUntil !== undefined) && {
      'LOCKED UNTIL': ({ protectedUntil }) => protectedUntil?.slice(0, 10) ?? 'unknown',
    }),
    ...(clusters.some(({ backupsExpireAt }) => backupsExpireAt !== undefined) && {
      EXPIRES: ({ backupsExpireAt }) => backupsExpireAt?.slice(0, 10),
    }),
  };
  return formatTable(
    Object.keys(columns).map((title) => ({ title, right: title === 'AGE' })),
    clusters.map((cluster) => Object.values(columns).map((readCell) => readCell(cluster) ?? '-')),
  );
}

/** Of several clusters with the same problem, this many are described. */
const MAX_CAUSES = 3;

/**
 * Lists the problems, and ends with the remedy of the most serious one. A consequence of another problem has no remedy
 * of its own.
 */
export function formatProblemsForTerminal(
  problems: readonly Problem[],
  formatAdvice: (problem: Problem) => string,
): string {
  const ids = new Set(problems.map(({ id }) => id));
  const isConsequence = ({ causedBy }: Problem): boolean => causedBy !== undefined && ids.has(causedBy);
  const rootProblems = problems.filter((problem) => !isConsequence(problem));
  const first = rootProblems.find(({ severity }) => severity !== 'info');
  const groups = Map.groupBy(
    rootProblems,
    (problem) => `${problem.severity} ${formatProblemTitle(problem)} ${formatAdvice(problem)}`,
  );
  const paragraphs = Array.from(groups.values(), (group) => {
    const problem = group[0]!;
    const consequences = problems
      .filter((each) => isOngoingCriticalProblem(each) && group.some(({ id }) => id === each.causedBy))
      .map(({ code }) => PROBLEM_KINDS[code].title);
    const causes = new Set(
      group.map(({ cause, clusters }) =>
        group.every((other) => other.cause === cause) || clusters.length !== 1
          ? cause
          : `${clusters[0]!}: ${cause}`,
      ),
    );
    const clusters = [...new Set(group.flatMap((each) => each.clusters))];
    return [
      `${problem.severity.toUpperCase()}: ${formatProblemTitle(problem)}${clusters.length === 0 ? '' : ` (${formatNameList(clusters)})`}`,
      ...[
        ...[...causes].slice(0, MAX_CAUSES),
        ...(causes.size > MAX_CAUSES ? [`--json lists the other ${causes.size - MAX_CAUSES}.`] : []),
        ...(consequences.length === 0 ? [] : [`It also causes: ${[...new Set(consequences)].join(', ')}.`]),
        ...(problem === first ? [] : [formatAdvice(problem)]),
      ].map(indent),
    ].join('\n');
  });
  const subject = groups.size > 1 && first !== undefined ? `, for "${PROBLEM_KINDS[first.code].title}"` : '';
  return [
    ...paragraphs,
    ...(first === undefined ? [] : [`Next${subject}:\n${indent(formatAdvice(first))}`]),
  ].join('\n\n');
}

function indent(text: string): string {
  return text.replace(/^/gm, '  ');
}
