import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { newApiKey } from '@etcd-kloset/platform';
import { run } from '@etcd-kloset/testing';
import { inRepository } from '../shipping/support/repository.ts';
import { installCondaPackage } from './support/conda.ts';
import { S3_CREDENTIALS_FILE } from './support/minio.ts';
import { writeMarker } from './support/recovery.ts';
import { installRelease, prepareRelease, runAsOperator } from './support/single-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

const STORE = 's3://etcd-backups/fleet?region=us-east-1&endpoint=http://10.77.0.1:7070&lock=compliance:30d';
const apiKey = newApiKey('test');

describe('a cluster that the services cannot reach', () => {
  const getCluster = useCluster({ controlPlanes: 1 }, { shared: true });

  async function callApi<Body>(method: string, route: string): Promise<Body> {
    const command = `curl -fsS -X ${method} -H 'authorization: Bearer ${apiKey.token}' '127.0.0.1:8080/v1${route}'`;
    return JSON.parse(await getCluster().desk.sh(command)) as Body;
  }

  async function timeWaitFor(goal: string, probe: () => Promise<boolean>): Promise<void> {
    const began = performance.now();
    await waitFor(goal, probe);
    process.stderr.write(`${goal} took ${Math.round((performance.now() - began) / 1000)} s\n`);
  }

  /** The codes of the critical problems that the webhook has received. */
  async function listIncidents(): Promise<string[]> {
    const lines = (await getCluster().desk.sh('cat slack.jsonl 2>/dev/null || true')).split('\n');
    return lines
      .filter((line) => line.includes('problem.opened'))
      .map((line) => (JSON.parse(line) as { data: { code: string; severity: string } }).data)
      .flatMap(({ code, severity }) => (severity === 'critical' ? code : []));
  }

  /** Starts the services of the last `npm run build` on the workstation, with an empty store. @returns the store's id */
  async function startServices(): Promise<string> {
    const { desk, hosts } = getCluster();
    const app = path.join(hosts.share, 'app');
    mkdirSync(app);
    await run('cp', ['-a', '--parents', 'package.json', 'apps/embedded/dist', app], { cwd: inRepository() });
    // Hard links save a gigabyte, but need one file system.
    await run('sh', [
      '-c',
      'cp -al "$0" "$1" 2>/dev/null || cp -a "$0" "$1"',
      inRepository('node_modules'),
      app,
    ]);
    await run('cp', [
      '-a',
      path.dirname(await installCondaPackage('redis-server=7')),
      path.join(app, 'redis'),
    ]);
    const configuration = {
      redis: { url: 'redis://127.0.0.1:6379' },
      stores: {
        main: { url: STORE, writerKeyFile: '/root/writer.key', maintenanceKeyFile: '/root/maintenance.key' },
      },
      api: {
        listen: { host: '127.0.0.1', port: 8080 },
        keys: [{ name: 'test', role: 'admin', hash: apiKey.hash }],
      },
      webhooks: [
        {
          name: 'incidents',
          url: 'http://10.77.0.1:8099/events',
          allowPrivate: true,
          secretFile: '/root/secret',
          events: ['problem.opened'],
        },
      ],
    };
    await desk.writeFile('services.yaml', JSON.stringify(configuration));
    await desk.writeFile('secret', newApiKey('webhook').token);
    await desk.writeFile('.aws/credentials', S3_CREDENTIALS_FILE);
    await runAsOperator(
      desk,
      `mkdir safe; etcd-kloset init '${STORE}' --generate-identity safe/identity.txt --json >init.json
      for key in writer maintenance; do
        etcd-kloset keys $key --store '${STORE}' --key-file safe/identity.txt --output $key.key
      done
      systemd-run --unit redis /share/app/redis/bin/redis-server --bind 127.0.0.1 --appendonly yes --dir /root
      systemd-run --unit services --setenv HOME=/root /share/bin/node /share/app/apps/embedded/dist/main.js --config /root/services.yaml`,
    );
    await waitFor('the API', () => callApi('GET', '/clusters'));
    return (JSON.parse(await desk.sh('cat init.json')) as { id: string }).id;
  }

  it('is added with one command, without the owner key or a restart', async () => {
    const { desk, controlPlanes } = getCluster();
    await prepareRelease(getCluster());
    await installRelease(desk, 'archive');
    await controlPlanes[0]!.sh(`iptables -I INPUT -s ${desk.address} -p tcp --dport 2379 -j DROP`);
    const storeId = await startServices();
    await runAsOperator(
      desk,
      `etcd-kloset setup --ssh cp1 --store '${STORE}' --store-id ${storeId} --cluster edge --key-file writer.key --interval 10s --yes`,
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
    const command = `etcd-kloset get ${finishedJob.result.snapshot} /registry/configmaps/default/marker --store '${STORE}' --key-file safe/identity.txt`;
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
