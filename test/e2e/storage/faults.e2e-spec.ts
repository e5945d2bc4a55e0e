import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  reserveFreePorts,
  type HttpFault,
  HttpFaults,
  type HttpPlan,
  INTERNAL_ERROR,
  mountSmallDisk,
  needs,
  requireSshd,
  requireMinio,
  SLOW_DOWN,
  type SmallDisk,
  SshServer,
  STORAGE_FULL,
  TcpProxy,
  temporaryFolder,
  MinioServer,
} from '@etcd-kloset/testing';
import { clockAheadEnvironment } from '../support/clock-ahead.ts';
import { runCommand, startCommand, type CommandResult, type RunningCommand } from '../support/command.ts';
import { createStoreDamager } from '../support/damage.ts';
import { writeEtcdFile } from '../support/etcd-file.ts';

const folder = temporaryFolder();

const file = (name: string) => path.join(folder, name);
/** A snapshot file with enough incompressible data for several chunks. */
const SNAPSHOT = 'snapshot.db';

beforeAll(async () => {
  let seed = 1;
  const noise = () => {
    const bytes = Buffer.alloc(64 * 1024);
    for (let at = 0; at < bytes.length; at += 4) {
      seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) | 0;
      bytes.writeInt32LE(seed, at);
    }
    return bytes;
  };
  const writes = Array.from({ length: 130 }, (_, i) => ({ revision: i + 2, key: `/k/${i}`, value: noise() }));
  await writeEtcdFile(file(SNAPSHOT), writes);
});

it('init stops retrying at a closed S3 port and warns once, with the address', async () => {
  const address = `127.0.0.1:${(await reserveFreePorts(1))[0]!}`;
  const url = `s3://bucket/store?endpoint=http://${address}`;
  const keys = {
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const { code, stderr } = await runCommand(['init', url, '--generate-identity', file('unused')], keys);
  expect({ code, stderr }).toEqual({
    code: 1,
    stderr: expect.stringContaining('refuses connections') as string,
  });
  expect(stderr.split('\n').filter((line) => line.includes('Trying again for up to 5.0 s'))).toEqual([
    expect.stringContaining(address),
  ]);
});

interface CommandOptions {
  /** The value of `--retry-timeout`. */
  readonly patience: string;
  /** Another URL of the same store, for example through a proxy. */
  readonly at?: string;
  readonly env?: NodeJS.ProcessEnv;
}

let names = 0;

/** Creates a store and returns functions that run CLI commands on it. */
async function makeStore(url: string, env: NodeJS.ProcessEnv = {}) {
  const identity = file(`identity-${names++}`);
  const made = await runCommand(['init', url, '--generate-identity', identity], env);
  expect(made).toMatchObject({ code: 0 });
  const words = ({ at = url, patience }: CommandOptions) => [
    ...['--store', at, '--key-file', identity, '--retry-timeout', patience],
  ];
  /** Clusters whose backups succeeded. */
  const committed: string[] = [];
  /** Each backup uses a new cluster name, so it shares no chunk with earlier backups. */
  const backupArguments = (cluster: string, options: CommandOptions) => [
    ...['import', file(SNAPSHOT), ...words(options), '--cluster', cluster],
  ];
  return {
    async backUp(options: CommandOptions): Promise<CommandResult> {
      const cluster = `c${names++}`;
      const done = await runCommand(backupArguments(cluster, options), env);
      if (done.code === 0) committed.push(cluster);
      return done;
    },
    /**
     * Runs the backup in a separate process, for tests that watch its output or set Node.js startup
     * variables.
     */
    startBackup(options: CommandOptions): RunningCommand {
      const cluster = `c${names++}`;
      const running = startCommand(backupArguments(cluster, options), { ...env, ...options.env });
      const result = running.result.then((done) => {
        if (done.code === 0) committed.push(cluster);
        return done;
      });
      return { process: running.process, result };
    },
    /** Restores the last successful backup. */
    restore: (options: CommandOptions) =>
      runCommand(
        [
          ...['restore', 'latest', ...words(options), '--cluster', committed.at(-1)!],
          ...['--output', file(`restored-${names++}`)],
        ],
        env,
      ),
    /** Asserts that a full check passes and finds exactly the successful backups. */
    async expectIntact() {
      const check = ['check', ...words({ patience: '1s' }), '--read-data', '--json'];
      const { code, stdout, stderr } = await runCommand(check, env);
      expect({ code, stderr }).toMatchObject({ code: 0 });
      expect(JSON.parse(stdout)).toMatchObject({ sound: true, snapshots: committed.length });
    },
  };
}
type TestStore = Awaited<ReturnType<typeof makeStore>>;

function expectFailure({ code, stdout, stderr }: CommandResult, expectedMessage: RegExp): void {
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr).toMatch(expectedMessage);
  expect(stderr).not.toMatch(/^\s+at /m);
}

