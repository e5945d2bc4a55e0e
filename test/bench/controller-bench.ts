/**
 * The memory of the controller and of the API with many declared clusters, on a real kube-apiserver:
 *
 *   npm run bench -- controller [--clusters=1000] [--minutes=6]
 *
 * Each cluster has its own namespace, a client certificate, and twelve attached Secrets, about as HyperShift has them. All
 * name the same etcd, and their schedules are paused. The controller's API key has the default rate limit.
 */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  type ApiObject,
  CHART,
  EtcdCluster,
  KubeApiserver,
  requireKubeApiserver,
  requireRedis,
} from '@etcd-kloset/testing';
import { parseAllDocuments, stringify } from 'yaml';
import { ServiceProcess } from '../e2e/support/services/service-process.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { numberOption, printMeasurement, formatSeconds } from './report.ts';

const CLUSTERS = numberOption('clusters', 1000);
/** Long enough for the controller to read all attached Secrets once more. */
const STEADY_MINUTES = numberOption('minutes', 6);
const ATTACHED = Array.from({ length: 12 }, (_, index) => `signer-${index}`);
const GROUP = '/apis/etcd-kloset.io/v1alpha1';
const LIMIT_MIB = 512;
/** In a container Node limits its heap to about half of the memory limit. The benchmark sets that limit by hand. */
const CONTAINER = { NODE_OPTIONS: '--max-old-space-size=256', ETCD_KLOSET_LOG_LEVEL: 'info' };

if (
  spawnSync(process.execPath, ['tools/build-services.ts', 'api', 'controller'], { stdio: 'inherit' })
    .status !== 0
)
  process.exit(1);
const [ofKube, tenant] = await Promise.all([EtcdCluster.start(), EtcdCluster.start({ tls: 'mutual' })]);
const kube = await KubeApiserver.start(await requireKubeApiserver(), { etcd: ofKube.endpoints });
const system = await TestSystem.start({
  redisServer: await requireRedis(),
  stores: ['main'],
  configuration: {
    api: { rateLimit: { requestsPerMinute: 600 }, quotas: { writesPerDay: 1_000_000, clusters: 100_000 } },
  },
});
let controller: ServiceProcess | undefined;
try {
  await declareClusters();
  const api = await system.run('api', CONTAINER);
  const began = performance.now();
  controller = await startController();
  for (let ready = 0; ready < CLUSTERS; ready = await countReady()) {
    if (controller.hasEnded || api.hasEnded)
      throw new Error(`A service has ended:\n${controller.text}\n${api.text}`);
    await sleep(10_000);
  }
  console.log(`${CLUSTERS} clusters are ready after ${formatSeconds(performance.now() - began)}`);
  const cpuBefore = readCpuSeconds(controller);
  await sleep(STEADY_MINUTES * 60_000);
  console.log(`${await countReady()} are ready ${STEADY_MINUTES} minutes later`);
  printMeasurement(
    'controller, cores in use while nothing changes',
    (readCpuSeconds(controller) - cpuBefore) / (STEADY_MINUTES * 60),
  );
  printMeasurement('controller, peak memory in MiB', readPeakMib(controller), LIMIT_MIB);
  printMeasurement('API, peak memory in MiB', readPeakMib(api), LIMIT_MIB);
} finally {
  await controller?.kill();
  await system.stop();
  await kube.stop();
  await Promise.all([ofKube.stop(), tenant.stop()]);
}

async function declareClusters(): Promise<void> {
  const { client } = kube;
  for (const definition of parseAllDocuments(
    readFileSync(path.join(CHART, 'files/custom-resources.yaml'), 'utf8'),
  ))
    await client.create(
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
      definition.toJS() as ApiObject,
    );
  const { cert, key } = tenant.clientCertificate!;
  const files = { 'ca.crt': tenant.certificates!.ca, 'tls.crt': cert, 'tls.key': key };
  const data = Object.fromEntries(
    Object.entries(files).map(([name, file]) => [name, readFileSync(file, 'base64')]),
  );
  const entry = { secretName: 'etcd-client' };
  const namespaces = Array.from({ length: CLUSTERS }, (_, index) => `clusters-${index}`);
  await forEachConcurrently(namespaces, { atOnce: 8 }, async (namespace) => {
    const secrets = `/api/v1/namespaces/${namespace}/secrets`;
    await client.create('/api/v1/namespaces', { metadata: { name: namespace } });
    await client.create(secrets, { metadata: { name: entry.secretName }, data });
    for (const name of ATTACHED)
      await client.create(secrets, {
        metadata: { name },
        data: { 'tls.key': randomBytes(3300).toString('base64') },
      });
    await client.create(`${GROUP}/namespaces/${namespace}/backuptargets`, {
      apiVersion: 'etcd-kloset.io/v1alpha1',
      kind: 'BackupTarget',
      metadata: { name: 'etcd' },
      spec: {
        store: 'main',
        endpoints: tenant.endpoints,
        tls: { ca: entry, cert: entry, key: entry },
        schedule: { cron: '17 * * * *', paused: true },
        attach: ATTACHED.map((secretName) => ({ secretName })),
      },
    });
  });
}

function startController(): Promise<ServiceProcess> {
  const [apiKeyFile, configFile] = [
    path.join(system.folder, 'api-key'),
    path.join(system.folder, 'controller.yaml'),
  ];
  writeFileSync(apiKeyFile, system.apiKey, { mode: 0o600 });
  const rules = [{ namespaces: ['clusters-*'], stores: ['main'], allowedEndpoints: ['127.0.0.1'] }];
  const settings = { apiUrl: system.apiUrl, apiKeyFile, kubeconfigFile: kube.kubeconfig, rules };
  writeFileSync(configFile, stringify({ controller: settings }));
  return ServiceProcess.start('controller', { configFile, env: CONTAINER });
}

async function countReady(): Promise<number> {
  const { items } = await kube.client.get<{ items: { status?: { conditions?: { reason: string }[] } }[] }>(
    `${GROUP}/backuptargets`,
  );
  return items.filter(({ status }) => status?.conditions?.some(({ reason }) => reason === 'Reached')).length;
}

function readPeakMib({ pid }: ServiceProcess): number {
  return Number(/^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024;
}

/** User and system time, which the kernel counts in hundredths of a second. */
function readCpuSeconds({ pid }: ServiceProcess): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}
