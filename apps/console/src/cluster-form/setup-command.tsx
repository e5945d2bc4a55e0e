import { bodyOf } from '@etcd-kloset/client';
import { Button, Card, Group, NativeSelect, Stack, Text, TextInput, Title } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { api } from '../api/client.ts';
import { useIsLimitedToClusters } from '../api/session.ts';
import { type Store } from '../api/stores.ts';
import { downloadFile } from '../snapshot/text-viewer.tsx';
import { Command } from '../ui/command.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { chooseDefaultStore } from './form-values.ts';
import { NameWarning } from './name-warning.tsx';

interface SetupCommandProps {
  readonly stores: readonly Store[];
  readonly name: string;
  readonly onNameChange: (name: string) => void;
}

/** Hands out the key, the IAM policy and the command for a cluster whose etcd the services cannot reach. */
export function SetupCommand({ stores, name: cluster, onNameChange }: SetupCommandProps) {
  const [store, setStore] = useState(() => chooseDefaultStore(stores));
  const { data, error, isPending, mutate, reset } = useClusterKey(store, cluster);
  const isTeam = useIsLimitedToClusters();
  if (isTeam)
    return <Text size="sm">The hosts need a key for the store. Ask the platform team for one.</Text>;
  return (
    <Card withBorder>
      <Stack gap="sm">
        <Text size="sm">
          The cluster's hosts write to the store, and the services monitor and maintain the backups there. You
          need SSH access to the hosts, but no owner key.
        </Text>
        <form
          onChange={reset}
          onSubmit={(event) => {
            event.preventDefault();
            mutate();
          }}
        >
          <Group align="end">
            <TextInput
              label="Name"
              required
              value={cluster}
              onChange={({ target }) => onNameChange(target.value)}
            />
            <NativeSelect
              label="Store"
              data={stores.map(({ name }) => name)}
              value={store}
              onChange={({ target }) => setStore(target.value)}
            />
            <Button type="submit" loading={isPending}>
              Show command
            </Button>
          </Group>
        </form>
        <NameWarning name={cluster} />
        {error && <ErrorAlert error={error} />}
        {data && (
          <>
            <Title order={2}>Run on your workstation</Title>
            <ClusterKeyCommand issued={data} />
            <Text size="sm">The cluster appears in the overview after its first backup.</Text>
            {data.policy !== undefined && (
              <>
                <Title order={2}>IAM policy</Title>
                <Text size="sm">
                  First create an access key with this IAM policy, which cannot change another cluster's
                  backups. ACCESS_KEY_FILE is its credentials file. Your workstation can use the same access
                  key.
                </Text>
                <Command text={data.policy} label="IAM policy" />
              </>
            )}
          </>
        )}
      </Stack>
    </Card>
  );
}

export function useClusterKey(store: string, cluster: string) {
  return useMutation({
    mutationFn: () =>
      bodyOf(api.POST('/v1/stores/{store}/cluster-keys', { params: { path: { store } }, body: { cluster } })),
    // Do not keep the mutation in the cache, because its response holds a key.
    gcTime: 0,
  });
}

export function ClusterKeyCommand({
  issued,
}: {
  readonly issued: Readonly<Record<'key' | 'keyFile' | 'command', string>>;
}) {
  return (
    <>
      <Group>
        <Button variant="default" onClick={() => downloadFile(issued.key, issued.keyFile)}>
          Download {issued.keyFile}
        </Button>
        <Text size="sm">This key can back up only this cluster, and cannot decrypt or delete a backup.</Text>
      </Group>
      <Command text={issued.command} />
    </>
  );
}
