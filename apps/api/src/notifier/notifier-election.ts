/*
 * Decides which replica notifies the channels.
 *
 * Invariants:
 * - While Redis works, the holder of a lease in Redis notifies. While it does not, the holder of a lease in the first store does.
 * - A replica that gains the role waits until the lease in the store is free, and then adopts the newest state.
 * - If neither Redis nor the store answers, every replica notifies, because a repeated message is better than none.
 */
import { randomUUID } from 'node:crypto';
import { type ServiceEvidence } from '@etcd-kloset/health';
import { keys, orRedisError, toJobFailure, toRedisError } from '@etcd-kloset/jobs/internal';
import { updateMonitoringRecord } from '@etcd-kloset/kloset';
import { type Boot, probeRedisWrite } from '@etcd-kloset/platform';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { withRedisTimeout } from '../redis/redis-monitor.ts';
import {
  type NotifierBoot,
  openNotifierStateFolder,
  type SharedState,
  STORE_TIMEOUT_MS,
} from './shared-state.ts';

export type RedisEvidence = Pick<ServiceEvidence, 'redisError' | 'wasRedisEmptied'>;

interface StoreLease {
  readonly replica?: string;
  /** When the lease expires (RFC 3339). */
  readonly until?: string;
}

const MAX_SETTLE_MS = 60_000;

/** How long an outage must last to be reported: one scan of the stores, and at most a minute. */
export function computeOutageGraceMs({ api }: Boot['config']): number {
  return Math.min(api.storeScan, MAX_SETTLE_MS);
}

export class NotifierElection {
  readonly #boot: NotifierBoot;
  readonly #state: SharedState;
  readonly #id = randomUUID();
  #isLeader = false;
  #hasStarted = false;
  #outageSince: number | undefined;
  /** The lease as it was last read, which also applies while the store does not answer. */
  #storeLease: StoreLease = {};

  constructor(boot: NotifierBoot, state: SharedState) {
    this.#boot = boot;
    this.#state = state;
  }

  get isLeader(): boolean {
    return this.#isLeader;
  }

