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
import { text } from '../shipping/support/repository.ts';
import { runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';
import { expectTranscript } from './support/transcript.ts';

const folder = temporaryFolder();
const KEY = '/registry/namespaces/default';
const PAGE = 'docs/disaster-recovery.md';

/** Returns the arguments of each `etcd-kloset` command in the first shell block of a section. */
function readCommands(heading: string): string[][] {
  const [, block] = /```sh\n([^]*?)```/.exec(text(PAGE).split(`## ${heading}\n`)[1]!)!;
  return [...block!.matchAll(/^etcd-kloset (.*?)(?: +#.*)?$/gm)].map(([, line]) => line!.split(' '));
}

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
    const workstation = {
      ...installFakeSsh(folder, ['cp1', 'cp2', 'cp3']),
      XDG_STATE_HOME: path.join(folder, 'state'),
    };
    const environment = {
      ...workstation,
      ETCD_KLOSET_STORE: store,
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_KEY_FILE: keyFile,
    };
    /** Runs a section's commands without the variables of the store and the key. @returns their output */
    const followSection = async (heading: string): Promise<string> => {
      let output = '';
      for (const words of readCommands(heading)) {
        const ownWords = words.map((word) => (word.startsWith("'s3://") ? store : word));
        if (words[0] === 'recover') ownWords.push('--host-root', '.');
        const result = await runCommand(ownWords, workstation, folder);
        expect({ words, ...result }).toEqual(expect.objectContaining({ code: 0 }));
        output += result.stderr + result.stdout;
      }
      return output;
    };
    const backUp = (): Promise<unknown> =>
      runJson(
        ['backup', '--require-proof', '--attach-preset', 'kubeadm', '--attach-root', hosts[0]!.root],
        environment,
      );
    await runJson(['init', store, '--generate-identity', keyFile]);
    for (const host of hosts) await host.put(KEY, 'backed up');
    await backUp();
    await Promise.all(hosts.map((host) => host.switchOff()));
    for (const host of hosts) {
      rmSync(path.join(host.root, 'var/lib/etcd/member'), { recursive: true });
      host.switchOn();
    }
    for (const host of hosts) expect(await host.get(KEY)).toBe('');

    await followSection('Before you start');
    const examples = { ' --host-root .': '' };
    expectTranscript(PAGE, 'diagnosis', await followSection('Diagnose the cluster'), examples);

    const line = 'recover latest --ssh cp1,cp2,cp3 --yes';
    const { code, stdout, stderr } = await runCommand([...line.split(' '), '--host-root', '.'], environment);
    expect(code === 0 ? await hosts[2]!.get(KEY) : stderr + stdout).toBe('backed up');
    const transcript = `$ etcd-kloset ${line}\n${stderr}${stdout}`;
    expectTranscript('README.md', 'recover', transcript, examples);
    expectTranscript('docs/kubernetes/kubeadm.md', 'recover', transcript, examples);
    for (const name of ['plan', 'result']) expectTranscript(PAGE, name, transcript, examples);

    await backUp();
    expect(await followSection('Protect the cluster again')).toMatch(/ok +backups /);
  });
});
