import {
  type CloudEvent,
  deliver,
  type JobsError,
  makeEvent,
  postToWebhook,
  type ReadFailure,
} from '@etcd-kloset/jobs/webhooks';
import { type ChannelSecrets, type ChannelSettings } from './channel-settings.ts';
import { combineIncidents, describeEvent, truncate } from './message.ts';
import {
  buildDedupKey,
  buildPagerDutyResolve,
  buildPagerDutyTrigger,
  buildSlackMessage,
  buildTeamsMessage,
} from './payloads.ts';
import { sendEmail } from './send-email.ts';
import { type NotifiedIncident } from './state.ts';

/**
 * The length limit for the text of a heartbeat ping. healthchecks.io keeps the first 100 kB of a ping; self-hosted
 * instances keep 10 kB by default.
 */
const PING_LENGTH = 3000;

/** A push monitor of Uptime Kuma takes the state and the text in the query. GET works with all of its versions. */
const UPTIME_KUMA_PATH = /\/api\/push\/[^/]+\/?$/;
const UPTIME_KUMA_MESSAGE_LENGTH = 250;

/** Sends to one channel, in its format. Every method makes one attempt, and throws a KlosetError if it fails. */
export class Channel {
  readonly #settings: ChannelSettings;
  /** Set if the last event was delivered, but its receiver needs attention. */
  warning: JobsError | undefined;

  constructor(settings: ChannelSettings) {
    this.#settings = settings;
  }

  /** Opens or resolves incidents with one message. For PagerDuty, they must have the same key. */
  async sendIncidents(incidents: readonly NotifiedIncident[], isResolution: boolean): Promise<void> {
    const { format, source: eventSource } = this.#settings;
    const { dedupKey } = incidents[0]!;
    const combinedIncidentData = combineIncidents(incidents.map((incident) => incident.data));
    // A repeated attempt has the same id, so that receivers can drop it.
    const id = `${dedupKey}/${isResolution ? 'resolved' : combinedIncidentData.severity}`;
    const event = makeEvent(isResolution ? 'problem.resolved' : 'problem.opened', combinedIncidentData, {
      id,
      source: eventSource,
    });
    await (format === 'pagerduty'
      ? this.#sendToPagerDuty(event, dedupKey, isResolution)
      : this.sendEvent(event));
  }

  /** Sends one event. PagerDuty ignores it, because it tracks only incidents. */
  async sendEvent(event: CloudEvent, signal?: AbortSignal): Promise<void> {
    const settings = this.#settings;
    const secrets = settings.readSecrets();
    const message = describeEvent(event, settings.publicUrl);
    switch (settings.format) {
      case 'cloudevents': {
        const webhookTarget = { ...this.#buildTarget(secrets), secrets: secrets.signingSecrets };
        await deliver(webhookTarget, event, {
          ...(signal && { signal }),
          limits: { wholeMs: settings.timeout },
        });
        return;
      }
      case 'bullmq':
        this.warning = await settings.addToQueue!(event);
        return;
      case 'slack':
        return this.#post(secrets, buildSlackMessage(message), signal, readSlackFailure);
      case 'teams':
        return this.#post(secrets, buildTeamsMessage(message), signal, readTeamsFailure);
      case 'email':
        return sendEmail(settings, secrets, event, message, signal);
      case 'heartbeat':
        return this.ping('log', message.title, signal);
      case 'pagerduty':
        return;
    }
  }

  /** Pings a heartbeat URL. `log` leaves the state of the check unchanged, except in Uptime Kuma, where it is a success. */
  async ping(kind: 'success' | 'fail' | 'log', text: string, signal?: AbortSignal): Promise<void> {
    const secrets = this.#settings.readSecrets();
    const url = new URL(secrets.url);
    if (UPTIME_KUMA_PATH.test(url.pathname)) {
      url.searchParams.set('status', kind === 'fail' ? 'down' : 'up');
      url.searchParams.set('msg', truncate(text, UPTIME_KUMA_MESSAGE_LENGTH));
      await postToWebhook(
        this.#buildTarget({ ...secrets, url: url.href }),
        { method: 'GET', body: Buffer.alloc(0), headers: {} },
        { signal, limits: { wholeMs: this.#settings.timeout } },
      );
      return;
    }
    if (kind !== 'success') url.pathname = `${url.pathname.replace(/\/$/, '')}/${kind}`;
    await this.#post({ ...secrets, url: url.href }, truncate(text, PING_LENGTH), signal, readPingFailure);
  }

  /** Sends the event `webhook.test`. The alert that this triggers in PagerDuty is resolved at once. */
  async sendTest(requestedBy: string, signal?: AbortSignal): Promise<void> {
    const { name: channelName, format, source: eventSource } = this.#settings;
    const event = makeEvent('webhook.test', { webhook: channelName, requestedBy }, { source: eventSource });
    if (format !== 'pagerduty') return this.sendEvent(event, signal);
    for (const isResolution of [false, true])
      await this.#sendToPagerDuty(
        event,
        buildDedupKey(eventSource, `webhook.test/${channelName}`),
        isResolution,
        signal,
      );
  }

  async #sendToPagerDuty(
    event: CloudEvent,
    dedupKey: string,
    isResolution: boolean,
    signal?: AbortSignal,
  ): Promise<void> {
    const secrets = this.#settings.readSecrets();
    const body = isResolution
      ? buildPagerDutyResolve(dedupKey)
      : buildPagerDutyTrigger(event, dedupKey, describeEvent(event, this.#settings.publicUrl));
    await this.#post(secrets, { routing_key: secrets.routingKey, ...body }, signal);
  }

  #buildTarget({ url, headers, ca }: ChannelSecrets) {
    const { name, allowPrivate } = this.#settings;
    return { name, allowPrivate, url, headers, ...(ca !== undefined && { ca }) };
  }

  async #post(
    secrets: ChannelSecrets,
    content: object | string,
    signal: AbortSignal | undefined,
    readFailure?: ReadFailure,
  ): Promise<void> {
    const [contentType, text] =
      typeof content === 'string' ? ['text/plain', content] : ['application/json', JSON.stringify(content)];
    await postToWebhook(
      this.#buildTarget(secrets),
      { body: Buffer.from(text), headers: { 'content-type': `${contentType}; charset=utf-8` } },
      { signal, readFailure, limits: { wholeMs: this.#settings.timeout } },
    );
  }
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
