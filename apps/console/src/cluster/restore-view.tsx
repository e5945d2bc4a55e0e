import { ApiProblem, bodyOf, type components } from '@etcd-kloset/client';
import {
  Group,
  Alert,
  Anchor,
  NativeSelect,
  SegmentedControl,
  Stack,
  Text,
  Title,
  Button,
} from '@mantine/core';
import { useMediaQuery } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import { api, API_URL } from '../api/client.ts';
import { useIsLimitedToClusters } from '../api/session.ts';
import { storesQuery } from '../api/stores.ts';
import { OfferedPointButton, PointPicker } from '../snapshot/point-picker.tsx';
import {
  type PointChoice,
  type ResolvedPoint,
  restorePointQuery,
  parsePointChoice,
  useStorePermissions,
  NEWEST_WRITE,
  avoidDataLoss,
} from '../snapshot/restore-point.ts';
import { buildClusterPath, ClusterLink } from '../ui/cluster-link.tsx';
import { Command, CopyToClipboardButton } from '../ui/command.tsx';
import { useUrlFilters } from '../ui/filters.tsx';
import { Finding } from '../ui/finding.tsx';
import { withQuery } from '../ui/hash-location.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import { usePageTitle } from '../ui/page-title.ts';
import { QueryResult } from '../ui/query-result.tsx';
import { RestorePlanSummary } from './restore-plan-summary.tsx';
import { TemporaryKeyButton } from './temporary-key-button.tsx';
import { useDataLoss } from '../api/problems.ts';

type Recovery = components['schemas']['Recovery'];
type Step = components['schemas']['RecoveryStep'];
type Distribution = Recovery['distribution'];

const DISTRIBUTIONS = {
  kubeadm: 'kubeadm',
  k3s: 'K3s',
  rke2: 'RKE2',
  openshift: 'OpenShift',
  talos: 'Talos',
  etcd: 'Standalone etcd',
} as const satisfies Record<Distribution, string>;

