import { Button, Group, Stack, Text } from '@mantine/core';
import { useState } from 'react';
import { ClusterKeyCommand, useClusterKey } from '../cluster-form/setup-command.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { type Problem } from '../api/problems.ts';

/** Hands out a new writer key for each cluster that still uses the key from before a rotation. */
export function RenewKeysButton({
  problem: { store, clusters },
  variant,
}: {
  readonly problem: Problem;
  readonly variant: string;
}) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button size="compact-sm" variant={variant} onClick={() => setOpen(true)}>
        Renew keys…
      </Button>
      {isOpen && (
        <Dialog title="Renew keys" onClose={() => setOpen(false)}>
          <Stack>
            <Text size="sm">
              Each team needs its own key and SSH access to its hosts, but no owner key. A cluster leaves this
              list with its next backup.
            </Text>
            {clusters.map((cluster) => (
              <ClusterRenewal key={cluster} store={store!} cluster={cluster} />
            ))}
          </Stack>
        </Dialog>
      )}
    </>
  );
}

function ClusterRenewal({ store, cluster }: { readonly store: string; readonly cluster: string }) {
  const { data, error, isPending, mutate } = useClusterKey(store, cluster);
  const name = escapeInvisibleCharacters(cluster);
  return (
    <Stack gap="xs">
      <Group justify="space-between">
        <Text fw={600}>{name}</Text>
        {data === undefined && (
          <Button
            size="compact-sm"
            variant="default"
            aria-label={`Show command: ${name}`}
            loading={isPending}
            onClick={() => mutate()}
          >
            Show command
          </Button>
        )}
      </Group>
      {error && <ErrorAlert error={error} />}
      {data && <ClusterKeyCommand issued={data} />}
    </Stack>
  );
}