/** Waits until the command announces a retry or exits. */
async function waitForRetry({ process: { stderr }, result }: RunningCommand): Promise<void> {
  const noticed = new Promise<void>((resolve) => {
    let output = '';
    stderr!.on('data', (data: Buffer) => {
      output += data.toString();
      if (/Trying again/.test(output)) resolve();
    });
  });
  await Promise.race([noticed, result]);
}

/** A remote store, and a proxy in front of it that injects network faults. */
interface RemoteStore {
  readonly store: TestStore;
  readonly line: TcpProxy;
  /** The URL of the store through the proxy. */
  readonly at: string;
  /** Makes the server return errors from now on. Commands need a long retry timeout to succeed. */
  readonly spoil?: () => void;
}

/** A byte count that is past the login and a few hundred kilobytes into the first chunk. */
const MIDDLE = 400_000;

/**
 * Defines the network fault tests for one server. To save time, one store and one backup cover several
 * faults.
 */
function defineNetworkFaultTests(far: () => RemoteStore): void {
  it('fails with the cause when an outage exceeds the retry timeout', async () => {
    const { store, line, at } = far();
    line.resetAfterBytes(MIDDLE, 'refuse');
    expectFailure(
      await store.backUp({ patience: '1s', at }),
      /refuses connections|(reset|closed) the connection/,
    );
    await line.endNetworkInterruption();
  });

  it('survives a short outage and a slow connection that is reset during a transfer', async () => {
    const { store, line, at, spoil } = far();
    line.interruptNetwork('refuse');
    line.setLinkSpeed({ delayMs: 15, bytesPerSecond: 10_000_000 });
    const running = store.startBackup({ patience: '60s', at });
    await waitForRetry(running);
    spoil?.();
    await line.endNetworkInterruption();
    line.resetAfterBytes(MIDDLE);
    const { code, stderr } = await running.result;
    expect({ code, stderr }).toMatchObject({ code: 0 });
    line.resetAfterBytes(MIDDLE);
    expect(await store.restore({ patience: '60s', at })).toMatchObject({ code: 0 });
    line.setLinkSpeed({ delayMs: 0, bytesPerSecond: undefined });
  });
}

