import { type BackupResult, readEvents, type RedisHandle } from '@etcd-kloset/jobs';

interface Committed {
  /** The `performance.now()` value when the event arrived. */
  readonly at: number;
  readonly result: BackupResult;
}

/** Records when each backup is committed. It reads the event stream, which is more precise than polling. */
export class BackupClock {
  readonly #done = new Map<string, PromiseWithResolvers<Committed>>();
  readonly #stop = new AbortController();
  readonly #listening: Promise<void>;

  constructor(redis: RedisHandle) {
    this.#listening = this.#listen(redis);
  }

  waitForCommit(backup: string): Promise<Committed> {
    return this.#getCommitPromise(backup).promise;
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#listening;
  }

  async #listen(redis: RedisHandle): Promise<void> {
    const types = ['backup.committed', 'backup.failed'] as const;
    for await (const { event } of readEvents(redis, { from: '0', types, signal: this.#stop.signal })) {
      if ('result' in event.data) {
        this.#getCommitPromise(event.data.backup).resolve({
          at: performance.now(),
          result: event.data.result,
        });
      } else if ('error' in event.data && 'backup' in event.data) {
        this.#getCommitPromise(event.data.backup).reject(new Error(event.data.error.message));
      }
    }
  }

  #getCommitPromise(backup: string): PromiseWithResolvers<Committed> {
    const known = this.#done.get(backup) ?? Promise.withResolvers<Committed>();
    this.#done.set(backup, known);
    return known;
  }
}
