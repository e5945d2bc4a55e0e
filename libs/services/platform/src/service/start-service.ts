import { setTimeout as sleep } from 'node:timers/promises';
import { type DynamicModule, type INestApplicationContext } from '@nestjs/common';
import { toRedisError } from '@etcd-kloset/jobs/internal';
import { isKlosetError } from '@etcd-kloset/errors';
import { type OpsServer, startOpsServer } from '../health/ops-server.ts';
import { createNestLogger } from '../logs/logger.ts';
import { type Boot, waitForAbort } from './boot.ts';
import { requireSameKeysForReplication, requireUsableRedis } from './startup-requirements.ts';
import { shareKeyEpochs } from './share-key-epochs.ts';
import { type Background } from './background-loop.ts';

/** Creates a service's Nest module for a process. */
export type ModuleFactory = (boot: Boot) => DynamicModule;

/** Creates and starts the Nest application. The default is an application context without HTTP. */
export interface ApplicationFactory {
  (module: DynamicModule, boot: Boot): Promise<INestApplicationContext>;
  /** Starts work that runs instead of the application if the service has to wait for Redis at startup. */
  whileWaitingForRedis?: (boot: Boot) => Pick<RunningService, 'stop'>;
}

export interface RunningService {
  /** Undefined if shutdown was requested while the service waited for Redis. */
  readonly app: INestApplicationContext | undefined;
  readonly ops: OpsServer;
  /** Requests shutdown, drains, and closes everything including the boot. */
  stop(): Promise<void>;
}

/**
 * Starts a service in this process: health and metrics first, and the application once Redis is available.
 * Process-wide handlers are left to `runService`.
 */
export async function startService(
  boot: Boot,
  moduleFactory: ModuleFactory,
  createApplication: ApplicationFactory = createNestContext,
): Promise<RunningService> {
  const { service, health, telemetry, log, config } = boot;
  let opsServer: OpsServer | undefined;
  let app: INestApplicationContext | undefined;
  let keyEpochLoop: Background | undefined;
  const shutDown = async (): Promise<void> => {
    boot.shutdownController.requestShutdown();
    // The ops server closes after the application, so that probes work during the drain.
    await runAllStepsDespiteErrors(
      () => app?.close(),
      () => keyEpochLoop?.stop(),
      () => opsServer?.close(),
      () => boot.close(),
    );
  };
  let shutdownPromise: Promise<void> | undefined;
  const stop = (): Promise<void> => (shutdownPromise ??= shutDown());
  try {
    opsServer = await startOpsServer({ service, health, telemetry, log, listen: config.ops });
    log.info('Health and metrics are served.', { host: config.ops.host, port: opsServer.port });
    await requireSameKeysForReplication(boot);
    let interimService: Pick<RunningService, 'stop'> | undefined;
    const interimServiceTimer = setTimeout(
      () => (interimService = createApplication.whileWaitingForRedis?.(boot)),
      WAIT_LOG_INTERVAL_MS,
    );
    const isRedisReady = await waitForRedis(boot).finally(() => {
      clearTimeout(interimServiceTimer);
      return interimService?.stop();
    });
    if (isRedisReady) {
      keyEpochLoop = await shareKeyEpochs(boot);
      app = await createApplication(moduleFactory(boot), boot);
    }
    return { app, ops: opsServer, stop };
  } catch (error) {
    await stop().catch((laterError: unknown) =>
      log.warn('Cleanup after the failed start was incomplete.', { error: laterError }),
    );
    throw error;
  }
}

/** Runs all steps in order even if one fails, and then throws the first error. */
async function runAllStepsDespiteErrors(...steps: (() => Promise<void> | undefined)[]): Promise<void> {
  const errors: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}

async function createNestContext(module: DynamicModule, boot: Boot): Promise<INestApplicationContext> {
  // Load Nest only after telemetry has started.
  const { NestFactory } = await import('@nestjs/core');
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- Nest's options are a plain object
  return NestFactory.createApplicationContext(module, {
    logger: createNestLogger(boot.log),
    abortOnError: false,
  });
}

/** Combines several services into one module, to run them in one process. */
export function combineModules(...factories: readonly ModuleFactory[]): ModuleFactory {
  // eslint-disable-next-line @typescript-eslint/no-extraneous-class -- Nest knows a module by its class
  return (boot) => ({ module: class Together {}, imports: factories.map((factory) => factory(boot)) });
}

const WAIT_LOG_INTERVAL_MS = 10_000;

const REDIS_RETRY_INTERVAL_MS = 1000;

/**
 * Waits indefinitely for a Redis that is available and does not lose jobs, and logs the wait.
 *
 * @returns false if shutdown was requested first
 * @throws JobsError for a Redis that must not be used, such as `redis.evicts`
 */
async function waitForRedis(
  boot: Pick<Boot, 'config' | 'log' | 'redis' | 'shutdownController'>,
): Promise<boolean> {
  const { log, redis, shutdownController } = boot;
  let lastError: unknown;
  const logWaiting = (): void => log.warn('Waiting for Redis.', { redis: redis.address, error: lastError });
  const recordLastError = (error: unknown): void => {
    lastError = toRedisError(error) ?? error;
  };
  redis.client.on('error', recordLastError);
  const firstLogTimer = setTimeout(logWaiting, REDIS_RETRY_INTERVAL_MS);
  const repeatLogTimer = setInterval(logWaiting, WAIT_LOG_INTERVAL_MS);
  try {
    const shutdownRequestPromise = waitForAbort(shutdownController.asked).then(() => 'ended' as const);
    for (;;) {
      const probeResult = await Promise.race([shutdownRequestPromise, probeRedis(boot)]);
      if (probeResult === 'good' || probeResult === 'ended') return probeResult === 'good';
      lastError = probeResult;
      await Promise.race([shutdownRequestPromise, sleep(REDIS_RETRY_INTERVAL_MS)]);
    }
  } finally {
    clearTimeout(firstLogTimer);
    clearInterval(repeatLogTimer);
    redis.client.off('error', recordLastError);
  }
}

/** @returns `good`, or a retryable error */
async function probeRedis({ config, log, redis }: Pick<Boot, 'config' | 'log' | 'redis'>): Promise<unknown> {
  try {
    await requireUsableRedis(redis, config, (warning) => log.warn(warning));
    return 'good';
  } catch (error) {
    if (isKlosetError(error) && error.retryable) return error;
    throw error;
  }
}
