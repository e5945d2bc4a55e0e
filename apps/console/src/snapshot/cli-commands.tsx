import { bodyOf, type components, type paths } from '@etcd-kloset/client';
import { Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { useHasRole, useIsLimitedToClusters } from '../api/session.ts';
import { Command } from '../ui/command.tsx';
import { CommandNeeds } from '../ui/command-needs.tsx';
import { QueryResult } from '../ui/query-result.tsx';
import { type RestorePoint, useStorePermissions } from './restore-point.ts';

type CommandName = keyof components['schemas']['LookCommands']['commands'];
type Query = NonNullable<paths['/v1/snapshots/{snapshot}/commands']['get']['parameters']['query']>;

const TITLES: Record<CommandName, string> = {
  levels: 'List the keys',
  export: 'Export objects as manifests',
  value: 'Print the value',
  manifest: 'Create the object again, if it was deleted',
  versions: 'List the versions of the key in this snapshot',
  history: 'List the versions of the key in all snapshots',
  diff: 'Compare',
  changes: 'List the recent changes, and revert one',
};

interface CliCommandsProps {
  readonly point: RestorePoint;
  readonly commandNames: readonly CommandName[];
  readonly query?: Omit<Query, 'cluster' | 'store'>;
}

/** Shows the equivalent CLI commands when the user or the API is not allowed to decrypt a snapshot. */
export function CliCommands({ point, commandNames, query }: CliCommandsProps) {
  const { id, cluster, store, atRevision: revision } = point;
  const { hasOwnerKey } = useStorePermissions(point);
  const [isTeam, isOperator] = [useIsLimitedToClusters(), useHasRole('operator')];
  // A team's viewer can run none of the commands, and may not learn the address of the store.
  const showsCommands = isOperator || !isTeam;
  const commandsQuery = useQuery({
    queryKey: ['snapshot', id, 'commands', cluster, store, revision, query],
    queryFn: () =>
      bodyOf(
        api.GET('/v1/snapshots/{snapshot}/commands', {
          params: { path: { snapshot: id }, query: { cluster, store, revision, ...query } },
        }),
      ),
    enabled: showsCommands,
    staleTime: Infinity,
  });
  const reason = hasOwnerKey
    ? 'Reading backed-up data needs the reader role.'
    : 'The API does not have this store’s owner key, so it cannot decrypt the data.';
  if (!showsCommands) return <Text size="sm">{reason} Ask the platform team.</Text>;
  return (
    <QueryResult query={commandsQuery}>
      {({ commands: commandTexts }) => (
        <Stack gap="sm">
          <Text size="sm" c="dimmed" maw="42rem">
            {reason} <CommandNeeds command={commandTexts.levels ?? ''} />
          </Text>
          {commandNames.map((name) => {
            const text = commandTexts[name];
            return (
              text !== undefined && (
                <div key={name}>
                  <Text size="sm" fw={500} mb={4}>
                    {TITLES[name]}
                  </Text>
                  <Command text={text} />
                </div>
              )
            );
          })}
        </Stack>
      )}
    </QueryResult>
  );
}