/** The commands that restore a whole cluster. All choices are in the URL, so the page can be reloaded and shared. */
export default function RestoreView({ cluster }: { readonly cluster: string }) {
  usePageTitle(`Restore ${cluster}`);
  const { get: getUrlParameter, set: setUrlParameters } = useUrlFilters();
  const dataLoss = useDataLoss(cluster);
  const requestedPoint = parsePointChoice(
    getUrlParameter('recovery') || 'latest',
    getUrlParameter('time'),
    getUrlParameter('revision'),
  );
  const store = getUrlParameter('store') || undefined;
  const distribution =
    getUrlParameter('distribution') in DISTRIBUTIONS
      ? (getUrlParameter('distribution') as Distribution)
      : undefined;
  const host = getUrlParameter('host');
  const { data: stores = [] } = useQuery(storesQuery);
  const pointQuery = useQuery(restorePointQuery(cluster, store, requestedPoint));
  const { data: point } = pointQuery;
  const { snapshot, ...timeOrRevision } = requestedPoint;
  // The commands name the resolved revision, so that they restore exactly the state that the page shows.
  const restorePointParameters = point === undefined ? timeOrRevision : { revision: point.atRevision };
  const proceduresParameters = {
    cluster,
    store: point?.store ?? store,
    distribution,
    host: host || undefined,
    ...restorePointParameters,
  };
  const path = { snapshot: point?.id ?? snapshot };
  const proceduresQuery = useQuery({
    queryKey: ['recovery', path, proceduresParameters],
    queryFn: () =>
      bodyOf(api.GET('/v1/snapshots/{snapshot}/recovery', { params: { path, query: proceduresParameters } })),
    enabled: point !== undefined,
    // Never refetch automatically, because the commands must not change while the user is typing them.
    staleTime: 'static',
  });
  const recoveryProcedures = proceduresQuery.data?.ways ?? [];
  const procedure =
    recoveryProcedures.find(({ name }) => name === getUrlParameter('procedure')) ?? recoveryProcedures[0];
  const { canDownload } = useStorePermissions({ store: point?.store ?? '' });
  // Only a plan of `latest` refuses doubtful data and offers the point before a mass deletion, because an id is a consent.
  const isNewestWrite = snapshot === NEWEST_WRITE.snapshot && requestedPoint.time === NEWEST_WRITE.time;
  const planPath = isNewestWrite ? { snapshot } : path;
  const planParameters = {
    cluster,
    store: point?.store,
    revision: isNewestWrite ? undefined : point?.atRevision,
    // `recover` and a RestoreRun bump the revision of every cluster.
    bump: procedure?.name === 'download' ? 'kubernetes' : 'always',
  } as const;
  // The plan decrypts the restore point. That can take minutes, so the commands do not wait for it.
  const restorePlanQuery = useQuery({
    queryKey: ['restore-plan', planPath, planParameters],
    queryFn: ({ signal }) =>
      bodyOf(
        api.GET('/v1/snapshots/{snapshot}/restore-plan', {
          params: { path: planPath, query: planParameters },
          signal,
        }),
      ),
    enabled: canDownload && procedure !== undefined,
    staleTime: 'static',
    gcTime: 0,
  });
  const isPlanRefused =
    restorePlanQuery.error instanceof ApiProblem && restorePlanQuery.error.code === 'moment.doubtful';
  // Remember the last response, so that the drop-downs stay visible while the commands for a new selection load.
  const [lastLoadedRecovery, setLastLoadedRecovery] = useState<Recovery>();
  if (proceduresQuery.data !== undefined && proceduresQuery.data !== lastLoadedRecovery)
    setLastLoadedRecovery(proceduresQuery.data);
  const isBeforeLoss = requestedPoint.time === 'now' && snapshot === dataLoss?.restorePoint?.snapshot;
  const selectRestorePoint = (next: PointChoice): void =>
    setUrlParameters({
      recovery: avoidDataLoss(next, dataLoss).snapshot,
      time: next.time ?? null,
      revision: next.revision?.toString() ?? null,
    });
  return (
    <Stack gap="md" maw={920}>
      <Stack gap={4}>
        <Title order={1} className="long">
          Restore <ClusterLink name={cluster} />
        </Title>
        <Text c="dimmed" size="sm">
          These commands replace all data in the cluster. To restore single objects, use{' '}
          <Anchor component={Link} href={buildClusterPath(cluster, 'deleted')} inherit underline="always">
            Recently deleted
          </Anchor>{' '}
          or browse a restore point.
        </Text>
      </Stack>
      {dataLoss !== undefined && (
        <Finding
          tone="error"
          title={dataLoss.title}
          message={dataLoss.cause}
          advice={isBeforeLoss ? 'These commands restore the last write before the loss.' : undefined}
        >
          {!isBeforeLoss && (
            <Button size="compact-sm" onClick={() => selectRestorePoint(NEWEST_WRITE)}>
              Use the last write before the loss
            </Button>
          )}
        </Finding>
      )}
      <PointPicker
        label="Restore to"
        cluster={cluster}
        store={store}
        value={requestedPoint}
        onChange={selectRestorePoint}
      />
      <Group gap="sm" align="end">
        {/* This stays visible when the store is unavailable, because another store may have a copy. */}
        {stores.length > 1 && (
          <NativeSelect
            label="From store"
            data={[...((store ?? point?.store) === undefined ? [''] : []), ...stores.map(({ name }) => name)]}
            value={store ?? point?.store ?? ''}
            onChange={(event) => setUrlParameters({ store: event.currentTarget.value })}
            w={170}
          />
        )}
        {lastLoadedRecovery !== undefined && (
          <>
            <NativeSelect
              label="Distribution"
              data={Object.entries(DISTRIBUTIONS).map(([value, label]) => ({ value, label }))}
              value={distribution ?? lastLoadedRecovery.distribution}
              onChange={(event) => setUrlParameters({ distribution: event.currentTarget.value })}
              w={170}
            />
            {lastLoadedRecovery.ways.some(({ steps }) => steps.some(({ on }) => on === 'first')) && (
              <NativeSelect
                label="First host to restore"
                data={lastLoadedRecovery.hosts.map(({ name }) => name).sort()}
                value={host || lastLoadedRecovery.hosts[0]?.name}
                onChange={(event) => setUrlParameters({ host: event.currentTarget.value })}
                w={220}
              />
            )}
          </>
        )}
      </Group>
      <QueryResult query={pointQuery}>
        {(resolvedPoint) => (
          <>
            <RestorePlanSummary
              point={resolvedPoint}
              recovery={proceduresQuery.data}
              plan={canDownload ? restorePlanQuery : undefined}
            />
            {!isPlanRefused && (
              <QueryResult query={proceduresQuery}>
                {(loadedRecovery) => (
                  <RecoveryProcedures
                    recovery={loadedRecovery}
                    procedure={procedure!}
                    point={resolvedPoint}
                  />
                )}
              </QueryResult>
            )}
          </>
        )}
      </QueryResult>
      {dataLoss === undefined && (
        <OfferedPointButton
          error={pointQuery.error ?? restorePlanQuery.error}
          onChange={selectRestorePoint}
        />
      )}
    </Stack>
  );
}

