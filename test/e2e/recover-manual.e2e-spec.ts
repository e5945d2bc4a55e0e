import { rmSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  type Reaper,
  requireEtcd,
  reserveFreePorts,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';
import { expectTranscript } from './support/transcript.ts';

const folder = temporaryFolder();
const KEY = '/registry/namespaces/default';

await describeWith(requireEtcd(), 'the recovery in the manual', (tools) => {
  let reaper: Reaper;
  let hosts: SimulatedHost[];

  beforeAll(async () => {
    reaper = startReaper(folder);
    const ports = await reserveFreePorts(6);
    const members = [0, 1, 2].map((at) => ({
      name: `cp${at + 1}`,
      clientPort: ports[2 * at]!,
      peerPort: ports[2 * at + 1]!,
    }));
    const peers = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join(',');
    hosts = members.map(
      (member) =>
        new SimulatedHost('kubeadm', path.join(folder, member.name), member, peers, { tools, reaper }),
    );
  });
  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.remove()));
    reaper.cancelCleanup();
  });

  it('prints what the pages show after all members have lost their data', async () => {
    const [store, keyFile] = [path.join(folder, 'store'), path.join(folder, 'identity.txt')];
    const environment = {
      ...installFakeSsh(folder),
      ETCD_KLOSET_STORE: store,
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_KEY_FILE: keyFile,
    };
    await runJson(['init', store, '--generate-identity', keyFile]);
    for (const host of hosts) await host.put(KEY, 'backed up');
    await runJson(
      ['backup', '--require-proof', '--attach-preset', 'kubeadm', '--attach-root', hosts[0]!.root],
      environment,
    );
    await Promise.all(hosts.map((host) => host.switchOff()));
    for (const host of hosts) {
      rmSync(path.join(host.root, 'var/lib/etcd/member'), { recursive: true });
      host.switchOn();
    }
    for (const host of hosts) expect(await host.get(KEY)).toBe('');

    const line = 'recover latest --ssh cp1,cp2,cp3 --yes';
    const { code, stdout, stderr } = await runCommand([...line.split(' '), '--host-root', '.'], environment);
    expect(code === 0 ? await hosts[2]!.get(KEY) : stderr + stdout).toBe('backed up');
    const transcript = `$ etcd-kloset ${line}\n${stderr}${stdout}`;
    const examples = { ' --host-root .': '' };
    expectTranscript('README.md', 'recover', transcript, examples);
    expectTranscript('docs/kubernetes/kubeadm.md', 'recover', transcript, examples);
    for (const name of ['diagnosis', 'plan', 'result'])
      expectTranscript('docs/disaster-recovery.md', name, transcript, examples);
  });
});
