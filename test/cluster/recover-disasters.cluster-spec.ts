/* Three disasters strike one cluster in turn, from the manual's installation to the commands that the product prints. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import {
  callApi,
  installChart,
  readSheetCommands,
  readSheetInstallCommand,
  readSlackMessages,
  runHelmTest,
  runInTerminal,
} from './support/chart-installation.ts';
import { type Host } from './support/hosts.ts';
import { S3_CREDENTIALS } from './support/minio.ts';
import {
  addEncryptionFlag,
  encryptSecrets,
  expectOneWorkingCluster,
  readMarker,
  writeMarker,
} from './support/recovery.ts';
import { useCluster } from './support/test-cluster.ts';
import {
  importNewImages,
  installKubelet,
  NEW_KUBERNETES,
  OLD_KUBERNETES,
  upgradeFirstHost,
  waitForVersion,
} from './support/upgrade.ts';
import { waitFor } from './support/wait.ts';
import { prepareForChart, prepareNode, readCommands } from './support/workstation.ts';

const [ROLL_BACK] = readCommands('docs/disaster-recovery.md', 'Roll back an upgrade');
const ANSWERS = { ') [1]: ': '', 'Type yes: ': 'yes' };

/** The key and the credentials, as in the manual's "Before you start". */
const SIGN_IN = `export ETCD_KLOSET_KEY_FILE=etcd-owner.key ${Object.entries(S3_CREDENTIALS)
  .map((pair) => pair.join('='))
  .join(' ')}`;

/** Leaves the workstation with its SSH key, and with a folder that holds the release archive and the owner key. */
const FORGET_INSTALLATION = `mkdir drawer; mv etcd-owner.key drawer/identity.txt
  name=$(cd /share; echo etcd-kloset-*-linux-*); tar -C /share -c $name | gzip -1 >drawer/$name.tar.gz
  rm -rf .aws .cache .config .local etcd-* /usr/local/bin/etcd-kloset /etc/kubernetes/admin.conf`;

