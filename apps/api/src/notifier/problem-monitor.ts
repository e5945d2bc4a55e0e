/* Derives the problem list every few seconds, and has one replica notify the channels. */
import { PROBLEM_CODES, listProblems, type ProblemList } from '@etcd-kloset/health';
import { Notifier, type Round } from '@etcd-kloset/notify';
import {
  type Background,
  type Boot,
  createSecretPathRedactor,
  startBackgroundLoop,
  listChannelSettings,
  type Rounds,
} from '@etcd-kloset/platform';
import { unlessAborted } from '@etcd-kloset/timing';
import { prepareCommandAccess } from './command-access.ts';
import { DeliveryLog } from './delivery-log.ts';
import { computeOutageGraceMs, NotifierElection, type RedisEvidence } from './notifier-election.ts';
import { reportEventsLostWithRedis } from './reported-problems.ts';
import { SharedState } from './shared-state.ts';
import { createJournalRecorder, createStreamRecorder } from './incident-recorders.ts';

export interface MonitorSource {
  /** Gathers the evidence, and derives the next list. */
  deriveProblemList(
    redisEvidence: RedisEvidence,
    previous: ProblemList | undefined,
  ): Promise<Pick<Round, 'problemList' | 'labels' | 'clusters'>>;
  /** Runs instead of a round while another replica notifies, and shares its list through Redis. */
  standBy?(list: ProblemList | undefined): Promise<void>;
  /** The name of a cluster's store. */
  findStore?(cluster: string): string | undefined;
  /** Runs on the notifying replica after each round in which Redis works. */
  afterRound?(problemList: ProblemList): Promise<void>;
}

const MAX_ROUND_INTERVAL_MS = 10_000;

export function computeRoundIntervalMs({ api }: Boot['config']): number {
  return Math.min(api.storeScan, MAX_ROUND_INTERVAL_MS);
}

const monitors = new WeakMap<Boot, ProblemMonitor>();

export class ProblemMonitor {
  readonly state: SharedState;
  readonly #boot: Boot;
  readonly #notifier: Notifier;
  readonly #election: NotifierElection;
  readonly #notifierLoops = new Set<Rounds>();
  #isStandby = true;

  /** A process has one monitor, which begins to run before the application if Redis is unavailable. */
  static getOrCreate(boot: Boot): ProblemMonitor {
    if (!monitors.has(boot)) monitors.set(boot, new ProblemMonitor(boot));
    return monitors.get(boot)!;
  }

  private constructor(boot: Boot) {
    this.#boot = boot;
    this.state = new SharedState(boot);
    this.#election = new NotifierElection(boot, this.state);
    this.#notifier = new Notifier(this.state, {
      onAttempt: (webhook, failure) => {
        if (failure !== undefined)
          boot.log.warn('A notification could not be sent.', { webhook, ...failure });
        if (this.state.isRedisAvailable) new DeliveryLog(boot.fastRedis).record(webhook, failure);
      },
    });
  }

  /**
   * Whether this replica leaves the rounds over the fleet to the notifier. While Redis is unavailable, no replica does,
   * because it could not get their results.
   */
  get isStandby(): boolean {
    return this.#isStandby;
  }

  /** Starts a loop that a standby replica skips. A replica that takes over runs a round at once. */
  startNotifierLoop(name: string, everyMs: number, work: (signal: AbortSignal) => Promise<void>): Rounds {
    const loop = startBackgroundLoop({ name, log: this.#boot.log, everyMs }, async (signal) => {
      if (!this.#isStandby) await work(signal);
    });
    this.#notifierLoops.add(loop);
    return loop;
  }

  startLoop(source: MonitorSource): Rounds {
    const { log, config } = this.#boot;
    const everyMs = computeRoundIntervalMs(config);
    const monitorLoop = startBackgroundLoop({ name: 'problems', log, everyMs }, (signal) =>
      this.#assessProblemsAndNotify(source, signal),
    );
    return {
      wake: () => monitorLoop.wake(),
      stop: async () => {
        await monitorLoop.stop();
        await this.#election.resign();
      },
    };
  }

  async #assessProblemsAndNotify(source: MonitorSource, signal: AbortSignal): Promise<void> {
    const { config, fastRedis } = this.#boot;
    const redisEvidence = await unlessAborted(this.#election.probeRedisAndElect(signal), signal);
    const isRedisUsable = redisEvidence.redisError === undefined;
    const wasStandby = this.#isStandby;
    this.#isStandby = isRedisUsable && !this.#election.isLeader;
    if (this.#isStandby) {
      await unlessAborted(Promise.resolve(source.standBy?.(this.state.current?.list)), signal);
      return;
    }
    if (wasStandby) for (const loop of this.#notifierLoops) loop.wake();
    if (redisEvidence.wasRedisEmptied === true)
      await reportEventsLostWithRedis(fastRedis, config.webhooks, this.state.current?.list?.problems ?? []);
    const situation = await unlessAborted(
      source.deriveProblemList(redisEvidence, this.state.current?.list),
      signal,
    );
    const findAccess = await prepareCommandAccess(this.#boot, situation.problemList.problems, (name) =>
      source.findStore?.(name),
    );
    const notificationRound: Round = {
      ...situation,
      problemList: createSecretPathRedactor(config).redact(situation.problemList),
      channels: listChannelSettings(config),
      isFleet: true,
      findAccess,
    };
    if (!this.#election.isLeader) {
      this.state.setProblemListInMemory(situation.problemList);
      return;
    }
    const recorders = {
      stream: createStreamRecorder(this.#boot, isRedisUsable),
      journal: createJournalRecorder(this.#boot, notificationRound.problemList, (name) =>
        source.findStore?.(name),
      ),
    };
    await this.#notifier.runDeliveryRound({ ...notificationRound, recorders }, signal);
    if (isRedisUsable) await source.afterRound?.(situation.problemList);
  }
}

/**
 * Reports that Redis is unavailable while the API waits for it at startup. The clusters are not known yet, so every
 * channel is notified.
 */
export function startRedisOutageMonitor(boot: Boot): Background {
  return ProblemMonitor.getOrCreate(boot).startLoop({
    deriveProblemList(redisEvidence, previous) {
      const stores = boot.stores.names.map((name) => ({
        name,
        hasUnknownClusters: true,
        undecided: PROBLEM_CODES,
      }));
      const evidence = { clusters: [], stores, services: { ...redisEvidence, undecided: PROBLEM_CODES } };
      const problemList = listProblems(evidence, {
        now: new Date(),
        previous,
        settleMs: computeOutageGraceMs(boot.config),
      });
      return Promise.resolve({ problemList, labels: new Map() });
    },
  });
}
