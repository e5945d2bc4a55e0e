import { Group, Radio, Stack, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { useHasJoinKey, useHasRole } from '../api/session.ts';
import { storesQuery } from '../api/stores.ts';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import { navigate } from '../ui/hash-location.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { QueryResult, Empty } from '../ui/query-result.tsx';
import { ClusterForm } from './cluster-form.tsx';
import { JoinCommand } from './join-command.tsx';
import { SetupCommand } from './setup-command.tsx';

export default function AddClusterView() {
  usePageTitle('Add cluster');
  const stores = useQuery(storesQuery);
  const isAdmin = useHasRole('admin');
  const [method, setMethod] = useState(useHasJoinKey() ? 'join' : 'form');
  const [name, setName] = useState('');
  return (
    <Stack gap="md">
      <Title order={1}>Add cluster</Title>
      <QueryResult query={stores}>
        {(allStores) =>
          !isAdmin ? (
            <Empty title="Adding a cluster needs the admin role" />
          ) : allStores.length === 0 ? (
            <Empty title="No stores">Add a store to the configuration file of the services first.</Empty>
          ) : (
            <>
              <Radio.Group label="How do you add the cluster?" value={method} onChange={setMethod}>
                <Group mt="xs">
                  <Radio value="join" label="Join a kubeadm cluster" />
                  <Radio value="form" label="Enter endpoints and certificates" />
                  <Radio value="hosts" label="The cluster's own hosts" />
                </Group>
              </Radio.Group>
              {method === 'join' && <JoinCommand name={name} onNameChange={setName} />}
              {method === 'hosts' && <SetupCommand stores={allStores} name={name} onNameChange={setName} />}
              {/* The form stays mounted, so that it keeps its input. */}
              <div hidden={method !== 'form'}>
                <ClusterForm stores={allStores} onSaved={(added) => navigate(buildClusterPath(added))} />
              </div>
            </>
          )
        }
      </QueryResult>
    </Stack>
  );
}
