import { setTimeout as sleep } from 'node:timers/promises';
import { type ChartShape } from './chart-shapes.ts';
import { HostedEtcd, NAMESPACE } from './hosted-etcd.ts';
import { installWithRestores, RestoreRuns, type RunStatus } from './restore-runs.ts';
import { type TestCluster, useCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';
import { fillPlaceholders, runInRepository } from './workstation.ts';

const RESTORED = { phase: 'Complete', outcome: 'Restored' };
const TWO_SCREENS = 2 * 60;

interface RestoreRange {
  readonly currentTimeline: boolean;
  readonly to: number;
}

/**
 * Restores an etcd after two of its three members are corrupted, cancels a run, restores it again, reverses that, and restores it
 * after it has lost its data. The tests build on each other.
 */
export function describeLostQuorum(
  createShape: (cluster: TestCluster, hosted: HostedEtcd) => ChartShape,
): void {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  let hosted: HostedEtcd;
  let runs: RestoreRuns;
  let shape: ChartShape;
  /** Taken before authentication was enabled, and before any tenant existed. */
  let first: string;
  let second: RunStatus;

  const listKeys = async (): Promise<string[]> =>
    (await shape.etcdctl('get --prefix / --keys-only')).split(/\n+/);
  const readRevision = async (): Promise<number> =>
    Number(/"Revision" : (\d+)/.exec(await shape.etcdctl('get / -w fields'))![1]);
  const readAs = (tenant: string, key: string): Promise<string> =>
    cluster().kubectl(
      `-n ${shape.tenantNamespace} exec deployment/${tenant} -- etcdctl get ${key} --keys-only`,
    );
  const readTarget = (field: string): Promise<string> =>
    hosted.kubectl(`get backuptarget etcd -o 'jsonpath={.status.${field}}'`);
  const findDatabase = async (member: number): Promise<string> => {
    const volume = await hosted.kubectl(`get pvc data-etcd-${member} -o 'jsonpath={.spec.volumeName}'`);
    return `/var/volumes/${volume.replace('local-', '')}/${shape.dataDir}/member/snap/db`;
  };
  const runCli = (words: string): Promise<string> =>
    runInRepository(
      cluster().desk,
      `etcd-kloset ${words} --store '${fillPlaceholders('s3://etcd-backups/main?region=eu-central-1')}' --key-file ~/etcd-owner.key --cluster ${NAMESPACE}.etcd`,
    );

  async function waitForScheduledBackup(): Promise<void> {
    const now = Date.now();
    await waitFor('a scheduled backup', async () => Date.parse(await readTarget('newestProven.time')) > now);
  }

  /** Waits until the store's current timeline ends with etcd's last write. */
  async function waitForChangeLog(): Promise<void> {
    const revision = await readRevision();
    await waitFor(`the change log to reach revision ${revision}`, async () => {
      const ranges = JSON.parse(await runCli('restore-points --json')) as RestoreRange[];
      return ranges.some(({ currentTimeline, to }) => currentTimeline && to === revision);
    });
  }

  /** Plans a restore of `latest`, writes the key `/alpha/NAME`, and plans it again. */
  async function expectBackupsOfServedData(name: string): Promise<void> {
    const expectServedRevision = async (run: string, from: object): Promise<void> => {
      const { plan, message } = await runs.plan(run, from, { statefulSet: 'etcd' });
      expect(plan?.point?.revision ?? message).toBe(await readRevision());
    };
    await expectServedRevision(`latest-${name}`, {});
    await shape.etcdctl(`put /alpha/${name} x`);
    await waitForChangeLog();
    await expectServedRevision(`later-${name}`, {});
  }

  /** Overwrites both meta pages of a member's database while its process is frozen, and then kills that process. */
  async function corrupt(member: number): Promise<void> {
    const id = await hosted.kubectl(
      `get pod etcd-${member} -o 'jsonpath={.status.containerStatuses[0].containerID}'`,
    );
    const kill = (signal: string): string =>
      `ctr -n k8s.io task kill --signal ${signal} ${id.replace('containerd://', '')}`;
    const overwrite = `dd if=/dev/urandom of=${await findDatabase(member)} bs=4096 count=8 conv=notrunc`;
    await cluster().controlPlanes[0]!.sh(`${kill('SIGSTOP')}; ${overwrite}; ${kill('SIGKILL')}`);
    await waitFor('the crash', async () =>
      (await hosted.kubectl(`get pod etcd-${member}`)).includes('CrashLoopBackOff'),
    );
  }

  it('is restored after two members are corrupted, to a time whose base snapshot predates authentication', async () => {
    await installWithRestores(cluster());
    hosted = new HostedEtcd(cluster());
    runs = new RestoreRuns(cluster(), hosted);
    shape = createShape(cluster(), hosted);
    await shape.install();
    await shape.etcdctl('put /alpha/first x');
    first = await hosted.addTarget({
      ...shape.connection,
      schedule: { cron: '* * * * *' },
      objectiveSeconds: 3600,
    });
    for (const words of ['user add root:first', 'user grant-role root root']) await hosted.etcdctl(words);
    await hosted.etcdctl('auth enable');
    for (const tenant of ['alpha', 'beta']) await shape.addTenant(tenant);
    await shape.changeRootPassword?.();
    await waitForScheduledBackup();
    await shape.etcdctl('put /beta/second x');
    await waitForChangeLog();
    await sleep(5000);
    const time = new Date().toISOString();
    await sleep(5000);
    await shape.etcdctl('del --prefix /alpha/');
    await waitForChangeLog();
    await Promise.all([1, 2].map(corrupt));

    expect(await runs.restore('disaster', { snapshot: first, time })).toMatchObject(RESTORED);
    expect(await listKeys()).toEqual(['/alpha/first', '/beta/second']);
    await hosted.expectNoVolumeLost(6);
    const description = await hosted.kubectl('describe restorerun disaster');
    expect(description.split('\n').length).toBeLessThanOrEqual(TWO_SCREENS);
  });

  it('keeps its tenants apart, and its files private', async () => {
    expect(await shape.etcdctl('auth status')).toContain('Status: true');
    expect(await readAs('beta', '/beta/second')).toBe('/beta/second');
    await expect(readAs('alpha', '/beta/second')).rejects.toThrow('permission denied');
    const node = cluster().controlPlanes[0]!;
    const database = await findDatabase(0);
    expect(await node.sh(`stat -c '%u %A' ${database}`)).toMatch(new RegExp(`^${shape.owner} -rw-.{3}---$`));
    expect(
      (await node.trySh(`setpriv --reuid 65534 --regid 65534 --clear-groups head -c1 ${database}`)).stderr,
    ).toContain('Permission denied');
  });

  it('is backed up again, and `latest` and `now` are the data that it serves', async () => {
    await expectBackupsOfServedData('third');
    await waitForScheduledBackup();
    await waitFor('protection', () =>
      hosted.kubectl('wait backuptarget/etcd --for=condition=Protected --timeout=20s'),
    );
  });

  it('has a run cancelled after the swap, and `latest` and `now` are its old data', async () => {
    const keys = await listKeys();
    const unblock = await runs.blockVerification();
    await runs.approve(await runs.plan('cancelled', { snapshot: first }, { statefulSet: 'etcd' }));
    await runs.reach('cancelled', 'VerifyCluster');
    await waitFor('the restored members', async () => (await listKeys()).join() === '/alpha/first');
    // Continuous backup would store the discarded data within this time.
    await sleep(15_000);
    await hosted.kubectl('delete restorerun cancelled --wait=false');
    await waitFor(
      'the rollback',
      async () => !(await hosted.kubectl('get restoreruns -o name')).includes('cancelled'),
    );
    await unblock();
    process.stderr.write(`${await runs.describeSteps('cancelled')}\n`);
    expect(await listKeys()).toEqual(keys);
    await expectBackupsOfServedData('fourth');
  });

  it('is restored a second time', async () => {
    await shape.etcdctl('put /beta/last-write x');
    second = await runs.restore('again', { snapshot: first });
    expect(second).toMatchObject(RESTORED);
    expect(await listKeys()).toEqual(['/alpha/first']);
    await expect(readAs('beta', '/alpha/first')).rejects.toThrow('permission denied');
  });

  it('has that run reversed from its safety backup, after retention has forgotten the other snapshots', async () => {
    // The second restore left one of five keys. The API has recorded that restore, so it causes no hold.
    expect(JSON.parse(await runCli('forget --keep-last 1 --yes --json'))).toMatchObject({
      clusters: [{ stopped: null }],
    });
    expect(await runCli('snapshots --forgotten')).toMatch(/\d{8}t\d{9}z/);
    expect(second.safetyBackup?.pinnedUntil).toBeDefined();
    expect(await runs.restore('reverse', { snapshot: second.safetyBackup!.snapshot })).toMatchObject(
      RESTORED,
    );
    expect(await listKeys()).toEqual([
      '/alpha/first',
      '/alpha/fourth',
      '/alpha/third',
      '/beta/last-write',
      '/beta/second',
    ]);
    await hosted.expectNoVolumeLost(15);
  });

  it('refuses `latest` and `now` after it has restarted empty, and gets its last write and its users back as the refusal says', async () => {
    await shape.etcdctl('put /beta/before-the-loss x');
    await waitForChangeLog();
    const keys = await listKeys();
    const databases = await Promise.all([0, 1, 2].map(findDatabase));
    await hosted.kubectl('scale statefulset etcd --replicas 0');
    await hosted.kubectl('delete pods --selector app=etcd --now');
    await cluster().controlPlanes[0]!.sh(`rm -r ${databases.join(' ').replaceAll('/snap/db', '')}`);
    await hosted.kubectl('scale statefulset etcd --replicas 3');
    await waitFor('a backup of the empty etcd', async () => {
      const snapshots = JSON.parse(await runCli('snapshots --json')) as { readonly revision: number }[];
      return snapshots.some(({ revision }) => revision <= 1);
    });

    const into = { statefulSet: 'etcd' };
    const refusals = [
      await runs.plan('empty', {}, into),
      await runs.plan('empty-now', { time: 'now' }, into),
    ];
    for (const { message } of refusals) expect(message).toContain('etcd lost its data');
    const [, snapshot] = /from\.snapshot: (\S+) and from\.time: now/.exec(refusals[0]!.message)!;
    expect(await runs.restore('after-the-loss', { snapshot, time: 'now' })).toMatchObject(RESTORED);
    expect(await listKeys()).toEqual(keys);
    await expect(readAs('alpha', '/beta/second')).rejects.toThrow('permission denied');
    await expectBackupsOfServedData('fifth');
  });
}
