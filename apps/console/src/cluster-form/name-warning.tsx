import { useQuery } from '@tanstack/react-query';
import { clustersQuery, retiredClustersQuery } from '../api/clusters.ts';
import { Finding } from '../ui/finding.tsx';

/** Warns if the name of a new cluster already has a history. */
export function NameWarning({ name }: { readonly name: string }) {
  const [isActive, isRetired] = [useQuery(clustersQuery), useQuery(retiredClustersQuery)].map(
    ({ data = [] }) => data.some((cluster) => cluster.name === name.trim()),
  );
  return (
    (isActive === true || isRetired === true) && (
      <Finding
        tone="warning"
        title={`${isActive === true ? 'An active' : 'A retired'} cluster has this name`}
        message="All backups under one name share a history, and those of another etcd count as a data loss."
        advice="Choose another name, unless this is the same etcd."
      />
    )
  );
}
