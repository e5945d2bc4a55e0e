/* Runs the services of the last `npm run build` outside Kubernetes. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { type components } from '@etcd-kloset/client';
import { type ConfigurationInput, newApiKey } from '@etcd-kloset/platform';
import { run } from '@etcd-kloset/testing';
import { inRepository } from '../../shipping/support/repository.ts';
import { installCondaPackage } from './conda.ts';
import { type Host } from './hosts.ts';
import { S3_CREDENTIALS_FILE } from './minio.ts';
import { runAsOperator } from './single-cluster.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';

export const FLEET_STORE =
  's3://etcd-backups/fleet?region=us-east-1&endpoint=http://10.77.0.1:7070&lock=compliance:30d';
const ADMIN_KEY = newApiKey('test');

/** Calls the API as an administrator. @returns undefined if the answer has no body */
export async function callServices<Body>(
  { desk }: TestCluster,
  method: string,
  route: string,
  request?: object,
): Promise<Body> {
  const data = request === undefined ? '' : `--json '${JSON.stringify(request)}'`;
  const body = await desk.sh(
    `curl -fsS -m 60 -X ${method} ${data} -H 'authorization: Bearer ${ADMIN_KEY.token}' '127.0.0.1:8080/v1${route}'`,
  );
  return (body === '' ? undefined : JSON.parse(body)) as Body;
}

export type OpenedProblem = components['schemas']['EventProblemOpened']['data'];

/** The problems whose opening the webhook has received. */
export async function listOpenedProblems({ desk }: TestCluster): Promise<OpenedProblem[]> {
  const lines = (await desk.sh('cat slack.jsonl 2>/dev/null || true')).split('\n');
  return lines
    .filter((line) => line.includes('problem.opened'))
    .map((line) => (JSON.parse(line) as { data: OpenedProblem }).data);
}

interface ServiceSettings {
  readonly api?: ConfigurationInput['api'];
  /** Whether the API gets the owner key, so that teams can restore. */
  readonly hasOwnerKey?: boolean;
}

/**
 * Creates an empty store, whose owner key is safe/identity.txt on the workstation, writes the configuration and its keys to
 * /share/services, and starts Redis on `host`.
 *
 * @param apps the programs that {@link startService} can start
 * @returns the store's id
 */
export async function prepareServices(
  { desk, hosts }: TestCluster,
  host: Host,
  apps: readonly string[],
  { api = {}, hasOwnerKey = false }: ServiceSettings = {},
): Promise<string> {
  const app = path.join(hosts.share, 'app');
  mkdirSync(app);
  const programs = apps.map((name) => `apps/${name}/dist`);
  await run('cp', ['-a', '--parents', 'package.json', ...programs, app], { cwd: inRepository() });
  // Hard links save a gigabyte, but need one file system.
  await run('sh', [
    '-c',
    'cp -al "$0" "$1" 2>/dev/null || cp -a "$0" "$1"',
    inRepository('node_modules'),
    app,
  ]);
  await run('cp', ['-a', path.dirname(await installCondaPackage('redis-server=7')), path.join(app, 'redis')]);
  const configuration: ConfigurationInput = {
    redis: { url: 'redis://127.0.0.1:6379' },
    stores: {
      main: {
        url: FLEET_STORE,
        writerKeyFile: 'writer.key',
        maintenanceKeyFile: 'maintenance.key',
        ...(hasOwnerKey && { identityFile: 'identity.txt' }),
      },
    },
    definitions: { signingKeyFile: 'signing.key', publicKeyFile: 'signing.key.pub' },
    ops: { port: 0 },
    api: { ...api, keys: [{ name: 'test', role: 'admin', hash: ADMIN_KEY.hash }, ...(api.keys ?? [])] },
    webhooks: [
      {
        name: 'incidents',
        url: 'http://10.77.0.1:8099/events',
        allowPrivate: true,
        secretFile: 'secret',
        events: ['problem.opened'],
      },
    ],
  };
  await desk.writeFile('/share/services/services.yaml', JSON.stringify(configuration));
  await desk.sh('umask 077; cat >/share/services/secret', newApiKey('webhook').token);
  await host.writeFile('.aws/credentials', S3_CREDENTIALS_FILE);
  await runAsOperator(
    desk,
    `mkdir safe; etcd-kloset init '${FLEET_STORE}' --generate-identity safe/identity.txt --json >init.json
      for key in writer maintenance; do
        etcd-kloset keys $key --store '${FLEET_STORE}' --key-file safe/identity.txt --output $key.key
      done
      etcd-kloset services signing-key --output /share/services/signing.key
      cp -p writer.key maintenance.key ${hasOwnerKey ? 'safe/identity.txt' : ''} /share/services`,
  );
  await host.sh(
    'systemd-run --unit redis /share/app/redis/bin/redis-server --bind 127.0.0.1 --appendonly yes --dir /root',
  );
  return (JSON.parse(await desk.sh('cat init.json')) as { id: string }).id;
}

/** Starts a program as the unit `kloset-UNIT`. */
export async function startService(
  host: Host,
  app: string,
  unit = app,
  variables: readonly string[] = [],
): Promise<void> {
  const settings = ['HOME=/root', 'ETCD_KLOSET_CONFIG=/share/services/services.yaml', ...variables];
  await host.sh(`systemd-run --unit kloset-${unit} ${settings.map((each) => `--setenv ${each}`).join(' ')} \\
    --property Restart=always /share/bin/node /share/app/apps/${app}/dist/main.js`);
}

/** Starts all services in one process on the workstation. @returns the store's id */
export async function startServices(cluster: TestCluster): Promise<string> {
  const storeId = await prepareServices(cluster, cluster.desk, ['embedded']);
  await startService(cluster.desk, 'embedded');
  await waitFor('the API', () => callServices(cluster, 'GET', '/clusters'));
  return storeId;
}
