import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isJobsError, type RedisHandle, requestBackup, waitForBackup } from '@etcd-kloset/jobs/internal';
import { type EtcdClient } from '@etcd-kloset/testing';
import { requestWithFailover, type JobAnswer, type Replicas } from './request-with-failover.ts';
import { type Accepted, Follower, type Ledger } from './ledger.ts';
import { type Random } from '../../e2e/support/random.ts';

export interface TrafficOptions {
  readonly ledger: Ledger;
  readonly random: Random;
  readonly api: Replicas;
  readonly redis: RedisHandle;
  /** Returns the clusters that can currently be requested. */
  readonly clusters: () => readonly string[];
  readonly etcds: readonly EtcdClient[];
}

const TEAMS = 5;
const PUT_TIMEOUT_MS = 2000;

/**
 * Simulates teams that request backups through the API and the queue and cancel some of them, while writing
 * to etcd.
 */
export class Traffic {
  readonly #options: TrafficOptions;
  readonly #gaveUp = new AbortController();
  #running: { readonly stop: AbortController; readonly teams: Promise<unknown> } | undefined;

  constructor(options: TrafficOptions) {
    this.#options = options;
  }

  start(): void {
    const stop = new AbortController();
    const { signal } = stop;
    const teams = Promise.all([
      ...Array.from({ length: TEAMS }, () => this.#runTeam(signal)),
      ...this.#options.etcds.map((etcd) => this.#write(etcd, signal)),
    ]);
    // `stop` awaits the promise. Prevent an unhandled rejection until then.
    teams.catch(() => undefined);
    this.#running = { stop, teams };
  }

  /** Stops sending requests, and resolves when all sent requests have a response. */
  async stop(): Promise<void> {
    this.#running?.stop.abort();
    await this.#running?.teams;
    this.#running = undefined;
  }

  /** Stops immediately, without waiting for responses. */
  async giveUp(): Promise<void> {
    this.#gaveUp.abort(new Error('given up'));
    await this.stop().catch(() => undefined);
  }

  async #runTeam(signal: AbortSignal): Promise<void> {
    const { random, clusters } = this.#options;
    while (!signal.aborted) {
      const cluster = random.pick(clusters());
      const id = random.chance(0.6)
        ? await (random.chance(0.7) ? this.#requestAndWait(cluster) : this.#requestThroughApi(cluster))
        : await this.#requestThroughQueue(cluster);
      if (random.chance(0.05)) {
        await pause(random.between(0, 3000), signal);
        await this.#cancel(id);
      }
      await pause(random.between(100, 1500), signal);
    }
  }

  async #requestThroughApi(cluster: string): Promise<string> {
    const { api, ledger } = this.#options;
    const { status, body, sentAt, answeredAt } = await requestWithFailover<{ job: JobAnswer }>(
      api,
      'POST',
      `/v1/clusters/${cluster}/backups`,
      { idempotencyKey: randomUUID(), signal: this.#gaveUp.signal },
    );
    if (status !== 202) throw new Error(`a backup was answered with ${status}: ${JSON.stringify(body)}`);
    ledger.accept({ id: body.job.id, cluster, via: 'api', sentAt, answeredAt });
    return body.job.id;
  }

  /** Sends a request that waits, and keeps repeating it on any replica in the background until it has a result. */
  async #requestAndWait(cluster: string): Promise<string> {
    const { api, ledger } = this.#options;
    const options = { idempotencyKey: randomUUID(), signal: this.#gaveUp.signal };
    const firstSentAt = Date.now();
    let accepted: Accepted | undefined;
    const askOnce = async (): Promise<boolean> => {
      const { status, body, location, answeredAt } = await requestWithFailover<{
        job?: JobAnswer;
        code?: string;
      }>(api, 'POST', `/v1/clusters/${cluster}/backups?wait=2`, options);
      // The request still waits for a killed replica's claim on its key.
      if (status === 504 && location === null) return false;
      if (![200, 409, 504].includes(status))
        throw new Error(`a wait was answered with ${status}: ${JSON.stringify(body)}`);
      const id = location!.split('/').at(-1)!;
      if (accepted !== undefined && accepted.id !== id && !ledger.mayBeLost(accepted))
        throw new Error(`the repeated request for the backup ${accepted.id} caused the second backup ${id}`);
      if (accepted?.id !== id)
        ledger.accept((accepted = { id, cluster, via: 'api', sentAt: firstSentAt, answeredAt }));
      if (status === 504) return false;
      if (status === 200) ledger.report(body.job!.result!);
      ledger.answers.push({ backup: id, verdict: body.job?.result?.snapshot ?? body.code!, answeredAt });
      return true;
    };
    const firstAcceptance = Promise.withResolvers<string>();
    const waitForResult = async (): Promise<void> => {
      for (let hasResult = false; !hasResult;) {
        hasResult = await askOnce();
        if (accepted !== undefined) firstAcceptance.resolve(accepted.id);
      }
    };
    const follower = new Follower(waitForResult());
    follower.ended.catch(firstAcceptance.reject);
    ledger.following.set(options.idempotencyKey, follower);
    return firstAcceptance.promise;
  }

  /** Retries the same request until Redis accepts it, and then waits for its result in the background. */
  async #requestThroughQueue(cluster: string): Promise<string> {
    const { redis, ledger } = this.#options;
    const request = randomUUID();
    for (;;) {
      this.#gaveUp.signal.throwIfAborted();
      const sentAt = Date.now();
      try {
        await requestBackup(redis, { cluster, request, requestedBy: 'a team' });
        ledger.accept({ id: request, cluster, via: 'queue', sentAt, answeredAt: Date.now() });
        break;
      } catch (error) {
        if (!isJobsError(error) || !error.retryable) throw error;
      }
    }
    ledger.following.set(request, new Follower(this.#follow(request)));
    return request;
  }

  async #follow(request: string): Promise<void> {
    const { redis, ledger } = this.#options;
    try {
      ledger.report(await waitForBackup(redis, request, { signal: this.#gaveUp.signal }));
    } catch (error) {
      if (!isJobsError(error)) throw error;
      const accepted = ledger.accepted.get(request)!;
      if ((error.code as string) === 'request.unknown' && !ledger.mayBeLost(accepted)) {
        throw new Error(`the waiting client was told that the accepted request ${request} is unknown`, {
          cause: error,
        });
      }
    }
  }

  async #cancel(id: string): Promise<void> {
    await requestWithFailover(this.#options.api, 'POST', `/v1/jobs/${id}/cancel`, {
      signal: this.#gaveUp.signal,
    });
  }

  /** Keeps writing new rows, ignoring members that are unavailable. */
  async #write(etcd: EtcdClient, signal: AbortSignal): Promise<void> {
    const { random } = this.#options;
    while (!signal.aborted) {
      const key = `/registry/configmaps/default/chaos-${Math.floor(random.between(0, 500))}`;
      const value = `${random.next()} `.repeat(Math.floor(random.between(20, 400)));
      const put = etcd.put(key, value).catch(() => undefined);
      // Do not wait indefinitely for a paused member.
      await Promise.race([put, sleep(PUT_TIMEOUT_MS, undefined, { ref: false })]);
      await pause(random.between(50, 150), signal);
    }
  }
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => undefined);
}