  /**
   * Probes Redis, decides whether this replica notifies in the next round, and brings the state up to date.
   *
   * @param signal is aborted before `resign`, which does not wait for a running election
   */
  async probeRedisAndElect(signal?: AbortSignal): Promise<RedisEvidence> {
    try {
      return await this.#electInRedis(signal);
    } catch (error) {
      const redisError = toRedisError(error);
      if (redisError === undefined) throw error;
      await this.#electInStore();
      return { redisError: toJobFailure(redisError) };
    } finally {
      // A replica that is not the leader also loads the stored state once, so that it can show when the open problems began.
      if (!this.#hasStarted && !this.#isLeader) await this.#state.adoptFromStore();
      this.#hasStarted = true;
    }
  }

  /** Lets another replica take over at once. A lease that cannot be released expires by itself. */
  async resign(): Promise<void> {
    await this.#state.waitForStoreWrite();
    await this.#releaseStoreLease();
    if (!this.#state.isRedisAvailable) return;
    await withTimeoutOr(
      this.#releaseRedisLease().catch(() => undefined),
      1000,
      () => undefined,
    );
  }

  async #electInRedis(signal: AbortSignal | undefined): Promise<RedisEvidence> {
    const sharedState = this.#state;
    await withRedisTimeout(probeRedisWrite(this.#boot.fastRedis));
    await sharedState.adoptFromRedis();
    if (signal?.aborted === true) return {};
    let isLeader = await this.#acquireRedisLease();
    sharedState.isRedisAvailable = true;
    if (isLeader && !this.#isLeader) {
      await this.#updateStoreLease(() => undefined);
      isLeader = !this.#isHeldByOtherReplica(this.#storeLease);
      await sharedState.adoptFromRedis();
      await sharedState.adoptFromStore();
    }
    const { client, prefix } = this.#boot.fastRedis;
    const hasLostState = !sharedState.isInRedis && sharedState.wasShared;
    // Save the state, because another replica now has the lease in Redis and must learn what this replica sent during the outage.
    if (this.#isLeader && !isLeader && this.#outageSince !== undefined && sharedState.current !== undefined) {
      if (hasLostState) await orRedisError(client.set(keys.unreportedLoss(prefix), '1'));
      await sharedState.save({
        ...sharedState.current,
        revision: Math.max(sharedState.current.revision + 1, Date.now()),
      });
    }
    const hasInheritedLoss = isLeader && (await orRedisError(client.del(keys.unreportedLoss(prefix)))) === 1;
    await this.#releaseStoreLease();
    this.#isLeader = isLeader;
    this.#outageSince = undefined;
    return { wasRedisEmptied: isLeader && (hasLostState || hasInheritedLoss) };
  }

  async #electInStore(): Promise<void> {
    this.#state.isRedisAvailable = false;
    this.#outageSince ??= performance.now();
    // The last leader has the newest state, so it gets the first chance at the lease.
    const takeoverDelayMs = this.#isLeader ? 0 : 2 * computeOutageGraceMs(this.#boot.config);
    if (performance.now() - this.#outageSince < takeoverDelayMs) return;
    const leaseMs = this.#leaseMs;
    await this.#updateStoreLease((lease) =>
      this.#isHeldByOtherReplica(lease) || computeRemainingMs(lease) > leaseMs
        ? undefined
        : { replica: this.#id, until: new Date(Date.now() + 2 * leaseMs).toISOString() },
    );
    if (!this.#isLeader) await this.#state.adoptFromStore();
    this.#isLeader = !this.#isHeldByOtherReplica(this.#storeLease);
  }

  /** The duration of a lease. It is long enough for a round in which a notification receiver and the stores do not answer. */
  get #leaseMs(): number {
    return (
      40_000 +
      Math.max(0, ...this.#boot.config.webhooks.map(({ timeout: webhookTimeoutMs }) => webhookTimeoutMs))
    );
  }

  async #acquireRedisLease(): Promise<boolean> {
    const { client, prefix } = this.#boot.fastRedis;
    const key = keys.notifierLease(prefix);
    await orRedisError(client.set(key, this.#id, 'PX', this.#leaseMs, 'NX'));
    if ((await orRedisError(client.get(key))) !== this.#id) return false;
    await orRedisError(client.pexpire(key, this.#leaseMs));
    return true;
  }

  async #releaseRedisLease(): Promise<void> {
    const { client, prefix } = this.#boot.fastRedis;
    if ((await client.get(keys.notifierLease(prefix))) === this.#id)
      await client.del(keys.notifierLease(prefix));
  }

  #isHeldByOtherReplica(lease: StoreLease): boolean {
    return lease.replica !== this.#id && computeRemainingMs(lease) > 0;
  }

  async #releaseStoreLease(): Promise<void> {
    if (this.#storeLease.replica !== this.#id || computeRemainingMs(this.#storeLease) === 0) return;
    await this.#state.waitForStoreWrite();
    await this.#updateStoreLease(({ replica }) => (replica === this.#id ? {} : undefined));
  }

  /** @param update returns undefined to keep the lease */
  async #updateStoreLease(update: (lease: StoreLease) => StoreLease | undefined): Promise<void> {
    const updateLease = async (): Promise<void> => {
      try {
        const notifierStateFolder = await openNotifierStateFolder(this.#boot);
        if (notifierStateFolder === undefined) return;
        const lease = await updateMonitoringRecord(notifierStateFolder, 'notifier', (current) =>
          update(current ?? {}),
        );
        this.#storeLease = lease ?? {};
      } catch (error) {
        this.#boot.log.debug('The lease of the notifier could not be updated in the store.', { error });
      }
    };
    await withTimeoutOr(updateLease(), STORE_TIMEOUT_MS, () => undefined);
  }
}

function computeRemainingMs({ until }: StoreLease): number {
  return until === undefined ? 0 : Math.max(0, Date.parse(until) - Date.now());
}
