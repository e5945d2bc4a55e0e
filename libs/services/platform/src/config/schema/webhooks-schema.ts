import { isKlosetError } from '@etcd-kloset/errors';
import { describeRedis, eventSchemas, type EventType } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';
import { labelsSchema, nameSchema } from '../definition-schema.ts';
import { entryNameSchema, findUrlProblem } from './api-schema.ts';
import {
  choiceSchema,
  durationSchema,
  filePathSchema,
  integerSchema,
  textSchema,
  booleanSchema,
} from './scalars.ts';

export const WEBHOOK_FORMATS = [
  'cloudevents',
  'bullmq',
  'slack',
  'teams',
  'pagerduty',
  'email',
  'heartbeat',
] as const;
type Format = (typeof WEBHOOK_FORMATS)[number];

const EVENT_TYPES = Object.keys(eventSchemas) as EventType[];

const emailAddressSchema = () =>
  textSchema({
    pattern: /^([^<>@,;]*<[^\s<>@,;]+@[^\s<>@,;]+>|[^\s<>@,;]+@[^\s<>@,;]+)$/,
    patternMessage: 'is not one e-mail address',
  });

const email = z.strictObject({
  from: emailAddressSchema().meta({ description: 'The sender.', examples: ['etcd-kloset@example.net'] }),
  to: z.array(emailAddressSchema()).min(1).max(50).meta({ description: 'The recipients.' }),
  user: textSchema()
    .optional()
    .meta({ description: 'The user for SMTP authentication. Default: no authentication.' }),
  passwordFile: filePathSchema().optional().meta({ description: 'The password of that user.' }),
  requireTls: booleanSchema()
    .prefault(true)
    .meta({ description: 'Refuse to send to an `smtp://` server that does not offer STARTTLS.' }),
});

const queue = z.strictObject({
  name: textSchema({
    pattern: /^[^:\s]{1,200}$/,
    patternMessage: 'is not a queue name: it has a colon or a space',
  })
    .optional()
    .meta({ description: 'The name of the BullMQ queue. Default: the name of the webhook.' }),
  prefix: textSchema({ maxLength: 200 })
    .prefault('bull')
    .meta({ description: 'The `prefix` option of its consumers.' }),
  maxJobs: integerSchema(1, 1_000_000)
    .prefault(10_000)
    .meta({ description: 'With this many waiting jobs, further events become dead letters.' }),
});

/** The settings of a webhook of the format `bullmq` that has no `queue` section. */
export const DEFAULT_QUEUE = queue.parse({});

const webhook = z.strictObject({
  name: entryNameSchema().meta({ description: 'Names the webhook in logs, metrics and the API.' }),
  format: choiceSchema(WEBHOOK_FORMATS)
    .prefault('cloudevents')
    .meta({ description: 'What the receiver expects.' }),
  url: textSchema().optional().meta({
    description:
      'Where to send: `https://…`, or `smtp://HOST:587` or `smtps://HOST:465` for `email`, or a Redis URL for `bullmq`. Default for `pagerduty`: its US endpoint. Default for `bullmq`: the Redis of the services.',
  }),
  urlFile: filePathSchema().optional().meta({ description: 'Instead of `url`, for a URL that is a secret.' }),
  secretFile: filePathSchema().optional().meta({
    description:
      'Required for `cloudevents`. Each line is a secret that signs the requests: one, or the old and the new one during a rotation.',
  }),
  routingKeyFile: filePathSchema()
    .optional()
    .meta({ description: 'Required for `pagerduty`: the integration key for the Events API v2.' }),
  headersFile: filePathSchema()
    .optional()
    .meta({ description: 'Further HTTP headers, one `Name: value` on each line.' }),
  caFile: filePathSchema()
    .optional()
    .meta({ description: 'The CAs to trust instead of the system’s, in PEM form.' }),
  email: email.optional(),
  queue: queue.optional(),
  every: durationSchema('15s', '1d')
    .optional()
    .meta({ description: 'How often a `heartbeat` is sent. Default: `1m`.' }),
  events: z.array(choiceSchema(EVENT_TYPES)).min(1).optional().meta({
    description:
      'The event types to send. Default for `cloudevents` and `bullmq`: all but `backup.progress` and `values.read`. Default for the other formats: problems and their resolutions.',
  }),
  clusters: labelsSchema
    .optional()
    .meta({ description: 'Only events of clusters with all of these labels.' }),
  clusterNames: z
    .array(nameSchema)
    .min(1)
    .optional()
    .meta({ description: 'Only events of clusters with one of these names.' }),
  allowPrivate: booleanSchema()
    .prefault(false)
    .meta({ description: 'Allows private and loopback addresses. The format `bullmq` always does.' }),
  timeout: durationSchema('1s', '1m').prefault('10s').meta({ description: 'The timeout for a response.' }),
});
type Webhook = z.output<typeof webhook>;

