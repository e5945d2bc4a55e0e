import { type Cluster } from '../api/clusters.ts';
import { listClusterProblems, type Problem } from '../api/problems.ts';
import { compareNatural } from '../ui/format.ts';
import { type Tone } from '../ui/status.tsx';

/** The groups that the overview counts and filters by, most urgent first. The API decides a cluster's health. */
export const STATES = {
  unhealthy: {
    tone: 'error',
    title: 'Unhealthy',
    test: ({ status: { health } }) => health.status === 'unhealthy',
  },
  unknown: {
    tone: 'warning',
    title: 'Unknown',
    test: ({ status: { health } }) => health.status === 'unknown',
  },
  warnings: {
    tone: 'warning',
    title: 'With warnings',
    test: ({ status: { health } }) => health.warnings.length > 0,
  },
  starting: {
    tone: 'busy',
    title: 'Starting',
    test: ({ status: { health } }) => health.status === 'starting',
  },
  unscheduled: {
    tone: 'none',
    title: 'Unscheduled',
    test: ({ status: { health } }) => health.status === 'unscheduled',
  },
  healthy: { tone: 'good', title: 'Healthy', test: ({ status: { health } }) => health.status === 'healthy' },
  retired: { tone: 'none', title: 'Retired', test: ({ status: { health } }) => health.status === 'retired' },
} satisfies Record<string, { tone: Tone; title: string; test: (cluster: Cluster) => boolean }>;

/** The alternatives to the default order, which is by urgency. */
export const ORDERS = { name: 'Name', backup: 'Oldest backup' } as const;
export type Order = keyof typeof ORDERS;

export function sortClusters(clusters: readonly Cluster[], order?: Order): Cluster[] {
  const rankByUrgency = (cluster: Cluster): number =>
    Object.values(STATES).findIndex(({ test: matchesState }) => matchesState(cluster));
  // A cluster without a verified backup sorts as the oldest.
  const getNewestVerifiedBackupMs = ({ status }: Cluster): number =>
    Date.parse(status.newestProven?.time ?? '1970');
  const getSortRank =
    order === undefined ? rankByUrgency : order === 'backup' ? getNewestVerifiedBackupMs : () => 0;
  return clusters.toSorted((a, b) => getSortRank(a) - getSortRank(b) || compareNatural(a.name, b.name));
}

/** Whether every word of the search occurs in the name, the store or a label (`team=payments`). */
export function matchesSearch({ name, store, labels }: Cluster, search: string): boolean {
  const searchableText = [name, store, ...Object.entries(labels).map((label) => label.join('='))]
    .join('\n')
    .toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => searchableText.includes(word));
}

/**
 * Groups the problems by code. It omits problems that another problem caused, and a lone problem of one cluster, which
 * that cluster's table row already shows.
 */
export function groupSharedProblems(problems: readonly Problem[], clusters: readonly Cluster[]): Problem[][] {
  const isShownInSingleClusterRow = (problem: Problem): boolean =>
    !/^(store|redis|worker|follower)\./.test(problem.code) &&
    problem.clusters.length === 1 &&
    clusters.some((cluster) => listClusterProblems(cluster, [problem]).length > 0);
  const rootCauseProblems = problems.filter(
    ({ causedBy, severity }) => causedBy === undefined && severity !== 'info',
  );
  return [...Map.groupBy(rootCauseProblems, ({ code }) => code).values()].filter(
    (group) => group.length > 1 || !isShownInSingleClusterRow(group[0]!),
  );
}
