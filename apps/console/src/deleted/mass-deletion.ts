import { type components } from '@etcd-kloset/client';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import { formatCount } from '../ui/format.ts';

type MassDeletion = components['schemas']['MassDeletion'];

/** `configmaps: 12, secrets: 9`, largest first. */
export function formatDeletedKinds(deletedCountByKind: MassDeletion['kinds']): string {
  return Object.entries(deletedCountByKind)
    .sort(([, countA], [, countB]) => countB - countA)
    .map(([kind, count]) => `${kind}: ${formatCount(count)}`)
    .join(', ');
}

/** The route of the recycle bin, filtered to the period of a mass deletion. */
export function buildMassDeletionPath(
  cluster: string,
  { since, until }: Pick<MassDeletion, 'since' | 'until'>,
): string {
  // An event is emitted while the deletion may still be going on, so the period extends beyond its known end.
  return buildClusterPath(cluster, 'deleted', {
    since,
    until: new Date(Math.min(Date.now(), Date.parse(until) + 600_000)).toISOString(),
  });
}
