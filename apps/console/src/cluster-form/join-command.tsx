import { Card, Code, Stack, Text, TextInput, Title } from '@mantine/core';
import { useState } from 'react';
import { API_URL } from '../api/client.ts';
import { Command } from '../ui/command.tsx';

/** Shows the command that installs the join job in a kubeadm cluster. */
export function JoinCommand() {
  const [cluster, setCluster] = useState('');
  const query =
    cluster.trim() === '' ? '' : `?${new URLSearchParams({ cluster: cluster.trim() }).toString()}`;
  return (
    <Card withBorder>
      <Stack gap="sm">
        <Text size="sm">
          One command installs a small job on the control-plane nodes. It registers the cluster, and keeps its
          endpoints, credentials and host files current. You need kubectl access and a join key.
        </Text>
        <TextInput
          label="Name"
          description="Leave it empty to use kubeadm's clusterName. The manifest then serves a whole fleet."
          value={cluster}
          onChange={({ target }) => setCluster(target.value)}
        />
        <Title order={2}>Run with kubectl pointing at the cluster</Title>
        <Command
          text={`curl -fsS -H "Authorization: Bearer $JOIN_KEY" '${API_URL}/v1/join/manifest${query}' | kubectl apply -f -`}
        />
        <Text size="sm">
          The cluster appears in the overview within a minute, and its first backup starts.
        </Text>
        <Title order={2}>If you have no join key yet</Title>
        <Text size="sm">
          Create one, and add it to <Code>api.joinKeys</Code> in the configuration of the services. Its entry
          sets the store, the schedule, the RPO, the labels and the allowed networks of its clusters.
        </Text>
        <Command text="etcd-kloset services api-key --name fleet --role join" label="Create a join key" />
      </Stack>
    </Card>
  );
}
