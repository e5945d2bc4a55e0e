import { type CloudEvent } from '@etcd-kloset/client';
import { HOUR_MS } from '@etcd-kloset/timing';
import { Group, Stack, Text, Title } from '@mantine/core';
import { Link } from 'wouter';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { ClusterSelect } from '../ui/cluster-select.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { FilterSelect, useUrlFilters } from '../ui/filters.tsx';
import { usePageTitle } from '../ui/page-title.ts';
import { Empty, Loading } from '../ui/query-result.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import {
  describeEvent,
  isErrorOrWarningTone,
  type Kind,
  KINDS,
  listEventTypes,
  findEventLink,
} from './describe-event.ts';
import { useEvents } from './use-events.ts';

export default function EventsView() {
  usePageTitle('Events');
  const filters = useUrlFilters();
  const [kind, cluster] = [filters.get('kind'), filters.get('cluster')];
  return (
    <Stack gap="md">
      <Title order={1}>Events</Title>
      <Group gap="sm" align="end">
        <FilterSelect name="kind" label="Show" noFilterLabel="All events" options={Object.entries(KINDS)} />
        <ClusterSelect value={cluster} onChange={(value) => filters.set({ cluster: value })} />
        <Link href="/audit" className="link">
          Search by date or user
        </Link>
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

function EventList({ kind, cluster }: EventListProps) {
  const {
    seen: receivedEvents,
    error,
    isLoading,
    isLost: isConnectionLost,
  } = useEvents({
    types: listEventTypes(kind),
    cluster,
    // A filtered list is short, so it can cover a week.
    lookBackMs: kind === undefined && cluster === undefined ? HOUR_MS : 7 * 24 * HOUR_MS,
    limit: 500,
    filter: (event) => kind !== 'wrong' || isErrorOrWarningTone(describeEvent(event).tone),
  });
  if (error !== undefined) return <ErrorAlert error={error} />;
  return (
    <>
      <Text size="sm" c="dimmed" role="status">
        {isConnectionLost ? 'Connection lost. Reconnecting…' : 'Live. New events appear at the top.'}
      </Text>
      {receivedEvents.length === 0 ? (
        isLoading ? (
          <Loading />
        ) : (
          <Empty title="No matching events">New events appear here as they happen.</Empty>
        )
      ) : (
        <table className="rows events">
          <thead>
            <tr>
              <th>Time</th>
              <th>Event</th>
              <th>Cluster or store</th>
            </tr>
          </thead>
          <tbody>
            {receivedEvents.map((event) => (
              <EventRow key={event.id} event={event} />
            ))}
          </tbody>
        </table>
      )}
    </>
  );
}

function EventRow({ event }: { readonly event: CloudEvent }) {
  const { tone, title, details } = describeEvent(event);
  const { data, subject, time } = event;
  const link = findEventLink(event);
  return (
    <tr>
      <td>
        <RelativeTime time={time} />
      </td>
      <td className="long">
        <Status tone={tone}>{title}</Status> <span className="dim">{details}</span>{' '}
        {link !== undefined && (
          <Link href={link} className="link">
            Details
          </Link>
        )}
      </td>
      <td className="long">
        {'cluster' in data || ('problem' in data && data.clusters.length === 1) ? (
          <ClusterLink name={subject} />
        ) : 'store' in data ? (
          <Link href={`/stores/${encodeURIComponent(subject)}`} className="link">
            {subject}
          </Link>
        ) : (
          subject
        )}
      </td>
    </tr>
  );
}
