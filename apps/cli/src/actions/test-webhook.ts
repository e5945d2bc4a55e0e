import { Channel } from '@etcd-kloset/notify';
import {
  requireChannelSettings,
  loadConfiguration,
  PlatformError,
} from '@etcd-kloset/platform/configuration';
import { type Action } from '../commands/command.ts';
import { type testWebhookOptions } from '../commands/config.ts';
import { toErrorDocument } from '../output/failure.ts';

export const testWebhook: Action<typeof testWebhookOptions> = async (invocation) => {
  const { arguments: positionals, environment, options, report, signal } = invocation;
  const config = loadConfiguration(options.config, environment);
  const webhookNames = positionals.length > 0 ? positionals : config.webhooks.map(({ name }) => name);
  if (webhookNames.length === 0) {
    throw new PlatformError(
      'webhook.unknown',
      `${config.file ?? 'The default configuration'} has no webhook.`,
      {
        advice: 'Add a webhook to the "webhooks" section, or give another file with --config.',
      },
    );
  }
  const nameChannelPairs = webhookNames.map(
    (name) => [name, new Channel(requireChannelSettings(config, name))] as const,
  );
  const deliveryResults = await Promise.all(
    nameChannelPairs.map(([name, channel]) =>
      channel.sendTest('the command line', signal).then(
        () => ({ name, delivered: true, error: null }),
        (error: unknown) => ({ name, delivered: false, error: toErrorDocument(error) }),
      ),
    ),
  );
  signal.throwIfAborted();
  const areAllDelivered = deliveryResults.every(({ delivered }) => delivered);
  report.answer({ ok: areAllDelivered, webhooks: deliveryResults }, () =>
    deliveryResults
      .map(({ name, error }) =>
        error === null
          ? `sent    ${name}`
          : [`FAILED  ${name}: ${error.message}`, error.advice ?? []].flat().join('\n        '),
      )
      .join('\n'),
  );
  return areAllDelivered ? 0 : 1;
};
