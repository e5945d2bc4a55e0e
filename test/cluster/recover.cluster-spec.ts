import { rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Host } from './support/hosts.ts';
import {
  ALL_PASSED,
  expectOneWorkingCluster,
  listStatuses,
  readMarker,
  type RecoverAnswer,
  setUpBackups,
  writeMarker,
} from './support/recovery.ts';
import { type TestCluster, useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

/** Logs in as root, and on cp2 as a user with sudo. */
const ALL = '--ssh cp1,admin@cp2,cp3';

type Three = [Host, Host, Host];

async function destroyData({ hosts }: TestCluster, host: Host): Promise<void> {
  await host.powerOff();
  rmSync(path.join(hosts.folder, 'hosts', host.name, 'var/lib/etcd/member'), { recursive: true });
}

describe('recover --ssh on three kubeadm hosts and a worker', () => {
  const getCluster = useCluster({ controlPlanes: 3, workers: 1 });

  it('recovers when the data is destroyed on all hosts', async () => {
    const cluster = getCluster();
    const [cp1, cp2] = cluster.controlPlanes as Three;
    const backups = await setUpBackups(cluster);
    await writeMarker(cluster, 'backed up');
    const snapshot = await backups.backUp(cp1);
    for (const host of cluster.controlPlanes) await destroyData(cluster, host);
    await Promise.all(cluster.controlPlanes.map((host) => host.powerOn()));
    await waitFor('an empty etcd on cp1', () => cp1.sh('curl -fsS localhost:2381/health'));
    // cp3 is reached through a jump host from ~/.ssh/config.
    await cluster.desk.writeFile('.ssh/config', 'Host cp3\n  ProxyJump w1\n');

    const unnamed = await backups.run(`recover ${ALL} --yes`);
    expect(unnamed.code).toBe(1);
    expect(unnamed.stderr).toMatch(
      new RegExp(`started empty after the snapshot[^]*Recover the newest stored write: .* ${snapshot}`),
    );
    expect(await backups.json(`recover latest ${ALL}`)).toMatchObject({
      dryRun: true,
      snapshot,
      leftBehind: [],
      hosts: [{ member: 'cp1' }, { member: 'cp2' }, { member: 'cp3' }],
    });

    expect(listStatuses(await backups.json<RecoverAnswer>(`recover latest ${ALL} --yes`))).toEqual(
      ALL_PASSED,
    );
    expect(await readMarker(cluster)).toBe('backed up');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
    const secrets = `-e ${await cluster.desk.sh('grep AGE-SECRET identity.txt')} -e secret-of-the-bucket`;
    const search = await cp2.trySh(
      `grep -rlF ${secrets} /etc /root /home /tmp /var/tmp /var/log /var/lib/etcd-kloset`,
    );
    expect(search).toMatchObject({ code: 1, stdout: '' });

    // `--check` reports a kubelet that has stopped.
    await cluster.workers[0]!.sh('systemctl stop kubelet');
    const checked = await backups.run(`recover ${ALL} --check --check-timeout 40s`);
    expect(checked.code).toBe(1);
    expect(checked.stdout).toMatch(
      /FAILED +nodes +no kubelet renews the lease of w1\n +Run `systemctl restart kubelet`/,
    );
  });

  it('recovers from a lost quorum, and rejoins both old hosts when they boot at once', async () => {
    const cluster = getCluster();
    const [cp1, cp2, cp3] = cluster.controlPlanes as Three;
    const backups = await setUpBackups(cluster);
    await backups.backUp(cp1);
    await writeMarker(cluster, 'never backed up');
    await sleep(3000);
    await Promise.all([cp2.powerOff(), cp3.powerOff()]);

    const refused = await backups.run(`recover --from-member ${ALL} --yes`);
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(
      /Cannot reach cp3: ssh: [^]*cp2 and cp3 would be left out[^]*add --drop-other-members/,
    );
    const alone = await backups.json<RecoverAnswer>(
      `recover --from-member ${ALL} --drop-other-members --yes`,
    );
    expect(alone.leftBehind).toEqual(['cp2', 'cp3']);
    expect(listStatuses(alone)).toEqual({ ...ALL_PASSED, nodes: 'warning' });
    expect(await readMarker(cluster)).toBe('never backed up');
    await writeMarker(cluster, 'written after the recovery');

    await Promise.all([cp2.powerOn(), cp3.powerOn()]);
    await waitFor('the old hosts to form a second cluster', () => cp2.sh('curl -fsS localhost:2381/health'));
    const split = await backups.run('recover --ssh cp1 --check --check-timeout 0s');
    expect(split.stdout).toMatch(
      /FAILED +etcd +a second etcd cluster runs on cp2 and cp3\n +It may be in use/,
    );
    const swapped = await backups.run('recover --ssh cp2 --rejoin cp1 --yes');
    expect([swapped.code, swapped.stderr]).toEqual([
      1,
      expect.stringContaining('cp1 serves a cluster that was recovered later'),
    ]);
    // The kubelets of the old hosts write to the old cluster.
    await waitFor('newer writes in the old cluster', async () =>
      (await backups.run('recover --ssh cp1 --rejoin cp2,cp3 --dry-run')).stderr.includes(
        'a quorum and newer writes',
      ),
    );
    const unconfirmed = await backups.run('recover --ssh cp1 --rejoin cp2,cp3 --yes');
    expect([unconfirmed.code, unconfirmed.stderr]).toEqual([
      1,
      expect.stringContaining('add --accept-data-loss'),
    ]);

    expect(
      listStatuses(
        await backups.json<RecoverAnswer>('recover --ssh cp1 --rejoin cp2,cp3 --accept-data-loss --yes'),
      ),
    ).toEqual(ALL_PASSED);
    expect(await readMarker(cluster)).toBe('written after the recovery');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
    await cp3.powerOff();
    await cp3.powerOn();
    await cluster.runNewPod('cp3');
    await waitFor('etcd on cp3', () => cp3.sh('curl -fsS localhost:2381/health'));
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
  });

  it('recovers a deleted namespace by time, then an earlier point, and undoes that', async () => {
    const cluster = getCluster();
    const [cp1] = cluster.controlPlanes as Three;
    const backups = await setUpBackups(cluster);
    await writeMarker(cluster, 'of the snapshot');
    const snapshot = await backups.backUp(cp1);
    await cp1.sh(
      'echo ETCD_KLOSET_INTERVAL=10s >> /etc/etcd-kloset/backup.env; systemctl enable --now etcd-follow',
    );
    const { revision } = await backups.json<{ revision: number }>('show latest');
    await waitFor('the follower', async () =>
      (await backups.json<{ to: number }[]>('restore-points')).some(({ to }) => to > revision),
    );
    await cluster.kubectl('create namespace shop');
    await cluster.kubectl('-n shop create configmap orders --from-literal=count=7');
    await sleep(15_000);
    const beforeMistake = new Date().toISOString();
    await sleep(15_000);
    await cluster.kubectl('delete namespace shop --wait=false');
    await waitFor(
      'the deletion',
      async () => (await cluster.kubectl('get configmaps -n shop -o name')) === '',
    );
    await waitFor(
      'the change log',
      () => backups.json(`recover --time ${beforeMistake} ${ALL} --dry-run`),
      5000,
    );
    const readOrders = (): Promise<string> =>
      cluster.kubectl("-n shop get configmap orders --ignore-not-found -o 'jsonpath={.data.count}'");

    const first = await backups.json<RecoverAnswer>(`recover --time ${beforeMistake} ${ALL} --yes`);
    expect(listStatuses(first)).toEqual(ALL_PASSED);
    expect(await readOrders()).toBe('7');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
    await writeMarker(cluster, 'between the recoveries');

    const second = await backups.json<RecoverAnswer>(`recover ${snapshot} ${ALL} --yes`);
    expect(second.restoredRevision).toBeGreaterThan(first.restoredRevision + 1_000_000);
    expect([await readMarker(cluster), await readOrders()]).toEqual(['of the snapshot', '']);
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);

    // The worker's kubelet is never restarted: it must notice each change of history by itself.
    expect(listStatuses(await backups.json<RecoverAnswer>(`recover ${ALL} --undo --yes`))).toEqual(
      ALL_PASSED,
    );
    expect([await readMarker(cluster), await readOrders()]).toEqual(['between the recoveries', '7']);
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
  });

  it('undoes a recovery that was run on each host in turn', async () => {
    const cluster = getCluster();
    const backups = await setUpBackups(cluster);
    await writeMarker(cluster, 'backed up');
    await backups.backUp(cluster.controlPlanes[0]!);
    await writeMarker(cluster, 'written since');
    let last = '';
    for (const host of cluster.controlPlanes) {
      const isFirst = host.name === 'cp1';
      await cluster.desk.sh(
        `scp identity.txt aws operator.env ${isFirst ? '' : 'cp1:/var/lib/etcd-kloset/etcd-recovery-plan.txt'} ${host.name}:`,
      );
      const source = isFirst ? 'latest' : '--recovery-plan etcd-recovery-plan.txt';
      last = await host.sh(`. operator.env; /share/etcd-kloset-*/etcd-kloset recover ${source} --yes --json`);
    }
    const { checks } = JSON.parse(last) as RecoverAnswer;
    for (const name of ['etcd', 'nodes'])
      expect(checks).toContainEqual(expect.objectContaining({ name, status: 'passed' }));
    expect(await readMarker(cluster)).toBe('backed up');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);

    expect(listStatuses(await backups.json<RecoverAnswer>(`recover ${ALL} --undo --yes`))).toEqual(
      ALL_PASSED,
    );
    expect(await readMarker(cluster)).toBe('written since');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
  });

  it('resumes when the ssh connection is cut at each step', async () => {
    const cluster = getCluster();
    const backups = await setUpBackups(cluster);
    await writeMarker(cluster, 'backed up');
    await backups.backUp(cluster.controlPlanes[0]!);
    await writeMarker(cluster, 'written since');
    const command = `recover latest ${ALL} --yes`;
    const killSsh = 'kill -9 $(ps -o pid=,args= --ppid $pid | awk "/admin@cp2/ { print \\$1 }")';
    // Neither side is notified when packets are dropped. The agent on cp2 keeps its lock until it has missed
    // its pings.
    const dropPackets = '-p tcp -d 10.77.0.12 --dport 22 -j DROP';
    const otherCuts: Record<number, string> = {
      3: `iptables -A OUTPUT ${dropPackets}`,
      5: 'kill -HUP $pid',
      6: 'kill -INT $pid',
    };
    const cuts = Array.from({ length: 9 }, (_, at) => otherCuts[at + 1] ?? killSsh);
    for (const [at, cut] of cuts.entries()) {
      const { code, stdout } = await backups.script(`set -m; : >log; etcd-kloset ${command} >log 2>&1 & pid=$!
        until grep -q '^step ${at + 1} of ${cuts.length}:' log || ! kill -0 $pid; do sleep 0.02; done
        ${cut}; wait $pid; code=$?; iptables -F OUTPUT; cat log; exit $code`);
      expect(stdout).toContain(`step ${at + 1} of ${cuts.length}:`);
      expect(stdout).toMatch(/INT|HUP/.test(cut) ? /interrupted/ : /lost the connection to admin@cp2/);
      expect(code).not.toBe(0);
      expect(stdout).toMatch(
        at === 0
          ? /No host was stopped or changed\.\nTo try again: .*\n$/
          : /\nTo resume .*\nTo undo it: .*\n$/,
      );
      if (at === 0) expect(await readMarker(cluster)).toBe('written since');
    }
    const resumed = await backups.json<RecoverAnswer>(command);
    expect(resumed).toMatchObject({ resumed: true });
    expect(listStatuses(resumed)).toEqual(ALL_PASSED);
    expect(await readMarker(cluster)).toBe('backed up');
    await expectOneWorkingCluster(cluster, cluster.controlPlanes);
  });
});
