import { bodyOf, type components } from '@etcd-kloset/client';
import { Group, Button, Stack, Text, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { useStartDrill } from '../ui/actions.tsx';
import { api } from '../api/client.ts';
import { type Cluster } from '../api/clusters.ts';
import { useCanDrill } from './pipeline-queries.ts';
import { buildSnapshotPath } from '../snapshot/restore-point.ts';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import { Fact } from '../ui/fact.tsx';
import { useUrlFilters } from '../ui/filters.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCount, formatDuration } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { QueryResult, Empty } from '../ui/query-result.tsx';
import { Status } from '../ui/status.tsx';
import { formatTime } from '../ui/time.ts';
import { AFTER_DATA_LOSS } from '../ui/proof-status.tsx';

type DrillReport = components['schemas']['DrillReport'];

const STAGES: Readonly<Record<string, string>> = {
  restore: 'Read the snapshot from the store',
  'data-dir': 'Create the data directory',
  start: 'Start etcd',
  compare: 'Compare the data with the backup',
  probe: 'Run the probe command',
};

/** The drills (test restores) of a cluster. `?drill=` selects the report that is shown in full; the default is the newest. */
export default function DrillsTab({ cluster: { name, store, status } }: { readonly cluster: Cluster }) {
  const { get: getUrlParameter } = useUrlFilters();
  const canDrill = useCanDrill();
  const startDrillMutation = useStartDrill(name);
  const drillsQuery = useQuery({
    queryKey: ['clusters', name, 'drills'],
    queryFn: () => bodyOf(api.GET('/v1/clusters/{cluster}/drills', { params: { path: { cluster: name } } })),
    refetchInterval: ({ state: { data } }) => (data?.state === 'idle' ? 60_000 : 2000),
  });
  return (
    <QueryResult query={drillsQuery}>
      {({ state, error, items }) => {
        const shownDrill = items.find(({ id }) => id === getUrlParameter('drill')) ?? items[0];
        return (
          <Stack gap="md" maw={920}>
            <Group justify="space-between" gap="sm">
              <Text size="sm" c="dimmed" maw="40rem">
                A drill is a test restore. It starts a temporary etcd on the newest stored write and checks
                the data that it serves. It needs a drill worker.
              </Text>
              {state !== 'idle' ? (
                <Status tone="busy">{state === 'running' ? 'Drill running' : 'Drill queued'}</Status>
              ) : (
                canDrill &&
                status.newest !== undefined && (
                  <Button loading={startDrillMutation.isPending} onClick={() => startDrillMutation.mutate()}>
                    {shownDrill?.passed === false ? 'Retry drill' : 'Run drill'}
                  </Button>
                )
              )}
            </Group>
            {error !== undefined && (
              <Finding
                tone="error"
                title="The last drill could not run"
                message={error.message}
                advice={error.advice}
              />
            )}
            {shownDrill === undefined ? (
              <Empty title="No drill has run yet" />
            ) : (
              <DrillReportDetails report={shownDrill} cluster={name} store={store} />
            )}
            {items.length > 1 && (
              <section>
                <Title order={2}>Recent drills</Title>
                <ul className="stages">
                  {items.map(({ id, time, passed, afterDataLoss }) => (
                    <li key={id}>
                      <Link
                        href={buildClusterPath(name, 'drills', { drill: id })}
                        className="link"
                        aria-current={id === shownDrill?.id || undefined}
                      >
                        {formatTime(time)}
                      </Link>{' '}
                      <Status tone={passed && !afterDataLoss ? 'good' : 'error'}>
                        {!passed ? 'failed' : afterDataLoss ? 'earlier data missing' : 'passed'}
                      </Status>
                    </li>
                  ))}
                </ul>
              </section>
            )}
          </Stack>
        );
      }}
    </QueryResult>
  );
}

function DrillReportDetails({
  report,
  cluster,
  store,
}: {
  readonly report: DrillReport;
  readonly cluster: string;
  readonly store: string;
}) {
  const {
    time,
    snapshot,
    passed,
    afterDataLoss,
    error,
    recoverySeconds,
    revision,
    keys: restoredKeyCount,
    etcdVersion,
    stages,
    warnings,
    hasOutput: hasProbeOutput,
    output: probeOutput,
  } = report;
  return (
    <Stack gap="md" component="section" aria-label="Drill report">
      <Finding
        tone={passed ? 'good' : 'error'}
        title={passed ? 'Drill passed' : 'Drill failed'}
        {...(passed && afterDataLoss && AFTER_DATA_LOSS)}
        message={
          error?.message ??
          `The restored etcd was serving after ${formatDuration(recoverySeconds ?? 0)}, and its data matched the backup.`
        }
      />
      {warnings.map((warning) => (
        <Finding key={warning} tone="warning" title="Warning" message={warning} />
      ))}
      <dl className="facts">
        <Fact name="Time">{formatTime(time)}</Fact>
        <Fact name="Snapshot">
          <Link href={buildSnapshotPath({ id: snapshot, cluster, store })} className="link">
            {snapshot}
          </Link>
        </Fact>
        {revision !== undefined && <Fact name="Revision">{formatCount(revision)}</Fact>}
        {restoredKeyCount !== undefined && <Fact name="Keys">{formatCount(restoredKeyCount)}</Fact>}
        {etcdVersion !== undefined && <Fact name="etcd version">{etcdVersion}</Fact>}
      </dl>
      {stages.length > 0 && (
        <div>
          <Title order={2}>Stages</Title>
          <ol className="stages">
            {stages.map(({ name, seconds }) => (
              <li key={name}>
                {STAGES[name] ?? name} <span className="dim">{seconds.toFixed(1)} s</span>
              </li>
            ))}
          </ol>
        </div>
      )}
      {hasProbeOutput && probeOutput === undefined && (
        <Text size="sm" c="dimmed">
          The probe’s output is hidden, because it can contain Secrets. Reading it needs the reader role with
          permission to reveal Secrets.
        </Text>
      )}
      {probeOutput !== undefined && (
        <div>
          <Title order={2} mb="xs">
            Output of the probe
          </Title>
          <pre className="text" tabIndex={0} aria-label="Output">
            {escapeInvisibleCharacters(probeOutput)}
          </pre>
        </div>
      )}
    </Stack>
  );
}
