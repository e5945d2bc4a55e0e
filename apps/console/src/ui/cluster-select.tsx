import { NativeSelect } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { clustersQuery } from '../api/clusters.ts';
import { escapeInvisibleCharacters } from './printable.ts';

interface ClusterSelectProps {
  readonly value: string;
  readonly onChange: (cluster: string | null) => void;
}

export function ClusterSelect({ value, onChange }: ClusterSelectProps) {
  const { data: clusters = [] } = useQuery(clustersQuery);
  // A removed cluster still has snapshots and events, so the URL may name a cluster that is not in the list.
  const clusterNames = new Set([...clusters.map(({ name }) => name), ...(value === '' ? [] : [value])]);
  return (
    <NativeSelect
      label="Cluster"
      data={[
        { value: '', label: 'All' },
        ...[...clusterNames].map((name) => ({ value: name, label: escapeInvisibleCharacters(name) })),
      ]}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value || null)}
      w={{ base: '100%', xs: 260 }}
    />
  );
}
