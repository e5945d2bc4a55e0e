/* A cluster of the configuration file, as `kubeadm.enabled` had one, joins by the manual's steps. Each test continues the one before. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import { describeWith, EtcdCluster, needs, requireRedis, run, temporaryFolder } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { parse, stringify } from 'yaml';
import { inRepository, listShellBlocks, text } from '../../shipping/support/repository.ts';
import { PROGRAM, runJson } from '../support/command.ts';
import { JoinJob, readJoinVariables } from '../support/hosts/join-job.ts';
import { generateServiceAccountKey, KubeadmHost } from '../support/hosts/kubeadm-host.ts';
import { clientOf } from '../support/services/api-calls.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

/** Only these services use a cluster's connection and its tunnel. */
const RESTARTED_SERVICES = ['api', 'snapshot-worker'] as const;
const home = temporaryFolder();
const params = { path: { cluster: 'kubernetes' } };

await describeWith(requireRedis(), 'a management cluster that the chart backed up', (redisServer) => {
  const withPrograms = needs({ program: 'curl' }, { program: 'jq' });
  let etcd: EtcdCluster;
  let system: TestSystem;
  let running: ServiceProcess[];

  const readCluster = () => bodyOf(clientOf(system).GET('/v1/clusters/{cluster}', { params }));

  async function runBlock(block: string): Promise<string> {
    const [defineKloset] = /^kloset\(\).*\n/m.exec(text('docs/monitoring.md'))!;
    const script = `etcd-kloset() { '${process.execPath}' '${PROGRAM}' "$@"; }\n${defineKloset}${block}`;
    const env = {
      PATH: process.env['PATH'],
      HOME: home,
      KLOSET_API: `${system.apiUrl}/v1`,
      KLOSET_KEY: system.apiKey,
    };
    return (await run('bash', ['-eo', 'pipefail', '-c', script], { env })).stdout;
  }

  /** Runs the program of `helm test` without a cluster's name. */
  async function runSmokeTest(): Promise<string> {
    const args = [inRepository('apps/installer/dist/main.js'), 'smoke-test'];
    const env = { API_URL: system.apiUrl, API_KEY: system.apiKey };
    return (await run(process.execPath, args, { env })).stdout;
  }

  async function restart(change: (old: Required<ConfigurationInput>) => object): Promise<void> {
    expect(await Promise.all(running.map((service) => service.stop()))).toEqual(
      RESTARTED_SERVICES.map(() => 0),
    );
    const configuration = parse(readFileSync(system.configFile, 'utf8')) as Required<ConfigurationInput>;
    writeFileSync(system.configFile, stringify({ ...configuration, ...change(configuration) }));
    running = await system.runAll(RESTARTED_SERVICES);
  }

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ tls: 'mutual' });
    await etcd.etcdctl(['put', 'order', 'paid']);
    const { cert: certFile, key: keyFile } = etcd.clientCertificate!;
    const tls = { caFile: etcd.certificates!.ca, certFile, keyFile };
    const configuration = {
      api: { publicUrl: 'https://backups.example.net', storeScan: '10s' },
      clusters: { kubernetes: { store: 'main', endpoints: etcd.endpoints, tls, rpo: '2h' } },
    };
    system = await TestSystem.start({ redisServer, stores: ['main'], configuration });
    [running] = await Promise.all([
      system.runAll(RESTARTED_SERVICES),
      system.runAll(['chunk-worker', 'storage-writer']),
    ]);
  });
  afterAll(async () => {
    await JoinJob.stopAll();
    await system.stop();
    await etcd.stop();
  });

  withPrograms.it(
    'has a critical problem while it has left the configuration, and has not joined',
    async () => {
      expect(await runSmokeTest()).toMatch(/^ok +Backup of kubernetes/m);
      const [, createKey] = listShellBlocks('docs/services/management-cluster.md');
      const joinKey = { ...(JSON.parse(await runBlock(createKey!)) as object), image: 'etcd-kloset' };
      await restart(({ api }) => ({ clusters: {}, api: { ...api, joinKeys: [joinKey] } }));
      await pollUntil(
        async () => {
          const { data } = await clientOf(system).GET('/v1/clusters/{cluster}', { params });
          return data?.status.health.problems.some(({ code }) => code === 'cluster.left-out') === true;
        },
        { intervalMs: 1000 },
      );
    },
  );

  withPrograms.it("keeps its name and history after the handover, and gets its key's settings", async () => {
    const before = (await readCluster()).status.newest!.id;
    const { key } = JSON.parse(readFileSync(path.join(home, 'management-key.json'), 'utf8')) as {
      key: string;
    };
    const host = new KubeadmHost(path.join(home, 'host'), {
      etcd,
      member: etcd.members[0]!,
      serviceAccountKey: generateServiceAccountKey(),
    });
    const job = new JoinJob(host, await readJoinVariables(system.apiUrl, key), 'kubernetes');
    await job.waitForLog('add-clusters.md');
    writeFileSync(path.join(home, 'job.log'), job.log);
    const [handOver] = /^ *until JOIN_ID=[^]*?kloset -X PATCH .*(?= &&)/m.exec(text('docs/upgrading.md'))!;
    await runBlock(handOver.replace(/kubectl [^|]*/, 'cat ~/job.log '));
    await job.completeRound();

    expect(await runSmokeTest()).toMatch(
      /^ok +Backup of kubernetes: .*proven\nok +Host files of kubernetes/m,
    );
    expect(await readCluster()).toMatchObject({ followSeconds: 60, objectiveSeconds: 7200 });
    await pollUntil(
      async () =>
        (await readCluster()).status.health.problems.every(({ code }) => code !== 'cluster.left-out'),
      { intervalMs: 1000 },
    );
    const inStore = [...storeArguments(system.stores['main']!), '--cluster', 'kubernetes'];
    expect(await runJson(['snapshots', ...inStore])).toContainEqual(
      expect.objectContaining({ snapshot: before }),
    );
  });

  withPrograms.it(
    'passes the test right after a restart of the services, which its tunnel does not block',
    async () => {
      await restart(() => ({}));
      expect(await runSmokeTest()).toMatch(/^ok +Backup of kubernetes: .*proven$/m);
    },
  );
});
