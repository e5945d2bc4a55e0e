import { once } from 'node:events';
import { cpSync, readFileSync, renameSync, writeFileSync, rmSync, utimesSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  type Reaper,
  requireEtcd,
  reserveFreePorts,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { Etcd3 } from 'etcd3';
import { clockAheadEnvironment } from './support/clock-ahead.ts';
import { type CommandResult, runCommand, runJson, runUntilOutput, startCommand } from './support/command.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';
import { expectTranscript } from './support/transcript.ts';

const folder = temporaryFolder();
/** No lease expires by itself during a test. The commands' clock runs ahead instead. */
const TTL_SECONDS = 600;
const AFTER_TTL = clockAheadEnvironment(TTL_SECONDS * 1000);

await describeWith(requireEtcd('3.5'), 'an application other than Kubernetes', (tools) => {
  const owner = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'identity.txt')];
  let reaper: Reaper;
  let hosts: SimulatedHost[] = [];
  let clients: Etcd3[] = [];
  let clusterCount = 0;

  const inStore = (): string[] => [...owner, '--cluster', `app${clusterCount}`];
  const backUp = (host: SimulatedHost): Promise<unknown> =>
    runJson(['backup', ...inStore(), '--endpoints', host.endpoint]);
  const words = (host: SimulatedHost, ...more: string[]): string[] => [
    'recover',
    ...more,
    ...inStore(),
    '--yes',
    '--host-root',
    host.root,
  ];
  const tryRecover = (host: SimulatedHost, ...more: string[]): Promise<CommandResult> =>
    runCommand(words(host, ...more), host.environment);
  const recover = (host: SimulatedHost, ...more: string[]): Promise<string> =>
    requireSuccess(tryRecover(host, ...more));
  const recoverAfterTtl = (host: SimulatedHost, ...more: string[]): Promise<string> =>
    requireSuccess(startCommand(words(host, ...more), { ...host.environment, ...AFTER_TTL }).result);
  const putLeased = (host: SimulatedHost, key: string, ttl = TTL_SECONDS): Promise<bigint> =>
    host.withClient(async (client) => client.put(key, 'held', await client.grantLease(ttl)));

  async function requireSuccess(command: Promise<CommandResult>): Promise<string> {
    const { code, stdout, stderr } = await command;
    if (code !== 0) throw new Error(stderr);
    return stderr + stdout;
  }

  async function startCluster(size = 1, flags: string[] = []): Promise<SimulatedHost> {
    const ports = await reserveFreePorts(2 * size);
    const members = Array.from({ length: size }, (_, at) => ({
      name: `db${at + 1}`,
      clientPort: ports[2 * at]!,
      peerPort: ports[2 * at + 1]!,
    }));
    const initialCluster = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join();
    const options = { tools, reaper, flags: ['--election-timeout=500', ...flags] };
    clusterCount++;
    hosts = members.map(
      (member) =>
        new SimulatedHost(
          'systemd',
          path.join(folder, `${clusterCount}-${member.name}`),
          member,
          initialCluster,
          options,
        ),
    );
    await hosts[0]!.put('config', 'kept');
    return hosts[0]!;
  }

  function connect({ endpoint }: SimulatedHost): Etcd3 {
    clients.push(new Etcd3({ hosts: endpoint }));
    return clients.at(-1)!;
  }

  beforeAll(async () => {
    reaper = startReaper(folder);
    await runJson(['init', owner[1]!, '--generate-identity', owner[3]!]);
  });
  afterEach(async () => {
    for (const client of clients) client.close();
    clients = [];
    await Promise.all(hosts.map((host) => host.remove()));
  });
  afterAll(() => reaper.cancelCleanup());

  it('finds its locks free, elects a new leader, and is told that its watch has missed changes', async () => {
    const host = await startCluster();
    await putLeased(host, 'token', 100 * TTL_SECONDS);
    await putLeased(host, 'formerly leased');
    await host.put('formerly leased', 'permanent');
    const oldClient = connect(host);
    const oldLock = await oldClient.lock('lock').ttl(TTL_SECONDS).acquire();
    const oldCampaign = await oldClient.election('leader', TTL_SECONDS).campaign('old').wait();
    await backUp(host);
    await oldLock.release();
    await oldCampaign.resign();
    const seenRevision = await host.put('config', 'lost');

    const output = await recoverAfterTtl(host, 'latest');
    for (const name of ['result', 'leases']) expectTranscript('docs/other-applications.md', name, output);
    expect(output).toMatch(/removes 2 keys \("election\/leader\/\d+", "lock"\)/);
    expect(output).toContain('1 key ("token") cannot have expired yet');
    expect(output).toContain('the data in etcd matches the snapshot');
    expect(output).not.toMatch(/Kubernetes|API server|control plane|kubelet/);

    await host.get('config');
    const client = connect(host);
    expect(await client.getAll().strings()).toEqual({
      config: 'kept',
      'formerly leased': 'permanent',
      token: 'held',
    });
    expect((await client.leaseClient.leaseLeases()).leases).toHaveLength(1);
    await (await client.lock('lock').acquire()).release();
    const campaign = await client.election('leader').campaign('new').wait();
    expect(await client.election('leader').leader()).toBe('new');
    await campaign.resign();
    const watcher = client
      .watch()
      .key('config')
      .startRevision(String(seenRevision + 1n))
      .watcher();
    expect(String(await once(watcher, 'error'))).toContain('Watcher canceled');
  });

  it('gets its old locks with a warning from restore and with --keep-leases', async () => {
    const host = await startCluster();
    await putLeased(host, 'lock');
    await backUp(host);
    const warning = 'the leases of 1 key ("lock") would have expired by now';
    const file = path.join(folder, 'exact.db');
    expect(
      await requireSuccess(
        startCommand(['restore', 'latest', ...inStore(), '--output', file], AFTER_TTL).result,
      ),
    ).toContain(warning);
    expect(readFileSync(file).includes('held')).toBe(true);
    expect(await recoverAfterTtl(host, 'latest', '--keep-leases')).toContain(warning);
    expect(await host.get('lock')).toBe('held');
  });

  it('keeps the revision without a bump, and no earlier value of a removed key returns', async () => {
    const host = await startCluster();
    await host.put('lock', 'earlier');
    const revision = await putLeased(host, 'lock');
    await host.put('config', 'later');
    await backUp(host);
    expect(await recoverAfterTtl(host, '--revision', String(revision), '--bump-revision', '0')).toContain(
      'matches the snapshot',
    );
    expect(await host.get('lock')).toBe('');
    expect(await host.put('probe', '')).toBe(revision + 1n);
  });

  it('gets the same data on a host with another clock, an interruption and an etcdutl that cannot bump', async () => {
    const first = await startCluster(2);
    const second = hosts[1]!;
    const oldTool = path.join(folder, 'etcdutl');
    writeFileSync(
      oldTool,
      `#!/bin/sh\ncase "$*" in *--bump-revision*) exit 1 ;; *--help*) ${tools.etcdutl!} "$@" | grep -v bump ;; *) exec ${tools.etcdutl!} "$@" ;; esac\n`,
      { mode: 0o755 },
    );
    await putLeased(first, 'lock');
    await backUp(first);
    const plan = /Copy (\S+) to db2/.exec(await recoverAfterTtl(first, 'latest'))![1]!;
    expect(
      await runUntilOutput(
        'step 2 of',
        words(second, '--recovery-plan', plan, '--etcdutl', oldTool),
        second.environment,
      ),
    ).toBe(true);
    expect(await recover(second)).toMatch(/"lock"[^]*matches the snapshot[^]*db2 and db1 have the same data/);
    expect(await second.get('lock')).toBe('');
  });

  it('keeps the locks of a serving member with --from-member, but not those of a stopped one or of an undo', async () => {
    const host = await startCluster();
    await putLeased(host, 'lock');
    const backdateLastWrite = (): void => {
      const time = Date.now() / 1000 - TTL_SECONDS;
      utimesSync(path.join(host.root, 'var/lib/etcd/member/snap/db'), time, time);
    };
    await backUp(host);
    backdateLastWrite();
    await recover(host, '--from-member');
    expect(await host.get('lock')).toBe('held');
    await putLeased(host, 'lock');
    await host.stopUnit();
    backdateLastWrite();
    expect(await recover(host, '--from-member')).toMatch(/removes 1 key \("lock"\)[^]*matches the snapshot/);
    expect(await host.get('lock')).toBe('');
    await host.put('config', 'discarded');
    expect(await recoverAfterTtl(host, '--undo')).toContain('removes 1 key ("lock")');
    expect([await host.get('lock'), await host.get('config')]).toEqual(['', 'kept']);
  });

  it('is offered the newest stored write first, with a command that includes a later upload', async () => {
    const host = await startCluster();
    const storeWrite = async (value: string): Promise<void> => {
      const follower = startCommand([
        'follow',
        ...inStore(),
        '--endpoints',
        host.endpoint,
        '--interval',
        '1s',
      ]);
      try {
        await host.put('config', value);
        const get = ['get', 'latest', 'config', ...inStore()];
        await pollUntil(async () => (await runCommand(get)).stdout.includes(value), { intervalMs: 300 });
      } finally {
        follower.process.kill();
        await follower.result;
      }
    };
    const store = owner[1]!;
    await backUp(host);
    await storeWrite('uploaded early');
    cpSync(store, `${store}-early`, { recursive: true });
    await storeWrite('uploaded late');
    // The diagnosis sees the store without the last upload.
    renameSync(store, `${store}-late`);
    renameSync(`${store}-early`, store);
    await host.stopUnit();
    rmSync(path.join(host.root, 'var/lib/etcd/member'), { recursive: true });
    host.switchOn();
    await host.get('config');
    const { stderr } = await tryRecover(host);
    const offer = /Recover the newest stored write: .*? (recover \d{8}t.*)/;
    expect(stderr).toMatch(offer);

    cpSync(`${store}-late`, store, { recursive: true, force: false });
    for (let run = 1; run <= 2; run++) {
      const command = [...offer.exec(stderr)![1]!.split(' '), '--yes'];
      const output = await requireSuccess(runCommand(command, host.environment));
      expect(/warning: the store has later writes/i.test(output)).toBe(run === 2);
      expect(await host.get('config')).toBe('uploaded late');
      await host.put('config', 'after the recovery');
      await backUp(host);
    }
  });

  it('is started again after a resumed recovery and an undo, and fails the checks if it cannot start', async () => {
    const host = await startCluster();
    await backUp(host);
    host.setDependentUnit('active');
    expect(await runUntilOutput('step 5 of', words(host, 'latest'), host.environment)).toBe(true);
    expect(host.dependentUnitState).toBe('inactive');
    expect(await recover(host)).toContain('are started again: app.service');
    expect(host.dependentUnitState).toBe('active');
    expect(await recover(host, '--undo')).toContain('start app.service again');
    expect(host.dependentUnitState).toBe('active');

    host.setDependentUnit('active', 'failed');
    expect(await tryRecover(host, 'latest', '--require-checks')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('app.service did not start') as string,
    });
    host.setDependentUnit('inactive');
    expect(await recover(host, 'latest')).toContain('systemctl start app.service');
    expect(host.dependentUnitState).toBe('inactive');
  });

  it('loses keys of the v2 API only with consent, and has them again after an undo', async () => {
    const host = await startCluster(1, ['--enable-v2']);
    const url = `${host.endpoint}/v2/keys/config`;
    await fetch(`${url}?value=precious`, { method: 'PUT' });
    await backUp(host);
    expect((await runCommand(['status', ...inStore(), '--json'])).stdout).toContain('etcd.v2-keys');
    const refusal = {
      code: 1,
      stderr: expect.stringContaining('etcd has keys of the v2 API on db1') as string,
    };
    expect(await tryRecover(host, 'latest')).toMatchObject(refusal);
    await host.stopUnit();
    expect(await tryRecover(host, '--from-member')).toMatchObject(refusal);
    await recover(host, '--from-member', '--accept-data-loss');
    expect((await fetch(url)).status).toBe(404);
    await recover(host, '--undo');
    await host.get('config');
    expect(await (await fetch(url)).text()).toContain('precious');
  });
});