await describeWith(requireSshd(), 'a store on SFTP', (program) => {
  let server: SshServer;
  let far: RemoteStore;
  let place: string;
  let disk: SmallDisk | undefined;
  beforeAll(async () => {
    // The disk has space for one backup, but not for two.
    disk = mountSmallDisk(16);
    server = await SshServer.start(program);
    const home = server.makeFolder('home');
    if (disk !== undefined) spawnSync('chown', ['--reference', home, disk.folder]);
    place = disk?.folder ?? home;
    const line = await TcpProxy.start(server.port);
    const url = server.url('home').replace(home, place);
    const at = url
      .replace(`:${server.port}/`, `:${line.port}/`)
      // The proxy has another port but the same host key, so pin the fingerprint as ssh-keygen prints it.
      .replace(/known-hosts=[^&]*/, `fingerprint=${server.fingerprint}`);
    far = { store: await makeStore(url), line, at };
  });
  afterAll(async () => {
    await far.line.close();
    await server.stop();
  });
  afterAll(() => disk?.remove());

  defineNetworkFaultTests(() => far);

  needs('mount').it('reports that the remote disk is full', async () => {
    expectFailure(await far.store.backUp({ patience: '1s' }), /no space is left/);
  });

  it('is intact after these failures', () => far.store.expectIntact());

  it('fails to restore from truncated chunks', async () => {
    const files = readdirSync(place, { recursive: true, encoding: 'utf8' });
    const damage = createStoreDamager(place);
    for (const name of files.filter((each) => /\/chunks\/./.test(each)))
      await damage.change(name, (bytes) => bytes.subarray(0, bytes.length / 2));
    expectFailure(await far.store.restore({ patience: '1s' }), /chunks\//);
  });
});

/** The proxies inject all faults, so one S3 implementation is enough. */
await describeWith(requireMinio(), 'a store on S3', (program) => {
  let server: MinioServer;
  let http: HttpFaults;
  let far: RemoteStore;
  const met = new Set<string>();
  beforeAll(async () => {
    server = await MinioServer.start(program);
    await server.makeBucket('backups');
    const line = await TcpProxy.start(Number(new URL(server.endpoint).port));
    http = await HttpFaults.start(`http://127.0.0.1:${line.port}`);
    const store = await makeStore(server.url('backups'), { ...server.credentials, AWS_REGION: 'us-east-1' });
    const spoil = (): void => void (http.plan = failEachFirstTry(met));
    far = { store, line, at: `s3://backups?endpoint=${encodeURIComponent(http.endpoint)}`, spoil };
  });
  afterAll(async () => {
    await http.close();
    await far.line.close();
    await server.stop();
  });

  defineNetworkFaultTests(() => far);

  it('has survived errors, lost responses and truncated responses, and rejects altered bytes in a restore', async () => {
    expect([...met]).toEqual(
      expect.arrayContaining([
        ...['PUT 500', 'PUT 503', 'PUT lose-answer'],
        ...['GET 500', 'GET 503', 'GET lose-answer', 'GET truncate'],
      ]),
    );
    http.plan = (request) => (isOfChunk(request, 'GET') ? { kind: 'wrong-bytes' } : undefined);
    expectFailure(await far.store.restore({ patience: '500ms', at: far.at }), /chunks\//);
  });

  it('reports that the storage is full', async () => {
    http.plan = (request) => (isOfChunk(request, 'PUT') ? STORAGE_FULL : undefined);
    expectFailure(await far.store.backUp({ patience: '1s', at: far.at }), /no space left/);
  });

  it('is intact after these failures', () => far.store.expectIntact());
});

/** Returns a plan that fails the first try of each request, cycling through the kinds of fault. */
function failEachFirstTry(met: Set<string>): HttpPlan {
  const faults: HttpFault[] = [SLOW_DOWN, INTERNAL_ERROR, { kind: 'lose-answer' }];
  const made = new Set<string>();
  const requestCounts = new Map<string, number>();
  const nextFault = (method: string): HttpFault => {
    const turn = requestCounts.get(method) ?? 0;
    requestCounts.set(method, turn + 1);
    return faults[turn % faults.length]!;
  };
  return (request) => {
    const { method, url } = request;
    if (made.has(`${method} ${url}`)) return undefined;
    made.add(`${method} ${url}`);
    const fault: HttpFault = isOfChunk(request, 'GET') ? { kind: 'truncate', after: 100 } : nextFault(method);
    met.add(`${method} ${fault.kind === 'answer' ? fault.status : fault.kind}`);
    return fault;
  };
}

function isOfChunk({ method, url }: Parameters<HttpPlan>[0], wanted: 'GET' | 'PUT'): boolean {
  return method === wanted && /\/chunks\/[0-9a-f]/.test(url);
}

describe('a store in a folder', () => {
  let disk: SmallDisk | undefined;
  let store: TestStore;
  beforeAll(async () => {
    disk = mountSmallDisk(6);
    const place = path.join(disk?.folder ?? folder, 'store');
    mkdirSync(place);
    store = await makeStore(place);
  });
  afterAll(() => disk?.remove());

  it('rejects a backup from a host whose clock is an hour ahead', async () => {
    const { result } = store.startBackup({ patience: '1s', env: clockAheadEnvironment(3_600_000) });
    expectFailure(await result, /clock is 60 minutes ahead/);
  });

  needs('mount').it('reports that the disk is full, and stays intact', async () => {
    expectFailure(await store.backUp({ patience: '1s' }), /no space is left/);
    await store.expectIntact();
  });
});
