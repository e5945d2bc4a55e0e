import { flushCompileCache } from 'node:module';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { constants } from 'node:os';
import { describeError, isKlosetError, escapeForTerminal } from '@etcd-kloset/errors';
import { keepThreadPoolAwake } from '@etcd-kloset/timing';
import { loadConfiguration } from '../config/load-configuration.ts';
import { type Boot, type ServiceName, waitForAbort } from './boot.ts';
import { createServiceInfrastructure } from './create-boot.ts';
import { reloadOnChange } from './reload-configuration.ts';
import {
  type ApplicationFactory,
  type ModuleFactory,
  type RunningService,
  startService,
} from './start-service.ts';
import { requireUsableConfigurationFile, logStartup } from './startup-checks.ts';
import { withoutSecrets } from '../logs/redact.ts';

interface RunOptions {
  /** The command-line arguments, without the program's name. Default: those of `process.argv`. */
  readonly argv?: readonly string[];
  /** The environment variables. Default: those of the process. */
  readonly env?: NodeJS.ProcessEnv;
  readonly createApplication?: ApplicationFactory;
  /** See {@link installSignalAndCrashHandlers}. */
  readonly graceMs?: number;
}

/**
 * Runs a service until shutdown and exits the process: with 0 after SIGTERM or SIGINT, 2 for a usage error,
 * and 1 otherwise. An unexpected error exits immediately, because another replica can repeat the work more
 * safely than a process in an unknown state.
 */
export async function runService(
  service: ServiceName,
  moduleFactory: ModuleFactory,
  options: RunOptions = {},
): Promise<never> {
  try {
    return process.exit(await bootAndServe(service, moduleFactory, options));
  } catch (error) {
    process.stderr.write(`${service}: ${formatStartupFailure(error)}\n`);
    return process.exit(error instanceof UsageError ? 2 : 1);
  }
}

async function bootAndServe(
  service: ServiceName,
  moduleFactory: ModuleFactory,
  options: RunOptions,
): Promise<number> {
  const { argv = process.argv.slice(2), env = process.env, createApplication, graceMs } = options;
  const { config: configFile, help } = parseArguments(argv);
  if (help) {
    process.stdout.write(formatUsage(service));
    return 0;
  }
  countBuffersAsHeap();
  const config = loadConfiguration(configFile, env);
  requireUsableConfigurationFile(config, service);
  const boot = await createServiceInfrastructure({ service, config, env });
  installSignalAndCrashHandlers(boot, {
    graceMs,
    reload: reloadOnChange(boot, () => loadConfiguration(config.file, env)),
  });
  const runningService = await startService(boot, moduleFactory, createApplication);
  if (runningService.app !== undefined) logStartup(boot);
  await serveUntilStopped(boot, runningService);
  return 0;
}

/** Waits for a shutdown request and then stops the service. */
export async function serveUntilStopped(boot: Boot, runningService: RunningService): Promise<void> {
  // With NODE_COMPILE_CACHE, Node writes the cache only at a normal exit, which a killed service never
  // reaches.
  flushCompileCache();
  await waitForAbort(boot.shutdownController.asked);
  await runningService.stop();
  boot.log.info('Ended.');
}

function formatStartupFailure(error: unknown): string {
  if (error instanceof UsageError) return escapeForTerminal(`${error.message}\nCall it with --help.`);
  return formatFatalError(error);
}

/** Invalid command-line arguments: exit code 2. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'UsageError';
  }
}

interface Arguments {
  readonly config: string | undefined;
  readonly help: boolean;
}

/** @throws UsageError */
export function parseArguments(argv: readonly string[]): Arguments {
  try {
    const { values } = parseArgs({
      args: [...argv],
      options: { config: { type: 'string', short: 'c' }, help: { type: 'boolean', short: 'h' } },
    });
    return { config: values.config, help: values.help ?? false };
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : 'the arguments cannot be understood');
  }
}

export function formatUsage(service: ServiceName): string {
  return `Usage: ${service} [--config FILE]

  -c, --config FILE   default: ETCD_KLOSET_CONFIG, else ./etcd-kloset.yaml or
                      /etc/etcd-kloset/etcd-kloset.yaml if it is there
  -h, --help          show this help
`;
}

/** Formats a fatal error for the terminal. Only an unexpected error gets a stack trace. */
export function formatFatalError(error: unknown): string {
  if (isKlosetError(error) || !(error instanceof Error) || 'syscall' in error)
    return escapeForTerminal(withoutSecrets(describeError(error)));
  return escapeForTerminal(withoutSecrets(error.stack ?? error.message));
}

/**
 * Makes V8 count buffer memory against the same limit as the heap.
 *
 * By default V8 starts a full collection after about 64 MB of new buffers, even if they are already free. A
 * service has 45 MB of live objects to mark each time, and a backup streams hundreds of megabytes through it,
 * so that cost a fifth of the CPU time. Peak memory hardly changes, because the limit follows the live size.
 *
 * The flag applies to all threads. Call this before any work starts.
 */
export function countBuffersAsHeap(): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}

/** Time after the drain timeout for aborted work and the last Redis commands. */
const GRACE_MS = 15_000;

/**
 * Installs the process handlers: graceful shutdown on signals, and an immediate exit on unexpected errors.
 *
 * @param options.graceMs the time after the drain timeout until a forced exit. Default: 15 s.
 * @param options.reload called on SIGHUP
 */
export function installSignalAndCrashHandlers(
  { log, shutdownController, config }: Pick<Boot, 'log' | 'shutdownController' | 'config'>,
  {
    graceMs = GRACE_MS,
    reload,
  }: { readonly graceMs?: number | undefined; readonly reload?: () => void } = {},
): void {
  keepThreadPoolAwake();
  const hasTerminal = process.stdout.isTTY;
  process.on('SIGHUP', () => {
    // In a terminal, SIGHUP means that the terminal was closed.
    if (hasTerminal) shutdownController.requestShutdown();
    else if (reload === undefined) log.warn('This service needs a restart to read a new configuration.');
    else reload();
  });
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => {
      // A second signal exits immediately.
      if (shutdownController.asked.aborted) process.exit(128 + constants.signals[signal]);
      log.info('Shutting down.', { signal, drain_ms: config.limits.drain });
      shutdownController.requestShutdown();
    });
  }
  shutdownController.asked.addEventListener('abort', () => {
    const forcedExitAfterMs = config.limits.drain + graceMs;
    setTimeout(() => {
      log.error('Forced exit, because the shutdown timed out.', { limit_ms: forcedExitAfterMs });
      process.exit(1);
    }, forcedExitAfterMs).unref();
  });
  for (const event of ['uncaughtException', 'unhandledRejection'] as const) {
    process.on(event, (error: unknown) => {
      log.error('Exiting because of an unexpected error.', { error });
      process.exit(1);
    });
  }
}
