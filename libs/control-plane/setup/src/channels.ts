import { askUntilAccepted, UsageError } from '@etcd-kloset/errors';
import {
  buildConfigurationFromObject,
  listChannelSettings,
  loadConfiguration,
} from '@etcd-kloset/platform/configuration';
import { type HostChannel } from './host-settings.ts';
import { type Session } from './session.ts';

const HEARTBEAT = 'heartbeat';

/**
 * Returns the channels for the hosts. `--heartbeat` replaces the channel of that name, and `--notify` all others.
 *
 * @param installed undefined if `setup` has not run before
 */
export async function planNotificationChannels(
  { options, ask }: Pick<Session, 'options' | 'ask'>,
  installed: readonly HostChannel[] | undefined,
): Promise<HostChannel[]> {
  const shouldAskForHeartbeat =
    installed === undefined &&
    options.heartbeat === undefined &&
    options.notify === undefined &&
    options.yes !== true;
  const heartbeatChannels = options.heartbeat
    ? createHeartbeatChannel(options.heartbeat)
    : await askUntilAccepted(
        shouldAskForHeartbeat ? ask : undefined,
        'Heartbeat URL, such as https://hc-ping.com/UUID (empty for none): ',
        createHeartbeatChannel,
      );
  const channels = [
    ...(installed ?? []).filter(({ name }) => options.notify === undefined || name === HEARTBEAT),
    ...(options.notify === undefined ? [] : readChannels(options.notify)),
    ...(heartbeatChannels ?? []),
  ];
  return [...new Map(channels.map((channel) => [channel.name, channel])).values()];
}

function readChannels(file: string): HostChannel[] {
  const config = loadConfiguration(file, {});
  const queueChannel = config.webhooks.find(({ format }) => format === 'bullmq');
  if (queueChannel !== undefined)
    throw new UsageError(
      `The webhook ${queueChannel.name} in ${file} is a BullMQ queue, to which only the services deliver.`,
      'Remove it from the file for the hosts, or use the format cloudevents.',
    );
  if (config.webhooks.length > 0) return toHostChannels(config);
  throw new UsageError(`${file} has no webhook.`, 'List the channels below `webhooks`.');
}

function createHeartbeatChannel(url: string): HostChannel[] {
  if (!/^https?:\/\//.test(url))
    throw new UsageError('The heartbeat URL does not begin with https:// or http://.');
  // A private address is allowed, because the operator has typed it.
  return toHostChannels(
    buildConfigurationFromObject({
      webhooks: [{ name: HEARTBEAT, format: 'heartbeat', url, allowPrivate: true }],
    }),
  );
}

/** Drops each channel's label selector, because the hosts back up only one cluster. */
function toHostChannels(config: Parameters<typeof listChannelSettings>[0]): HostChannel[] {
  return listChannelSettings(config).map(
    ({ name, format, events, allowPrivate, timeout, email, source, readSecrets }) => ({
      name,
      format,
      events,
      allowPrivate,
      timeout,
      email: email && { from: email.from, to: email.to, user: email.user, requireTls: email.requireTls },
      source,
      secrets: readSecrets(),
    }),
  );
}
