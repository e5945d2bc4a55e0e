import { Card, Code, Stack, Text, TextInput, Title } from '@mantine/core';
import { API_URL } from '../api/client.ts';
import { useHasJoinKey } from '../api/session.ts';
import { Command } from '../ui/command.tsx';
import { withQuery } from '../ui/hash-location.ts';
import { NameWarning } from './name-warning.tsx';

interface JoinCommandProps {
  readonly name: string;
  readonly onNameChange: (name: string) => void;
}

/** Shows the command that installs the join job in a kubeadm cluster, or first the one that creates a join key. */
export function JoinCommand({ name, onNameChange }: JoinCommandProps) {
  const manifestUrl = withQuery(`${API_URL}/v1/join/manifest`, { cluster: name.trim() || undefined });
  const hasJoinKey = useHasJoinKey();
  return (
    <Card withBorder>
      <Stack gap="sm">
        <Text size="sm">
          One command installs a small job on the control-plane nodes. It registers the cluster, and keeps its
          endpoints, credentials and host files current. You need kubectl access and a join key.
        </Text>
        {hasJoinKey ? (
          <>
            <TextInput
              label="Name"
              description="Leave it empty to use kubeadm's clusterName. The manifest then serves a whole fleet."
              value={name}
              onChange={({ target }) => onNameChange(target.value)}
            />
            <NameWarning name={name} />
            <Title order={2}>Run with kubectl pointing at the cluster</Title>
            <Command
              text={`curl -fsS -H "Authorization: Bearer $JOIN_KEY" '${manifestUrl}' | kubectl apply -f -`}
            />
            <Text size="sm">
              Set <Code>JOIN_KEY</Code> to the join key first. The cluster appears in the overview within a
              minute, and its first backup starts.
            </Text>
          </>
        ) : (
          <>
            <Title order={2}>Create a join key first</Title>
            <Command text="etcd-kloset services api-key --name fleet --role join" label="Create a join key" />
            <Text size="sm">
              Add the printed entry to the configuration of the services, and restart them. The entry sets the
              store and the allowed networks of its clusters. This page then shows the command that joins a
              cluster.
            </Text>
          </>
        )}
      </Stack>
    </Card>
  );
}
