import {
  Alert,
  Anchor,
  Autocomplete,
  Group,
  SegmentedControl,
  Select,
  Stack,
  Text,
  Title,
} from '@mantine/core';
import { bodyOf, type components, type paths } from '@etcd-kloset/client';
import { useDebouncedValue, useMediaQuery } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { allStores } from '../api/stores.ts';
import { addressOf } from '../snapshot/place.ts';
import { Ago } from '../ui/ago.tsx';
import { Answer } from '../ui/answer.tsx';
import { Command, Copy } from '../ui/command.tsx';
import { useFilters } from '../ui/filters.tsx';
import { formatTime } from '../ui/format.ts';
import { Mark } from '../ui/mark.tsx';

type Recovery = components['schemas']['Recovery'];
type Step = components['schemas']['RecoveryStep'];
type Query = NonNullable<paths['/v1/snapshots/{snapshot}/recovery']['get']['parameters']['query']>;
type Distribution = NonNullable<Query['distribution']>;

const DISTRIBUTIONS = {
  kubeadm: 'kubeadm',
  k3s: 'K3s',
  rke2: 'RKE2',
  openshift: 'OpenShift',
  talos: 'Talos',
  etcd: 'etcd by itself',
} as const satisfies Record<Distribution, string>;

interface RecoveryViewProps {
  readonly cluster: string;
  /** Its id, or `latest`. */
  readonly snapshot: string;
}

/** The commands that bring a whole cluster back: for the worst day, on a phone too. */
export default function RecoveryView({ cluster, snapshot }: RecoveryViewProps) {
  const [distribution, setDistribution] = useState<Distribution>();
  const [host, setHost] = useState('');
  const [askedHost] = useDebouncedValue(host, 400);
  const filters = useFilters();
  const store = filters.get('store') || undefined;
  const { data: stores = [] } = useQuery(allStores);
  const query = { cluster, store, distribution, ...(askedHost !== '' && { host: askedHost }) };
  const recovery = useQuery({
    queryKey: ['recovery', snapshot, query],
    queryFn: () =>
      bodyOf(api.GET('/v1/snapshots/{snapshot}/recovery', { params: { path: { snapshot }, query } })),
    // Commands for one store never stand below the name of another.
    placeholderData: (before) => (store === undefined || before?.store.name === store ? before : undefined),
    // Commands that somebody is typing off stay as they are.
    staleTime: Infinity,
  });
  const { data: shown } = recovery;
  return (
    <Stack gap="md" maw={920}>
      <Stack gap={4}>
        <Anchor component={Link} href={`/clusters/${encodeURIComponent(cluster)}`} size="sm">
          {cluster}
        </Anchor>
        <Title order={1} className="long">
          Bring <bdi>{cluster}</bdi> back
        </Title>
        <Text c="dimmed" size="sm">
          These commands are run on the hosts, with the owner’s key. To take single objects back, open the
          snapshot.
        </Text>
      </Stack>
      <Group gap="sm" align="end">
        {/* It is there when the store does not answer: another one may have a copy. */}
        {stores.length > 1 && (
          <Select
            label="From the store"
            data={stores.map(({ name }) => name)}
            value={store ?? shown?.store.name ?? null}
            onChange={(value) => filters.set({ store: value })}
            allowDeselect={false}
            w={170}
          />
        )}
        {shown !== undefined && (
          <>
            <Select
              label="What runs etcd"
              data={Object.entries(DISTRIBUTIONS).map(([value, label]) => ({ value, label }))}
              value={shown.distribution}
              onChange={(value) => setDistribution(value as Distribution)}
              allowDeselect={false}
              w={170}
            />
            <Autocomplete
              label="Host that comes first"
              placeholder={shown.hosts[0]?.name ?? 'Name or address'}
              data={shown.hosts.map(({ name }) => name)}
              value={host}
              onChange={setHost}
              w={220}
            />
          </>
        )}
      </Group>
      <Answer query={recovery}>
        {(found) => (
          <>
            {!found.certain && (
              <Text size="sm">
                <Mark meaning="soon">
                  The snapshot does not tell what runs etcd: choose it, if this is not right.
                </Mark>
              </Text>
            )}
            <Commands key={found.distribution} recovery={found} />
          </>
        )}
      </Answer>
    </Stack>
  );
}

function Commands({ recovery }: { readonly recovery: Recovery }) {
  const { ways, remarks, snapshot, cluster, time, proof, store } = recovery;
  const isNarrow = useMediaQuery('(max-width: 48em)');
  const [name, setName] = useState(ways[0]!.name);
  const way = ways.find((each) => each.name === name) ?? ways[0]!;
  return (
    <>
      <Text size="sm" className="long">
        Snapshot{' '}
        <Anchor
          component={Link}
          href={addressOf({ id: snapshot, cluster, store: store.name })}
          inherit
          underline="always"
        >
          {formatTime(time)}
        </Anchor>{' '}
        (<Ago time={time} />, {proof}) in the store {store.name}
        {store.keys !== undefined && store.keys.length > 0 && `, which opens with ${keysText(store.keys)}`}.
      </Text>
      {remarks.map((remark) => (
        <Alert key={remark} variant="default" p="xs" className="long">
          {remark}
        </Alert>
      ))}
      <SegmentedControl
        aria-label="What happened"
        orientation={isNarrow ? 'vertical' : 'horizontal'}
        value={way.name}
        onChange={(value) => setName(value)}
        data={ways.map((each) => ({ value: each.name, label: each.title }))}
        className="ways"
      />
      <Group justify="space-between" gap="sm" wrap="nowrap" align="start">
        <Text size="sm">{way.when}</Text>
        <Copy text={asText(recovery, way.steps)} what="Copy all" />
      </Group>
      <ol className="steps">
        {way.steps.map((step) => (
          <StepItem key={step.title + step.command} step={step} />
        ))}
      </ol>
    </>
  );
}

function keysText(keys: NonNullable<Recovery['store']['keys']>): string {
  return keys
    .map(({ name, opensWith }) => `the ${opensWith}${name === opensWith ? '' : ` of ${name}`}`)
    .join(' or ');
}

const PLACES = {
  first: 'On the first host',
  others: 'On each other host, one after the other',
  all: 'On every control-plane host',
  elsewhere: 'Where your own tools are',
} as const;

function StepItem({ step: { title, on, hosts, command, next } }: { readonly step: Step }) {
  return (
    <li>
      <Stack gap={6}>
        <Title order={2}>{title}</Title>
        <Text size="sm" className="long">
          {placeOf(on, hosts)}
        </Text>
        <Command text={command} label={title} />
        <Text size="sm" c="dimmed" className="long">
          {next.split('`').map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}
        </Text>
      </Stack>
    </li>
  );
}

function placeOf(on: Step['on'], hosts: Step['hosts']): string {
  const names = hosts.map(({ name, address }) =>
    address === undefined || address === name ? name : `${name} (${address})`,
  );
  return names.length === 0 ? PLACES[on] : `${PLACES[on]}: ${names.join(', ')}`;
}

/** For a note, or for somebody else: a script with what to know in its comments. */
function asText({ cluster, snapshot, time }: Recovery, steps: readonly Step[]): string {
  const parts = steps.map(({ title, on, hosts, command, next }, at) =>
    [`# ${at + 1}. ${title}. ${placeOf(on, hosts)}`, command, `# ${next}`].join('\n'),
  );
  return [`# ${JSON.stringify(cluster)} from ${snapshot}, taken ${time}`, ...parts].join('\n\n') + '\n';
}