export const webhooksSchema = z
  .array(webhook)
  .max(100)
  .meta({ description: 'Where events and notifications are sent.' });

/** Keys that belong to one format, and whether that format requires them. */
const KEYS_OF_FORMATS = [
  ['secretFile', 'cloudevents', true],
  ['routingKeyFile', 'pagerduty', true],
  ['email', 'email', true],
  ['every', 'heartbeat', false],
  ['queue', 'bullmq', false],
] as const;

/**
 * Finds missing, conflicting and invalid settings of one webhook. Each result is a setting's key and a message to print
 * after that key.
 */
export function findWebhookMistakes(webhook: Webhook): [key: string, message: string][] {
  const { format, url, urlFile } = webhook;
  const mistakes: [string, string][] = [];
  for (const [settingName, formatOwningSetting, isRequired] of KEYS_OF_FORMATS) {
    if (format !== formatOwningSetting && webhook[settingName] !== undefined)
      mistakes.push([settingName, `is for the format ${formatOwningSetting} only.`]);
    if (format === formatOwningSetting && isRequired && webhook[settingName] === undefined)
      mistakes.push([settingName, `is missing: the format ${format} needs it.`]);
  }
  const urlProblemText = url === undefined ? undefined : findWebhookUrlProblem(url, format);
  if (urlProblemText !== undefined) mistakes.push(['url', `${urlProblemText}.`]);
  if (url !== undefined && urlFile !== undefined)
    mistakes.push(['urlFile', 'conflicts with url: give only one of them.']);
  if ((url ?? urlFile) === undefined && format !== 'pagerduty' && format !== 'bullmq')
    mistakes.push(['url', 'is missing: give url or urlFile.']);
  if (format === 'heartbeat' && webhook.events !== undefined)
    mistakes.push(['events', 'has no effect on a heartbeat.']);
  if (format === 'email' && webhook.headersFile !== undefined)
    mistakes.push(['headersFile', 'has no effect on an e-mail.']);
  if (format === 'bullmq' && webhook.headersFile !== undefined)
    mistakes.push(['headersFile', 'has no effect on a queue.']);
  if (format === 'bullmq' && webhook.caFile !== undefined && (url ?? urlFile) === undefined)
    mistakes.push(['caFile', 'needs url or urlFile: the Redis of the services has redis.tls.']);
  if ((webhook.email?.user === undefined) !== (webhook.email?.passwordFile === undefined))
    mistakes.push(['email', 'has one of user and passwordFile: give both.']);
  return mistakes;
}

export function findWebhookUrlProblem(url: string, format: Format): string | undefined {
  if (format === 'bullmq') return findRedisUrlProblem(url);
  if (format !== 'email') return findUrlProblem(url);
  const parsedUrl = URL.parse(url);
  if (parsedUrl === null || !['smtp:', 'smtps:'].includes(parsedUrl.protocol) || parsedUrl.hostname === '')
    return 'is not an smtp:// or smtps:// URL';
  return parsedUrl.username === '' && parsedUrl.password === ''
    ? undefined
    : 'has a user or a password in it: use email.user and email.passwordFile';
}

function findRedisUrlProblem(url: string): string | undefined {
  try {
    describeRedis(url);
    return undefined;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return 'is not a Redis URL, such as redis://HOST:6379';
  }
}

/** The paths of a webhook's secret files, keyed by the name of the setting. */
export function getWebhookFilesBySetting(
  webhook: Pick<Webhook, 'urlFile' | 'secretFile' | 'routingKeyFile' | 'headersFile'> & {
    readonly email?: { readonly passwordFile?: string | undefined } | undefined;
  },
): Record<string, string | undefined> {
  const { urlFile, secretFile, routingKeyFile, headersFile } = webhook;
  return {
    urlFile,
    secretFile,
    routingKeyFile,
    headersFile,
    'email.passwordFile': webhook.email?.passwordFile,
  };
}
