/*
 * Measures `recover --ssh` beside the manual procedure of the Kubernetes documentation ("Restoring an etcd cluster"), on the same cluster
 * and the same snapshot. It prints the times and asserts none.
 */
import { copyFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireEtcd } from '@etcd-kloset/testing';
import { fillWithBallast } from './support/ballast.ts';
import { type Host } from './support/hosts.ts';
import { expectOneWorkingCluster, setUpBackups, writeMarker } from './support/recovery.ts';
import { type TestCluster, useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

const ROUNDS = Number(process.env['ETCD_KLOSET_ROUNDS'] ?? 2);
const END_OF_PLAN = 'wait until the cluster works and is backed up';

/** Prints an event with the seconds since the procedure began. */
type Mark = (event: string) => void;

function startStopwatch(procedure: string): Mark {
  const start = performance.now();
  process.stderr.write(`${procedure} (load ${loadavg()[0]!.toFixed(0)}):\n`);
  return (event) =>
    void process.stderr.write(`${((performance.now() - start) / 1000).toFixed(0).padStart(5)} s  ${event}\n`);
}

/** Scripted, with the snapshot file and etcdutl already on every host. Only etcdutl runs on one host after the other. */
async function restoreByHand(
  { controlPlanes, workers }: TestCluster,
  bump: number,
  mark: Mark,
): Promise<void> {
  const onAll = (hosts: readonly Host[], script: string): Promise<unknown> =>
    Promise.all(hosts.map((host) => host.sh(script)));
  mark('stop the control plane');
  await onAll(
    controlPlanes,
    `mkdir -p held; mv /etc/kubernetes/manifests/* held/
    while ps -C kube-apiserver,etcd >/dev/null; do sleep 0.25; done`,
  );
  mark('run etcdutl');
  const members = controlPlanes.map(({ name, address }) => `${name}=https://${address}:2380`).join(',');
  for (const host of controlPlanes) {
    await host.sh(`mv /var/lib/etcd /var/lib/etcd-${bump}
      /share/etcdutl snapshot restore /share/snapshot.db --data-dir /var/lib/etcd --name ${host.name} --initial-cluster ${members} \\
        --initial-cluster-token by-hand-${bump} --initial-advertise-peer-urls https://${host.address}:2380 --bump-revision ${bump} --mark-compacted`);
  }
  mark('start etcd and the control plane');
  await onAll(controlPlanes, 'mv held/* /etc/kubernetes/manifests/');
  await onAll([...controlPlanes, ...workers], 'systemctl restart kubelet');
}

async function markAvailability(cluster: TestCluster, mark: Mark): Promise<void> {
  const isRestored = async (): Promise<boolean> =>
    (await cluster.kubectl("get configmap marker -o 'jsonpath={.data.value}'")) === 'backed up';
  await waitFor('the restored cluster', isRestored);
  await waitFor('the nodes', () => cluster.kubectl('get nodes'));
  mark('kubectl get nodes answers');
  await cluster.runNewPod();
  mark('a new pod runs');
}

/** Marks each step that `recover` writes to its log, until `isDone`. */
async function markSteps(log: string, mark: Mark, isDone: () => boolean): Promise<void> {
  for (let marked = 0; !isDone();) {
    const steps = readFileSync(log, 'utf8').match(/step \d+ of .*/g) ?? [];
    for (; marked < steps.length; marked++) mark(steps[marked]!);
    await sleep(100);
  }
}

describe('the time of a recovery', () => {
  const getCluster = useCluster({ controlPlanes: 3, workers: 1, etcd: '3.5' });

  it('is measured beside the manual procedure', async () => {
    const cluster = getCluster();
    const { share } = cluster.hosts;
    const backups = await setUpBackups(cluster);
    await fillWithBallast(cluster);
    await writeMarker(cluster, 'backed up');
    const snapshot = await backups.backUp(cluster.controlPlanes[0]!);
    await backups.json(`restore ${snapshot} --output /share/snapshot.db`);
    copyFileSync((await requireEtcd('3.5')).etcdutl!, path.join(share, 'etcdutl'));
    const log = path.join(share, 'recover.log');

    const procedures = [
      async () => {
        rmSync(log, { force: true });
        const running = backups.run(`recover ${snapshot} --ssh cp1,cp2,cp3 --yes 2>/share/recover.log`);
        // With --yes, the plan is confirmed once it is printed. The hosts are prepared before step 1.
        await waitFor(
          'the plan',
          () => Promise.resolve(existsSync(log) && readFileSync(log, 'utf8').includes(END_OF_PLAN)),
          20,
        );
        const mark = startStopwatch('recover --ssh');
        let hasExited = false;
        const [result] = await Promise.all([
          running.finally(() => (hasExited = true)),
          markSteps(log, mark, () => hasExited),
          markAvailability(cluster, mark),
        ]);
        expect(result).toMatchObject({ code: 0 });
      },
      async (round: number) => {
        const mark = startStopwatch('by hand');
        await Promise.all([markAvailability(cluster, mark), restoreByHand(cluster, round * 100e9, mark)]);
      },
    ];
    for (let round = 1; round <= ROUNDS; round++) {
      for (const procedure of procedures) {
        await writeMarker(cluster, 'written since');
        // Clients forget their back-off from the previous outage after two minutes.
        await sleep(130_000);
        await procedure(round);
        await waitFor('all API servers', () =>
          Promise.all(
            cluster.controlPlanes.map((host) => host.sh('curl -fsSk https://localhost:6443/readyz')),
          ),
        );
        await expectOneWorkingCluster(cluster, cluster.controlPlanes);
      }
    }
  });
});
