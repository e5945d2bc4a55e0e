import { Link } from 'wouter';
import { withQuery } from './hash-location.ts';
import { escapeInvisibleCharacters } from './printable.ts';

export type ClusterTab = '' | 'changes' | 'deleted' | 'drills' | 'settings';

export function buildClusterPath(
  cluster: string,
  tab: ClusterTab = '',
  query: Parameters<typeof withQuery>[1] = {},
): string {
  return withQuery(`/clusters/${encodeURIComponent(cluster)}${tab === '' ? '' : `/${tab}`}`, query);
}

/** Links to a cluster's page. Hidden characters are escaped, so that one name cannot imitate another. */
export function ClusterLink({ name }: { readonly name: string }) {
  return (
    <Link href={buildClusterPath(name)} className="link">
      {escapeInvisibleCharacters(name)}
    </Link>
  );
}
