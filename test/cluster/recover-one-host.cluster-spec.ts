import {
  ALL_PASSED,
  encryptSecrets,
  expectOneWorkingCluster,
  listStatuses,
  readMarker,
  type RecoverAnswer,
  setUpBackups,
  writeMarker,
} from './support/recovery.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

describe('recover on one kubeadm host with etcd 3.6, and a worker', () => {
  const getCluster = useCluster({ controlPlanes: 1, workers: 1, etcd: '3.6' });

  it('sets up a blank host with a new address, which reads the encrypted Secrets', async () => {
    const cluster = getCluster();
    const cp1 = cluster.controlPlanes[0]!;
    await encryptSecrets(cluster);
    const backups = await setUpBackups(cluster);
    await backups.backUp(cp1);
    await cp1.powerOff();
    const cp4 = cluster.hosts.host('cp4');
    await cp4.bootBlank();

    const worker = await backups.run('recover latest --ssh w1 --drop-other-members --yes');
    expect([worker.code, worker.stderr]).toEqual([1, expect.stringContaining('w1 is a node without etcd')]);
    const plan = await backups.run('recover latest --ssh cp4 --dry-run');
    expect(plan.stderr).toContain('cp4 is blank and becomes the control-plane node cp4 at 10.77.0.14');
    expect(await cp4.sh('find /etc/kubernetes -type f')).toBe('');

    const answer = await backups.json<RecoverAnswer>('recover latest --ssh cp4 --drop-other-members --yes');
    expect(listStatuses(answer)).toEqual({ ...ALL_PASSED, nodes: 'warning', backups: 'warning' });
    expect(atob(await cluster.kubectl("get secret password -o 'jsonpath={.data.value}'"))).toBe('opensesame');
    expect(await cluster.kubectl('get nodes -l node-role.kubernetes.io/control-plane -o name')).toContain(
      'node/cp4',
    );
    await expectOneWorkingCluster(cluster, [cp4]);
  });

  it('rolls the manifests back to a time, although the broken ones were backed up since', async () => {
    const cluster = getCluster();
    const cp1 = cluster.controlPlanes[0]!;
    const backups = await setUpBackups(cluster);
    await backups.backUp(cp1);
    await cp1.sh(
      `echo ETCD_KLOSET_INTERVAL=1s >> /etc/etcd-kloset/backup.env; systemctl start etcd-follow.service`,
    );
    const writeAndAwaitChangeLog = async (value: string): Promise<void> => {
      await writeMarker(cluster, value);
      await waitFor('the change log', async () =>
        (await backups.run('get latest /registry/configmaps/default/marker')).stdout.includes(value),
      );
    };
    await writeAndAwaitChangeLog('first write');
    await writeAndAwaitChangeLog('before the mistake');
    const time = new Date().toISOString();
    const manifest = '/etc/kubernetes/manifests/kube-scheduler.yaml';
    await cp1.sh(`sleep 2; sed 's#^    - kube-scheduler$#&\\n    - --no-such-flag#' ${manifest} > new.yaml; mv new.yaml ${manifest}
      grep -q no-such-flag ${manifest}`);
    await writeAndAwaitChangeLog('after the mistake');
    await backups.backUp(cp1);

    const answer = await backups.json<RecoverAnswer>(
      `recover latest --time ${time} --restore-manifests --ssh cp1 --yes`,
    );
    expect(listStatuses(answer)).toEqual(ALL_PASSED);
    expect((await cp1.trySh(`grep -c no-such-flag ${manifest}`)).stdout).toBe('0\n');
    expect(await readMarker(cluster)).toBe('before the mistake');
    await expectOneWorkingCluster(cluster, [cp1]);
  });

  it('runs on the host itself, twice, and undoes the second run', async () => {
    const cluster = getCluster();
    const cp1 = cluster.controlPlanes[0]!;
    const backups = await setUpBackups(cluster);
    await writeMarker(cluster, 'backed up');
    const snapshot = await backups.backUp(cp1);
    await cluster.desk.sh('scp identity.txt aws operator.env cp1:');
    const recover = async (words: string): Promise<RecoverAnswer> =>
      JSON.parse(
        await cp1.sh(`. operator.env; /opt/etcd-kloset/etcd-kloset recover ${words} --json`),
      ) as RecoverAnswer;

    expect(listStatuses(await recover(`${snapshot} --yes`))).toEqual(ALL_PASSED);
    await expectOneWorkingCluster(cluster, [cp1]);
    await writeMarker(cluster, 'between the recoveries');

    await cluster.workers[0]!.sh('systemctl stop kubelet');
    expect(
      listStatuses(await recover(`${snapshot} --yes --check-timeout 20s --no-require-checks`)),
    ).toMatchObject({
      nodes: 'failed',
    });
    await cluster.workers[0]!.sh('systemctl start kubelet');
    expect(listStatuses(await recover('--check'))).toMatchObject({ nodes: 'passed' });
    expect(await readMarker(cluster)).toBe('backed up');
    await expectOneWorkingCluster(cluster, [cp1]);

    expect(listStatuses(await recover('--undo --yes --require-checks'))).toEqual(ALL_PASSED);
    expect(await readMarker(cluster)).toBe('between the recoveries');
    await expectOneWorkingCluster(cluster, [cp1]);
  });
});

describe("a kubeadm host on which the operator has moved etcd's manifest away", () => {
  const getCluster = useCluster({ controlPlanes: 1 });

  it('is repaired by the printed advice, and a recovery restarts its API server', async () => {
    const cluster = getCluster();
    const cp1 = cluster.controlPlanes[0]!;
    const backups = await setUpBackups(cluster);
    await writeMarker(cluster, 'backed up');
    await backups.backUp(cp1);
    const stopEtcd = async (): Promise<void> => {
      await cp1.sh('mv /etc/kubernetes/manifests/etcd.yaml /root');
      await waitFor('etcd to stop', async () => (await cp1.trySh('pgrep -x etcd')).code === 1);
    };

    await stopEtcd();
    const { stderr } = await backups.run('recover latest --ssh cp1 --dry-run');
    await cp1.sh(/start etcd again.*\n(.*)/.exec(stderr)![1]!);
    await writeMarker(cluster, 'after the backup');

    await stopEtcd();
    const oldApiServer = await cp1.sh('pgrep -x kube-apiserver');
    expect(listStatuses(await backups.json<RecoverAnswer>('recover latest --ssh cp1 --yes'))).toEqual(
      ALL_PASSED,
    );
    expect(await cp1.sh('pgrep -x kube-apiserver')).not.toBe(oldApiServer);
    expect(await readMarker(cluster)).toBe('backed up');
    await expectOneWorkingCluster(cluster, [cp1]);
  });
});
