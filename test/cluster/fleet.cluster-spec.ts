import { buildS3Policy } from '@etcd-kloset/storage/s3-access';
import { addMinioUser } from './support/minio.ts';
import { writeMarker } from './support/recovery.ts';
import { callServices, FLEET_STORE, listOpenedProblems, startServices } from './support/services.ts';
import { installRelease, prepareRelease, runAsOperator } from './support/single-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

describe('a cluster that the services cannot reach', () => {
  const getCluster = useCluster({ controlPlanes: 1 }, { shared: true });

  const callApi = <Body>(method: string, route: string): Promise<Body> =>
    callServices(getCluster(), method, route);

  async function timeWaitFor(goal: string, probe: () => Promise<boolean>): Promise<void> {
    const began = performance.now();
    await waitFor(goal, probe);
    process.stderr.write(`${goal} took ${Math.round((performance.now() - began) / 1000)} s\n`);
  }

  /** The codes of the critical problems that the webhook has received. */
  async function listIncidents(): Promise<string[]> {
    return (await listOpenedProblems(getCluster())).flatMap(({ code, severity }) =>
      severity === 'critical' ? code : [],
    );
  }

  it('is added with one command, without the owner key or a restart', async () => {
    const { desk, controlPlanes } = getCluster();
    await prepareRelease(getCluster());
    await installRelease(desk, 'archive');
    await controlPlanes[0]!.sh(`iptables -I INPUT -s ${desk.address} -p tcp --dport 2379 -j DROP`);
    const storeId = await startServices(getCluster());
    const policy = buildS3Policy(FLEET_STORE, { locks: true, deletes: false });
    const variables = await addMinioUser(getCluster().hosts, 'fleet-hosts', JSON.stringify(policy));
    await desk.sh('umask 077; cat >fleet-hosts.env', variables.join('\n'));
    await runAsOperator(
      desk,
      `etcd-kloset setup --ssh cp1 --store '${FLEET_STORE}' --store-id ${storeId} --cluster edge --key-file writer.key --host-credentials fleet-hosts.env --interval 10s --yes`,
    );
    const listNames = async (): Promise<string[]> =>
      (await callApi<{ items: { name: string }[] }>('GET', '/clusters')).items.map(({ name }) => name);
    await timeWaitFor('listing the cluster (goal: 120 s)', async () => (await listNames()).length > 0);
    expect(await listNames()).toEqual(['edge']);
  });

  it('commits a backup that the API requests', async () => {
    await getCluster().kubectl('create namespace shop');
    await getCluster().kubectl('-n shop create configmap prices');
    await writeMarker(getCluster(), 'before the request');
    const { job } = await callApi<{ job: { id: string } }>('POST', '/clusters/edge/backups');
    const readJob = () =>
      callApi<{ finishedAt?: string; result: { snapshot: string } }>('GET', `/jobs/${job.id}`);
    await timeWaitFor('the backup (goal: 90 s)', async () => (await readJob()).finishedAt !== undefined);
    const finishedJob = await readJob();
    expect(finishedJob).toMatchObject({ state: 'committed', result: { proof: 'proven' } });
    const command = `etcd-kloset get ${finishedJob.result.snapshot} /registry/configmaps/default/marker --store '${FLEET_STORE}' --key-file safe/identity.txt`;
    expect(await runAsOperator(getCluster().desk, command)).toContain('before the request');
    expect(await listIncidents()).toEqual([]);
  });

  it('has one incident for a deleted namespace', async () => {
    await getCluster().kubectl('delete namespace shop --wait=false');
    await timeWaitFor('the incident', async () => (await listIncidents()).length > 0);
    expect(await listIncidents()).toEqual(['etcd.mass-deletion']);
  });

  it('has one more incident when it loses its data', async () => {
    await getCluster().controlPlanes[0]!.sh(
      'pid=$(ps -o pid= -C etcd); kill -STOP $pid; rm -r /var/lib/etcd/member; kill -KILL $pid',
    );
    await timeWaitFor('the incident', async () => (await listIncidents()).length > 1);
    expect(await listIncidents()).toEqual(['etcd.mass-deletion', 'etcd.data-lost']);
  });
});
