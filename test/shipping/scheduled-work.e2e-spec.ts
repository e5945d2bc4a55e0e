import { copyFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bodyOf } from '@etcd-kloset/client';
import { connectRedis, drillsQueue, lastRuns, openQueue } from '@etcd-kloset/jobs/internal';
import { type ConfigurationInput, type ServiceName } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  extendedCases,
  reserveFreePorts,
  provideTool,
  RedisServer,
  requireEtcd,
  requireRedis,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { ServiceProcess } from '../e2e/support/services/service-process.ts';
import {
  chartDeployment,
  composeDeployment,
  kustomizeDeployment,
  mountVolumes,
  relocate,
  type ShippedDeployment,
} from './support/deployments.ts';
import { inRepository } from './support/repository.ts';

const folder = temporaryFolder();

type Deployment = readonly [name: string, load: () => Promise<ShippedDeployment>];

const loadKustomization = (): Promise<ShippedDeployment> => kustomizeDeployment(path.join(folder, 'mine'));

const DEPLOYMENTS: readonly Deployment[] = [
  ['compose', composeDeployment],
  ['chart', chartDeployment],
  // The test "get the same files and variables from kustomize as from the chart" extends the chart's case to this one.
  ...extendedCases<Deployment>([['kustomize', loadKustomization]]),
];

const VOLUMES = ['owner', 'keys', 'access', 'signing', 'keeper', 'store', 'redis-url', 'bin'];
const TEMPLATE = path.join(folder, 'template');

/** Creates a store, its replica and all keys. */
async function createVolumes(root: string): Promise<void> {
  const at = (...parts: string[]): string => path.join(root, ...parts);
  for (const name of VOLUMES) mkdirSync(at(name), { recursive: true });
  const cli = `#!/bin/sh\nexec "${process.execPath}" "${inRepository('apps/cli/dist/etcd-kloset.js')}" "$@"\n`;
  writeFileSync(at('bin/etcd-kloset'), cli, { mode: 0o755 });
  const env = {
    ...Object.fromEntries(VOLUMES.map((name) => [name.toUpperCase(), at(name)])),
    STORE: at('store/store'),
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    PATH: [at('bin'), path.dirname(process.execPath), process.env['PATH']].join(path.delimiter),
  };
  await run('/bin/sh', [inRepository('docker/compose/make-store.sh')], { env });
  await run(at('bin/etcd-kloset'), ['init', at('store/replica'), '--copy-keys-from', at('store/store')]);
  copyFileSync(at('keys/signing.key.pub'), at('signing/signing.key.pub'));
}

/** @returns the folder of each compose volume and each Secret */
function copyVolumes(root: string, redisUrl: string): Record<string, string> {
  const at = (name: string): string => path.join(root, name);
  cpSync(TEMPLATE, root, { recursive: true });
  writeFileSync(at('redis-url/url'), redisUrl);
  return {
    ...Object.fromEntries(VOLUMES.map((name) => [name, at(name)])),
    'etcd-kloset-writer-key': at('keys'),
    'etcd-kloset-keeper-key': at('keeper'),
    'etcd-kloset-owner-key': at('owner'),
    'etcd-kloset-definitions': at('signing'),
    'etcd-kloset-redis': at('redis-url'),
  };
}

const tools = Promise.all([
  requireRedis(),
  requireEtcd('3.5'),
  ...(['docker-compose', 'helm', 'kubectl'] as const).map((tool) => provideTool(tool)),
]);

