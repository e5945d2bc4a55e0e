/* A team with only its API key recovers from a lost quorum. Each test continues the one before. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { findCommands } from '@etcd-kloset/cli/testing';
import { bodyOf } from '@etcd-kloset/client';
import {
  describeWith,
  needs,
  type Reaper,
  requireEtcd,
  requireRedis,
  reserveFreePorts,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type CommandResult, runCommand, runJson, runUntilOutput } from '../support/command.ts';
import { installFakeSsh } from '../support/hosts/fake-ssh.ts';
import { SimulatedHost } from '../support/hosts/simulated-host.ts';
import { clientOf } from '../support/services/api-calls.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { runInTerminal, TERMINAL } from '../support/terminal.ts';

const folder = temporaryFolder();
const temporary = path.join(folder, 'tmp');
const KEY = '/registry/configmaps/default/a';
const CA_KEY = 'etc/kubernetes/pki/ca.key';

await describeWith(
  Promise.all([requireEtcd(), requireRedis()]),
  'a recovery with an API key',
  ([tools, redisServer]) => {
    const env: NodeJS.ProcessEnv = { ...installFakeSsh(folder, ['cp1', 'cp2', 'cp3']), TMPDIR: temporary };
    const SSH = ['--ssh', 'cp1,cp2,cp3', '--host-root', '.'];
    let reaper: Reaper;
    let system: TestSystem;
    let hosts: [SimulatedHost, SimulatedHost, SimulatedHost];
    let team: string[];

    const recover = (...words: string[]): Promise<CommandResult> =>
      runCommand(['recover', ...words, ...team], env);
    const expectResult = ({ code, stdout, stderr }: CommandResult, expected: number, output: RegExp): void =>
      expect([code, stderr + stdout]).toEqual([expected, expect.stringMatching(output)]);
    const findRecoverCommands = (output: string): (readonly string[])[] =>
      findCommands(output).flatMap(({ words, isMention }) =>
        !isMention && words[0] === 'recover' ? [words] : [],
      );
    async function listRecoveries(): Promise<string[]> {
      const { items } = await bodyOf(
        clientOf(system).GET('/v1/audit', { params: { query: { cluster: 'prod' } } }),
      );
      return items[0]!.access.flatMap(({ action, actor, detail }) =>
        action === 'recover' ? `${actor} ${detail}` : [],
      );
    }
    /** Each snapshot of a joined cluster has these files. */
    async function backUpWithHostFiles(): Promise<void> {
      const { folder: store, identityFile } = system.stores['main']!;
      await runJson([
        ...['backup', '--store', store, '--key-file', identityFile, '--cluster', 'prod'],
        ...['--endpoints', hosts[0].endpoint, '--attach-preset', 'kubeadm', '--attach-root', hosts[0].root],
      ]);
    }
    async function loseData(host: SimulatedHost): Promise<void> {
      await host.switchOff();
      rmSync(path.join(host.root, 'var/lib/etcd/member'), { recursive: true });
    }
    /** The host starts etcd only when `recover` has put its manifest back. */
    async function recoverStoppedHosts(words: readonly string[]): Promise<CommandResult> {
      const held = path.join('etc/kubernetes/etcd-kloset-held-manifests', 'etcd.yaml');
      const timer = setInterval(() => {
        for (const host of hosts) if (existsSync(path.join(host.root, held))) host.switchOn();
      }, 10);
      return runCommand([...words, '--yes'], env).finally(() => clearInterval(timer));
    }

    beforeAll(async () => {
      mkdirSync(temporary);
      reaper = startReaper(folder);
      const ports = await reserveFreePorts(6);
      const members = [0, 1, 2].map((at) => ({
        name: `cp${at + 1}`,
        clientPort: ports[2 * at]!,
        peerPort: ports[2 * at + 1]!,
      }));
      const peers = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join(',');
      const options = { tools, reaper, flags: ['--election-timeout=1000'] };
      hosts = members.map(
        (member) => new SimulatedHost('kubeadm', path.join(folder, member.name), member, peers, options),
      ) as typeof hosts;
      system = await TestSystem.start({
        redisServer,
        stores: ['main'],
        configuration: {
          clusters: { prod: { store: 'main', endpoints: hosts.map(({ endpoint }) => endpoint) } },
        },
      });
      await hosts[0].put(KEY, 'backed up');
      await backUpWithHostFiles();
      await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
      env['ETCD_KLOSET_API_KEY'] = system.apiKey;
      team = ['--api', system.apiUrl, '--cluster', 'prod'];
    });
    afterAll(async () => {
      await system.stop();
      await Promise.all(hosts.map((host) => host.remove()));
      reaper.cancelCleanup();
    });

    it("restores the survivor's unverified snapshot with the printed command, after that host is lost too", async () => {
      await hosts[0].put(KEY, 'only on the survivor');
      await Promise.all([loseData(hosts[1]), loseData(hosts[2])]);
      expectResult(await runCommand(['backup', ...team], env), 3, /is stored, but it is not verified/);
      await loseData(hosts[0]);

      const diagnosis = await recover(...SSH);
      expectResult(diagnosis, 1, /No inspected host has the cluster's current data/);
      expectResult(
        await recoverStoppedHosts(findRecoverCommands(diagnosis.stderr)[0]!),
        0,
        /Restore point: .*unverified[^]*ok +etcd +3 members/,
      );
      expect(await hosts[2].get(KEY)).toBe('only on the survivor');
      await runJson(['backup', ...team], env);
    });

    it("gives the survivor's data and the store's host files to emptied hosts, despite an interruption", async () => {
      await backUpWithHostFiles();
      const snapshots = await runJson<unknown[]>(['snapshots', ...team], env);
      const revision = await hosts[0].put(KEY, 'not backed up');
      await Promise.all([loseData(hosts[1]), loseData(hosts[2])]);
      rmSync(path.join(hosts[1].root, CA_KEY));
      const { stderr } = await recover(...SSH);
      const command = findRecoverCommands(stderr).find((words) => words.includes('--from-member'))!;

      // The run ends when its plan names a temporary snapshot, and one host has yet to restore that.
      expect(await runUntilOutput('step 4 of ', [...command, '--yes'], env)).toBe(true);
      const journalFile = path.join(hosts[2].root, 'var/lib/etcd-kloset/recovery.json');
      writeFileSync(journalFile, readFileSync(journalFile, 'utf8').replace(/,\s*"restore"\s*\]/, ']'));
      hosts.forEach((host) => host.switchOn());
      expectResult(
        await runCommand([...command, '--yes'], env),
        0,
        /passes through a temporary store[^]*recovered cp1, cp2 and cp3 from the data of cp1\n/,
      );

      expect(await hosts[2].get(KEY)).toBe('not backed up');
      expect(await hosts[2].put('probe', '')).toBeGreaterThan(revision + 1000n);
      expect(readFileSync(path.join(hosts[1].root, CA_KEY), 'utf8')).toBe('ca.key of the cluster\n');
      expect(await runJson(['snapshots', ...team], env)).toHaveLength(snapshots.length);
      expect(readdirSync(temporary).filter((name) => name.startsWith('etcd-kloset-member'))).toEqual([]);
      expect((await listRecoveries()).slice(-2)).toEqual([
        'test on cp1, cp2 and cp3',
        'test resumed on cp1, cp2 and cp3',
      ]);
      await runJson(['backup', ...team], env);
    });

    needs(TERMINAL).it('carries out the recommended choice on the survivor itself', async () => {
      await hosts[0].put(KEY, 'last write');
      await Promise.all([hosts[1].switchOff(), hosts[2].switchOff()]);
      const local = ['--host-root', hosts[0].root];
      expectResult(await recover('--from-member', ...local, '--yes'), 1, /cp2 and cp3 would be left out/);
      const { code, output } = await runInTerminal(['recover', ...local, ...team], env, [
        ['[1]: ', ''],
        ['yes: ', 'yes'],
      ]);
      expect([code, output]).toEqual([
        0,
        expect.stringMatching(/1\. From this member[^]*a new cluster of cp1\n[^]*from the data of cp1/),
      ]);
      expect(await hosts[0].get(KEY)).toBe('last write');
      expect((await listRecoveries()).at(-1)).toBe('test on this host');
    });
  },
);