function RecoveryProcedures({
  recovery,
  procedure,
  point,
}: {
  readonly recovery: Recovery;
  readonly procedure: Recovery['ways'][number];
  readonly point: ResolvedPoint;
}) {
  const { ways: procedures, remarks, certain: isDistributionCertain, store } = recovery;
  const isTeam = useIsLimitedToClusters();
  const isScreenNarrow = useMediaQuery('(max-width: 48em)');
  const { set: setUrlParameters } = useUrlFilters();
  // A RestoreRun does not depend on the distribution, and its user needs neither the store's URL nor its key.
  const usesCli = procedure.name !== 'restore-run';
  const { canDownload } = useStorePermissions(point);
  const downloadUrl =
    canDownload && procedure.download !== undefined
      ? withQuery(`${API_URL}/v1/snapshots/${point.id}/download`, {
          cluster: point.cluster,
          store: point.store,
          revision: point.atRevision,
          ...procedure.download,
        })
      : undefined;
  return (
    <>
      {usesCli && !isDistributionCertain && (
        <Finding
          tone="warning"
          title="Check the distribution"
          message="The snapshot does not show which distribution runs this etcd, so the selection above is a guess."
        />
      )}
      {remarks.map((remark) => (
        <Alert key={remark} variant="default" p="xs" className="long">
          <InlineCode text={remark} />
        </Alert>
      ))}
      <SegmentedControl
        aria-label="Procedure"
        orientation={isScreenNarrow ? 'vertical' : 'horizontal'}
        value={procedure.name}
        onChange={(value) => setUrlParameters({ procedure: value })}
        data={procedures.map((each) => ({ value: each.name, label: each.title }))}
        className="procedures"
      />
      <Group justify="space-between" gap="sm" wrap="nowrap" align="start">
        <Text size="sm">
          <InlineCode text={procedure.when} />{' '}
          {usesCli &&
            downloadUrl === undefined &&
            store.api === undefined &&
            !isTeam &&
            store.keys !== undefined &&
            store.keys.length > 0 &&
            `You need ${formatOwnerKeys(store.keys)}.`}
        </Text>
        <CopyToClipboardButton text={formatProcedureAsScript(point, procedure)} label="Copy all" />
      </Group>
      {usesCli && canDownload && store.api !== undefined && <TemporaryKeyButton cluster={point.cluster} />}
      <ol className="steps">
        {procedure.steps.map(({ title, on: runLocation, hosts, command, next: followUpText }, index) => (
          <li key={title + command}>
            <Stack gap={6}>
              <Title order={2}>{title}</Title>
              <Text size="sm" className="long">
                {formatWhereToRunStep(runLocation, hosts)}
              </Text>
              {index === 0 && downloadUrl !== undefined && (
                <Group gap="sm">
                  <Button component="a" href={downloadUrl} download>
                    Download
                  </Button>
                  <Text size="sm">The download needs no key. This command writes the same file:</Text>
                </Group>
              )}
              <Command text={command} label={title} />
              <Text size="sm" c="dimmed" className="long">
                <InlineCode text={followUpText} />
              </Text>
            </Stack>
          </li>
        ))}
      </ol>
    </>
  );
}

function formatOwnerKeys(keys: NonNullable<Recovery['store']['keys']>): string {
  return keys
    .map(
      ({ name, opensWith }) =>
        `the store’s ${opensWith === 'identity' ? 'identity file' : opensWith}${name === opensWith ? '' : ` “${name}”`}`,
    )
    .join(' or ');
}

const LOCATIONS = {
  first: 'On the first host',
  others: 'On each other host, one at a time',
  all: 'On every control-plane host',
  elsewhere: 'On your workstation',
} as const;

function formatWhereToRunStep(runLocation: Step['on'], hosts: Step['hosts']): string {
  const hostLabels = hosts.map(({ name, address }) =>
    address === undefined || address === name ? name : `${name} (${address})`,
  );
  if (runLocation === 'all' && hostLabels.length === 1) return `On ${hostLabels[0]!}`;
  return hostLabels.length === 0
    ? LOCATIONS[runLocation]
    : `${LOCATIONS[runLocation]}: ${hostLabels.join(', ')}`;
}

/** Joins the steps into one script, with the explanations as comments. */
function formatProcedureAsScript(
  { cluster, revision, time }: ResolvedPoint,
  { steps }: Recovery['ways'][number],
): string {
  const heading = `Restore ${JSON.stringify(cluster)} to revision ${revision} (${time})`;
  const stepScripts = steps.map(({ title, on: runLocation, hosts, command, next: followUpText }, at) =>
    [`# ${at + 1}. ${title}. ${formatWhereToRunStep(runLocation, hosts)}`, command, `# ${followUpText}`].join(
      '\n',
    ),
  );
  return [`# ${heading}`, ...stepScripts].join('\n\n') + '\n';
}
