/**
 * A service for tests: takes jobs from the queue `sleep`, which sleep as long as they say, or until SIGUSR2.
 *
 * TEST_MODE: `reject` and `throw` fail out of nowhere once a job runs, `hang` never ends.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type BeforeApplicationShutdown, type DynamicModule } from '@nestjs/common';
import { Worker } from 'bullmq';
import { type Boot } from '../boot.ts';

// As in a service's entry, this must load before any bundle chunk that uses decorators.
await import('reflect-metadata');
const { runService } = await import('../run-service.ts');

const mode = process.env.TEST_MODE;
// oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- the process is an EventEmitter
const woken = once(process, 'SIGUSR2');

class Sleeper implements BeforeApplicationShutdown {
  readonly #boot: Boot;
  readonly #worker: Worker<{ ms: number }>;

  constructor(boot: Boot) {
    this.#boot = boot;
    const { redis } = boot;
    this.#worker = new Worker('sleep', async ({ data: { ms } }) => this.#sleep(ms), {
      connection: redis.duplicateForBlocking(),
      prefix: redis.prefix,
    });
  }

  async #sleep(ms: number): Promise<string> {
    const { log, shutdownController } = this.#boot;
    log.info('Sleeping.');
    if (mode === 'reject') void Promise.reject(new Error('nobody expects it'));
    if (mode === 'throw') setTimeout(() => (null as unknown as { x: number }).x, 0);
    await Promise.race([sleep(ms, undefined, { signal: shutdownController.now }), woken]);
    return 'slept';
  }

  async beforeApplicationShutdown(): Promise<void> {
    if (mode === 'hang') await sleep(1e9);
    await this.#worker.close();
  }
}

// eslint-disable-next-line @typescript-eslint/no-extraneous-class -- Nest knows a module by its class
class SleeperModule {}

const sleeperModule = (boot: Boot): DynamicModule => ({
  module: SleeperModule,
  providers: [{ provide: Sleeper, useFactory: () => new Sleeper(boot) }],
});

await runService('chunk-worker', sleeperModule, mode === 'hang' ? { graceMs: 200 } : {});
