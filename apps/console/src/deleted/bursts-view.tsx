import { bodyOf, type components } from '@etcd-kloset/client';
import { Group, NativeSelect, Stack, Text, TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { type Cluster } from '../api/clusters.ts';
import { useHasRole } from '../api/session.ts';
import { CliCommands } from '../snapshot/cli-commands.tsx';
import { useStorePermissions } from '../snapshot/restore-point.ts';
import { Command, isCompleteCommand } from '../ui/command.tsx';
import { CommandNeeds } from '../ui/command-needs.tsx';
import { useUrlFilters } from '../ui/filters.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCount, formatCountWithNoun } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { Empty, QueryResult } from '../ui/query-result.tsx';
import { formatTime } from '../ui/time.ts';

type Bursts = components['schemas']['Bursts'];

const PERIODS = [
  { value: '', label: 'Last hour of the backup' },
  { value: '6h ago', label: 'Last 6 hours' },
  { value: '24h ago', label: 'Last 24 hours' },
];

/** The changes that `etcd-kloset revert` lists, each with its objects and its command. */
export default function BurstsView({ cluster }: { readonly cluster: Cluster }) {
  const { name, store } = cluster;
  const { canBrowse } = useStorePermissions(cluster);
  const isOperator = useHasRole('operator');
  const { get: getUrlParameter, set: setUrlParameters } = useUrlFilters();
  const namespaceText = getUrlParameter('namespace');
  const [namespace] = useDebouncedValue(namespaceText.trim(), 400);
  const query = { store, since: getUrlParameter('since') || undefined, namespace: namespace || undefined };
  const burstsQuery = useQuery({
    queryKey: ['bursts', name, query],
    queryFn: ({ signal }) =>
      bodyOf(
        api.GET('/v1/clusters/{cluster}/bursts', { params: { path: { cluster: name }, query }, signal }),
      ),
    enabled: canBrowse,
    staleTime: 'static',
    gcTime: 0,
  });
  if (!canBrowse)
    return isOperator ? (
      <CliCommands point={{ id: 'latest', cluster: name, store }} commandNames={['changes']} />
    ) : (
      <Text size="sm">
        The console cannot read the objects of this cluster for you. An operator can get the command that
        lists its recent changes.
      </Text>
    );
  return (
    <Stack gap="md">
      <Group align="end">
        <NativeSelect
          label="Time range"
          value={query.since ?? ''}
          onChange={(event) => setUrlParameters({ since: event.currentTarget.value || null })}
          data={PERIODS}
          w={{ base: '100%', xs: 280 }}
        />
        <TextInput
          label="Namespace"
          placeholder="All"
          value={namespaceText}
          onChange={(event) => setUrlParameters({ namespace: event.currentTarget.value || null })}
          w={{ base: '100%', xs: 280 }}
        />
      </Group>
      <QueryResult query={burstsQuery}>{(bursts) => <BurstList bursts={bursts} />}</QueryResult>
    </Stack>
  );
}

function BurstList({ bursts: { items, total, until } }: { readonly bursts: Bursts }) {
  const coverageText = `The newest stored write is from ${formatTime(until)}.`;
  if (items.length === 0) return <Empty title="No changes to Kubernetes objects found">{coverageText}</Empty>;
  return (
    <>
      <Text size="sm" c="dimmed" role="status">
        {total > items.length &&
          `These are the newest ${formatCount(items.length)} of ${formatCount(total)} changes. `}
        {coverageText} <CommandNeeds command={items[0]!.command} /> It uses the cluster’s kubeconfig, and
        shows a plan before it writes.
      </Text>
      {items.toReversed().map(({ time, namespaces, managers, summary, command, objects, changes }, index) => (
        <Finding
          key={index}
          tone="none"
          title={escapeInvisibleCharacters(
            [formatTime(time), namespaces.join(', '), managers.join(', ')].filter(Boolean).join(' · '),
          )}
          message={escapeInvisibleCharacters(summary)}
        >
          <Stack gap="xs" w="100%">
            <details>
              <summary>{formatCountWithNoun(objects, 'object')}</summary>
              <pre className="text" tabIndex={0} aria-label="Changes">
                {[
                  ...changes.map(({ change, object, fields }) =>
                    escapeInvisibleCharacters(`${change} ${object} ${fields.join(', ')}`),
                  ),
                  ...(objects > changes.length ? [`and ${formatCount(objects - changes.length)} more`] : []),
                ].join('\n')}
              </pre>
            </details>
            {isCompleteCommand(command) && <Command text={command} label="Revert" />}
          </Stack>
        </Finding>
      ))}
    </>
  );
}
