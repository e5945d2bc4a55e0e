import {
  type CloudEvent,
  isForWebhook,
  keys,
  orRedisError,
  type RedisHandle,
  type WebhookJob,
} from '@etcd-kloset/jobs/internal';
import { findRaisedProblem, listResolvedProblems, type WebhookConfig } from '@etcd-kloset/platform';

type Resolves = NonNullable<WebhookJob['resolves']>;

const KEEP_MS = 90 * 24 * 3_600_000;
/** A broken webhook produces a dead letter for every event. */
const DEAD_LETTER_PAUSE_MS = 3_600_000;

/**
 * Decides which events a notification channel gets. Redis remembers which problems were reported to the channel, so that it
 * gets the one successful backup that resolves a failure, and not every successful backup.
 */
export class OpenProblems {
  readonly #redis: RedisHandle;
  readonly #webhook: WebhookConfig;
  /** A hash from the key of each open problem to the id of the event that reported it last. */
  readonly #key: string;

  constructor(redis: RedisHandle, webhook: WebhookConfig) {
    this.#redis = redis;
    this.#webhook = webhook;
    this.#key = keys.webhookState(redis.prefix, webhook.name, 'problems');
  }

  /** Calls `enqueue` if the channel is to get the event. Safe to repeat with the same event. */
  async enqueueIfWanted(event: CloudEvent, enqueue: (resolves?: Resolves) => Promise<void>): Promise<void> {
    const { client } = this.#redis;
    const { format, events } = this.#webhook;
    if (format === 'heartbeat') return;
    if (format === 'cloudevents') return isForWebhook(events, event) ? enqueue() : undefined;

    const resolves = await this.#listOpenProblems(listResolvedProblems(event));
    if (resolves.length > 0) {
      await enqueue(resolves);
      await orRedisError(client.hdel(this.#key, ...resolves.map(({ key }) => key)));
    } else if (await this.#wantsEvent(event)) {
      const problem = findRaisedProblem(event);
      if (problem !== undefined) {
        await orRedisError(client.hset(this.#key, problem.key, event.id));
        await orRedisError(client.pexpire(this.#key, KEEP_MS));
      }
      await enqueue();
    }
  }

  /**
   * Retries change the order of deliveries. A late trigger would reopen a resolved alert, and a late resolution would close a
   * new one.
   *
   * @returns the keys that the delivery still resolves, or undefined if it must not be sent
   */
  async recheckBeforeDelivery(
    { event, resolves }: WebhookJob,
    isRetry: boolean,
  ): Promise<string[] | undefined> {
    if (resolves !== undefined) {
      const open = await this.#listOpenProblems(resolves.map(({ key }) => key));
      const current = resolves.filter(({ key, by }) => !open.some((now) => now.key === key && now.by !== by));
      return current.length > 0 ? current.map(({ key }) => key) : undefined;
    }
    const problem = this.#webhook.format === 'cloudevents' ? undefined : findRaisedProblem(event);
    return isRetry && problem !== undefined && (await this.#listOpenProblems([problem.key])).length === 0
      ? undefined
      : [];
  }

  async #wantsEvent(event: CloudEvent): Promise<boolean> {
    const { format, events } = this.#webhook;
    const severity = findRaisedProblem(event)?.severity;
    if (format === 'pagerduty' && severity === undefined) return false;
    const isDefault = severity !== undefined && (format !== 'pagerduty' || severity !== 'warning');
    if (!(events?.includes(event.type) ?? isDefault)) return false;
    return event.type !== 'webhook.dead' || this.#wantsDeadLetter(event as CloudEvent<'webhook.dead'>);
  }

  async #wantsDeadLetter({ id, data }: CloudEvent<'webhook.dead'>): Promise<boolean> {
    // Two broken channels would report each other's failures without end.
    if (data.webhook === this.#webhook.name || /^[^/]+\/dead\//.test(data.event)) return false;
    const { client, prefix } = this.#redis;
    const key = keys.webhookState(prefix, this.#webhook.name, `dead/${data.webhook}`);
    await orRedisError(client.set(key, id, 'PX', DEAD_LETTER_PAUSE_MS, 'NX'));
    return (await orRedisError(client.get(key))) === id;
  }

  async #listOpenProblems(problems: readonly string[]): Promise<Resolves> {
    if (problems.length === 0) return [];
    const ids = await orRedisError(this.#redis.client.hmget(this.#key, ...problems));
    return problems.flatMap((key, at) => (ids[at] === null ? [] : [{ key, by: ids[at]! }]));
  }
}
