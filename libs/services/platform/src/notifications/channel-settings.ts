import { validateHeaderName, validateHeaderValue } from 'node:http';
import { isKlosetError, normalizePem } from '@etcd-kloset/errors';
import { type CloudEvent, deliverToQueue, type EventQueue } from '@etcd-kloset/jobs/internal';
import { hasLabels, type Labels } from '../auth/authorize.ts';
import { type Configuration, type WebhookConfig } from '../config/configuration.ts';
import { buildRedisConnectionOptions } from '../config/redis-connection.ts';
import { DEFAULT_QUEUE, findWebhookUrlProblem } from '../config/schema/webhooks-schema.ts';
import { readSecretSync } from '../config/source/variables.ts';
import { PlatformError } from '../errors.ts';

type Installation = Pick<Configuration, 'api' | 'events' | 'redis' | 'webhooks'>;

/** The webhooks of a configuration, as `@etcd-kloset/notify` takes them. */
export function listChannelSettings({ api, events: eventsConfig, redis, webhooks }: Installation) {
  return webhooks.map((webhook) => ({
    ...webhook,
    selects: createClusterSelector(webhook),
    source: eventsConfig.source,
    publicUrl: api.publicUrl,
    readSecrets: () => readWebhookSecrets(webhook),
    addToQueue: (event: CloudEvent) => deliverToQueue(locateEventQueue(webhook, redis), event),
  }));
}

/** Returns whether a webhook covers a cluster, or undefined if the webhook covers everything. */
export function createClusterSelector({
  clusters,
  clusterNames,
}: WebhookConfig): ((labels: Labels, name: string) => boolean) | undefined {
  if ((clusters ?? clusterNames) === undefined) return undefined;
  return (labels, name) => hasLabels(labels, clusters) && (clusterNames?.includes(name) ?? true);
}

/** The queue of a webhook of the format `bullmq`. @throws PlatformError `secret.unreadable` */
export function locateEventQueue(webhook: WebhookConfig, servicesRedis: Configuration['redis']): EventQueue {
  const { name = webhook.name, prefix, maxJobs } = webhook.queue ?? DEFAULT_QUEUE;
  const { url, ca } = readWebhookSecrets(webhook);
  const redis =
    url === ''
      ? buildRedisConnectionOptions(servicesRedis)
      : { url, ...(ca !== undefined && { tls: { ca } }) };
  return { webhook: webhook.name, redis, name, prefix, maxJobs, timeoutMs: webhook.timeout };
}

/** @throws PlatformError `webhook.unknown` */
export function requireChannelSettings(config: Installation, name: string) {
  const settings = listChannelSettings(config).find((each) => each.name === name);
  if (settings !== undefined) return settings;
  const webhookNamesText = config.webhooks.map((each) => each.name).join(', ');
  throw new PlatformError('webhook.unknown', `The configuration has no webhook ${JSON.stringify(name)}.`, {
    advice: webhookNamesText === '' ? 'Add one below webhooks.' : `It has: ${webhookNamesText}.`,
  });
}

/** The contents of the files that a webhook names. */
interface WebhookSecrets {
  /** Empty for a queue in the Redis of the services. */
  readonly url: string;
  readonly signingSecrets: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly ca: string | undefined;
  readonly routingKey: string | undefined;
  readonly password: string | undefined;
}

const PAGERDUTY_URL = 'https://events.pagerduty.com/v2/enqueue';

/**
 * Reads the files of a webhook. It is called for each delivery, so that a changed secret takes effect at once.
 *
 * @throws PlatformError `secret.unreadable`, which is retryable: the file may be mounted later
 */
export function readWebhookSecrets(webhook: WebhookConfig): WebhookSecrets {
  const invalidFileError = (file: string, problem: string, advice: string): PlatformError =>
    new PlatformError('secret.unreadable', `The file ${file} of the webhook ${webhook.name} ${problem}.`, {
      advice,
      retryable: true,
    });
  const readOptionalSecret = (file: string | undefined): string | undefined => {
    if (file === undefined) return undefined;
    const text = readSecretWithRetryableError(file, `the webhook ${webhook.name}`);
    if (text.trim() === '') throw invalidFileError(file, 'is empty', 'Write the secret into it.');
    return text;
  };
  const readLines = (file: string | undefined): string[] =>
    (readOptionalSecret(file)?.split('\n') ?? []).map((line) => line.trim()).filter((line) => line !== '');

  const url =
    readOptionalSecret(webhook.urlFile)?.trim() ??
    webhook.url ??
    (webhook.format === 'bullmq' ? '' : PAGERDUTY_URL);
  const urlProblemText = url === '' ? undefined : findWebhookUrlProblem(url, webhook.format);
  if (urlProblemText !== undefined)
    throw invalidFileError(
      webhook.urlFile!,
      `contains a value that ${urlProblemText}`,
      'Write only the URL into it.',
    );
  const headers = readLines(webhook.headersFile).map((line) => {
    const header = parseHeader(line);
    if (header !== undefined) return header;
    throw invalidFileError(
      webhook.headersFile!,
      'has a line that is not an HTTP header',
      'Write one "Name: value" on each line.',
    );
  });
  const ca = readOptionalSecret(webhook.caFile);
  return {
    url,
    signingSecrets: readLines(webhook.secretFile),
    headers: Object.fromEntries(headers),
    ca: ca && normalizePem(ca),
    routingKey: readOptionalSecret(webhook.routingKeyFile)?.trim(),
    password: readOptionalSecret(webhook.email?.passwordFile),
  };
}

function readSecretWithRetryableError(file: string, namedBy: string): string {
  try {
    return readSecretSync(file, namedBy);
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    throw new PlatformError('secret.unreadable', error.message, { advice: error.advice, retryable: true });
  }
}

function parseHeader(line: string): [string, string] | undefined {
  const [, name = '', value = ''] = /^([^:]+):\s*(.*)$/.exec(line) ?? [];
  try {
    validateHeaderName(name);
    validateHeaderValue(name, value);
    return [name.toLowerCase(), value];
  } catch {
    return undefined;
  }
}
