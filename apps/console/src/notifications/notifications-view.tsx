import { bodyOf, type components } from '@etcd-kloset/client';
import { Group, Button, Card, Stack, Text, Title } from '@mantine/core';
import { useQuery, useMutation } from '@tanstack/react-query';
import { channelsQuery } from '../api/notification-channels.ts';
import { api } from '../api/client.ts';
import { formatLabels } from '../ui/cluster-labels.ts';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { Fact } from '../ui/fact.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCount, pluralize } from '../ui/format.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { QueryResult, Empty } from '../ui/query-result.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { formatTime } from '../ui/time.ts';
import { useAction } from '../ui/use-action.ts';

type Webhook = components['schemas']['Webhook'];

/** The notification channels of the configuration, and the notifications that could not be delivered. */
export default function NotificationsView() {
  usePageTitle('Notifications');
  const channels = useQuery(channelsQuery);
  return (
    <Stack gap="md" maw={920}>
      <Title order={1}>Notifications</Title>
      <QueryResult query={channels}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="No notification channels">
              Nobody is alerted when a backup fails. Add Slack, Teams, PagerDuty, e-mail or a webhook under{' '}
              <code>webhooks</code> in the configuration file.
            </Empty>
          ) : (
            <>
              {all.map((channel) => (
                <WebhookChannel key={channel.name} channel={channel} />
              ))}
              <DeadLetters />
            </>
          )
        }
      </QueryResult>
    </Stack>
  );
}

function WebhookChannel({ channel }: { readonly channel: Webhook }) {
  const { name, format, server, events, clusters, pending, lastSuccessAt, error } = channel;
  const test = useMutation({
    mutationFn: () =>
      bodyOf(api.POST('/v1/webhooks/{webhook}/test', { params: { path: { webhook: name } } })),
  });
  return (
    <Card withBorder component="section" aria-label={name}>
      <Stack gap="sm">
        <Group justify="space-between">
          <Title order={2} className="long">
            {name}
          </Title>
          <Button size="compact-sm" variant="default" loading={test.isPending} onClick={() => test.mutate()}>
            Send test
          </Button>
        </Group>
        <dl className="facts">
          <Fact name="Destination">{server === undefined ? format : `${format}, ${server}`}</Fact>
          <Fact name="Events">{events?.join(', ') ?? 'the default events for this channel type'}</Fact>
          <Fact name="Clusters">{clusters === undefined ? 'all' : formatLabels(clusters)}</Fact>
          <Fact name="Last delivery">
            {lastSuccessAt === undefined ? 'never' : <RelativeTime time={lastSuccessAt} />}
          </Fact>
          <Fact name="Waiting to be sent">{formatCount(pending)}</Fact>
        </dl>
        {error !== undefined && (
          <Finding tone="error" title="Last delivery failed" message={error.message} advice={error.advice} />
        )}
        {test.error !== null && <ErrorAlert error={test.error} />}
        {test.data?.delivered === true && (
          <Finding
            tone="good"
            title="Test delivered"
            message="The receiver accepted the test notification."
          />
        )}
        {test.data?.error !== undefined && (
          <Finding
            tone="error"
            title="Test failed"
            message={test.data.error.message}
            advice={test.data.error.advice}
          />
        )}
      </Stack>
    </Card>
  );
}

function DeadLetters() {
  const letters = useQuery({
    queryKey: ['webhooks', 'dead-letters'],
    queryFn: () => bodyOf(api.GET('/v1/webhooks/dead-letters', { params: { query: { limit: 200 } } })),
  });
  const retry = useAction(
    (letter: string) =>
      bodyOf(api.POST('/v1/webhooks/dead-letters/{letter}/retry', { params: { path: { letter } } })),
    () => 'The notification is queued again.',
  );
  return (
    <Stack gap="xs" component="section">
      <Title order={2}>Undelivered notifications</Title>
      <QueryResult query={letters}>
        {({ items }) =>
          items.length === 0 ? (
            <Text size="sm" c="dimmed">
              None. A notification appears here when all attempts to send it have failed.
            </Text>
          ) : (
            items.map(({ id, webhook, event, attempts, error, failedAt }) => (
              <Finding
                key={id}
                tone="error"
                title={`${event.type} for ${escapeInvisibleCharacters(event.subject)}`}
                message={`${webhook} failed ${pluralize(attempts, 'time')}, last at ${formatTime(failedAt)}: ${error.message}`}
                advice={error.advice}
              >
                <Button size="compact-sm" variant="default" onClick={() => retry.mutate(id)}>
                  Retry
                </Button>
              </Finding>
            ))
          )
        }
      </QueryResult>
    </Stack>
  );
}
