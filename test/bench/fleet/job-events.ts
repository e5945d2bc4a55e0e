import { keys, type RedisHandle } from '@etcd-kloset/jobs/internal';

/** Waits for the events of backups. It counts its own commands, so that they can be told from those of the services. */
export class JobEvents {
  commandCount = 0;
  readonly #arrivals = new Map<string, PromiseWithResolvers<undefined>>();
  readonly #client: ReturnType<RedisHandle['duplicateForBlocking']>;

  constructor(redis: RedisHandle) {
    this.#client = redis.duplicateForBlocking();
    // Only `stop` ends the loop.
    this.#listen(keys.events(redis.prefix)).catch(() => undefined);
  }

  waitFor(backup: string, outcome: 'started' | 'committed' | 'failed'): Promise<undefined> {
    return this.#getArrival(`${backup} backup.${outcome}`).promise;
  }

  /** Rejects if the backup fails. */
  async waitForCommit(backup: string): Promise<void> {
    const failure = this.waitFor(backup, 'failed').then(() => 'failed');
    if ((await Promise.race([this.waitFor(backup, 'committed'), failure])) === 'failed')
      throw new Error(`The backup ${backup} has failed.`);
  }

  stop(): void {
    this.#client.disconnect();
  }

  async #listen(stream: string): Promise<void> {
    for (let after = '0'; ; this.commandCount++) {
      const reply = await this.#client.xread('BLOCK', 5000, 'STREAMS', stream, after);
      for (const [id, fields] of reply?.[0]?.[1] ?? []) {
        after = id;
        const { type, data } = JSON.parse(fields[5]!) as { type: string; data: { backup?: string } };
        if (data.backup !== undefined) this.#getArrival(`${data.backup} ${type}`).resolve(undefined);
      }
    }
  }

  #getArrival(name: string): PromiseWithResolvers<undefined> {
    if (!this.#arrivals.has(name)) this.#arrivals.set(name, Promise.withResolvers());
    return this.#arrivals.get(name)!;
  }
}
