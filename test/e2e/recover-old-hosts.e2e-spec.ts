/* Hosts that `--ssh` lacks, and hosts that an earlier recovery has left out. Each test continues the one before. */
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import {
  describeWith,
  type Reaper,
  requireEtcd,
  reserveFreePorts,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type CommandResult, runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

const folder = temporaryFolder();
const environment = installFakeSsh(folder, ['cp1', 'cp2', 'cp3']);
const store = path.join(folder, 'store');
const owner = ['--store', store, '--key-file', path.join(folder, 'identity.txt')];

await describeWith(requireEtcd(), 'recover after a change of hosts', (tools) => {
  let reaper: Reaper;
  let hosts: [SimulatedHost, SimulatedHost, SimulatedHost, ...SimulatedHost[]];

  const overSsh = (ssh: string, ...more: string[]): Promise<CommandResult> =>
    runCommand(['recover', ...more, '--ssh', ssh, '--host-root', '.', ...owner], environment);
  const onHost = (host: SimulatedHost, ...more: string[]): Promise<CommandResult> =>
    runCommand(['recover', ...more, '--host-root', host.root, ...owner], host.environment);
  const expectResult = ({ code, stdout, stderr }: CommandResult, expected: number, output: RegExp): void =>
    expect([code, stderr + stdout]).toEqual([expected, expect.stringMatching(output)]);
  const backUp = (): Promise<unknown> =>
    runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', hosts[1].endpoint]);

  beforeAll(async () => {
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
    await runJson(['init', store, '--generate-identity', owner[3]!]);
    await hosts[1].put('order', 'the intact value');
    await hosts[1].put('later', 'the second value');
    await backUp();
    await Promise.all(hosts.map((host) => host.get('order')));
  });
  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.remove()));
    reaper.cancelCleanup();
  });

  it('names the members that --ssh lacks, even if it reaches no host', async () => {
    expectResult(
      await overSsh('root@cp1,root@cp3,root@replaced'),
      1,
      /cannot reach [^]*--ssh lacks the member cp2 \(127\.0\.0\.1\)\. .* --ssh root@cp1,root@cp3,root@cp2 /,
    );
    expectResult(await overSsh('cp1,cp3,replaced'), 1, /--ssh lacks the member cp2 .* --ssh cp1,cp3,cp2 /);
  });

  it('refuses before the plan while a member that it would leave out is running', async () => {
    const { code, stderr } = await onHost(hosts[1], 'latest', '--drop-other-members');
    expect([code, stderr]).toEqual([1, expect.stringContaining('etcd is running on cp1 and cp3')]);
    expect(stderr).not.toContain('What will be done');
  });

  it("refuses before the plan if the members' data differs and no majority decides", async () => {
    await Promise.all(hosts.map((host) => host.switchOff()));
    const file = path.join(hosts[0].root, 'var/lib/etcd/member/snap/db');
    const intact = readFileSync(file, 'latin1');
    writeFileSync(file, intact.replaceAll('the second value', 'the broken value'), 'latin1');
    const { code, stderr } = await overSsh('cp1,cp2', '--from-member');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/no majority shows[^]*Nothing was changed/)]);
    expect(stderr).not.toContain('What will be done');
    writeFileSync(file, intact, 'latin1');
  });

  it("recovers from a member's data although the store rejects writes", async () => {
    hosts[1].switchOn();
    // A file in the place of a folder makes the test write fail, also for root.
    const obstacle = path.join(store, 'monitoring');
    rmSync(obstacle, { recursive: true, force: true });
    writeFileSync(obstacle, '');
    expectResult(
      await onHost(hosts[1], '--from-member', '--drop-other-members', '--yes'),
      0,
      /the store cannot take the member's data[^]*What will be done[^]*recovered cp2 from the data of cp2/,
    );
    rmSync(obstacle);
    expect(await hosts[1].get('order')).toBe('the intact value');
    await hosts[1].put('order', 'shipped');
    await backUp();
  });

  it('warns of a host that an earlier recovery has left out, if its peer port does not identify itself', async () => {
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(hosts[0].member.peerPort, '127.0.0.1'), 'listening');
    const results = [
      await overSsh('cp2', 'latest', '--dry-run'),
      await onHost(hosts[1], 'latest', '--dry-run'),
    ];
    await once(server.close(), 'close');
    for (const result of results)
      expectResult(result, 0, /an earlier recovery left out cp1, and \S+ accepts connections/);
  });

  it('ignores an unrelated etcd at the address of a host that an earlier recovery has left out', async () => {
    const member = { ...hosts[0].member, name: 'other' };
    const peers = `other=http://127.0.0.1:${member.peerPort}`;
    const other = new SimulatedHost('kubeadm', path.join(folder, 'other'), member, peers, { tools, reaper });
    hosts.push(other);
    await other.put('order', 'of another team');
    await hosts[1].put('order', 'damaged');
    for (const result of [
      await overSsh('cp2', 'latest', '--yes'),
      await onHost(hosts[1], 'latest', '--yes'),
    ]) {
      expectResult(result, 0, /ok +etcd +1 member/);
      expect(result.stderr + result.stdout).not.toMatch(/cp1|cp3/);
    }
    expect([await hosts[1].get('order'), await other.get('order')]).toEqual(['shipped', 'of another team']);
    await other.switchOff();
  });

  it('still refuses while such a host itself runs on its old data', async () => {
    hosts[0].switchOn();
    hosts[2].switchOn();
    await Promise.all([hosts[0].get('order'), hosts[2].get('order')]);
    expectResult(await overSsh('cp2', 'latest', '--yes'), 1, /etcd is running on cp1 and cp3/);
  });

  it('finishes although the store takes the test write, but not the snapshot', async () => {
    await Promise.all([hosts[0].switchOff(), hosts[2].switchOff()]);
    const chunks = path.join(
      store,
      readdirSync(store, { recursive: true, encoding: 'utf8' }).find((name) => name.endsWith('/chunks'))!,
    );
    // The store has no snapshots, and a file takes the place of the folder for chunks.
    for (const each of [chunks, path.join(chunks, '../snapshots')]) rmSync(each, { recursive: true });
    writeFileSync(chunks, '');
    await hosts[1].put('unsaved', 'only in the member');
    expectResult(
      await onHost(hosts[1], '--from-member', '--cluster', 'prod', '--yes'),
      0,
      /What will be done[^]*the store cannot take the member's data[^]*recovered cp2 from the data of cp2/,
    );
    expect(await hosts[1].get('unsaved')).toBe('only in the member');
  });
});
