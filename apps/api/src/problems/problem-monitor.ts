/*
 * Derives the problem list every few seconds, and has one replica notify the channels.
 *
 * A lease in Redis elects that replica. While Redis is unavailable, it keeps the role, and another replica steps in only if the state in
 * the store shows that no channel was told about Redis.
 */
import { randomUUID } from 'node:crypto';
import {
  type Failure,
  PROBLEM_CODES,
  listProblems,
  type ProblemList,
  type ServiceEvidence,
} from '@etcd-kloset/catalog';
import { keys, orRedisError, toJobFailure, toRedisError } from '@etcd-kloset/jobs/internal';
import { Notifier, type Round } from '@etcd-kloset/notify';
import {
  type Background,
  type Boot,
  createSecretPathRedactor,
  keepRunning,
  listChannelSettings,
  probeRedisWrite,
  type Rounds,
} from '@etcd-kloset/platform';
import { unlessAborted, withTimeoutOr } from '@etcd-kloset/timing';
import { withRedisTimeout } from '../redis/redis-monitor.ts';
import { DeliveryLog } from './delivery-log.ts';
import { adoptLegacyIncidents } from './legacy-incidents.ts';
import { toNotifiedAddress } from './notified-address.ts';
import { SharedState } from './shared-state.ts';

export type RedisEvidence = Pick<ServiceEvidence, 'redisError' | 'wasRedisEmptied'>;

export interface MonitorSource {
  /** Gathers the evidence, and derives the next list. */
  derive(redis: RedisEvidence, previous: ProblemList | undefined): Promise<Pick<Round, 'list' | 'labels'>>;
  /** Runs on the notifying replica after each round in which Redis works. */
  afterRound?(list: ProblemList): Promise<void>;
}

const MAX_ROUND_INTERVAL_MS = 10_000;
const MAX_SETTLE_MS = 60_000;

/** How long an outage must last to be reported: one scan of the stores, and at most a minute. */
export function computeSettleMs({ api }: Boot['config']): number {
  return Math.min(api.storeScan, MAX_SETTLE_MS);
}

const monitors = new WeakMap<Boot, ProblemMonitor>();

export class ProblemMonitor {
  readonly state: SharedState;
  readonly #boot: Boot;
  readonly #notifier: Notifier;
  readonly #id = randomUUID();
  /** Replicas that start together must not all step in at the same time. */
  readonly #stepInFactor = 2 + Math.random();
  #isLeader = false;
  #hasStarted = false;
  #outageSince: number | undefined;
  #contendFrom = 0;

  /** A process has one monitor, which begins to run before the application if Redis is unavailable. */
  static of(boot: Boot): ProblemMonitor {
    if (!monitors.has(boot)) monitors.set(boot, new ProblemMonitor(boot));
    return monitors.get(boot)!;
  }