await describeWith(tools, 'services that see only the files of their own container', ([program, drill]) => {
  let etcd: EtcdCluster;
  let server: RedisServer;
  const services: ServiceProcess[] = [];
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    await (await etcd.createClient()).put('/a', 'b');
    await createVolumes(TEMPLATE);
  });
  beforeEach(async () => {
    server = await RedisServer.start(program);
  });
  afterEach(async () => {
    await Promise.all(services.splice(0).map((service) => service.kill()));
    await server.stop();
  });
  afterAll(() => etcd.stop());

  it('get the same files and variables from kustomize as from the chart', async () => {
    const [kustomize, chart] = await Promise.all([loadKustomization(), chartDeployment()]);
    expect(kustomize.containers).toEqual(chart.containers);
    expect({ ...(parse(kustomize.configuration) as object), clusters: {} }).toEqual({
      ...(parse(chart.configuration) as object),
      clusters: {},
    });
  });

  it.each(DEPLOYMENTS)(
    'back up, follow, prune, check and drill on their own schedules: %s',
    async (name, load) => {
      const { configuration, containers } = await load();
      const volumes = copyVolumes(path.join(folder, name, 'volumes'), server.url);
      const secret = (volume: string, file: string): string =>
        readFileSync(path.join(volumes[volume]!, file), 'utf8').trim();
      const [port] = await reserveFreePorts(1);
      const api = { apiUrl: `http://127.0.0.1:${port!}`, apiKey: secret('owner', 'api-key.txt') };
      const shipped = parse(configuration) as Required<ConfigurationInput>;
      const main = shipped.stores['main']!;
      const local: ConfigurationInput = {
        ...shipped,
        redis: shipped.redis.url === undefined ? shipped.redis : { url: server.url },
        // As in the shipped examples, a replica names only the writer key.
        stores: {
          main: { ...main, replicateTo: ['replica'] },
          replica: { url: '/var/lib/etcd-kloset/replica', writerKeyFile: main.writerKeyFile! },
        },
        clusters: {},
        api: { ...shipped.api, listen: { host: '127.0.0.1', port: port! } },
        ops: { host: '127.0.0.1' },
        workers: { drill: { etcd: drill.etcd, etcdutl: drill.etcdutl } },
      };
      const start = async (service: ServiceName): Promise<void> => {
        const root = path.join(folder, name, service);
        const container = containers[service]!;
        mountVolumes(root, container, volumes);
        const configFile = path.join(root, 'etcd-kloset.yaml');
        writeFileSync(configFile, relocate(JSON.stringify(local), root));
        const env = JSON.parse(relocate(JSON.stringify(container.env), root)) as Record<string, string>;
        if (!('ADMIN_KEY_HASH_FILE' in env)) env['ADMIN_KEY_HASH'] = secret('access', 'api-key.hash');
        services.push(await ServiceProcess.start(service, { configFile, env }));
      };

      await Promise.all((['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'] as const).map(start));
      const register = (cluster: string, more: object): Promise<unknown> =>
        bodyOf(
          clientOf(api).PUT('/v1/clusters/{cluster}', {
            params: { path: { cluster } },
            body: { store: 'main', endpoints: [...etcd.endpoints], ...more },
          }),
        );
      await register('prod', { followSeconds: 10 });
      await register('without-snapshots', {});
      await backupThroughApi(api, 'prod');
      await Promise.all((['follower', 'store-keeper', 'drill-worker'] as const).map(start));

      const redis = connectRedis({ url: server.url });
      const drills = openQueue(redis, drillsQueue('main'));
      try {
        for (;;) {
          const problems = services.flatMap(({ log }) =>
            log.filter((line) => /ENOENT|"code":"(key|secret)\./.test(JSON.stringify(line))),
          );
          expect(problems).toEqual([]);
          const { prune, check, followed, drills: done } = await lastRuns(redis, 'main');
          const isDrilled =
            (await drills.getCompleted()).filter(({ id }) => !id!.startsWith('due-')).length === 2;
          if (prune && check && followed.has('prod') && isDrilled) {
            expect([...done.values()]).toMatchObject([{ cluster: 'prod', passed: true }]);
            expect(prune.stopped).toEqual([]);
            break;
          }
          await sleep(500);
        }
        // Each cluster has one job that checks whether it is due, and one drill, even if it has no snapshot.
        const events = await redis.client.xrange(drills.toKey('events'), '-', '+');
        expect(events.filter(([, fields]) => fields[1] === 'added')).toHaveLength(4);
      } finally {
        await drills.close();
        await redis.close();
      }
    },
  );
});
