import { bodyOf } from '@etcd-kloset/client';
import { Group, Button, Stack, Text, Title } from '@mantine/core';
import { notifications } from '@mantine/notifications';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { api } from '../api/client.ts';
import { backsItselfUp, type Cluster, getDefinitionSource } from '../api/clusters.ts';
import { useHasRole } from '../api/session.ts';
import { storesQuery } from '../api/stores.ts';
import { retentionQuery } from '../cluster/cluster-queries.ts';
import { formatRetentionRules } from '../snapshot/retention-text.ts';
import { useSetSuspended } from '../ui/actions.tsx';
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
import { LabelsForm } from './labels-form.tsx';

/** A form for clusters that were added through the API. Others are shown read-only, with their source. */
export default function SettingsTab({ cluster }: { readonly cluster: Cluster }) {
  const stores = useQuery(storesQuery);
  const isAdmin = useHasRole('admin');
  const definitionSource = getDefinitionSource(cluster);
  if (definitionSource !== 'api' || !isAdmin) {
    return (
      <Stack gap="md">
        <Finding tone="none" title="Read-only" message={READ_ONLY_REASONS[definitionSource]} />
        {backsItselfUp(cluster) ? <StoredPolicy cluster={cluster} /> : <ReadOnlySettings cluster={cluster} />}
      </Stack>
    );
  }
  const notifyAndOpenCluster = (name: string): void => {
    notifications.show({ message: 'The settings are saved.' });
    navigate(buildClusterPath(name));
  };
  return (
    <Stack gap="xl">
      {cluster.join !== undefined && (
        <Finding
          tone="none"
          title="Joined cluster"
          message="The cluster's join job maintains its connection. It keeps your other changes."
        />
      )}
      {backsItselfUp(cluster) ? (
        <>
          <LabelsForm cluster={cluster} />
          <StoredPolicy cluster={cluster} />
        </>
      ) : (
        <QueryResult query={stores}>
          {(allStores) => <ClusterForm stores={allStores} cluster={cluster} onSaved={notifyAndOpenCluster} />}
        </QueryResult>
      )}
      {!backsItselfUp(cluster) && <SuspendCluster cluster={cluster} />}
      <RetireCluster cluster={cluster} />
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
    status,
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
          ? cluster.join?.hosts === undefined
            ? 'no settings'
            : 'on, through the join job'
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
        {status.rpoSeconds === undefined ? 'unknown' : formatDuration(status.rpoSeconds)}
        {rpoSeconds === undefined && <span className="dim"> (default)</span>}
      </Fact>
      <Fact name="Continuous backup">
        {followIntervalSeconds === undefined ? 'off' : `every ${formatDuration(followIntervalSeconds)}`}
      </Fact>
      <Fact name="Retention">{retention === undefined ? '…' : formatRetentionRules(retention.rules)}</Fact>
      <Fact name="Labels">{escapeInvisibleCharacters(formatLabels(labels)) || 'none'}</Fact>
    </dl>
  );
}

function StoredPolicy({
  cluster: {
    status: { policy },
  },
}: {
  readonly cluster: Cluster;
}) {
  return (
    <Stack gap="xs" maw={920} component="section" aria-label="Stored policy">
      <Title order={2}>Stored policy</Title>
      <Text size="sm">
        The services do not connect to this cluster.{' '}
        {policy === undefined
          ? 'Its store has no policy for it. To record one'
          : 'They judge it by the policy in its store. To change the policy'}
        , the store’s owner runs <code>etcd-kloset policy set</code>, or repeats the installation on the
        hosts.
      </Text>
      {policy && (
        <dl className="facts">
          {policy.map(({ setting, value }) => (
            <Fact key={setting} name={setting.replace(/^./, (letter) => letter.toUpperCase())}>
              {escapeInvisibleCharacters(value)}
            </Fact>
          ))}
        </dl>
      )}
    </Stack>
  );
}

function SuspendCluster({ cluster }: { readonly cluster: Cluster }) {
  const isSuspended = cluster.suspended === true;
  const suspendMutation = useSetSuspended(cluster.name);
  return (
    <Stack gap="xs" maw={920} component="section" aria-label="Suspend cluster">
      <Title order={2}>Suspend cluster</Title>
      <Text size="sm">
        Suspend the cluster while its etcd is stopped on purpose. Scheduled and continuous backups stop, and
        so do their alerts.
      </Text>
      <Group gap="xs">
        <Button
          variant="default"
          loading={suspendMutation.isPending}
          onClick={() => suspendMutation.mutate(!isSuspended)}
        >
          {isSuspended ? 'Resume cluster' : 'Suspend cluster'}
        </Button>
      </Group>
    </Stack>
  );
}

function RetireCluster({ cluster }: { readonly cluster: Cluster }) {
  const { name } = cluster;
  const [isConfirming, setConfirming] = useState(false);
  const { keepRetiredForSeconds } = cluster.status;
  const backupsText =
    keepRetiredForSeconds === undefined
      ? 'Its snapshots remain in the store, subject to the retention rules.'
      : `Its backups expire after ${formatDuration(keepRetiredForSeconds)}, unless they are pinned or held.`;
  const retireMutation = useMutationWithNotification(
    async () => {
      await bodyOf(api.DELETE('/v1/clusters/{cluster}', { params: { path: { cluster: name } } }));
      navigate('/');
    },
    () => `The cluster is retired. ${backupsText}`,
  );
  return (
    <Stack gap="xs" maw={920} component="section" aria-label="Retire cluster">
      <Title order={2}>Retire cluster</Title>
      <Text size="sm">
        {backsItselfUp(cluster)
          ? 'Its alerts end. Stop the backups in the cluster first, because its next backup makes it active again.'
          : 'Backups and alerts stop, and the cluster’s stored credentials are no longer used.'}{' '}
        {backupsText}
      </Text>
      <Group gap="xs">
        {isConfirming ? (
          <>
            <Button color="red.9" loading={retireMutation.isPending} onClick={() => retireMutation.mutate()}>
              Yes, retire this cluster
            </Button>
            <Button variant="default" onClick={() => setConfirming(false)}>
              Cancel
            </Button>
          </>
        ) : (
          <Button variant="default" onClick={() => setConfirming(true)}>
            Retire cluster…
          </Button>
        )}
      </Group>
    </Stack>
  );
}
