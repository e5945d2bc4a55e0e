/* A host is replaced, and two disks are lost before the next snapshot. The operator follows only the page and the prompts' defaults. */
import { awaitMessage, listActiveHosts, NOTIFY_FILE } from './support/host-units.ts';
import { type Host } from './support/hosts.ts';
import { joinControlPlane } from './support/kubeadm.ts';
import { S3_CREDENTIALS } from './support/minio.ts';
import { expectOneWorkingCluster } from './support/recovery.ts';
import { startRegistry } from './support/registry.ts';
import { prepareRelease, runAsOperator, tryInTerminal, tryOnWorkstation } from './support/single-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';
import { readCommands } from './support/workstation.ts';

const [SETUP] = readCommands('docs/getting-started.md', 'Protect a cluster');
const [WRITE_JOIN_FILE] = readCommands('docs/hosts.md', 'Add a host without the workstation');

/**
 * The client uses the surviving host's own API server. A write that only the two lost members had acknowledged would be
 * on no remaining disk.
 */
const WRITER = `for n in $(seq 10000); do
  kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://localhost:6443 --tls-server-name kubernetes --request-timeout 5s \\
    create configmap write-$n -o name >>/root/acknowledged
  sleep 1
done`;

describe('three kubeadm hosts, of which one is replaced and two then lose their disks', () => {
  const cluster = useCluster({ controlPlanes: 3 }, { shared: true });
  let replaced: Host;
  let survivor: Host;
  /** The active host and the new one. */
  let lost: Host[];
  let pagedCommand: string;
  let recoveryOutput: string;

  it('are protected, and a standby host is replaced with a join file', async () => {
    const { desk, hosts, controlPlanes } = cluster();
    const cp4 = hosts.host('cp4');
    await Promise.all([prepareRelease(cluster(), '--unpacked'), cp4.bootBlank()]);
    await desk.sh('ln -s /share/etcd-kloset-*-linux-* /opt/etcd-kloset; cat >notify.yaml', NOTIFY_FILE);
    await runAsOperator(desk, `${SETUP!.trimEnd()} --notify notify.yaml\n${WRITE_JOIN_FILE!}`);
    const [active] = (await listActiveHosts(controlPlanes)) as [Host];
    [survivor, replaced] = controlPlanes.filter((host) => host !== active) as [Host, Host];
    lost = [active, cp4];

    await joinControlPlane(survivor, cp4);
    await replaced.sh('kubeadm reset phase remove-etcd-member');
    await replaced.powerOff();
    await cp4.sh(
      '(umask 077; cat >/run/join.json); /share/etcd-kloset-*-linux-*/etcd-kloset setup --join /run/join.json',
      await desk.sh('cat join.json'),
    );
    await waitFor('the API server', () =>
      cluster().kubectl(`delete node --ignore-not-found ${replaced.name}`),
    );
    const check = 'etcd-kloset recover --cluster prod --check --check-timeout 1s';
    await waitFor(
      "the active host's next round",
      async () => /hosts are now cp\d, cp\d and cp4/.test((await tryOnWorkstation(cluster(), check)).stderr),
      5000,
    );
  });

  it('page the lost quorum with its members and a command', async () => {
    await survivor.sh('cat >writer.sh; systemd-run --unit writer bash /root/writer.sh', WRITER);
    await waitFor('five writes', () => survivor.sh('test $(wc -l <acknowledged) -ge 5'));

    process.stderr.write('The page should arrive within 120 s.\n');
    const message = await awaitMessage(cluster().desk, /\[CRITICAL\]/, () =>
      Promise.all(lost.map((host) => host.bootWithoutImages())),
    );
    await survivor.sh('systemctl stop writer');
    const { blocks } = JSON.parse(message) as { blocks: { text: { text: string } }[] };
    const [title, details] = blocks.map(({ text }) => text.text.replaceAll('&amp;', '&')) as [string, string];
    process.stderr.write(`${title}\n${details}\n`);
    pagedCommand = details.split('\n').at(-1)!.trim();
    expect(pagedCommand).toMatch(/^etcd-kloset recover /);
    expect(title).toContain('lost quorum');
    const [, silentMembers = ''] = /do not answer: (.*?)\./.exec(details) ?? [];
    expect(silentMembers.match(/cp\d/g)?.sort()).toEqual(lost.map(({ name }) => name));
  });

  it('stop nothing while the blank hosts cannot pull their images', async () => {
    const readEtcdPid = (): Promise<string> => survivor.sh('ps -o pid= -C etcd');
    const etcdPid = await readEtcdPid();
    const { code, stdout } = await tryInTerminal(cluster().desk, pagedCommand);
    expect([code, stdout]).toEqual([
      1,
      expect.stringMatching(
        /cp\d cannot pull [^]*No host was stopped or changed\.\nTo try again: .*--from-member/,
      ),
    ]);
    expect(await readEtcdPid()).toBe(etcdPid);
  });

  it("lose no acknowledged write with the page's command and the defaults of its prompts", async () => {
    const { desk, hosts } = cluster();
    await startRegistry(hosts);
    recoveryOutput = await runAsOperator(desk, pagedCommand);

    const acknowledged = (await survivor.sh('cat acknowledged')).split('\n');
    const recovered = await waitFor('the ConfigMaps', () => cluster().kubectl('get configmaps -o name'));
    expect(recovered.split('\n')).toEqual(expect.arrayContaining(acknowledged));
    const members = [survivor, ...lost].sort((a, b) => a.name.localeCompare(b.name));
    await expectOneWorkingCluster(cluster(), members);
    expect(recoveryOutput.match(/^Diagnosis:/gm)).toHaveLength(1);
    expect(recoveryOutput).toMatch(/cp\d and cp\d have lost their data.* Too few members are intact/);
    expect(recoveryOutput.slice(recoveryOutput.indexOf('Diagnosis:'))).not.toContain(replaced.name);
    expect(recoveryOutput).not.toMatch(/not inspected|HTTP \d{3}/);
  });

  it("protect the blank hosts with the printed command, which keeps the administrator's key off them", async () => {
    const command = /etcd-kloset setup .*/.exec(recoveryOutput)![0];
    expect(await runAsOperator(cluster().desk, command)).toContain('The cluster prod is backed up');
    for (const host of lost) {
      const credentials = await host.sh('cat /etc/etcd-kloset/aws');
      expect(credentials).toContain('etcd-hosts');
      expect(credentials).not.toContain(S3_CREDENTIALS.AWS_SECRET_ACCESS_KEY);
    }
  });
});
