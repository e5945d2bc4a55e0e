import { Group, Stack, Text, Title } from '@mantine/core';
import { type CloudEvent } from '@etcd-kloset/client';
import { Link } from 'wouter';
import { ClusterSelect } from '../ui/cluster-select.tsx';
import { Filter, useFilters } from '../ui/filters.tsx';
import { Ago } from '../ui/ago.tsx';
import { Empty } from '../ui/answer.tsx';
import { Mark } from '../ui/mark.tsx';
import { Problem } from '../ui/problem.tsx';
import { describeEvent, isWrong, type Kind, KINDS, typesOf } from './describe-event.ts';
import { useEvents } from './use-events.ts';

export default function EventsView() {
  const filters = useFilters();
  const [kind, cluster] = [filters.get('kind'), filters.get('cluster')];
  return (
    <Stack gap="md">
      <Title order={1}>Events</Title>
      <Group gap="sm" align="end">
        <Filter name="kind" label="Show" none="Everything" options={Object.entries(KINDS)} />
        <ClusterSelect value={cluster} onChange={(value) => filters.set({ cluster: value })} />
      </Group>
      <EventList
        key={`${kind}/${cluster}`}
        kind={kind in KINDS ? (kind as Kind) : undefined}
        cluster={cluster === '' ? undefined : cluster}
      />
    </Stack>
  );
}

interface EventListProps {
  readonly kind: Kind | undefined;
  readonly cluster: string | undefined;
}

const HOUR_MS = 3_600_000;

function EventList({ kind, cluster }: EventListProps) {
  const { seen, error, isLost } = useEvents({
    types: typesOf(kind),
    cluster,
    // Of a few kinds there are few, and what went wrong a week ago matters.
    lookBackMs: kind === undefined && cluster === undefined ? HOUR_MS : 7 * 24 * HOUR_MS,
    most: 500,
    isWanted: (event) => kind !== 'wrong' || isWrong(describeEvent(event).meaning),
  });
  if (error !== undefined) return <Problem error={error} />;
  return (
    <>
      <Text size="sm" c="dimmed" role="status">
        {isLost
          ? 'The connection is lost; it is made again.'
          : 'New ones come by themselves, the newest first.'}
      </Text>
      {seen.length === 0 ? (
        <Empty title="Nothing of this kind yet">What happens from now on appears here at once.</Empty>
      ) : (
        <table className="rows events">
          <thead>
            <tr>
              <th>When</th>
              <th>What</th>
              <th>Of</th>
            </tr>
          </thead>
          <tbody>
            {seen.map((event) => (
              <EventRow key={event.id} event={event} />
            ))}
          </tbody>
        </table>
      )}
    </>
  );
}

function EventRow({ event }: { readonly event: CloudEvent }) {
  const { meaning, what, more } = describeEvent(event);
  const { data, subject, time } = event;
  const isOfCluster = 'cluster' in data;
  return (
    <tr>
      <td>
        <Ago time={time} />
      </td>
      <td className="long">
        <Mark meaning={meaning}>{what}</Mark> <span className="dim">{more}</span>
      </td>
      <td className="long">
        <Link
          href={`/${isOfCluster ? 'clusters' : 'stores'}/${encodeURIComponent(subject)}`}
          className="link"
        >
          {subject}
        </Link>
      </td>
    </tr>
  );
}
