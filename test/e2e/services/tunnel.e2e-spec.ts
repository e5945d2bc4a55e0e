/* Three join jobs reach two replicas of the API through a gateway, while parts fail. Each test continues the one before. */
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import path from 'node:path';
import { bodyOf, type components, type KlosetClient } from '@etcd-kloset/client';
import { keys } from '@etcd-kloset/jobs/internal';
import { ACCESS_ENTRY, appendWithDeadline, clusterByName } from '@etcd-kloset/kloset';
import { newApiKey } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  requireRedis,
  reserveFreePorts,
  TcpProxy,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { MINUTE_MS, pollUntil } from '@etcd-kloset/timing';
import { runCommand } from '../support/command.ts';
import { JoinJob, readJoinVariables } from '../support/hosts/join-job.ts';
import { generateServiceAccountKey, KubeadmHost } from '../support/hosts/kubeadm-host.ts';
import { openAsOwner } from '../support/open-as-owner.ts';
import { clientOf } from '../support/services/api-calls.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const folder = temporaryFolder();
const joinKey = newApiKey('fleet');
const serviceAccountKey = generateServiceAccountKey();
const params = { path: { cluster: 'prod' } };

await describeWith(requireRedis(), 'a joined cluster behind a gateway', (redisServer) => {
  let etcd: EtcdCluster;
  /** It stands for a clone, a restored copy and a recovered cluster. */
  let otherEtcd: EtcdCluster;
  let system: TestSystem;
  let api: KlosetClient;
  let gateway: TcpProxy;
  let ports: number[];
  let replicas: ServiceProcess[];
  let variables: NodeJS.ProcessEnv;
  let hosts: KubeadmHost[];
  let jobs: JoinJob[];

  const startReplicas = (): Promise<ServiceProcess[]> =>
    Promise.all(ports.map((port) => system.run('api', { ETCD_KLOSET_API_LISTEN_PORT: String(port) })));
  const createHost = (name: string, cluster: EtcdCluster, index = 0): KubeadmHost =>
    new KubeadmHost(path.join(folder, name), {
      etcd: cluster,
      member: cluster.members[index]!,
      serviceAccountKey,
      clusterName: 'prod',
    });
  const readCluster = (): Promise<components['schemas']['Cluster']> =>
    bodyOf(api.GET('/v1/clusters/{cluster}', { params }));
  const inStore = (): string[] => [...storeArguments(system.stores['main']!), '--cluster', 'prod'];
  const backUp = (): ReturnType<typeof runCommand> =>
    runCommand(['backup', '--api', system.apiUrl, '--cluster', 'prod'], {
      ETCD_KLOSET_API_KEY: system.apiKey,
    });
  const countAnsweringMembers = async (): Promise<number> =>
    (await bodyOf(api.POST('/v1/clusters/{cluster}/probe', { params }))).members.filter(
      ({ status }) => status,
    ).length;
  const waitForAnsweringMembers = (count: number): Promise<unknown> =>
    pollUntil(async () => (await countAnsweringMembers()) === count, { intervalMs: 1000 });
  const waitUntilStored = (key: string, value: string): Promise<unknown> =>
    pollUntil(async () => (await runCommand(['get', 'latest', key, ...inStore()])).stdout.trim() === value, {
      intervalMs: 1000,
    });

  beforeAll(async () => {
    const settings = { store: 'main', image: 'etcd-kloset', schedule: { cron: '0 0 1 1 *' }, follow: '1s' };
    [etcd, otherEtcd, system] = await Promise.all([
      EtcdCluster.start({ tls: 'mutual', members: 3 }),
      EtcdCluster.start({ tls: 'mutual' }),
      TestSystem.start({
        redisServer,
        stores: ['main'],
        configuration: {
          api: {
            publicUrl: 'https://backups.example.net',
            joinKeys: [{ ...settings, name: 'fleet', hash: joinKey.hash }],
          },
        },
      }),
    ]);
    await etcd.etcdctl(['put', 'order', 'paid']);
    ports = [Number(new URL(system.apiUrl).port), ...(await reserveFreePorts(1))];
    [replicas, gateway] = await Promise.all([
      startReplicas(),
      TcpProxy.start(...ports),
      system.runAll(['snapshot-worker', 'chunk-worker', 'storage-writer', 'follower']),
    ]);
    api = clientOf(system);
    variables = await readJoinVariables(`http://127.0.0.1:${gateway.port}`, joinKey.token);
    hosts = etcd.members.map(({ name }, index) => createHost(name, etcd, index));
  });
  afterAll(async () => {
    await JoinJob.stopAll();
    await Promise.all([system.stop(), gateway.close(), etcd.stop(), otherEtcd.stop()]);
  });

  it('joins with all hosts at once, and is backed up, verified and followed without giving away a key', async () => {
    jobs = hosts.map((host) => new JoinJob(host, variables));
    await Promise.all(jobs.map((job) => job.completeRound()));
    expect(await countAnsweringMembers()).toBe(3);
    expect(await backUp()).toMatchObject({ code: 0 });
    await etcd.etcdctl(['put', 'order', 'shipped']);
    await waitUntilStored('order', 'shipped');
    expect(await readCluster()).toMatchObject({ storedCredentials: { fields: ['tunnelKey'] } });
  });

  it('takes an incremental snapshot', async () => {
    await etcd.etcdctl(['put', 'invoice', 'sent']);
    expect(await backUp()).toMatchObject({ code: 0 });
    expect((await runCommand(['show', 'latest', ...inStore()])).stdout).toMatch(/incremental/);
  });

  it('answers a request that offers an upgrade to HTTP/2 as usual', async () => {
    const headers = { connection: 'Upgrade', upgrade: 'h2c' };
    const status = await new Promise((resolve, reject) =>
      request(`${system.apiUrl}/healthz`, { headers }, (response) => resolve(response.resume().statusCode))
        .on('error', reject)
        .end(),
    );
    expect(status).toBe(200);
  });

  it('continues after the gateway has cut all connections', async () => {
    gateway.resetConnections();
    await etcd.etcdctl(['put', 'order', 'delivered']);
    await waitUntilStored('order', 'delivered');
    await waitForAnsweringMembers(3);
  });

  it('completes a backup whose stream the gateway has cut', async () => {
    await bodyOf(api.PATCH('/v1/clusters/{cluster}', { params, body: { fullEverySeconds: null } }));
    for (let index = 0; index < 10; index++)
      await etcd.etcdctl(['put', `large-${index}`, 'x'.repeat(100_000)]);
    await waitUntilStored('large-9', 'x'.repeat(100_000));
    gateway.resetAfterBytes(500_000);
    expect(await backUp()).toMatchObject({ code: 0 });
  });

  it('continues after both replicas were killed, and Redis has lost the tunnels', async () => {
    await Promise.all(replicas.map((replica) => replica.kill()));
    await system.redis.client.del(await system.redis.client.keys(keys.tunnel(system.redis.prefix, '*')));
    await etcd.etcdctl(['put', 'order', 'returned']);
    replicas = await startReplicas();
    await waitUntilStored('order', 'returned');
    await waitForAnsweringMembers(3);
  });

  it('refuses a clone that has the same identity as a connected host', async () => {
    const { version } = await readCluster();
    const clone = new JoinJob(hosts[0]!, variables);
    await clone.waitForLog('Another join job is connected for this host');
    await clone.stop();
    expect(await readCluster()).toMatchObject({ version });
  });

  it('refuses another machine at the address of a connected host, and admits it once that host is gone', async () => {
    const job = new JoinJob(createHost('replacement', etcd, 2), variables);
    await job.waitForLog('has a connected host at');
    await jobs[2]!.stop();
    await job.completeRound();
    jobs[2] = job;
    expect(await countAnsweringMembers()).toBe(3);
  });

  it('keeps the members if one of its hosts starts a cluster of its own', async () => {
    const before = await readCluster();
    await jobs[0]!.stop();
    const { name, peerUrl } = etcd.members[0]!;
    const member = { name, peerUrl, endpoint: otherEtcd.endpoints[0]! };
    const host = new KubeadmHost(hosts[0]!.root, {
      etcd: otherEtcd,
      member,
      serviceAccountKey,
      clusterName: 'prod',
    });
    const job = new JoinJob(host, variables);
    await job.waitForLog('still answers');
    await job.stop();
    expect(await readCluster()).toMatchObject({ version: before.version });
    jobs[0] = new JoinJob(createHost(name, etcd), variables);
    await jobs[0].completeRound();
  });

  it('refuses a restored copy while the original answers, or is only briefly silent', async () => {
    const before = await readCluster();
    const host = createHost('copy', otherEtcd);
    // A copy of a disk has the machine id of its original.
    host.write('/etc/machine-id', readFileSync(path.join(hosts[0]!.root, 'etc/machine-id'), 'utf8'));
    const copy = new JoinJob(host, variables);
    await copy.waitForLog('still answers');
    await Promise.all(jobs.map((job) => job.stop()));
    copy.startRound();
    await copy.waitForLog('has been silent for less than');
    await copy.stop();
    expect(await readCluster()).toMatchObject({ version: before.version, endpoints: before.endpoints });
  });

  it('reaches a member without a quorum through a job that has just started', async () => {
    await Promise.all(etcd.members.slice(1).map((member) => member.stop()));
    jobs = [new JoinJob(hosts[0]!, variables)];
    await waitForAnsweringMembers(1);
    expect(await bodyOf(api.POST('/v1/clusters/{cluster}/probe', { params }))).toMatchObject({
      quorum: false,
    });
  });

  it('hands the name over as soon as a recovery is recorded, although an old host is still connected', async () => {
    const recovered = new JoinJob(createHost('copy', otherEtcd), variables);
    await recovered.waitForLog('still has a connected host');
    const { stdout } = await otherEtcd.etcdctl(['member', 'list', '-w', 'json']);
    const recoveredEtcdCluster = BigInt(/"cluster_id":(\d+)/.exec(stdout)![1]!).toString(16);
    const { store, ring } = await openAsOwner(system.stores['main']!);
    const record = { action: 'recover', detail: 'on copy', recoveredEtcdCluster };
    await appendWithDeadline(clusterByName(store, ring, 'prod'), ACCESS_ENTRY, record, 'team');
    await store.storage.close();
    await recovered.completeRound();
    expect(await readCluster()).toMatchObject({ endpoints: otherEtcd.endpoints, join: { hosts: [{}] } });
    await Promise.all([recovered, ...jobs].map((job) => job.stop()));
  });

  it('hands the name over without a record once its hosts have been silent for ten minutes', async () => {
    await Promise.all(etcd.members.slice(1).map((member) => member.start()));
    const job = new JoinJob(hosts[0]!, variables);
    await job.waitForLog('has been silent for less than');
    await system.redis.client.set(
      keys.joinTakeover(system.redis.prefix, 'prod'),
      Date.now() - 10 * MINUTE_MS,
    );
    await job.completeRound();
    expect(await readCluster()).toMatchObject({ endpoints: etcd.endpoints.toSorted() });
  });
});
