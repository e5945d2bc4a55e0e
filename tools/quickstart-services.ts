/* The quickstart's backup through the services: the API, the queues in Redis, and the workers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { backUp, type CloudEvent, createClient, events } from '@etcd-kloset/client';
import { RedisServer, reserveFreePorts, type startReaper } from '@etcd-kloset/testing';

export const SERVICES_PROGRAM = path.resolve(import.meta.dirname, '../apps/embedded/dist/main.js');
const STEPS = ['backup.requested', 'backup.started', 'backup.progress', 'backup.committed'];

interface Installation {
  /** The folder with the store `backups` and its key `owner.key`. */
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly endpoints: readonly string[];
  readonly redisProgram: string;
  readonly reaper: ReturnType<typeof startReaper>;
}

/** Starts the services, requests a backup of the cluster `demo`, prints its events, and stops the services again. */
export async function backUpThroughServices({
  folder,
  env,
  endpoints,
  redisProgram,
  reaper,
}: Installation): Promise<void> {
  const redis = await RedisServer.start(redisProgram);
  const [port] = await reserveFreePorts(1);
  const options = `--store backups --identity-file owner.key --cluster demo --endpoints ${endpoints.join(',')}`;
  console.log(`$ npm start -- ${options} &`);
  const services = spawn(
    process.execPath,
    [SERVICES_PROGRAM, ...options.split(' '), '--listen', `127.0.0.1:${port!}`],
    {
      cwd: folder,
      env: { ...env, REDIS_URL: redis.url, ETCD_KLOSET_OPS_PORT: '0' },
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  reaper.killOnExit(services.pid!);
  const exit = once(services, 'close');
  try {
    await new Promise<void>((resolve, reject) => {
      let output = '';
      services.stderr.setEncoding('utf8').on('data', (text: string) => {
        output += text;
        if (output.includes('etcd-kloset is running')) resolve();
      });
      void exit.then(() => reject(new Error(`the services did not start\n${output}`)));
    });
    const key = readFileSync(path.join(folder, 'etcd-kloset-data/api-key'), 'utf8').trim();
    await requestBackupAndPrintEvents({ url: `http://127.0.0.1:${port!}`, key });
  } finally {
    services.kill('SIGTERM');
    await exit;
    reaper.unregisterProcess(services.pid!);
    await redis.stop();
  }
}

async function requestBackupAndPrintEvents(api: {
  readonly url: string;
  readonly key: string;
}): Promise<void> {
  console.log(
    `$ curl --fail-with-body -X POST -H "Authorization: Bearer $KLOSET_KEY" "$KLOSET_API/clusters/demo/backups?wait=50"`,
  );
  const stop = new AbortController();
  const received = new Map<string, CloudEvent>();
  const receiveEvents = async (): Promise<void> => {
    for await (const { event } of events(api, { after: '0-0', cluster: 'demo', signal: stop.signal })) {
      received.set(event.type, event);
      if (received.has('backup.requested') && received.has('backup.committed')) return;
    }
  };
  const [result] = await Promise.all([backUp(createClient(api), 'demo'), receiveEvents()]).finally(() =>
    stop.abort(),
  );
  // Different processes publish the events, so they can arrive in another order than that of the steps.
  for (const type of STEPS) {
    const event = received.get(type);
    if (event !== undefined) console.log(`  ${type.padEnd(17)} ${describeStep(event)}`);
  }
  console.log(`200 OK: snapshot ${result.snapshot} is stored and verified at revision ${result.revision}.`);
}

function describeStep(event: CloudEvent): string {
  if (event.type === 'backup.requested')
    return `The API added a job to the queue backups.${event.data.store}.`;
  if (event.type === 'backup.started') return 'A snapshot worker took the job and read etcd.';
  if (event.type === 'backup.progress')
    return 'Chunk workers compressed and encrypted the new data, and storage writers uploaded it.';
  return 'A snapshot worker found all chunks in the store and committed the snapshot.';
}