describe('three kubeadm hosts that the chart backs up', () => {
  const getCluster = useCluster(
    { controlPlanes: 3, etcd: '3.5', kubernetes: OLD_KUBERNETES },
    { shared: true },
  );
  let sheet: string;
  let images: string[];

  /** The options of the sheet that name the store and the cluster. */
  const readStoreOptions = (): string => /snapshots (.*) --key-file/.exec(sheet)![1]!;

  /** Runs a script that must succeed in a terminal on the workstation. @returns its transcript */
  async function runAsOperator(script: string): Promise<string> {
    const { code, stdout } = await runInTerminal(getCluster().desk, script, ANSWERS);
    process.stderr.write(`$ ${script}\n${stdout}\n`);
    expect({ code, stdout }).toMatchObject({ code: 0 });
    return stdout;
  }

  /** Writes the marker, and waits until the change log has it. No snapshot has it then. */
  async function writeMarkerToChangeLog(value: string): Promise<void> {
    await writeMarker(getCluster(), value);
    const command = `etcd-kloset get latest /registry/configmaps/default/marker ${readStoreOptions()}`;
    await waitFor(
      'the marker in the change log',
      async () => (await getCluster().desk.sh(`${SIGN_IN}; ${command}`)).includes(value),
      3000,
    );
  }

  it('have a recovery sheet without secrets, and services that cannot read the host files', async () => {
    const cluster = getCluster();
    [images] = await Promise.all([prepareForChart(cluster), encryptSecrets(cluster)]);
    // Only the first host keeps its name through all disasters.
    sheet = await installChart(cluster, 'cp1');

    const ownerKey = await cluster.desk.sh('grep AGE-SECRET etcd-owner.key');
    for (const secret of [ownerKey, S3_CREDENTIALS.AWS_SECRET_ACCESS_KEY])
      expect(sheet).not.toContain(secret);
    expect(await cluster.kubectl('-n etcd-kloset get pods -o json')).not.toContain('hostPath');
  });

  it("are recovered with the command in a critical notification after etcd's data is deleted on all of them", async () => {
    const cluster = getCluster();
    const waitForMessage = (title: RegExp): Promise<string> =>
      waitFor(`${title.source} in Slack`, async () => {
        const messages = await readSlackMessages(cluster);
        expect(messages).toContainEqual(expect.stringMatching(title));
        return messages.find((message) => title.test(message))!;
      });
    await writeMarkerToChangeLog('before the loss');
    await Promise.all(
      cluster.controlPlanes.map((host) =>
        host.sh('pid=$(ps -o pid= -C etcd); kill -STOP $pid; rm -r /var/lib/etcd/member; kill -KILL $pid'),
      ),
    );

    const [command] = /etcd-kloset recover [^\n`]*/.exec(
      await waitForMessage(/\[CRITICAL\].*etcd lost its data/),
    )!;
    // The notification cannot know where the operator keeps the owner key.
    const withOwnerKey = command.replace('--key-file identity.txt', '--key-file etcd-owner.key');
    expect(await runAsOperator(`${SIGN_IN}\n${withOwnerKey} --ssh cp1,cp2,cp3`)).toMatch(
      /Open problems, as in `status`:\s+etcd lost its data: management was at/,
    );
    expect(await readMarker(cluster)).toBe('before the loss');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);

    // The follower backs the recovered cluster up by itself.
    await waitForMessage(/\[RESOLVED\].*etcd lost its data/);
    await writeMarkerToChangeLog('after the recovery');
    // The recorded recovery ends the hold, so the operator confirms nothing.
    const pruneAfter = new Date().toISOString();
    await callApi(cluster, 'POST', '/v1/stores/main/maintenance/prune');
    const stopped = await waitFor('the prune', async () => {
      type Maintenance = { prune: { last?: { startedAt: string; stopped: unknown[] } } };
      const { last } = (await callApi<Maintenance>(cluster, 'GET', '/v1/stores/main/maintenance')).prune;
      return last !== undefined && last.startedAt > pruneAfter && last.stopped;
    });
    expect(stopped).toEqual([]);
    await waitFor('the end of all problems', async () => {
      const { items } = await callApi<{ items: { severity: string }[] }>(cluster, 'GET', '/v1/problems');
      expect(items.filter(({ severity }) => severity !== 'info')).toEqual([]);
    });
  });

  it('are rolled back after `kubeadm upgrade` on the first one, and --undo returns to the upgraded state', async () => {
    const cluster = getCluster();
    const cp1 = cluster.controlPlanes[0]!;
    await writeMarker(cluster, 'before the upgrade');
    const snapshot = /snapshot (\S+),/.exec(await runHelmTest(cluster))![1]!;
    await upgradeFirstHost(cluster);
    // kubeadm has dropped the manual edit. Without it, the checks of --undo would fail.
    await addEncryptionFlag(cp1);
    await waitForVersion(cp1, NEW_KUBERNETES);
    await writeMarker(cluster, 'after the upgrade');

    const command = ROLL_BACK!.trim().replace('SNAPSHOT', snapshot);
    const rollBack = `${SIGN_IN}\n${command.replace('--cluster prod', readStoreOptions())}`;
    expect(await runAsOperator(rollBack.replace('--restore-manifests', '--dry-run'))).toMatch(
      /is from Kubernetes 1\.33\.\d+, but cp1 has 1\.34.*--restore-manifests/,
    );
    const output = await runAsOperator(rollBack);
    expect(output).toMatch(/etcd stays at 3\.6\S* on cp1/);
    expect(output).toMatch(
      /Install kubelet and kubeadm 1\.33\.\d+ there, then run `systemctl restart kubelet`/,
    );
    await installKubelet(cp1, 'old');
    await waitForVersion(cp1, OLD_KUBERNETES);
    expect(await readMarker(cluster)).toBe('before the upgrade');
    await Promise.all([cluster.runNewPod('cp1'), expectOneWorkingCluster(cluster, cluster.controlPlanes)]);

    await runAsOperator(readSheetCommands(sheet, 3).join('\n'));
    await installKubelet(cp1, '/share/new');
    await waitForVersion(cp1, NEW_KUBERNETES);
    expect(await readMarker(cluster)).toBe('after the upgrade');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
  });

  it('are replaced by blank hosts with only the recovery sheet, the owner key and the credentials of the store', async () => {
    const cluster = getCluster();
    const { desk, hosts } = cluster;
    // The previous test has replaced a kubelet, which can still be restarting its API server.
    await waitFor('a backup of the old hosts', () => runHelmTest(cluster));
    await writeMarkerToChangeLog('after the last snapshot');
    await Promise.all(cluster.controlPlanes.map((host) => host.powerOff()));
    // One new host has the name and the address of an old one.
    const newHosts = ['cp1', 'cp4', 'cp5'].map((name) => hosts.host(name));
    const isUpgraded = existsSync(path.join(hosts.share, 'new'));
    const setUp = async (host: Host): Promise<void> => {
      await host.bootBlank();
      await prepareNode(host, images);
      if (isUpgraded) await Promise.all([importNewImages(host), installKubelet(host, '/share/new')]);
    };
    await Promise.all([desk.sh(FORGET_INSTALLATION), ...newHosts.map(setUp)]);

    const commands = [
      readSheetInstallCommand(sheet),
      ...readSheetCommands(sheet, 1),
      ...readSheetCommands(sheet, 2),
    ]
      .join('\n')
      .replace(/(AWS_\w+)=…/g, (_, name: keyof typeof S3_CREDENTIALS) => `${name}=${S3_CREDENTIALS[name]}`)
      .replace('--ssh cp1,cp2,cp3', '--ssh cp1,cp4,cp5');
    const output = await runAsOperator(`cd drawer\n${commands}`);
    expect(output).toContain('cp4 is blank and becomes the control-plane node cp4');

    await desk.writeFile(
      '/etc/kubernetes/admin.conf',
      await newHosts[1]!.sh('cat /etc/kubernetes/admin.conf'),
    );
    expect(atob(await cluster.kubectl("get secret password -o 'jsonpath={.data.value}'"))).toBe('opensesame');
    expect(await readMarker(cluster)).toBe('after the last snapshot');
    await desk.sh(/remove their nodes: (.*)/.exec(output)![1]!);
    // The cluster has no workers.
    await cluster.kubectl('taint node cp4 node-role.kubernetes.io/control-plane-');
    await expectOneWorkingCluster(cluster, newHosts);

    await waitFor('the API of the chart', () => callApi(cluster, 'GET', '/v1/stores'));
    expect(await waitFor('a backup of the new hosts', () => runHelmTest(cluster))).toContain(
      '--ssh cp1,cp4,cp5',
    );
  });
});
