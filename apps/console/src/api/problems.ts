import { type components, itemsOf } from '@etcd-kloset/client';
import { queryOptions, useQuery } from '@tanstack/react-query';
import { api } from './client.ts';
import { type Cluster } from './clusters.ts';

export type Problem = components['schemas']['OpenProblem'];

/** The open problems, the most serious one first. The console has no health rules of its own. */
export const problemsQuery = (cluster?: string) =>
  queryOptions({
    queryKey: cluster === undefined ? ['problems'] : ['clusters', cluster, 'problems'],
    queryFn: () =>
      Array.fromAsync(
        itemsOf((cursor) => api.GET('/v1/problems', { params: { query: { cluster, limit: 200, cursor } } })),
      ),
    refetchInterval: 15_000,
  });

/**
 * Returns the problems that the cluster's health status lists, in the same order. During an outage, the status omits
 * the problems that the outage causes. As in `status`, a consequence is left out unless it is critical.
 */
export function listClusterProblems({ name, status }: Cluster, problems: readonly Problem[]): Problem[] {
  const codes = new Set([...status.health.problems, ...status.health.warnings].map(({ code }) => code));
  const listed = [...codes].flatMap((code) =>
    problems.filter((problem) => problem.code === code && problem.clusters.includes(name)),
  );
  return listed.filter((problem) => problem.severity === 'critical' || !isConsequence(problem, listed));
}

/** A consequence of a listed problem has no remedy of its own. */
export function isConsequence({ causedBy }: Problem, listed: readonly Problem[]): boolean {
  return listed.some(({ id }) => id === causedBy);
}

/** The commands in a mass deletion's instructions that restore the deleted objects or keys. */
export function listUndoCommands({ instructions = '' }: Problem): string[] {
  return instructions.match(/etcd-kloset (revert|write-back) .*/g) ?? [];
}

/** The problems of a store itself and of the data in it. */
export function listStoreProblems(store: string, problems: readonly Problem[] = []): Problem[] {
  return problems.filter(
    (problem) => problem.store === store && /^(store|copy|lock|maintenance|retention)\./.test(problem.code),
  );
}

/** The cluster's open problem of lost data. The API refuses to restore `latest` while there is one. */
export function useDataLoss(cluster: string): Problem | undefined {
  return useQuery(problemsQuery(cluster)).data?.find(({ code }) => code === 'etcd.data-lost');
}
