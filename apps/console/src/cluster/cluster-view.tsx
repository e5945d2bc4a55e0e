import { ApiProblem } from '@etcd-kloset/client';
import { Group, Stack, Text, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState, lazy, Suspense } from 'react';
import { useSearchParams } from 'wouter';
import { summarizeLabels } from '../ui/cluster-labels.ts';
import { HealthStatus } from '../overview/cluster-health.tsx';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import { NavTabs } from '../ui/nav-tabs.tsx';
import { usePageTitle } from '../ui/page-title.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { QueryResult, Loading, NotFound } from '../ui/query-result.tsx';
import BurstsView from '../deleted/bursts-view.tsx';
import DeletedView from '../deleted/deleted-view.tsx';
import DrillsTab from '../jobs/drills-tab.tsx';
import { ClusterActions } from './cluster-actions.tsx';
import { ClusterOverview } from './cluster-overview.tsx';
import { clusterQuery } from './cluster-queries.ts';
import { InactiveCluster } from './inactive-cluster.tsx';
import { type Probe, ConnectionTestResult } from './members-table.tsx';
import RestoreView from './restore-view.tsx';

const SettingsTab = lazy(() => import('../cluster-form/settings-tab.tsx'));

const TABS = [
  ['', 'Overview'],
  ['changes', 'Recent changes'],
  ['deleted', 'Recently deleted'],
  ['drills', 'Drills'],
  ['settings', 'Settings'],
] as const;

interface ClusterViewProps {
  readonly name: string;
  readonly tab?: string | undefined;
}

export default function ClusterView({ name, tab = '' }: ClusterViewProps) {
  const [searchParams] = useSearchParams();
  // The restore page does not load the cluster, so it also works for one that has been removed.
  return searchParams.has('recovery') ? (
    <RestoreView cluster={name} />
  ) : (
    <ClusterPage name={name} tab={tab} />
  );
}

function ClusterPage({ name, tab }: Required<ClusterViewProps>) {
  usePageTitle(name);
  const clusterQueryResult = useQuery(clusterQuery(name));
  const [connectionTestResult, setConnectionTestResult] = useState<Probe>();
  const { error } = clusterQueryResult;
  if (error instanceof ApiProblem && error.code === 'cluster.unknown') return <InactiveCluster name={name} />;
  return (
    <QueryResult query={clusterQueryResult}>
      {(cluster) => (
        <Stack gap="md">
          <Group justify="space-between" gap="sm">
            <Group gap="sm" align="baseline">
              <Title order={1} className="long">
                {escapeInvisibleCharacters(name)}
              </Title>
              <HealthStatus cluster={cluster} />
              <Text size="sm" c="dimmed" className="long">
                {summarizeLabels(cluster)}
              </Text>
            </Group>
            <ClusterActions cluster={cluster} onConnectionTestResult={setConnectionTestResult} />
          </Group>
          <NavTabs
            label="Cluster"
            tabs={TABS.map(([tabId, label]) => [buildClusterPath(name, tabId), label, tabId === tab])}
          />
          {connectionTestResult !== undefined && <ConnectionTestResult probe={connectionTestResult} />}
          <Suspense fallback={<Loading />}>
            {tab === '' ? (
              <ClusterOverview cluster={cluster} />
            ) : tab === 'changes' ? (
              <BurstsView cluster={cluster} />
            ) : tab === 'deleted' ? (
              <DeletedView cluster={cluster} />
            ) : tab === 'drills' ? (
              <DrillsTab cluster={cluster} />
            ) : tab === 'settings' ? (
              <SettingsTab cluster={cluster} />
            ) : (
              <NotFound />
            )}
          </Suspense>
        </Stack>
      )}
    </QueryResult>
  );
}
