/* Runs the services of the last `npm run build` in one process on the workstation. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { type ConfigurationInput, newApiKey } from '@etcd-kloset/platform';
import { run } from '@etcd-kloset/testing';
import { inRepository } from '../../shipping/support/repository.ts';
import { installCondaPackage } from './conda.ts';
import { S3_CREDENTIALS_FILE } from './minio.ts';
import { runAsOperator } from './single-cluster.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';

export const FLEET_STORE =
  's3://etcd-backups/fleet?region=us-east-1&endpoint=http://10.77.0.1:7070&lock=compliance:30d';
const apiKey = newApiKey('test');

/** Calls the API as an administrator. @returns undefined if the answer has no body */
export async function callServices<Body>(
  { desk }: TestCluster,
  method: string,
  route: string,
): Promise<Body> {
  const body = await desk.sh(
    `curl -fsS -X ${method} -H 'authorization: Bearer ${apiKey.token}' '127.0.0.1:8080/v1${route}'`,
  );
  return (body === '' ? undefined : JSON.parse(body)) as Body;
}

/** The problems whose opening the webhook has received. */
export async function listOpenedProblems({
  desk,
}: TestCluster): Promise<{ code: string; severity: string }[]> {
  const lines = (await desk.sh('cat slack.jsonl 2>/dev/null || true')).split('\n');
  return lines
    .filter((line) => line.includes('problem.opened'))
    .map((line) => (JSON.parse(line) as { data: { code: string; severity: string } }).data);
}

/**
 * Starts the services with an empty store, whose owner key is safe/identity.txt.
 *
 * @param api further settings of the API
 * @returns the store's id
 */
export async function startServices(
  cluster: TestCluster,
  api: ConfigurationInput['api'] = {},
): Promise<string> {
  const { desk, hosts } = cluster;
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
  await run('cp', ['-a', path.dirname(await installCondaPackage('redis-server=7')), path.join(app, 'redis')]);
  const configuration = {
    redis: { url: 'redis://127.0.0.1:6379' },
    stores: {
      main: {
        url: FLEET_STORE,
        writerKeyFile: '/root/writer.key',
        maintenanceKeyFile: '/root/maintenance.key',
      },
    },
    api: {
      ...api,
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
    `mkdir safe; etcd-kloset init '${FLEET_STORE}' --generate-identity safe/identity.txt --json >init.json
      for key in writer maintenance; do
        etcd-kloset keys $key --store '${FLEET_STORE}' --key-file safe/identity.txt --output $key.key
      done
      systemd-run --unit redis /share/app/redis/bin/redis-server --bind 127.0.0.1 --appendonly yes --dir /root
      systemd-run --unit services --setenv HOME=/root /share/bin/node /share/app/apps/embedded/dist/main.js --config /root/services.yaml`,
  );
  await waitFor('the API', () => callServices(cluster, 'GET', '/clusters'));
  return (JSON.parse(await desk.sh('cat init.json')) as { id: string }).id;
}
