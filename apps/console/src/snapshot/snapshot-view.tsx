import { Stack, Title, Group } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { lazy, Suspense } from 'react';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { useUrlFilters } from '../ui/filters.tsx';
import { navigate } from '../ui/hash-location.ts';
import { NavTabs } from '../ui/nav-tabs.tsx';
import { usePageTitle } from '../ui/page-title.ts';
import { QueryResult, Loading, NotFound } from '../ui/query-result.tsx';
import { OfferedPointButton, PointPicker, RestorePointSummary } from './point-picker.tsx';
import {
  type PointChoice,
  restorePointQuery,
  parsePointChoice,
  buildSnapshotPath,
  snapshotQuery,
} from './restore-point.ts';
import { SnapshotDetails } from './snapshot-details.tsx';

const KeysView = lazy(() => import('./keys/keys-view.tsx'));
const ChangesView = lazy(() => import('./changes/changes-view.tsx'));

interface SnapshotViewProps {
  /** A snapshot id, or `latest`. The URL can add a `time` or a `revision`, which selects another restore point. */
  readonly snapshot: string;
  readonly tab?: string | undefined;
}

/** The details of a snapshot, and the Browse and Compare tabs, which work at any restore point. */
export default function SnapshotView({ snapshot, tab = '' }: SnapshotViewProps) {
  const { get: getUrlParameter } = useUrlFilters();
  const store = getUrlParameter('store') || undefined;
  // A link may name only the snapshot. Its record then supplies the cluster.
  const recordQuery = useQuery({
    ...snapshotQuery(snapshot, { store }),
    enabled: getUrlParameter('cluster') === '',
  });
  const requestedPoint = parsePointChoice(snapshot, getUrlParameter('time'), getUrlParameter('revision'));
  const renderPage = (cluster: string) => (
    <RestorePointPage cluster={cluster} store={store} choice={requestedPoint} tab={tab} />
  );
  if (getUrlParameter('cluster') !== '') return renderPage(getUrlParameter('cluster'));
  return <QueryResult query={recordQuery}>{({ cluster }) => renderPage(cluster)}</QueryResult>;
}

interface PointPageProps {
  readonly cluster: string;
  readonly store: string | undefined;
  readonly choice: PointChoice;
  readonly tab: string;
}

function RestorePointPage({ cluster, store, choice: requestedPoint, tab }: PointPageProps) {
  const pointQuery = useQuery(restorePointQuery(cluster, store, requestedPoint));
  const { data: point } = pointQuery;
  const { get: getUrlParameter } = useUrlFilters();
  const title = tab === 'keys' ? 'Browse' : tab === 'diff' ? 'Compare' : 'Snapshot';
  usePageTitle(`${title} · ${cluster}`);
  const buildTabPath = (target: 'keys' | 'diff', { snapshot: id, time, revision } = requestedPoint): string =>
    buildSnapshotPath({ id, cluster, store, atRevision: revision }, target, { time });
  const navigateToPoint = (next: PointChoice): void => {
    const keptParameters = Object.fromEntries(
      ['key', 'base64', 'prefix', 'search', 'view'].map((name) => [name, getUrlParameter(name) || undefined]),
    );
    navigate(
      buildSnapshotPath({ id: next.snapshot, cluster, store, atRevision: next.revision }, 'keys', {
        time: next.time,
        ...keptParameters,
      }),
    );
  };
  return (
    <Stack gap="md">
      <Group gap="sm" align="baseline">
        <Title order={1} className="long">
          <ClusterLink name={cluster} />
        </Title>
        {point !== undefined && <RestorePointSummary point={point} />}
      </Group>
      <NavTabs
        label="Restore point"
        tabs={[
          [
            buildSnapshotPath({ id: point?.id ?? requestedPoint.snapshot, cluster, store }),
            point?.isSnapshot === false ? 'Base snapshot' : 'Snapshot',
            tab === '',
          ],
          [buildTabPath('keys'), 'Browse', tab === 'keys'],
          [buildTabPath('diff'), 'Compare', tab === 'diff'],
        ]}
      />
      {tab === 'keys' && (
        <PointPicker
          label="Restore point"
          cluster={cluster}
          store={store}
          value={requestedPoint}
          onChange={navigateToPoint}
        />
      )}
      <Suspense fallback={<Loading />}>
        {tab === '' ? (
          <SnapshotTab snapshot={point?.id ?? requestedPoint.snapshot} cluster={cluster} store={store} />
        ) : tab === 'keys' ? (
          <QueryResult query={pointQuery}>
            {(resolvedPoint) => (
              <KeysView key={`${resolvedPoint.id}/${resolvedPoint.revision}`} point={resolvedPoint} />
            )}
          </QueryResult>
        ) : tab === 'diff' ? (
          <ChangesView cluster={cluster} store={store} choice={requestedPoint} />
        ) : (
          <NotFound />
        )}
      </Suspense>
      {tab === 'keys' && <OfferedPointButton error={pointQuery.error} onChange={navigateToPoint} />}
    </Stack>
  );
}

function SnapshotTab({
  snapshot,
  cluster,
  store,
}: { readonly snapshot: string } & Pick<PointPageProps, 'cluster' | 'store'>) {
  const recordQuery = useQuery(snapshotQuery(snapshot, { cluster, store }));
  return (
    <QueryResult query={recordQuery}>
      {(loadedRecord) => <SnapshotDetails key={loadedRecord.id} record={loadedRecord} />}
    </QueryResult>
  );
}
