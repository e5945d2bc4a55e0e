import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { newApiKey } from '@etcd-kloset/platform';
import {
  type EtcdTools,
  reserveFreePorts,
  ensureSharedFixtureFolder,
  requireChromium,
  requireEtcd,
  requireRedis,
  startReaper,
} from '@etcd-kloset/testing';

export interface Programs {
  readonly chromium: string;
  readonly redis: string;
  readonly etcd: EtcdTools;
}

export async function requirePrograms(): Promise<Programs> {
  const [chromium, redis, etcd] = await Promise.all([requireChromium(), requireRedis(), requireEtcd('3.5')]);
  return { chromium, redis, etcd };
}

/** The services as `npm start` runs them. */
export interface Services {
  /** The state folder. */
  readonly state: string;
  readonly address: string;
  /** The key that the first start creates. It has the admin and reader roles. */
  readonly adminKey: string;
  stop(): Promise<void>;
}

/** The services as `npm start -- --demo` runs them. */
export interface Demo extends Services {
  readonly readerKey: string;
  /** The tests add this key, because the demo has no viewer. */
  readonly viewerKey: string;
  /** A second reader, which a test can remove without affecting the later tests. */
  readonly removableKey: string;
}

const VIEWER = newApiKey('viewer');
const REMOVABLE = newApiKey('removable');

/**
 * Starts the demo. Its folder fixes the ports of its etcd members, so only one test file of a run may call this function.
 * To skip the creation while working on the console, set `ETCD_KLOSET_DEMO` to the folder of a demo that is not running.
 * By default the demo has the broken clusters that the tests need. Its folder must have begun with `{"hasFaults":true}` in `demo.json`.
 */
export async function startDemo(programs: Programs, { hasFaults = true } = {}): Promise<Demo> {
  const state =
    process.env['ETCD_KLOSET_DEMO'] ??
    (await ensureSharedFixtureFolder(hasFaults ? 'demo' : 'healthy-demo', async (folder) => {
      await writeFile(path.join(folder, 'demo.json'), JSON.stringify({ hasFaults }));
      await (await startServices(folder, programs, ['--demo'])).stop();
    }));
  await changeKeys(state, (keys) => [
    ...keys.filter(({ name }) => name !== 'viewer' && name !== 'removable'),
    { name: 'viewer', role: 'viewer', hash: VIEWER.hash },
    { name: 'removable', role: 'reader', hash: REMOVABLE.hash, showSecrets: true },
  ]);
  const services = await startServices(state, programs, ['--demo']);
  return {
    ...services,
    readerKey: await readKey(state, 'reader-key'),
    viewerKey: VIEWER.token,
    removableKey: REMOVABLE.token,
  };
}

type Keys = readonly Readonly<Record<string, unknown>>[];

/** Changes the API keys in a demo's configuration. */
export async function changeKeys(state: string, change: (keys: Keys) => Keys): Promise<void> {
  const file = path.join(state, 'etcd-kloset.yaml');
  const config = JSON.parse(await readFile(file, 'utf8')) as { api: { keys: Keys } };
  const { keys } = config.api;
  await writeFile(file, JSON.stringify({ ...config, api: { ...config.api, keys: change(keys) } }));
}

async function readKey(state: string, name: string): Promise<string> {
  return (await readFile(path.join(state, name), 'utf8')).trim();
}

export async function startServices(
  state: string,
  { redis, etcd }: Programs,
  flags: readonly string[] = [],
  givenPort?: number,
): Promise<Services> {
  const port = givenPort ?? (await reserveFreePorts(1))[0]!;
  const child = spawn(
    process.execPath,
    [path.resolve('apps/embedded/dist/main.js'), ...flags, '--state', state, '--listen', `127.0.0.1:${port}`],
    {
      env: {
        ...process.env,
        PATH: `${path.dirname(etcd.etcd)}:${process.env['PATH'] ?? ''}`,
        ETCD_KLOSET_REDIS_SERVER: redis,
        ETCD_KLOSET_OPS_PORT: '0',
      },
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  const reaper = startReaper('');
  reaper.killOnExit(child.pid!);
  const closed = once(child, 'close');
  const address = `http://127.0.0.1:${port}`;
  const ready = flags.includes('--demo') ? 'sign in with' : '/docs';
  let output = '';
  await new Promise<void>((resolve, reject) => {
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (output.includes(ready)) resolve();
    });
    void closed.then(() => reject(new Error(`The services exited: ${output}`)));
  });
  return {
    state,
    address,
    adminKey: await readKey(state, 'api-key'),
    async stop() {
      child.kill('SIGINT');
      await closed;
      reaper.cancelCleanup();
    },
  };
}
