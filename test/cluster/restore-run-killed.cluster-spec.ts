import { schemalessCrd } from '../compat/support/schemaless-crd.ts';
import { HostedEtcd, TLS } from './support/hosted-etcd.ts';
import { installWithRestores, RestoreRuns, killControllerAfterEachWrite } from './support/restore-runs.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

/** A run has about twenty steps, and each makes several writes. */
const MIN_KILLS = 60;

// The tests build on each other.
describe('a RestoreRun whose controller is killed after every write', () => {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  let hosted: HostedEtcd;
  let runs: RestoreRuns;
  let snapshot: string;

  const readRevision = async (): Promise<number> =>
    Number(/"Revision" : (\d+)/.exec(await hosted.etcdctl('endpoint status -w fields'))![1]);
  const countKills = async (): Promise<number> =>
    (await cluster().kubectl('-n etcd-kloset logs deployment/etcd-kloset-controller')).split('killed after')
      .length - 1;

  it('puts the old volumes back when verification fails', async () => {
    await installWithRestores(cluster());
    hosted = new HostedEtcd(cluster());
    runs = new RestoreRuns(cluster(), hosted);
    await hosted.install();
    await hosted.tenant('create configmap one');
    snapshot = await hosted.addTarget();
    const before = await hosted.describeMembers();
    await hosted.tenant('create configmap unsaved');
    // The Job gets no pod, and is then made to fail.
    const unblock = await runs.blockVerification();
    await killControllerAfterEachWrite(cluster());
    const planned = await runs.plan('failing', { snapshot }, { statefulSet: 'etcd' });
    await runs.approve(planned);
    await runs.reach('failing', 'VerifyCluster');
    await waitFor(
      'the restored members',
      async () => !(await hosted.describeMembers()).clusterIds.includes(before.clusterIds[0]!),
    );
    await waitFor('the Job', () =>
      hosted.kubectl(
        `patch job failing-${planned.plan!.id.slice(0, 6)}-verify --patch '{"spec":{"activeDeadlineSeconds":1}}'`,
      ),
    );

    const status = await runs.finish('failing');
    expect(status).toMatchObject({
      phase: 'Failed',
      outcome: 'RolledBack',
      error: { code: 'restore-run.job-failed' },
    });
    expect(await countKills()).toBeGreaterThan(MIN_KILLS);
    expect(await hosted.listConfigMaps()).toBe('one unsaved');
    expect(await hosted.describeMembers()).toEqual(before);
    await hosted.expectNoVolumeLost(6);
    await unblock();
  });

  it('restores HyperShift after its BackupTarget is gone', async () => {
    const apiVersion = 'hypershift.openshift.io/v1beta1';
    await hosted.apply(
      schemalessCrd(apiVersion, 'HostedCluster'),
      schemalessCrd(apiVersion, 'HostedControlPlane'),
    );
    await cluster().kubectl('create namespace clusters');
    const annotations = { 'hypershift.openshift.io/cluster': 'clusters/prod' };
    await waitFor('the CRDs', async () => {
      await hosted.apply({
        apiVersion,
        kind: 'HostedControlPlane',
        metadata: { name: 'prod', annotations },
        spec: {},
      });
      await cluster().kubectl(
        '-n clusters apply -f -',
        JSON.stringify({ apiVersion, kind: 'HostedCluster', metadata: { name: 'prod' }, spec: {} }),
      );
    });
    const uid = await hosted.kubectl("get hostedcontrolplane prod -o 'jsonpath={.metadata.uid}'");
    const ownerReferences = [{ apiVersion, kind: 'HostedControlPlane', name: 'prod', uid, controller: true }];
    await hosted.kubectl(
      `patch statefulset etcd --type merge --patch '${JSON.stringify({ metadata: { ownerReferences } })}'`,
    );
    await hosted.kubectl('delete backuptarget etcd');
    await waitFor('the cluster to be unregistered', async () =>
      /"DELETE".*clusters/.test(await cluster().kubectl('-n etcd-kloset logs deployment/etcd-kloset-api')),
    );
    // A restarted API no longer knows the labels of the removed cluster.
    await cluster().kubectl('-n etcd-kloset delete pods -l app.kubernetes.io/component=api');
    const [revision, kills] = [await readRevision(), await countKills()];

    await runs.approve(await runs.plan('second', { snapshot }, { statefulSet: 'etcd', tls: TLS }));
    await runs.reach('second', 'SwapVolumes');
    const readPauses = (): Promise<string> =>
      cluster().kubectl(
        "get hostedclusters,hostedcontrolplanes -A -o 'jsonpath={.items[*].spec.pausedUntil}'",
      );
    expect(await readPauses()).toBe('true true');
    const status = await runs.finish('second');
    expect(status).toMatchObject({ phase: 'Complete', outcome: 'Restored' });
    process.stderr.write(`The controller was killed ${await countKills()} times in both runs.\n`);
    expect((await countKills()) - kills).toBeGreaterThan(MIN_KILLS);
    expect(await readPauses()).toBe('');
    expect(await hosted.listConfigMaps()).toBe('one');
    expect(new Set((await hosted.describeMembers()).clusterIds).size).toBe(1);
    expect(await readRevision()).toBeGreaterThan(revision + 400_000_000);
    await hosted.expectNoVolumeLost(9);
  });
});
