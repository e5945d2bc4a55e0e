import { bodyOf } from '@etcd-kloset/client';
import { Button, Group, Stack, Text } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { Command } from '../ui/command.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';

/** A person who has signed in with OpenID Connect has no API key for the commands of this page. */
export function TemporaryKeyButton({ cluster }: { readonly cluster: string }) {
  const { data, error, isPending, mutate, reset } = useMutation({
    mutationFn: () =>
      bodyOf(api.POST('/v1/clusters/{cluster}/temporary-keys', { params: { path: { cluster } } })),
    // Do not keep the mutation in the cache, because its response holds a key.
    gcTime: 0,
  });
  return (
    <>
      <Group gap="sm">
        <Button size="compact-sm" variant="default" loading={isPending} onClick={() => mutate()}>
          Get a temporary key
        </Button>
        <Text size="sm">Use it for commands with --api if you have no API key.</Text>
      </Group>
      {error !== null && <ErrorAlert error={error} />}
      {data !== undefined && (
        <Dialog title="Temporary key" onClose={reset}>
          <Stack>
            <Text size="sm">
              Run this in your shell before the other commands. The key reads all backups of this cluster
              under your name. It ends within an hour, or when you sign out.
            </Text>
            <Command text={`export ETCD_KLOSET_API_KEY=${data.key}`} label="Temporary key" />
          </Stack>
        </Dialog>
      )}
    </>
  );
}
