import { Anchor, Button, Group, Stack, Text, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { listStoreProblems, problemsQuery } from '../api/problems.ts';
import { useIsLimitedToClusters, useHasRole } from '../api/session.ts';
import { storesQuery, type Maintenance, maintenanceQuery, type Store } from '../api/stores.ts';
import { ProblemFindings } from '../problems/problem-finding.tsx';
import { formatRetentionRules } from '../snapshot/retention-text.ts';
import { useRunMaintenanceTask } from '../ui/actions.tsx';
import { formatLabels } from '../ui/cluster-labels.ts';
import { Fact } from '../ui/fact.tsx';
import { formatBytes, formatCount, formatCountWithNoun } from '../ui/format.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { QueryResult, Empty } from '../ui/query-result.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { GrowthPlot } from './growth-plot.tsx';
import { RetentionPreview } from './retention-preview.tsx';

export default function StoreView({ store: name }: { readonly store: string }) {
  usePageTitle(`Store ${name}`);
  const stores = useQuery(storesQuery);
  return (
    <Stack gap="lg">
      <Title order={1}>{name}</Title>
      <QueryResult query={stores}>
        {(allStores) => {
          const store = allStores.find((each) => each.name === name);
          return store === undefined ? (
            <Empty title={`There is no store named ${name}`}>
              <Anchor component={Link} href="/stores">
                Show all stores
              </Anchor>
            </Empty>
          ) : (
            <StoreSections store={store} all={allStores} />
          );
        }}
      </QueryResult>
    </Stack>
  );
}

function StoreSections({ store, all: allStores }: { readonly store: Store; readonly all: readonly Store[] }) {
  const isLimitedToClusters = useIsLimitedToClusters();
  const maintenanceQueryResult = useQuery({ ...maintenanceQuery(store.name), enabled: !isLimitedToClusters });
  const problems = listStoreProblems(store.name, useQuery(problemsQuery()).data);
  return (
    <>
      <Stack gap="xs" className="hidden-if-empty">
        <ProblemFindings problems={problems} />
      </Stack>
      <StoreFacts store={store} />
      {!isLimitedToClusters && (
        <>
          <GrowthPlot store={store.name} />
          <QueryResult query={maintenanceQueryResult}>
            {(maintenanceStatus) => <MaintenanceSummary kept={maintenanceStatus} />}
          </QueryResult>
        </>
      )}
      <StoreReplication store={store} all={allStores} />
    </>
  );
}

function StoreFacts({ store }: { readonly store: Store }) {
  const {
    name,
    kind,
    state,
    sizes,
    snapshots: snapshotCount,
    clusters: clusterCount,
    lock,
    checkedAt,
    ownerKey: hasOwnerKey,
  } = store;
  const { retention, retentionFor: labelRetentionPolicies } = store;
  return (
    <dl className="facts tiles">
      <Fact name="State">
        {state === 'reachable' ? (
          <Status tone="good">available</Status>
        ) : (
          <Status tone={state === 'unknown' ? 'none' : 'error'}>
            {state === 'unknown' ? 'not checked yet' : state === 'full' ? 'full' : 'unavailable'}
          </Status>
        )}{' '}
        {checkedAt !== undefined && (
          <span className="dim">
            <RelativeTime time={checkedAt} />
          </span>
        )}
      </Fact>
      <Fact name="Size">
        {sizes === undefined ? (
          'not measured yet'
        ) : (
          <>
            {formatBytes(sizes.kept)}{' '}
            <span className="dim">holding {formatBytes(sizes.streamed)} of snapshots</span>
            <div className="dim small">
              measured <RelativeTime time={sizes.asOf} />
            </div>
          </>
        )}
      </Fact>
      <Fact name="Snapshots">
        <Link href={`/snapshots?store=${name}`} className="link">
          {formatCount(snapshotCount)}
        </Link>{' '}
        <span className="dim">from {formatCountWithNoun(clusterCount, 'cluster')}</span>
        {store.unreadable > 0 && (
          <div>
            <Status tone="error">{formatCountWithNoun(store.unreadable, 'unreadable record')}</Status>
          </div>
        )}
      </Fact>
      <Fact name="Retention">
        {formatRetentionRules(retention)}
        {labelRetentionPolicies.map(({ labels, rules }) => (
          <div key={JSON.stringify(labels)} className="dim small">
            {formatLabels(labels)}: {formatRetentionRules(rules)}
          </div>
        ))}
      </Fact>
      <Fact name="Backend">{kind}</Fact>
      <Fact name="Object lock">
        {lock === undefined ? (
          <span className="dim">not configured</span>
        ) : (
          `${lock.mode}, ${formatCountWithNoun(lock.days, 'day')}`
        )}
      </Fact>
      <Fact name="Owner key">
        {hasOwnerKey ? (
          'configured: snapshots can be browsed and downloaded'
        ) : (
          <span className="dim">not configured: restore with the command line</span>
        )}
      </Fact>
    </dl>
  );
}

/** The reasons why unused data has not been deleted yet. */
const PENDING_REASONS: Record<string, string> = {
  grace: 'Unused data in its grace period',
  locked: 'Protected by object lock',
  'minimum-storage': 'Within the minimum storage duration',
};

function MaintenanceSummary({
  kept: { store, paused, prune: pruneStatus, check: checkStatus },
}: {
  readonly kept: Maintenance;
}) {
  const pendingDeletions = pruneStatus.last?.waiting ?? [];
  return (
    <div className="halves">
      <section>
        <MaintenanceTaskHeading
          title="Retention and prune"
          task="prune"
          store={store}
          state={pruneStatus.state}
        />
        <Text size="sm">
          {paused
            ? 'Maintenance is paused in the configuration.'
            : pruneStatus.last === undefined
              ? 'No prune has run yet.'
              : `The last prune marked ${formatCountWithNoun(pruneStatus.last.forgotten, 'snapshot')} for deletion, deleted ${formatCountWithNoun(pruneStatus.last.removed, 'snapshot')} and freed ${formatBytes(pruneStatus.last.freed.bytes)}, `}
          {pruneStatus.last !== undefined && <RelativeTime time={pruneStatus.last.finishedAt} />}
        </Text>
        {pendingDeletions.length > 0 && (
          <table className="rows">
            <thead>
              <tr>
                <th>Pending deletion</th>
                <th className="number">Size</th>
                <th>Earliest deletion</th>
              </tr>
            </thead>
            <tbody>
              {pendingDeletions.map(({ why: pendingReason, bytes, from: deletableFrom }) => (
                <tr key={pendingReason}>
                  <td>{PENDING_REASONS[pendingReason] ?? pendingReason}</td>
                  <td className="number">{formatBytes(bytes)}</td>
                  <td>{deletableFrom === undefined ? 'unknown' : <RelativeTime time={deletableFrom} />}</td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {!paused && <RetentionPreview store={store} />}
      </section>
      <section>
        <MaintenanceTaskHeading
          title="Integrity check"
          task="check"
          store={store}
          state={checkStatus.state}
        />
        <Text size="sm">
          {checkStatus.last === undefined ? (
            'No check has run yet.'
          ) : (
            <>
              {checkStatus.last.damaged.length === 0 ? (
                <Status tone="good">Intact.</Status>
              ) : (
                <Status tone="error">Damaged.</Status>
              )}{' '}
              The last check read {formatBytes(checkStatus.last.read.bytes)} of{' '}
              {formatCountWithNoun(checkStatus.last.clusters, 'cluster')},{' '}
              <RelativeTime time={checkStatus.last.finishedAt} />
              {checkStatus.last.frozen.bytes > 0 &&
                `. It skipped ${formatBytes(checkStatus.last.frozen.bytes)} in cold storage.`}
            </>
          )}
        </Text>
      </section>
    </div>
  );
}

interface HeadingProps {
  readonly title: string;
  readonly task: 'prune' | 'check';
  readonly store: string;
  readonly state: Maintenance['check']['state'];
}

function MaintenanceTaskHeading({ title, task, store, state }: HeadingProps) {
  const canRun = useHasRole('admin');
  const runTaskMutation = useRunMaintenanceTask(store, task);
  return (
    <Group gap="sm" mb={4}>
      <Title order={2}>{title}</Title>
      {state !== 'idle' ? (
        <Status tone="busy">{state === 'running' ? 'running' : 'queued'}</Status>
      ) : (
        canRun && (
          <Button
            size="compact-xs"
            variant="default"
            loading={runTaskMutation.isPending}
            onClick={() => runTaskMutation.mutate()}
          >
            {task === 'prune' ? 'Prune now' : 'Check now'}
          </Button>
        )
      )}
    </Group>
  );
}

function StoreReplication({
  store,
  all: allStores,
}: {
  readonly store: Store;
  readonly all: readonly Store[];
}) {
  const replicationPairs = allStores.flatMap(({ name: from, copies = [] }) =>
    copies
      .filter(({ store: to }) => from === store.name || to === store.name)
      .map((copy) => ({ from, ...copy })),
  );
  if (replicationPairs.length === 0) return null;
  return (
    <section>
      <Title order={2}>Replication</Title>
      <table className="rows">
        <thead>
          <tr>
            <th>From</th>
            <th>To</th>
            <th className="number">Copied</th>
            <th className="number">Missing</th>
            <th>Oldest missing</th>
          </tr>
        </thead>
        <tbody>
          {replicationPairs.map(
            ({
              from,
              store: to,
              copied,
              waiting,
              running,
              failed,
              oldestMissing: oldestMissingSnapshotTime,
            }) => (
              <tr key={`${from} ${to}`}>
                <td>{from}</td>
                <td>{to}</td>
                <td className="number">{formatCount(copied)}</td>
                <td className="number">{formatCount(waiting + running + failed)}</td>
                <td>
                  {oldestMissingSnapshotTime === undefined ? (
                    <Status tone="good">none</Status>
                  ) : (
                    <RelativeTime time={oldestMissingSnapshotTime} />
                  )}
                </td>
              </tr>
            ),
          )}
        </tbody>
      </table>
    </section>
  );
}
