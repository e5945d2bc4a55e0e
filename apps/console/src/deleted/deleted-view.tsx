import { bodyOf } from '@etcd-kloset/client';
import { Group, NativeSelect, Stack, Switch, TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { hasContinuousBackup, type Cluster } from '../api/clusters.ts';
import { CliCommands } from '../snapshot/cli-commands.tsx';
import { NEWEST_WRITE, buildComparePagePath, useStorePermissions } from '../snapshot/restore-point.ts';
import { useUrlFilters } from '../ui/filters.tsx';
import { Finding } from '../ui/finding.tsx';
import { QueryResult } from '../ui/query-result.tsx';
import { formatTime, parseTime } from '../ui/time.ts';
import { DeletedList } from './deleted-list.tsx';

const PERIODS = { '1h ago': 'Last hour', '24h ago': 'Last 24 hours', '7d ago': 'Last 7 days' } as const;

/** The recycle bin: deleted objects with the time of their deletion and their last state. */
export default function DeletedView({ cluster }: { readonly cluster: Cluster }) {
  const { name, store } = cluster;
  const { canBrowse } = useStorePermissions(cluster);
  const { get: getUrlParameter, set: setUrlParameters } = useUrlFilters();
  const [search] = useDebouncedValue(getUrlParameter('search').trim(), 300);
  const [startTime, endTime] = [getUrlParameter('since') || '24h ago', getUrlParameter('until') || undefined];
  const incident = getUrlParameter('incident') || undefined;
  const requestParameters = {
    store,
    incident,
    since: startTime,
    until: endTime,
    search: search || undefined,
    routine: getUrlParameter('routine') === 'true',
    recreated: getUrlParameter('recreated') === 'true',
  };
  const deletedObjectsQuery = useQuery({
    queryKey: ['deleted', name, requestParameters],
    queryFn: ({ signal }) =>
      bodyOf(
        api.GET('/v1/clusters/{cluster}/deleted', {
          params: { path: { cluster: name }, query: requestParameters },
          signal,
        }),
      ),
    enabled: canBrowse,
    staleTime: 'static',
    gcTime: 0,
  });
  if (!canBrowse)
    return (
      <CliCommands
        point={{ id: 'latest', cluster: name, store }}
        commandNames={['diff']}
        query={{ beforeTime: startTime }}
      />
    );
  const customPeriodOptions =
    incident !== undefined
      ? [{ value: incident, label: 'The mass deletion' }]
      : startTime in PERIODS
        ? []
        : [
            {
              value: startTime,
              label: `Since ${parseTime(startTime) === undefined ? startTime : formatTime(parseTime(startTime)!)}`,
            },
          ];
  return (
    <Stack gap="md">
      <Group gap="sm" align="end">
        <TextInput
          label="Search"
          type="search"
          placeholder="Name, namespace or kind"
          value={getUrlParameter('search')}
          onChange={(event) => setUrlParameters({ search: event.currentTarget.value })}
          w={{ base: '100%', xs: 280 }}
        />
        <NativeSelect
          label="Time range"
          value={incident ?? startTime}
          onChange={(event) =>
            setUrlParameters({ since: event.currentTarget.value, until: null, incident: null })
          }
          data={[
            ...customPeriodOptions,
            ...Object.entries(PERIODS).map(([value, label]) => ({ value, label })),
          ]}
        />
        <Switch
          label="Include routine deletions (events, owned pods, Helm history)"
          checked={requestParameters.routine}
          onChange={(event) => setUrlParameters({ routine: event.currentTarget.checked ? 'true' : null })}
          mb={8}
        />
        <Switch
          label="Include objects that exist again"
          checked={requestParameters.recreated}
          onChange={(event) => setUrlParameters({ recreated: event.currentTarget.checked ? 'true' : null })}
          mb={8}
        />
      </Group>
      {!hasContinuousBackup(cluster) && (
        <Finding
          tone="none"
          title="Continuous backup is off"
          message="This list may lack short-lived objects, and the keys outside Kubernetes whose deletion etcd compacted before the next snapshot."
          advice="A comparison of two snapshots finds such keys."
        >
          <Link href={buildComparePagePath({ cluster: name }, undefined, NEWEST_WRITE)} className="link">
            Compare snapshots
          </Link>
        </Finding>
      )}
      <QueryResult query={deletedObjectsQuery}>
        {(page) => <DeletedList key={JSON.stringify(requestParameters)} page={page} />}
      </QueryResult>
    </Stack>
  );
}
