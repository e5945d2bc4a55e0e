import { copyFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireEtcd } from '@etcd-kloset/testing';
import { text } from '../shipping/support/repository.ts';
import { ENDPOINTS, HostedEtcd, NAMESPACE, PREFIX, TLS } from './support/hosted-etcd.ts';
import {
  installWithRestores,
  RESTORE_PAGE,
  RestoreRuns,
  type RunStatus,
  setControllerKilling,
} from './support/restore-runs.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';
import { fillPlaceholders, readCommands, runInRepository } from './support/workstation.ts';

const TARGET = {
  ...{ apiVersion: 'etcd-kloset.io/v1alpha1', kind: 'BackupTarget', metadata: { name: 'etcd' } },
  spec: { store: 'main', endpoints: ENDPOINTS, tls: TLS, schedule: { cron: '0 0 1 1 *' }, followSeconds: 10 },
};

/** Stands in for a product's CRD. Its operator does not run. */
function buildStandInCrd(group: string, version: string, kind: string, scope = 'Namespaced'): object {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  return {
    ...{
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: `${plural}.${group}` },
    },
    spec: {
      group,
      scope,
      names: { kind, plural },
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  };
}

// The tests build on each other.
describe('a RestoreRun', () => {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  let hosted: HostedEtcd;
  let runs: RestoreRuns;
  /** A time at which the tenant had the ConfigMaps `one` and `two`. */
  let time: string;
  let snapshot: string;

  const listConfigMaps = async (): Promise<string> => {
    await hosted.waitUntilServing();
    return hosted.tenant("get configmaps -o 'jsonpath={.items[*].metadata.name}'");
  };
  const readRevision = async (): Promise<number> =>
    Number(/"Revision" : (\d+)/.exec(await hosted.etcdctl('endpoint status -w fields'))![1]);
  const countKills = async (): Promise<number> =>
    (await cluster().kubectl('-n etcd-kloset logs deployment/etcd-kloset-controller')).split('killed after')
      .length - 1;
  const listSteps = ({ steps = [] }: RunStatus): string[] => steps.map(({ name }) => name);

  /** Every volume that was ever used is still bound to a claim, with its own reclaim policy. */
  async function expectNoVolumeLost(bound: number): Promise<void> {
    const lines = await cluster().kubectl(
      'get pv -o \'jsonpath={range .items[*]}{.status.phase} {.spec.persistentVolumeReclaimPolicy}{"\\n"}{end}\'',
    );
    expect(lines.split('\n').filter((line) => line !== 'Available Delete')).toEqual(
      Array(bound).fill('Bound Delete'),
    );
    expect(await hosted.kubectl('get jobs,secrets -l etcd-kloset.io/restore-run -o name')).toBe('');
  }

  it('restores deleted objects to a point in time, as the manual says', async () => {
    await installWithRestores(cluster());
    hosted = new HostedEtcd(cluster());
    runs = new RestoreRuns(cluster(), hosted);
    await hosted.install();
    await hosted.tenant('create configmap one');
    await hosted.apply(TARGET);
    await waitFor('the first backup', () =>
      hosted.kubectl('wait backuptarget/etcd --for=condition=Protected --timeout=20s'),
    );
    snapshot = await hosted.kubectl("get backuptarget etcd -o 'jsonpath={.status.newestProven.snapshot}'");
    await hosted.tenant('create configmap two');
    await sleep(25_000);
    time = new Date().toISOString();
    await sleep(5000);
    await hosted.tenant('delete configmap one two');
    await hosted.tenant('create configmap later');
    await sleep(25_000);
    const before = await hosted.describeMembers();

    const [create, wait] = readCommands(RESTORE_PAGE, 'Restore a StatefulSet');
    const summary = await cluster().desk.sh(create!.replace('2026-11-24T14:05:00Z', time));
    expect(summary).toContain(`Deployment ${NAMESPACE}/kube-apiserver`);
    expect(await hosted.kubectl('get jobs,pvc -o name')).not.toContain('restore');
    await cluster().desk.sh(summary.split('To approve it:\n')[1]!);
    const status = await runs.finish('undo-deletion');
    process.stderr.write(
      `${summary}\n${JSON.stringify(status.steps)}\nDowntime: ${status.downtimeSeconds!} s (load ${loadavg()[0]!.toFixed(0)})\n`,
    );
    expect(status).toMatchObject({
      phase: 'Complete',
      outcome: 'Restored',
      approval: { by: 'kubernetes-admin' },
    });
    await cluster().desk.sh(wait!);

    expect(await listConfigMaps()).toBe('one two');
    const after = await hosted.describeMembers();
    expect(after.clusterIds).toEqual(Array(3).fill(after.clusterIds[0]));
    expect(after.clusterIds[0]).not.toBe(before.clusterIds[0]);
    for (const volume of before.volumes)
      expect(await hosted.kubectl('get pvc')).toMatch(new RegExp(`-before-\\w+ +Bound +${volume} `));
    await expectNoVolumeLost(6);
    const events = await hosted.kubectl('get events --field-selector involvedObject.kind=RestoreRun');
    for (const step of [...listSteps(status), 'kubernetes-admin approved']) expect(events).toContain(step);
  });

  it('restores nothing when its approved manifest is applied again, and refuses forgeries', async () => {
    const exported = await hosted.kubectl(
      "get restorerun undo-deletion -o json | jq 'del(.metadata.resourceVersion, .metadata.uid)'",
    );
    await hosted.kubectl('delete restorerun undo-deletion');
    await hosted.kubectl('create --filename -', exported);
    const { plan, steps } = await runs.waitUntil(
      'undo-deletion',
      ({ phase }) => phase === 'AwaitingApproval',
    );
    expect(steps).toBeUndefined();

    await hosted.kubectl('create role developer --verb=get,patch --resource=restoreruns,restoreruns/status');
    await hosted.kubectl('create rolebinding developer --role=developer --user=developer');
    const approve = `annotate --overwrite restorerun/undo-deletion etcd-kloset.io/approved-plan=${plan!.id} etcd-kloset.io/approved-by=developer`;
    await expect(hosted.kubectl(approve)).rejects.toThrow('your own user name');
    await expect(hosted.kubectl(`--as developer ${approve}`)).rejects.toThrow('needs the verb approve');
    const forge = `--as developer patch restorerun undo-deletion --subresource status --type merge --patch '{"status":{"phase":"Running"}}'`;
    await expect(hosted.kubectl(forge)).rejects.toThrow('only the controller');
    await expect(
      hosted.kubectl(
        `patch restorerun undo-deletion --type merge --patch '{"spec":{"from":{"time":"now"}}}'`,
      ),
    ).rejects.toThrow('immutable');
    const foreign = await runs.plan('foreign', { cluster: 'clusters-other.etcd' }, { statefulSet: 'etcd' });
    expect(foreign).toMatchObject({
      phase: 'Failed',
      outcome: 'Unchanged',
      error: { code: 'restore-run.not-allowed' },
    });
    expect(await hosted.kubectl("get restorerun undo-deletion -o 'jsonpath={.status.phase}'")).toBe(
      'AwaitingApproval',
    );
  });

  it('changes nothing if a Job fails while etcd serves', async () => {
    const before = await hosted.describeMembers();
    await runs.approve(
      await runs.plan('no-certificate', { snapshot }, { statefulSet: 'etcd', tls: { ca: TLS['ca'] } }),
    );
    expect(await runs.finish('no-certificate')).toMatchObject({
      ...{ phase: 'Failed', outcome: 'Unchanged' },
      error: { code: 'restore-run.job-failed', message: expect.stringContaining('certificate') as string },
    });
    expect(await hosted.describeMembers()).toEqual(before);
    // Without a provisioner, the volumes of the discarded claims are deleted by hand.
    await waitFor(
      'the discarded claims',
      async () => !(await hosted.kubectl('get pvc -o name')).includes('-restore-'),
    );
    await cluster().kubectl("get pv --no-headers | awk '/-restore-/ { print $1 }' | xargs kubectl delete pv");
    await expectNoVolumeLost(6);
  });

  it('restores one Kamaji tenant while another keeps writing, and rolls back when a client does not stop', async () => {
    const [group, apiVersion] = ['kamaji.clastix.io', 'kamaji.clastix.io/v1alpha1'];
    await hosted.apply(
      buildStandInCrd(group, 'v1alpha1', 'DataStore', 'Cluster'),
      buildStandInCrd(group, 'v1alpha1', 'TenantControlPlane'),
    );
    const entry = (keyPath: string): object => ({
      secretReference: { namespace: NAMESPACE, name: 'etcd-client', keyPath },
    });
    const tlsConfig = {
      certificateAuthority: { certificate: entry('ca.crt') },
      clientCertificate: { certificate: entry('tls.crt'), privateKey: entry('tls.key') },
    };
    const endpoints = ENDPOINTS.map((url) => new URL(url).host);
    const storage = { dataStoreName: 'shared', setup: { schema: PREFIX.slice(1, -1) } };
    await waitFor('the CRDs', () =>
      hosted.apply(
        {
          apiVersion,
          kind: 'DataStore',
          metadata: { name: 'shared' },
          spec: { driver: 'etcd', endpoints, tlsConfig },
        },
        { apiVersion, kind: 'TenantControlPlane', metadata: { name: 'kube-apiserver' }, status: { storage } },
      ),
    );
    await hosted.tenant('delete configmap one');
    await hosted.tenant('create configmap mistake');
    await hosted.runClient(
      'neighbour',
      'n=0; until [ -e /tmp/stop ]; do n=$((n+1)); etcdctl put /tenant-b/$n x >/dev/null || echo failed; echo $n; sleep 0.5; done',
    );

    // The first attempt fails its comparison, because a client keeps writing below the prefix.
    await hosted.runClient(
      'rogue',
      `while :; do echo x; sleep 0.02; done | while read x; do etcdctl put ${PREFIX}rogue $RANDOM >/dev/null; done`,
    );
    await runs.approve(
      await runs.plan('disturbed', { snapshot }, { prefix: PREFIX, clients: [{ name: 'kube-apiserver' }] }),
    );
    await runs.waitUntil('disturbed', ({ phase }) => phase === 'RollingBack');
    await hosted.kubectl('delete pod rogue --now');
    const disturbed = await runs.finish('disturbed');
    expect(disturbed).toMatchObject({
      outcome: 'RolledBack',
      error: { message: expect.stringContaining(`${PREFIX}rogue`) as string },
    });
    expect(await listConfigMaps()).toBe('mistake two');

    await runs.approve(
      await runs.plan(
        'tenant',
        { snapshot },
        { tenantControlPlane: { namespace: NAMESPACE, name: 'kube-apiserver' } },
      ),
    );
    const status = await runs.finish('tenant');
    process.stderr.write(
      `${JSON.stringify(status.steps)}\nDowntime of a tenant: ${status.downtimeSeconds!} s (load ${loadavg()[0]!.toFixed(0)})\n`,
    );
    expect(status).toMatchObject({ phase: 'Complete', outcome: 'Restored' });
    expect(status.steps).toContainEqual(
      expect.objectContaining({ message: `Paused TenantControlPlane ${NAMESPACE}/kube-apiserver.` }),
    );
    expect(await hosted.kubectl('get tenantcontrolplanes -o yaml')).not.toContain('paused');
    expect(await listConfigMaps()).toBe('one');

    await hosted.kubectl('exec neighbour -- touch /tmp/stop').catch(() => undefined);
    await hosted.kubectl("wait pod/neighbour --for=jsonpath='{.status.phase}'=Succeeded");
    const written = (await hosted.kubectl('logs neighbour')).split('\n');
    const kept = (await hosted.etcdctl('get --prefix /tenant-b/ --keys-only')).split(/\n+/);
    expect(written.length).toBeGreaterThan(20);
    expect(kept.sort()).toEqual(written.map((number) => `/tenant-b/${number}`).sort());
    await hosted.kubectl('delete datastore shared');
  });

  it('puts the old volumes back when verification fails, although the controller is killed after every write', async () => {
    const before = await hosted.describeMembers();
    await hosted.tenant('create configmap unsaved');
    // The Job gets no pod, and is then made to fail.
    const metadata = { name: 'no-verification' };
    const apiVersion = 'admissionregistration.k8s.io/v1';
    const resourceRules = [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
    ];
    const validations = [{ expression: "!object.metadata.name.contains('-verify-')" }];
    await hosted.apply(
      {
        apiVersion,
        kind: 'ValidatingAdmissionPolicy',
        metadata,
        spec: { matchConstraints: { resourceRules }, validations },
      },
      {
        apiVersion,
        kind: 'ValidatingAdmissionPolicyBinding',
        metadata,
        spec: { policyName: metadata.name, validationActions: ['Deny'] },
      },
    );
    await setControllerKilling(cluster(), true);
    const planned = await runs.plan('failing', { snapshot }, { statefulSet: 'etcd' });
    await runs.approve(planned);
    await runs.waitUntil('failing', (status) => listSteps(status).includes('VerifyCluster'));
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
    expect(await countKills()).toBeGreaterThan(3 * status.steps!.length);
    expect(await listConfigMaps()).toBe('one unsaved');
    expect(await hosted.describeMembers()).toEqual(before);
    await expectNoVolumeLost(9);
    await hosted.kubectl(`delete validatingadmissionpolicybinding ${metadata.name}`);
  });

  it('restores HyperShift a second time after its BackupTarget is gone, although the controller is killed after every write', async () => {
    const [group, apiVersion] = ['hypershift.openshift.io', 'hypershift.openshift.io/v1beta1'];
    await hosted.apply(
      buildStandInCrd(group, 'v1beta1', 'HostedCluster'),
      buildStandInCrd(group, 'v1beta1', 'HostedControlPlane'),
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

    await runs.approve(await runs.plan('second', { time }, { statefulSet: 'etcd', tls: TLS }));
    await runs.waitUntil('second', (status) => listSteps(status).includes('SwapVolumes'));
    const readPauses = (): Promise<string> =>
      cluster().kubectl(
        "get hostedclusters,hostedcontrolplanes -A -o 'jsonpath={.items[*].spec.pausedUntil}'",
      );
    expect(await readPauses()).toBe('true true');
    const status = await runs.finish('second');
    expect(status).toMatchObject({ phase: 'Complete', outcome: 'Restored' });
    process.stderr.write(`The controller was killed ${await countKills()} times in both runs.\n`);
    expect((await countKills()) - kills).toBeGreaterThan(3 * status.steps!.length);
    expect(await readPauses()).toBe('');
    expect(await listConfigMaps()).toBe('one two');
    expect(new Set((await hosted.describeMembers()).clusterIds).size).toBe(1);
    expect(await readRevision()).toBeGreaterThan(revision + 400_000_000);
    await expectNoVolumeLost(12);
    await setControllerKilling(cluster(), false);
  });

  it('is not needed for the manual procedure, which works in the restricted namespace too', async () => {
    const [, script] = /```sh\n(\( set -eu[\s\S]*?)```/.exec(text('docs/services/hosted-control-planes.md'))!;
    await hosted.kubectl('scale deployment kube-apiserver --replicas 0');
    copyFileSync((await requireEtcd('3.5')).etcdutl!, path.join(cluster().hosts.share, 'bin/etcdutl'));
    await runInRepository(
      cluster().desk,
      `cd; export ETCD_KLOSET_STORE='${fillPlaceholders('s3://etcd-backups/main?region=eu-central-1')}' ETCD_KLOSET_KEY_FILE=etcd-owner.key ETCD_KLOSET_CLUSTER=${NAMESPACE}.etcd
      NAMESPACE=${NAMESPACE} SET=etcd COUNT=3 FOLDER=. SCHEME=http IMAGE=localhost/busybox:1 SNAPSHOT=${snapshot}\n${script!}`,
    );
    await hosted.kubectl('scale deployment kube-apiserver --replicas 1');
    expect(await listConfigMaps()).toBe('one');
    expect(new Set((await hosted.describeMembers()).clusterIds).size).toBe(1);
  });
});