  private constructor(boot: Boot) {
    this.#boot = boot;
    this.state = new SharedState(boot);
    this.#notifier = new Notifier(this.state, {
      onAttempt: (webhook, failure) => {
        if (failure !== undefined)
          boot.log.warn('A notification could not be sent.', { webhook, ...failure });
        if (this.state.isRedisAvailable) new DeliveryLog(boot.fastRedis).record(webhook, failure);
      },
    });
  }

  run(source: MonitorSource): Rounds {
    const { log, config } = this.#boot;
    const everyMs = Math.min(config.api.storeScan, MAX_ROUND_INTERVAL_MS);
    const rounds = keepRunning({ name: 'problems', log, everyMs }, (signal) =>
      this.#runRound(source, signal),
    );
    return {
      wake: () => rounds.wake(),
      stop: async () => {
        await rounds.stop();
        await this.state.flush();
        // If Redis is unavailable, the lease expires by itself.
        if (this.#isLeader && this.state.isRedisAvailable)
          await withTimeoutOr(
            this.#releaseLease().catch(() => undefined),
            1000,
            () => undefined,
          );
      },
    };
  }

  async #runRound(source: MonitorSource, signal: AbortSignal): Promise<void> {
    const { config, stores, fastRedis } = this.#boot;
    const redis = await unlessAborted(this.#elect(), signal);
    const derived = await unlessAborted(source.derive(redis, this.state.current?.list), signal);
    const round: Round = {
      labels: derived.labels,
      list: createSecretPathRedactor(config).hide(derived.list),
      channels: listChannelSettings(config),
      findStoreAddress: (store) => toNotifiedAddress(stores.config(store).url),
    };
    const isRedisUsable = redis.redisError === undefined;
    if (!this.#isLeader || (isRedisUsable && !(await adoptLegacyIncidents(fastRedis, this.state, round)))) {
      this.state.keepList(derived.list);
      return;
    }
    await this.#notifier.notify(round, signal);
    if (isRedisUsable) await source.afterRound?.(derived.list);
  }

  /** Probes Redis, decides whether this replica notifies, and brings the state up to date. */
  async #elect(): Promise<RedisEvidence> {
    const { state } = this;
    const isFirstRound = !this.#hasStarted;
    this.#hasStarted = true;
    try {
      await withRedisTimeout(probeRedisWrite(this.#boot.fastRedis));
      const hadCopy = await state.adoptFromRedis();
      const isLeader = await this.#acquireLease();
      if (isFirstRound || (isLeader && !this.#isLeader)) await state.adoptFromStore();
      state.isRedisAvailable = true;
      // This replica stepped in although another one could still reach Redis. That one resolves the incidents.
      if (this.#isLeader && !isLeader && this.#outageSince !== undefined && state.current !== undefined)
        await state.save({ ...state.current, revision: Math.max(state.current.revision + 1, Date.now()) });
      const wasRedisEmptied = !hadCopy && isLeader && state.wasShared;
      this.#isLeader = isLeader;
      this.#outageSince = undefined;
      return { wasRedisEmptied };
    } catch (error) {
      const redisError = toRedisError(error);
      if (redisError === undefined) throw error;
      return this.#continueWithoutRedis(toJobFailure(redisError), isFirstRound);
    }
  }

  async #continueWithoutRedis(redisError: Failure, isFirstRound: boolean): Promise<RedisEvidence> {
    const settleMs = computeSettleMs(this.#boot.config);
    this.state.isRedisAvailable = false;
    this.#outageSince ??= performance.now();
    if (isFirstRound) await this.state.adoptFromStore();
    if (!this.#isLeader && performance.now() - this.#outageSince > this.#stepInFactor * settleMs) {
      const stored = await this.state.adoptFromStore();
      this.#isLeader =
        stored?.list?.problems.some(({ code, endedAt }) => isRedisOutage(code) && !endedAt) !== true;
    }
    // The replica that notified during the outage has the newest state, so it gets the first chance at the lease.
    if (!this.#isLeader && performance.now() - this.#outageSince > settleMs)
      this.#contendFrom = performance.now() + 4 * Math.min(settleMs, MAX_ROUND_INTERVAL_MS);
    return { redisError };
  }

  async #acquireLease(): Promise<boolean> {
    const { config, fastRedis } = this.#boot;
    if (!this.#isLeader && performance.now() < this.#contendFrom) return false;
    const key = keys.notifierLease(fastRedis.prefix);
    // The lease outlasts a round in which a receiver and the stores do not answer.
    const forMs = 40_000 + Math.max(0, ...config.webhooks.map(({ timeout }) => timeout));
    await orRedisError(fastRedis.client.set(key, this.#id, 'PX', forMs, 'NX'));
    if ((await orRedisError(fastRedis.client.get(key))) !== this.#id) return false;
    await orRedisError(fastRedis.client.pexpire(key, forMs));
    return true;
  }

  async #releaseLease(): Promise<void> {
    const { client, prefix } = this.#boot.fastRedis;
    if ((await client.get(keys.notifierLease(prefix))) === this.#id)
      await client.del(keys.notifierLease(prefix));
  }
}

function isRedisOutage(code: string): boolean {
  return code === 'redis.unavailable' || code === 'redis.full';
}

/** Reports that Redis is unavailable while the API waits for it at startup. The clusters are not known yet, so every channel is told. */
export function reportWaitForRedis(boot: Boot): Background {
  return ProblemMonitor.of(boot).run({
    derive(redis, previous) {
      const stores = boot.stores.names.map((name) => ({
        name,
        hasUnknownClusters: true,
        undecided: PROBLEM_CODES,
      }));
      const evidence = { clusters: [], stores, services: { ...redis, undecided: PROBLEM_CODES } };
      const list = listProblems(evidence, {
        now: new Date(),
        previous,
        settleMs: computeSettleMs(boot.config),
      });
      return Promise.resolve({ list, labels: new Map() });
    },
  });
}
