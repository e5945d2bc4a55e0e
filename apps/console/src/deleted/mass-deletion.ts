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

/** The route of the objects that a mass deletion has removed. It names the incident, which may still be growing. */
export function buildMassDeletionPath(
  cluster: string,
  { since, revisionBefore }: Pick<MassDeletion, 'since' | 'revisionBefore'>,
): string {
  return buildClusterPath(cluster, 'deleted', {
    incident: `deletion/${since.slice(0, 16)}/${revisionBefore}`,
  });
}
