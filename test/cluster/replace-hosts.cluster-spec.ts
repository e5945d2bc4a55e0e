/* All hosts of a hardened cluster are replaced one after the other, as Cluster API does it, and are then lost. */
import { readSheetCommands, readSheetInstallCommand } from './support/chart-installation.ts';
import { harden, waitForHardenedApiServer } from './support/hardening.ts';
import { awaitMessage, NOTIFY_FILE, readAlarms, readMessages } from './support/host-units.ts';
import { type Host, NEWEST_KUBERNETES } from './support/hosts.ts';
import { joinControlPlane } from './support/kubeadm.ts';
import { expectOneWorkingCluster, readMarker, writeMarker } from './support/recovery.ts';
import { startRegistry } from './support/registry.ts';
import { installRelease, prepareRelease, runAsOperator, tryOnWorkstation } from './support/single-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';
import { readCommands } from './support/workstation.ts';

const [SETUP] = readCommands('docs/getting-started.md', 'Protect a cluster');
const [WRITE_JOIN_FILE, JOIN] = readCommands('docs/hosts.md', 'Add a host without the workstation');

describe('a hardened cluster whose hosts come and go', () => {
  const cluster = useCluster(
    { controlPlanes: 3, etcd: '3.6', kubernetes: NEWEST_KUBERNETES },
    { shared: true },
  );
  const cp = (number: number): Host => cluster().hosts.host(`cp${number}`);
  let joinFile: string;

  async function addNode(host: Host, member: Host): Promise<void> {
    await host.bootWithoutImages();
    await joinControlPlane(member, host);
    await harden(host);
  }

  function install(host: Host): Promise<string> {
    return host.sh(
      `(umask 077; cat >/run/join.json); cp /share/etcd-kloset-*.tar.gz /tmp/etcd-kloset.tar.gz\n${JOIN!}`,
      joinFile,
    );
  }

  async function removeNode(host: Host): Promise<void> {
    await host.sh('kubeadm reset --force');
    await waitFor('the deletion of the node', () =>
      cluster().kubectl(`delete node --ignore-not-found ${host.name}`),
    );
  }

  it('is protected from the workstation once', async () => {
    const { desk, hosts, controlPlanes } = cluster();
    await prepareRelease(cluster());
    await Promise.all([
      startRegistry(hosts),
      installRelease(desk, 'archive'),
      desk.writeFile('notify.yaml', NOTIFY_FILE),
    ]);
    for (const host of controlPlanes) await harden(host);
    await runAsOperator(desk, `${SETUP!.trimEnd()} --notify notify.yaml\n${WRITE_JOIN_FILE!}`);
    joinFile = await desk.sh('cat join.json');
    expect(joinFile).not.toContain('AGE-SECRET-KEY');
  });

  it('names a new host that has no installation and a host that has left, until their commands have run', async () => {
    const { desk } = cluster();
    await addNode(cp(4), cp(2));
    const departure = await awaitMessage(desk, /cp1 has left the cluster/, () => removeNode(cp(1)));
    expect(await readMessages(desk)).toContainEqual(
      expect.stringMatching(/cp4 has no installation.*setup --join/),
    );
    await awaitMessage(desk, /RESOLVED\] Host has no installation/, () => install(cp(4)));
    const readUnits = (host: Host): Promise<string> => host.sh("systemctl cat 'etcd-*' kloset.slice | sort");
    expect(await readUnits(cp(4))).toBe(await readUnits(cp(2)));

    expect(await cp(1).sh('systemctl start etcd-backup; systemctl show -P ConditionResult etcd-backup')).toBe(
      'no',
    );
    await awaitMessage(desk, /RESOLVED\] Host has left/, () =>
      runAsOperator(cp(1), /sudo \S+ setup --remove/.exec(departure)![0]),
    );
    expect(
      await cp(1).sh(
        "find /etc /opt /usr/local /var/lib /var/cache -maxdepth 3 -name '*kloset*' ! -name 'stamp-*'",
      ),
    ).toBe('');
    await cp(1).powerOff();
  });

  it('reports a dead member while a departed host still runs', async () => {
    const { desk } = cluster();
    await addNode(cp(5), cp(4));
    await install(cp(5));
    await removeNode(cp(2));
    await awaitMessage(desk, /The etcd member cp4 does not answer/, () =>
      cp(4).sh('mv /etc/kubernetes/manifests/etcd.yaml .'),
    );
    await awaitMessage(desk, /RESOLVED.*cp4/, () => cp(4).sh('mv etcd.yaml /etc/kubernetes/manifests'));
  });

  it('has neither a gap nor a critical alarm after the last of the first hosts is deleted', async () => {
    await addNode(cp(6), cp(5));
    await install(cp(6));
    await cp(3).sh('kubeadm reset phase remove-etcd-member');
    await cp(3).powerOff();
    await waitFor('the API server', () => writeMarker(cluster(), 'replaced'));
    const readStoredMarker =
      'etcd-kloset get latest /registry/configmaps/default/marker --time now --cluster prod';
    await waitFor(
      'the marker in the change log',
      async () => (await tryOnWorkstation(cluster(), readStoredMarker)).stdout.includes('replaced'),
      10_000,
    );
    expect(JSON.parse(await cp(6).sh('etcd-kloset restore-points --json'))).toMatchObject([{ from: 1 }]);
    expect(await readAlarms(cluster().desk)).toEqual([]);
  });

  it('reports an outage of the store, but not from the departed host', async () => {
    const { desk } = cluster();
    await awaitMessage(desk, /CRITICAL\] Store unavailable/, () =>
      desk.sh('systemctl kill --signal STOP s3'),
    );
    await cp(2).sh('systemctl start etcd-kloset-status');
    await cp(5).sh('! systemctl start etcd-kloset-status');
    await awaitMessage(desk, /RESOLVED\] Store unavailable/, () =>
      desk.sh('systemctl kill --signal CONT s3'),
    );
    await waitFor('the failed unit to be cleared', () =>
      cp(5).sh('! systemctl is-failed etcd-kloset-status'),
    );
    const reporters = (await readAlarms(desk)).join().match(/cp\d(?= cannot use it)/g);
    expect(reporters?.join('')).toMatch(/^(cp[456])+$/);
  });

  it("is recovered onto blank hosts with the sheet's commands, and protected again", async () => {
    const { desk, controlPlanes } = cluster();
    const sheet = await desk.sh('cat recovery-sheet-prod.txt');
    await cp(6).sh('etcd-kloset backup');
    await Promise.all([4, 5, 6].map((number) => cp(number).powerOff()));
    await Promise.all(controlPlanes.map((host) => host.bootWithoutImages()));
    await desk.sh(`mkdir drawer; mv identity.txt hosts.json drawer; cp /share/etcd-kloset-*.tar.gz drawer
      rm -rf .cache .config .local /opt/etcd-kloset`);
    const commands = [
      readSheetInstallCommand(sheet),
      ...[1, 2, 4].flatMap((step) => readSheetCommands(sheet, step)),
    ];
    expect(await runAsOperator(desk, `cd drawer\n${commands.join('\n')}`)).toContain(
      'The cluster prod is backed up',
    );
    for (const host of controlPlanes) await waitForHardenedApiServer(host);
    expect(await readMarker(cluster())).toBe('replaced');
    await cluster().kubectl(
      'delete node cp4 cp5 cp6; kubectl taint node cp1 node-role.kubernetes.io/control-plane-',
    );
    await expectOneWorkingCluster(cluster(), controlPlanes);
  });
});
