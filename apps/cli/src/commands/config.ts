import { outputOptions } from '../options/shared-options.ts';
import { flagOption, valueOption } from '../options/option.ts';
import { defineCommand } from './command.ts';

export const configCheckOptions = {
  config: valueOption('FILE', 'the same as the argument FILE', undefined, { completes: 'file' }),
  connect: flagOption('also read the secret files, open the stores, and connect to Redis and the clusters'),
  ...outputOptions,
} as const;

export const configCheck = defineCommand({
  name: 'services check',
  about: 'validate the configuration of the services without starting them',
  details: `Reports each problem with its line number, and then exits with 1. Environment variables apply as
they do for a service, so run it where they are set. With --connect, run it where the services run. It
writes one test object to each store, deletes that again, and calls no webhook.`,
  arguments: [
    {
      name: '[FILE]',
      about: 'default: $ETCD_KLOSET_CONFIG, or else ./etcd-kloset.yaml or /etc/etcd-kloset/etcd-kloset.yaml',
      completes: 'file',
    },
  ],
  options: configCheckOptions,
  examples: [
    { what: 'before a rollout', line: 'services check etcd-kloset.yaml' },
    { what: 'also test all connections', line: 'services check --connect' },
  ],
  load: async () => (await import('../actions/config-check.ts')).configCheck,
});

export const testWebhookOptions = {
  config: valueOption(
    'FILE',
    'the configuration of the services; default: ./etcd-kloset.yaml or /etc/etcd-kloset/etcd-kloset.yaml',
    undefined,
    { completes: 'file' },
  ),
  ...outputOptions,
} as const;

export const testWebhook = defineCommand({
  name: 'services notify',
  about: 'send a test notification to the webhooks of the services',
  details: `Sends directly from this machine, without Redis or the API. Run it where the API runs, so that it uses the same secret files
and the same network. The exit code is 1 if a receiver did not accept the notification.`,
  arguments: [
    {
      name: '[WEBHOOK]',
      about: 'the name of a webhook in the configuration; default: all',
      completes: 'nothing',
    },
  ],
  options: testWebhookOptions,
  examples: [
    { what: 'test the webhook named slack', line: 'services notify slack --config etcd-kloset.yaml' },
  ],
  load: async () => (await import('../actions/test-webhook.ts')).testWebhook,
});
