import {
  type CloudEvent,
  deliver,
  makeEvent,
  postToWebhook,
  type ReadFailure,
} from '@etcd-kloset/jobs/internal';
import { type Configuration, type WebhookConfig } from '../config/configuration.ts';
import { PlatformError } from '../errors.ts';
import { describeEvent, truncate } from './notification.ts';
import { pagerDutyResolve, pagerDutyTrigger, slackMessage, teamsMessage } from './payloads.ts';
import { findRaisedProblem } from './raised-and-resolved-problems.ts';
import { sendEmail } from './send-email.ts';
import { readWebhookSecrets, type WebhookSecrets } from './webhook-secrets.ts';

type Installation = Pick<Configuration, 'api' | 'events'>;

/** healthchecks.io keeps the first 100 kB of a ping; self-hosted instances keep 10 kB by default. */
const PING_LENGTH = 3000;

/** Sends to one webhook of the configuration, in its format. Every method makes one attempt, and throws a KlosetError if it fails. */
export class NotificationChannel {
  readonly #webhook: WebhookConfig;
  readonly #installation: Installation;

  constructor(webhook: WebhookConfig, installation: Installation) {
    this.#webhook = webhook;
    this.#installation = installation;
  }

  /** @param resolved the keys of the open problems that the event resolves */
  async send(event: CloudEvent, resolved: readonly string[] = [], signal?: AbortSignal): Promise<void> {
    const webhook = this.#webhook;
    const secrets = readWebhookSecrets(webhook);
    const notification = describeEvent(event, resolved.length > 0, this.#installation.api.publicUrl);
    const postJson = (body: object, readFailure?: ReadFailure): Promise<void> =>
      this.#post(secrets, 'application/json', JSON.stringify(body), { signal, readFailure });
    switch (webhook.format) {
      case 'cloudevents': {
        const target = { ...this.#buildWebhookTarget(secrets), secrets: secrets.signingSecrets };
        await deliver(target, event, { ...(signal && { signal }), limits: { wholeMs: webhook.timeout } });
        return;
      }
      case 'slack':
        return postJson(slackMessage(notification), readSlackFailure);
      case 'teams':
        return postJson(teamsMessage(notification), readTeamsFailure);
      case 'email':
        return sendEmail(webhook, secrets, event, notification, signal);
      case 'pagerduty': {
        const problem = resolved.length > 0 ? undefined : findRaisedProblem(event);
        const bodies = problem
          ? [pagerDutyTrigger(event, problem, notification)]
          : resolved.map((key) => pagerDutyResolve(event, key));
        for (const body of bodies) await postJson({ routing_key: secrets.routingKey, ...body });
        return;
      }
      case 'heartbeat':
        // Only a webhook whose format was changed has events in its queue.
        return this.ping('log', notification.title, signal);
    }
  }

  /** Pings a heartbeat URL. `log` leaves the state of the check unchanged. */
  async ping(kind: 'success' | 'fail' | 'log', text: string, signal?: AbortSignal): Promise<void> {
    const secrets = readWebhookSecrets(this.#webhook);
    const url = new URL(secrets.url);
    if (kind !== 'success') url.pathname = `${url.pathname.replace(/\/$/, '')}/${kind}`;
    await this.#post({ ...secrets, url: url.href }, 'text/plain', truncate(text, PING_LENGTH), {
      signal,
      readFailure: readPingFailure,
    });
  }

  /** Sends the event `webhook.test`. The alert that this triggers in PagerDuty is resolved at once. */
  async sendTest(requestedBy: string, signal?: AbortSignal): Promise<void> {
    const { name: webhook, format } = this.#webhook;
    const event = makeEvent('webhook.test', { webhook, requestedBy }, this.#installation.events);
    await this.send(event, [], signal);
    if (format === 'pagerduty') await this.send(event, [findRaisedProblem(event)!.key], signal);
  }

  #buildWebhookTarget({ url, headers, ca }: WebhookSecrets) {
    const { name, allowPrivate } = this.#webhook;
    return { name, allowPrivate, url, headers, ...(ca !== undefined && { ca }) };
  }

  async #post(
    secrets: WebhookSecrets,
    type: string,
    text: string,
    options: { readonly signal: AbortSignal | undefined; readonly readFailure: ReadFailure | undefined },
  ): Promise<void> {
    const headers = { 'content-type': `${type}; charset=utf-8` };
    const limits = { wholeMs: this.#webhook.timeout };
    await postToWebhook(
      this.#buildWebhookTarget(secrets),
      { body: Buffer.from(text), headers },
      { ...options, limits },
    );
  }
}

/** @throws PlatformError `webhook.unknown` */
export function findChannel(
  config: Installation & Pick<Configuration, 'webhooks'>,
  name: string,
): NotificationChannel {
  const webhook = config.webhooks.find((each) => each.name === name);
  if (webhook !== undefined) return new NotificationChannel(webhook, config);
  const names = config.webhooks.map((each) => each.name).join(', ');
  throw new PlatformError('webhook.unknown', `The configuration has no webhook ${JSON.stringify(name)}.`, {
    advice: names === '' ? 'Add one below webhooks.' : `It has: ${names}.`,
  });
}

/** Slack names the cause of a failure in the body, such as `channel_is_archived`. */
const readSlackFailure: ReadFailure = ({ status, text }) =>
  status >= 300 && /^[a-z_]{1,60}$/.test(text) ? { status, reason: text } : undefined;

/** Office 365 connectors answer 200 and name the real status in the body. */
const readTeamsFailure: ReadFailure = ({ text }) => {
  const status = /returned HTTP error (\d{3})/i.exec(text)?.[1];
  return status === undefined ? undefined : { status: Number(status) };
};

/** healthchecks.io answers 200 to a ping that it ignores. */
const readPingFailure: ReadFailure = ({ text }) => {
  if (text.startsWith('OK (not found)')) return { status: 404 };
  return text.startsWith('OK (rate limited)') ? { status: 429 } : undefined;
};
