import { bodyOf } from '@etcd-kloset/client';
import { Group, Button, Stack, Text, Title } from '@mantine/core';
import { notifications } from '@mantine/notifications';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { api } from '../api/client.ts';
import { type Cluster, getDefinitionSource } from '../api/clusters.ts';
import { useHasRole } from '../api/session.ts';
import { storesQuery } from '../api/stores.ts';
import { retentionQuery } from '../cluster/cluster-queries.ts';
import { formatRetentionRules } from '../snapshot/retention-text.ts';
import { formatLabels } from '../ui/cluster-labels.ts';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import { Fact } from '../ui/fact.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatDuration } from '../ui/format.ts';
import { navigate } from '../ui/hash-location.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { QueryResult } from '../ui/query-result.tsx';
import { formatTime } from '../ui/time.ts';
import { useMutationWithNotification } from '../ui/use-action.ts';
import { ClusterForm } from './cluster-form.tsx';

/** A form for clusters that were added through the API. Others are shown read-only, with their source. */
export default function SettingsTab({ cluster }: { readonly cluster: Cluster }) {
  const stores = useQuery(storesQuery);
  const isAdmin = useHasRole('admin');
  const definitionSource = getDefinitionSource(cluster);
  if (definitionSource !== 'api' || !isAdmin) {
    return (
      <Stack gap="md">
        <Finding tone="none" title="Read-only" message={READ_ONLY_REASONS[definitionSource]} />
        <ReadOnlySettings cluster={cluster} />
      </Stack>
    );
  }
  const notifyAndOpenCluster = (name: string): void => {
    notifications.show({ message: 'The settings are saved.' });
    navigate(buildClusterPath(name));
  };
  return (
    <Stack gap="xl">
      <QueryResult query={stores}>
        {(allStores) => <ClusterForm stores={allStores} cluster={cluster} onSaved={notifyAndOpenCluster} />}
      </QueryResult>
      <RemoveCluster cluster={cluster} />
    </Stack>
  );
}

const READ_ONLY_REASONS = {
  configuration: 'This cluster is defined in the configuration file of the services. Edit it there.',
  kubernetes:
    'This cluster is declared by a Kubernetes resource, and the controller would undo changes made here. Edit the resource instead.',
  api: 'Changing a cluster needs the admin role.',
} as const;

function ReadOnlySettings({ cluster }: { readonly cluster: Cluster }) {
  const {
    name,
    endpoints,
    tls,
    auth,
    schedule,
    objectiveSeconds: rpoSeconds,
    followSeconds: followIntervalSeconds,
    labels,
    store,
    storedCredentials,
  } = cluster;
  const retention = useQuery(retentionQuery(name)).data;
  const certificateExpiry = storedCredentials?.certificateExpiresAt;
  return (
    <dl className="facts">
      <Fact name="Endpoints">
        {endpoints.map((endpoint) => (
          <div key={endpoint}>{endpoint}</div>
        ))}
      </Fact>
      <Fact name="TLS">
        {tls === undefined
          ? 'no settings'
          : tls.insecureSkipVerify
            ? 'on, without verifying the server'
            : 'on'}
        {certificateExpiry !== undefined &&
          `; the client certificate expires ${formatTime(certificateExpiry)}`}
      </Fact>
      <Fact name="etcd user">{auth?.user ?? 'none'}</Fact>
      <Fact name="Store">{store}</Fact>
      <Fact name="Schedule">
        {schedule === undefined ? 'none' : `${schedule.cron} (${schedule.timeZone})`}
      </Fact>
      <Fact name="Recovery point objective (RPO)">
        {rpoSeconds === undefined ? 'not set' : formatDuration(rpoSeconds)}
      </Fact>
      <Fact name="Continuous backup">
        {followIntervalSeconds === undefined ? 'off' : `every ${formatDuration(followIntervalSeconds)}`}
      </Fact>
      <Fact name="Retention">{retention === undefined ? '…' : formatRetentionRules(retention.rules)}</Fact>
      <Fact name="Labels">{escapeInvisibleCharacters(formatLabels(labels)) || 'none'}</Fact>
    </dl>
  );
}

function RemoveCluster({ cluster: { name } }: { readonly cluster: Cluster }) {
  const [isConfirming, setConfirming] = useState(false);
  const removeMutation = useMutationWithNotification(
    async () => {
      await bodyOf(api.DELETE('/v1/clusters/{cluster}', { params: { path: { cluster: name } } }));
      navigate('/');
    },
    () => 'The cluster is removed. Its snapshots remain in the store.',
  );
  return (
    <Stack gap="xs" maw={920} component="section" aria-label="Remove cluster">
      <Title order={2}>Remove cluster</Title>
      <Text size="sm">
        Backups stop, and the cluster’s stored credentials are no longer used. Existing snapshots stay in the
        store, subject to its retention rules.
      </Text>
      <Group gap="xs">
        {isConfirming ? (
          <>
            <Button color="red.9" loading={removeMutation.isPending} onClick={() => removeMutation.mutate()}>
              Yes, remove this cluster
            </Button>
            <Button variant="default" onClick={() => setConfirming(false)}>
              Cancel
            </Button>
          </>
        ) : (
          <Button variant="default" onClick={() => setConfirming(true)}>
            Remove cluster…
          </Button>
        )}
      </Group>
    </Stack>
  );
}
