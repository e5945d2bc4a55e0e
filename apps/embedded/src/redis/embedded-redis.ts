import { randomBytes, randomInt } from 'node:crypto';
import { constants } from 'node:fs';
import { access, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectRedis } from '@etcd-kloset/jobs/internal';
import { pollUntil } from '@etcd-kloset/timing';
import { EmbeddedError } from '../errors.ts';
import { identifyProcess, isAlive, type ProcessIdentity } from '../state/process-identity.ts';
import { type StateFolder } from '../state/state-folder.ts';
import {
  isRedisReady,
  type RedisAccess,
  type RedisProcess,
  buildRedisUrl,
  startRedisProcess,
} from './redis-process.ts';

/** A Redis server that starts and stops with this process. */
export interface OwnRedis {
  readonly url: string;
  stop(): Promise<void>;
}

/** Saved in the state folder, so that the next start can shut down an orphaned Redis. */
interface RedisRecord extends RedisAccess {
  readonly process: ProcessIdentity;
}

const NOTE = 'redis.json';
const DATA = 'redis';
const RESTART_PAUSE_MS = 1000;
const END_LIMIT_MS = 60_000;

/**
 * Starts a Redis with its data in the state folder. An orphan from an earlier start is shut down first. If
 * the server dies, it is restarted on the same port.
 *
 * @param note receives progress messages
 * @throws EmbeddedError `start.redis-failed`
 */
export async function startEmbeddedRedis(
  state: StateFolder,
  executablePath: string,
  note: (sentence: string) => void,
): Promise<OwnRedis> {
  await stopOrphanedRedis(state, note);
  await mkdir(state.resolvePath(DATA), { recursive: true, mode: 0o700 });
  const portAndPassword: RedisAccess = {
    port: await findFreePort(),
    password: randomBytes(24).toString('base64url'),
  };
  const stopController = new AbortController();
  const isStopping = (): boolean => stopController.signal.aborted;
  const startAndRecordRedis = async (): Promise<RedisProcess> => {
    const startedProcess = await startRedisProcess(executablePath, state.resolvePath(DATA), portAndPassword);
    await writeRedisProcessFile(state, { ...portAndPassword, process: identifyProcess(startedProcess.pid) });
    return startedProcess;
  };
  let currentProcess = await startAndRecordRedis();
  const restartLoop = (async () => {
    for (;;) {
      await currentProcess.ended;
      if (isStopping()) return;
      note('Redis exited unexpectedly; restarting it');
      await sleep(RESTART_PAUSE_MS);
      if (isStopping()) return;
      try {
        currentProcess = await startAndRecordRedis();
        if (isStopping()) await currentProcess.stop();
      } catch (error) {
        note(error instanceof Error ? error.message : String(error));
      }
    }
  })();
  return {
    url: buildRedisUrl(portAndPassword),
    stop: async () => {
      stopController.abort();
      await currentProcess.stop();
      await restartLoop;
      await rm(state.resolvePath(NOTE), { force: true });
    },
  };
}

/**
 * Shuts down an orphaned Redis, because two servers would corrupt the data. It is identified by its password
 * and never killed.
 */
async function stopOrphanedRedis(state: StateFolder, note: (sentence: string) => void): Promise<void> {
  const savedRedisProcessInfo = await readRedisProcessFile(state);
  if (savedRedisProcessInfo === undefined || !isAlive(savedRedisProcessInfo.process)) return;
  note(`stopping the Redis left over from an earlier run, process ${savedRedisProcessInfo.process.pid}`);
  const tryShutDownOrphan = async (): Promise<boolean> => {
    // Repeat the command, because Redis rejects it while it loads its data.
    if (isAlive(savedRedisProcessInfo.process)) await requestShutdown(savedRedisProcessInfo);
    return !isAlive(savedRedisProcessInfo.process);
  };
  await pollUntil(tryShutDownOrphan, {
    intervalMs: 50,
    timeoutMs: END_LIMIT_MS,
    onTimeout: () => {
      throw orphanStillRunningError(savedRedisProcessInfo.process, state);
    },
  });
}

