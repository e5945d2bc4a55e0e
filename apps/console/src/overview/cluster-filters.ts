import { type Cluster } from '../api/clusters.ts';
import { listClusterProblems, type Problem } from '../api/problems.ts';
import { compareNatural } from '../ui/format.ts';
import { type Tone } from '../ui/status.tsx';

/** The groups that the overview counts and filters by, most urgent first. The API decides a cluster's health. */
export const STATES = {
  unhealthy: { tone: 'error', title: 'Unhealthy' },
  unknown: { tone: 'warning', title: 'Unknown' },
  warnings: { tone: 'warning', title: 'With warnings' },
  starting: { tone: 'busy', title: 'Starting' },
  suspended: { tone: 'none', title: 'Suspended' },
  healthy: { tone: 'good', title: 'Healthy' },
  retired: { tone: 'none', title: 'Retired' },
} satisfies Record<string, { tone: Tone; title: string }>;

/** Each cluster is in one group, so that the counts add up. */
export function getState({ status: { health } }: Cluster): keyof typeof STATES {
  const { status, warnings } = health;
  return warnings.length > 0 && status !== 'unhealthy' && status !== 'unknown' ? 'warnings' : status;
}

/** The alternatives to the default order, which is by urgency. */
export const ORDERS = { name: 'Name', backup: 'Oldest backup' } as const;
export type Order = keyof typeof ORDERS;

export function sortClusters(clusters: readonly Cluster[], order?: Order): Cluster[] {
  const rankByUrgency = (cluster: Cluster): number => Object.keys(STATES).indexOf(getState(cluster));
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

/** The overview opens at most this many problems by itself, so that the list of clusters stays in sight. */
export const MAX_OPENED = 3;

/** The clusters whose rows show their remedy without a click. A shared problem shows its own. */
export function listUrgentClusters(
  shown: readonly Cluster[],
  problems: readonly Problem[],
  all: readonly Cluster[],
): string[] {
  const shared = new Set(groupSharedProblems(problems, all).flat());
  return shown
    .filter((cluster) => {
      const [first] =
        cluster.status.health.status === 'unhealthy' ? listClusterProblems(cluster, problems) : [];
      return first !== undefined && !shared.has(first);
    })
    .slice(0, MAX_OPENED)
    .map(({ name }) => name);
}
