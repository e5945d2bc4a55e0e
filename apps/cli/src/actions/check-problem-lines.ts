/* The problems of a `check`, either one by one or in groups. */
import { formatNameList } from '@etcd-kloset/errors';
import { type CheckProblem, isIndexId, parseObjectName } from '@etcd-kloset/kloset';
import { formatCountWithNoun } from '../output/format.ts';
import { formatProblemLabel } from './check-advice.ts';

/** Maps cluster ids (folder names) to cluster names. */
export type ClusterNames = ReadonlyMap<string, string>;

export function listEachProblem(problems: readonly CheckProblem[], names: ClusterNames): string[] {
  return problems.flatMap((problem) => [
    `${formatProblemLabel(problem.problem)}: ${problem.object}${formatClusterSuffix(problem.cluster, names)}`,
    `  ${stripObjectName(problem)}`,
    ...describeDependents(problem, problem.neededBy.join(', ')),
  ]);
}

/** For a terminal: one paragraph for the objects of a cluster that have the same kind and problem. */
export function listProblemGroups(problems: readonly CheckProblem[], names: ClusterNames): string[] {
  const groups = Map.groupBy(problems, ({ problem, cluster, object }) => {
    const { kind, id } = parseObjectName(object);
    return JSON.stringify([problem, cluster, kind, kind === 'followed' && isIndexId(id)]);
  });
  return [
    ...[...groups.values()].flatMap((group) => {
      const first = group[0]!;
      const label = formatProblemLabel(first.problem);
      const suffix = formatClusterSuffix(first.cluster, names);
      const snapshots = [...new Set(group.flatMap(({ neededBy }) => neededBy))];
      const name = first.object.replace(/\b([\da-f]{12})[\da-f]{20,}/g, '$1…');
      return [
        group.length === 1
          ? `${label}: ${name}${suffix}`
          : `${label}: ${formatCountWithNoun(group.length, 'object')}${suffix}, such as ${name}`,
        `  ${stripObjectName(first).replace(`${first.object} was`, 'it was')}`,
        ...describeDependents(first, formatNameList(snapshots, 2)),
      ];
    }),
    ...(groups.size < problems.length ? ['To list every object, add --json or pipe the output.'] : []),
  ];
}

function describeDependents({ object, problem }: CheckProblem, snapshots: string): string[] {
  if (problem === 'endangered') return [];
  if (snapshots !== '') return [`  needed by ${snapshots}`];
  if (problem === 'deleted' || problem === 'overwritten') return [];
  const { kind, id } = parseObjectName(object);
  if (kind !== 'followed') return ['  no snapshot needs it'];
  return [
    isIndexId(id)
      ? '  it is an index, so no revision is lost'
      : '  no snapshot needs it; the plan of `repair` shows whether revisions are lost',
  ];
}

function formatClusterSuffix(cluster: string | undefined, names: ClusterNames): string {
  const name = cluster === undefined ? undefined : names.get(cluster);
  return name === undefined || name === cluster ? '' : ` (of ${name})`;
}

/** Removes the object's name from a message, because the line above already shows it. */
function stripObjectName({ message, object }: CheckProblem): string {
  if (!message.startsWith(`${object} is `)) return message;
  return message.slice(object.length + ' is '.length).replace(/^damaged: /, '');
}