async function requestShutdown(access: RedisAccess): Promise<void> {
  if (!(await isRedisReady(access))) return;
  const redis = connectRedis({ url: buildRedisUrl(access), failFast: true, name: 'etcd-kloset-start' });
  // Redis responds by closing the connection.
  await redis.client.shutdown('NOSAVE').catch(() => undefined);
  redis.client.disconnect();
}

function orphanStillRunningError({ pid }: ProcessIdentity, state: StateFolder): EmbeddedError {
  return new EmbeddedError(
    'start.redis-failed',
    `The redis-server left over from an earlier run, process ${pid}, still uses ${state.resolvePath(DATA)} and does not shut down.`,
    { advice: `Stop it (kill ${pid}) and start again.` },
  );
}

async function readRedisProcessFile(state: StateFolder): Promise<RedisRecord | undefined> {
  try {
    return JSON.parse(await readFile(state.resolvePath(NOTE), 'utf8')) as RedisRecord;
  } catch {
    // There is no file on the first start or after a clean shutdown.
    return undefined;
  }
}

async function writeRedisProcessFile(state: StateFolder, savedRedisProcessInfo: RedisRecord): Promise<void> {
  const temporaryFile = state.resolvePath(`${NOTE}.new`);
  await writeFile(temporaryFile, JSON.stringify(savedRedisProcessInfo), { mode: 0o600 });
  await rename(temporaryFile, state.resolvePath(NOTE));
}

/**
 * A free port below the ephemeral range, so that it is still free when Redis restarts.
 *
 * @param takenPorts ports that are reserved but not yet in use
 */
export async function findFreePort(takenPorts: ReadonlySet<number> = new Set()): Promise<number> {
  for (;;) {
    const port = randomInt(10_000, 15_000);
    if (!takenPorts.has(port) && (await isPortFree(port))) return port;
  }
}

export async function isPortFree(port: number): Promise<boolean> {
  const probeServer = createServer();
  return new Promise<boolean>((resolve, reject) => {
    probeServer.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(false);
      else reject(error);
    });
    probeServer.listen(port, '127.0.0.1', () => probeServer.close(() => resolve(true)));
  });
}

/** The path of redis-server if it is not on PATH. */
const REDIS_SERVER_VARIABLE = 'ETCD_KLOSET_REDIS_SERVER';
/** Valkey is a compatible fork of Redis. */
const NAMES = ['redis-server', 'valkey-server'];

/** Finds the Redis executable. @throws EmbeddedError `start.no-redis` */
export async function findRedisExecutable(env: NodeJS.ProcessEnv): Promise<string> {
  const configuredPath = env[REDIS_SERVER_VARIABLE];
  if (configuredPath !== undefined && configuredPath !== '') {
    if (await isExecutable(configuredPath)) return configuredPath;
    throw new EmbeddedError(
      'start.no-redis',
      `${REDIS_SERVER_VARIABLE} is not an executable file: ${configuredPath}.`,
      {
        advice: 'Give the path of redis-server.',
      },
    );
  }
  for (const folder of (env['PATH'] ?? '').split(path.delimiter)) {
    for (const name of NAMES) {
      const executablePath = path.join(folder, name);
      if (path.isAbsolute(folder) && (await isExecutable(executablePath))) return executablePath;
    }
  }
  throw new EmbeddedError(
    'start.no-redis',
    'There is no redis-server on this machine, and REDIS_URL is not set.',
    {
      advice:
        'Install it (Debian and Ubuntu: apt install redis-server; Fedora: dnf install valkey; macOS: brew install redis), ' +
        `set ${REDIS_SERVER_VARIABLE} to its path, or set REDIS_URL to a running Redis.`,
    },
  );
}

async function isExecutable(file: string): Promise<boolean> {
  try {
    await access(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
