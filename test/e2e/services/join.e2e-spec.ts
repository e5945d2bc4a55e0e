/* Runs `etcd-kloset join` on the hosts of real etcd clusters, against the real services. Each test continues the one before. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { bodyOf, type KlosetClient } from '@etcd-kloset/client';
import { deriveJoinId } from '@etcd-kloset/etcd';
import { claimTunnel, deriveTunnelId, keys } from '@etcd-kloset/jobs/internal';
import { newApiKey } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  ForwardProxy,
  requireRedis,
  reserveFreePorts,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { HOUR_MS, pollUntil } from '@etcd-kloset/timing';
import { listShellBlocks, text } from '../../shipping/support/repository.ts';
import { runCommand, runJson } from '../support/command.ts';
import { JoinJob, readJoinVariables } from '../support/hosts/join-job.ts';
import { CA_KEY_TEXT, generateServiceAccountKey, KubeadmHost } from '../support/hosts/kubeadm-host.ts';
import { backupThroughApi, clientOf } from '../support/services/api-calls.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

interface Snapshot {
  readonly snapshot: string;
  readonly attachments: readonly Record<string, unknown>[];
}

const folder = temporaryFolder();
const [fleetKey, narrowKey] = [newApiKey('fleet'), newApiKey('narrow')];
const serviceAccountKey = generateServiceAccountKey();
const params = { path: { cluster: 'prod' } };

await describeWith(requireRedis(), 'a kubeadm cluster with a join key', (redisServer) => {
  let etcd: EtcdCluster;
  let otherEtcd: EtcdCluster;
  let system: TestSystem;
  let api: KlosetClient;
  let hosts: KubeadmHost[];
  /** A host of another cluster, which has not joined at the start of a test. */
  let stranger: KubeadmHost;

  let variables: NodeJS.ProcessEnv;
  let jobs: JoinJob[];

  const join = (host: KubeadmHost, cluster?: string, more: NodeJS.ProcessEnv = {}): JoinJob =>
    new JoinJob(host, { ...variables, ...more }, cluster);
  const createStranger = (): KubeadmHost =>
    new KubeadmHost(path.join(folder, randomUUID()), {
      etcd: otherEtcd,
      member: otherEtcd.members[0]!,
      serviceAccountKey: generateServiceAccountKey(),
    });
  /** Waits for a line of a new job, and stops the job. @returns its log */
  const expectLog = async (job: JoinJob, text: string): Promise<string> => {
    await job.waitForLog(text);
    expect(await job.stop()).toMatchObject({ code: 0, stdout: '' });
    return job.log;
  };
  const readCluster = (cluster = 'prod') =>
    bodyOf(api.GET('/v1/clusters/{cluster}', { params: { path: { cluster } } }));
  const inStore = (cluster = 'prod'): string[] => [
    ...storeArguments(system.stores['main']!),
    '--cluster',
    cluster,
  ];
  const pretendSilence = (ms: number): Promise<number> =>
    system.redis.client.hset(keys.schedule(system.redis.prefix, 'join-confirmed'), 'prod', Date.now() - ms);
  const listWarnings = async (): Promise<string[]> =>
    (await readCluster()).status.health.warnings.map(({ code }) => code);

  /** Waits for the backup that a change has started, and restores its host files. */
  async function restoreNextHostFiles(change: () => Promise<void>): Promise<string> {
    const before = (await api.GET('/v1/clusters/{cluster}', { params })).data?.status.newest?.id;
    await change();
    await pollUntil(
      async () => {
        const { newest, running } = (await readCluster()).status;
        return running === undefined && newest !== undefined && newest.id !== before;
      },
      { intervalMs: 300 },
    );
    const target = path.join(folder, `restored-${before ?? 'first'}`);
    await runJson(['restore', 'latest', ...inStore(), '--output', `${target}.db`, '--attachments', target]);
    return target;
  }

  beforeAll(async () => {
    const common = { store: 'main', image: 'etcd-kloset' };
    const joinKeys = [
      {
        ...common,
        name: 'fleet',
        hash: fleetKey.hash,
        schedule: { cron: '0 0 1 1 *' },
        rpo: '366d',
        labels: { team: 'shop' },
      },
      { ...common, name: 'narrow', hash: narrowKey.hash, maxClusters: 1, schedule: { cron: '0 0 1 1 *' } },
    ];
    const configuration = {
      api: { publicUrl: 'https://backups.example.net', joinKeys },
      clusters: { configured: { store: 'main' } },
    };
    [etcd, otherEtcd, system] = await Promise.all([
      EtcdCluster.start({ tls: 'mutual', members: 2 }),
      EtcdCluster.start({ tls: 'mutual' }),
      TestSystem.start({
        redisServer,
        stores: ['main'],
        places: { main: { url: path.join(folder, 'store'), configuration: { identityFile: undefined } } },
        configuration,
      }),
    ]);
    await etcd.etcdctl(['put', 'order', 'paid']);
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
    api = clientOf(system);
    variables = await readJoinVariables(system.apiUrl, fleetKey.token);
    hosts = etcd.members.map(
      (member) =>
        new KubeadmHost(path.join(folder, member.name), {
          etcd,
          member,
          serviceAccountKey,
          clusterName: 'prod',
        }),
    );
  });
  beforeEach(() => {
    stranger = createStranger();
  });
  afterAll(async () => {
    await JoinJob.stopAll();
    await system.stop();
    await Promise.all([etcd.stop(), otherEtcd.stop()]);
  });

  it("joins under kubeadm's name with the key's settings, and is backed up with the files of the preset", async () => {
    const restored = await restoreNextHostFiles(async () => {
      jobs = [join(hosts[0]!)];
      await jobs[0]!.waitForLog('The cluster prod has joined.');
      await jobs[0]!.waitForLog(`waits for the join jobs of ${etcd.members[1]!.endpoint}`);
      jobs.push(join(hosts[1]!));
      for (const job of jobs) await job.completeRound();
    });
    expect(await readCluster()).toMatchObject({
      endpoints: etcd.endpoints.toSorted(),
      storedCredentials: { fields: ['tunnelKey'] },
      schedule: { cron: '0 0 1 1 *' },
      objectiveSeconds: 366 * 86_400,
      fullEverySeconds: 86_400,
      labels: { team: 'shop' },
      status: { newest: { proof: 'proven' } },
    });
    expect(readFileSync(path.join(restored, 'etc/kubernetes/pki/ca.key'), 'utf8')).toBe(CA_KEY_TEXT);

    await runJson([
      'backup',
      ...inStore('by-preset'),
      '--attach-preset',
      'kubeadm',
      '--attach-root',
      hosts[0]!.root,
    ]);
    const byPreset = path.join(folder, 'by-preset');
    await runJson([
      'restore',
      'latest',
      ...inStore('by-preset'),
      '--output',
      `${byPreset}.db`,
      '--attachments',
      byPreset,
    ]);
    await run('diff', ['-r', restored, byPreset]);
    const describeFiles = async (cluster: string): Promise<unknown[]> =>
      (await runJson<Snapshot>(['show', 'latest', ...inStore(cluster)])).attachments.map(({ name, mode }) => [
        name,
        mode,
      ]);
    expect(await describeFiles('prod')).toEqual(await describeFiles('by-preset'));
  });

  it('writes nothing to the store in rounds that find nothing new, whichever host runs them', async () => {
    const listDecisions = (): string[] =>
      readdirSync(system.stores['main']!.folder, { recursive: true, encoding: 'utf8' })
        .filter((name) => !name.includes('monitoring'))
        .sort();
    const { version } = await readCluster();
    const before = listDecisions();
    await jobs[1]!.stop();
    jobs[1] = join(hosts[1]!);
    await Promise.all(jobs.map((job) => job.completeRound()));
    expect(listDecisions()).toEqual(before);
    expect(await readCluster()).toMatchObject({ version });
  });

  it("sends a renewed certificate and an upgrade's manifests, and keeps the administrator's changes", async () => {
    const changes = { labels: { team: 'search' }, objectiveSeconds: 365 * 86_400 };
    await bodyOf(api.PATCH('/v1/clusters/{cluster}', { params, body: changes }));
    const renewed = await etcd.certificates!.client('renewed');
    const restored = await restoreNextHostFiles(async () => {
      hosts[0]!.setKubernetesVersion('v1.34.3');
      hosts[0]!.setClientCertificate(renewed);
      await jobs[0]!.waitForLog('was updated');
    });
    expect(
      readFileSync(path.join(restored, 'etc/kubernetes/manifests/kube-apiserver.yaml'), 'utf8'),
    ).toContain('v1.34.3');
    expect(await readCluster()).toMatchObject({ ...changes, status: { newest: { proof: 'proven' } } });
  });

  it('keeps the stored host files, and says so, while a file of the API server is missing', async () => {
    await jobs[0]!.completeRound();
    const { version } = await readCluster();
    hosts[0]!.setKubernetesVersion('v1.34.3', '--encryption-provider-config=/etc/kubernetes/pki/keys.yaml');
    await jobs[0]!.waitForLog('its host files cannot be sent');
    await jobs[0]!.waitForLog('keys.yaml');
    expect(await readCluster()).toMatchObject({ version });
    await pretendSilence(7 * HOUR_MS);
    expect(await listWarnings()).toContain('join.stopped');
  });

  it('lets another host take over from one that does not report, which ends the warning', async () => {
    const restored = await restoreNextHostFiles(() => jobs[1]!.completeRound());
    expect(existsSync(path.join(restored, 'etc/kubernetes/pki/ca.key'))).toBe(true);
    expect(await readCluster()).toMatchObject({ join: { member: etcd.members[1]!.name } });
    expect(await listWarnings()).not.toContain('join.stopped');
    hosts[0]!.write('/etc/kubernetes/pki/keys.yaml', '{}');
    await jobs[0]!.completeRound();
  });

  it('encrypts the host files for no other key than the pinned one', async () => {
    await jobs[1]!.stop();
    const { version } = await readCluster();
    const otherKey = { ETCD_KLOSET_HOST_FILES_KEY: Buffer.alloc(32, 9).toString('base64') };
    await expectLog(join(hosts[1]!, undefined, otherKey), "is not a key of the cluster's store");
    expect(await readCluster()).toMatchObject({ version });
    jobs[1] = join(hosts[1]!);
  });

  it('follows the members while a host is replaced, also when it is suspended', async () => {
    await bodyOf(api.PATCH('/v1/clusters/{cluster}', { params, body: { suspended: true } }));
    const [oldMember, keptMember] = etcd.members;
    const member = await pollUntil(() => etcd.addLearner().catch(() => undefined), { intervalMs: 1000 });
    const newHost = new KubeadmHost(path.join(folder, member.name), {
      etcd,
      member,
      serviceAccountKey,
      clusterName: 'prod',
    });
    const newJob = join(newHost);
    const changeMember = async (change: string, name: string): Promise<void> => {
      const { stdout: list } = await etcd.etcdctl(['member', 'list'], { member: 1 });
      const id = new RegExp(`^(\\w+), started, ${name},`, 'm').exec(list)![1]!;
      await pollUntil(
        () =>
          etcd.etcdctl(['member', change, id], { member: 1 }).then(
            () => true,
            () => false,
          ),
        { intervalMs: 500 },
      );
    };
    await changeMember('promote', member.name);
    await newJob.completeRound();
    await changeMember('remove', oldMember!.name);
    await jobs[1]!.completeRound();
    expect(await readCluster()).toMatchObject({
      endpoints: [keptMember!.endpoint, member.endpoint].sort(),
      join: { hosts: [keptMember!.endpoint, member.endpoint].sort().map((endpoint) => ({ endpoint })) },
      suspended: true,
    });
    await bodyOf(api.PATCH('/v1/clusters/{cluster}', { params, body: { suspended: null } }));
  });

  it("refuses kubeadm's default name, and says how to give one", async () => {
    const { code, stderr } = await runCommand(['join', '--host-root', stranger.root], variables);
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringContaining('create configmap etcd-kloset-cluster') as string,
    });
  });

  it('gives another cluster no name that exists, is configured, has backups or is retired', async () => {
    await bodyOf(api.POST('/v1/clusters', { body: { name: 'retired', store: 'main' } }));
    await bodyOf(api.DELETE('/v1/clusters/{cluster}', { params: { path: { cluster: 'retired' } } }));
    const before = await readCluster();
    for (const name of ['prod', 'configured', 'by-preset', 'retired']) {
      await expectLog(join(stranger, name), 'belongs to another cluster');
      // The job of a compromised cluster need not ask first.
      const job = {
        secret: before.join!.id.repeat(2),
        hostKey: randomUUID().padEnd(43, 'A'),
        process: randomUUID(),
      };
      const tunnelId = deriveTunnelId(deriveJoinId(job.secret), job.hostKey);
      await claimTunnel(system.redis, tunnelId, { process: job.process, url: system.apiUrl }, HOUR_MS);
      const members = [{ name: 'a', endpoint: otherEtcd.endpoints[0]! }];
      const { error } = await clientOf({ apiUrl: system.apiUrl, apiKey: fleetKey.token }).PUT(
        '/v1/join/clusters/{cluster}',
        {
          params: { path: { cluster: name } },
          body: { ...job, hostFilesKey: '', etcd: { etcdClusterId: '1', members, member: 'a' } },
        },
      );
      expect(error).toMatchObject({ code: 'join.name-taken' });
    }
    expect(await readCluster()).toMatchObject({ version: before.version });
  });

  it('keeps its name under another one, also a taken one, until the first name is retired', async () => {
    await expectLog(join(stranger, 'shop'), 'is up to date');
    await expectLog(join(stranger, 'prod'), 'still backed up under that name, and not as prod');
    const job = join(stranger, 'store');
    await job.waitForLog('This cluster has joined as shop');
    await expect(readCluster('store')).rejects.toMatchObject({ code: 'cluster.unknown' });
    expect(await backupThroughApi(system, 'shop')).toMatchObject({ proof: 'proven' });

    await bodyOf(api.DELETE('/v1/clusters/{cluster}', { params: { path: { cluster: 'shop' } } }));
    await job.completeRound();
    await expectLog(job, 'The cluster store has joined.');
  });

  it('logs the id and the key that `services sign` shows, also while the API is down', async () => {
    await expectLog(join(stranger, 'signed'), 'has joined');
    const { id, hosts: joinedHosts } = (await readCluster('signed')).join!;
    await expectLog(
      join(stranger, 'signed', { ETCD_KLOSET_API: `http://127.0.0.1:${(await reserveFreePorts(1))[0]!}` }),
      `This host has the join id ${id} and the key ${joinedHosts![0]!.key}.`,
    );
  });

  it("refuses more clusters than the key's limit, and an API key in place of a join key", async () => {
    const narrow = { ETCD_KLOSET_API_KEY: narrowKey.token };
    await expectLog(join(createStranger(), 'first', narrow), 'has joined');
    await expectLog(join(stranger, 'second', narrow), 'has its limit of 1 clusters');
    await expectLog(join(stranger, 'second', { ETCD_KLOSET_API_KEY: system.apiKey }), 'no known join key');
    await expect(readCluster('second')).rejects.toMatchObject({ code: 'cluster.unknown' });
    await bodyOf(api.DELETE('/v1/clusters/{cluster}', { params: { path: { cluster: 'first' } } }));
    await expectLog(join(stranger, 'second', narrow), 'has joined');
  });

  it('reaches the API through the proxy that the environment names, and without TLS only if the user allows it', async () => {
    const proxy = await ForwardProxy.start();
    const target = `api.example.test:${new URL(system.apiUrl).port}`;
    const proxied = { ...variables, ETCD_KLOSET_API: `http://${target}`, HTTP_PROXY: proxy.host };
    try {
      expect(await runCommand(['join', '--host-root', stranger.root], proxied)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('ETCD_KLOSET_ALLOW_HTTP=api.example.test') as string,
      });
      const allowed = { ...proxied, ETCD_KLOSET_ALLOW_HTTP: 'api.example.test' };
      await expectLog(join(stranger, 'proxied', allowed), 'is up to date');
    } finally {
      proxy.stop();
    }
    expect(new Set(proxy.targets)).toEqual(new Set([target]));
  });

  it('says so if another server answers, and waits as long as a Retry-After says', async () => {
    const requestTimes: number[] = [];
    const server = createServer((_, response) => {
      const isFirst = requestTimes.push(performance.now()) === 1;
      response
        .writeHead(isFirst ? 429 : 200, isFirst ? { 'retry-after': '3' } : {})
        .end('<html>Sign in</html>');
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await expectLog(join(stranger, 'lost', { ETCD_KLOSET_API: url }), 'no sign-in page').finally(() =>
      server.close(),
    );
    // A slow machine can only lengthen the pause.
    expect(requestTimes[1]! - requestTimes[0]!).toBeGreaterThan(2900);
  });

  it('opens no other route and no session to a join key', async () => {
    const { paths } = (await (await fetch(`${system.apiUrl}/openapi.json`)).json()) as {
      paths: Record<string, Record<string, { security?: unknown }>>;
    };
    const acceptedRoutes: string[] = [];
    for (const [route, operations] of Object.entries(paths))
      for (const [method] of Object.entries(operations).filter(
        ([, { security }]) => security === undefined,
      )) {
        const { status } = await fetch(system.apiUrl + route.replaceAll(/\{\w+\}/g, 'prod'), {
          method: method.toUpperCase(),
          headers: { authorization: `Bearer ${fleetKey.token}` },
        });
        if (status !== 401) acceptedRoutes.push(route);
      }
    expect(acceptedRoutes.sort()).toEqual([
      '/v1/join/clusters/{cluster}',
      '/v1/join/clusters/{cluster}/checks',
      '/v1/join/clusters/{cluster}/connections/{ticket}',
      '/v1/join/clusters/{cluster}/tunnel',
      '/v1/join/manifest',
    ]);
    const { response } = await api.POST('/v1/session', { body: { key: fleetKey.token } });
    expect(response.status).toBe(401);
  });

  it('is not ready while the services cannot back up a new cluster', async () => {
    await otherEtcd.etcdctl(['user', 'add', 'root:secret']);
    await otherEtcd.etcdctl(['user', 'grant-role', 'root', 'root']);
    await otherEtcd.etcdctl(['user', 'add', 'reader:secret']);
    await otherEtcd.etcdctl(['role', 'add', 'reader']);
    await otherEtcd.etcdctl(['role', 'grant-permission', 'reader', 'read', '--prefix', '']);
    await otherEtcd.etcdctl(['user', 'grant-role', 'reader', 'reader']);
    await otherEtcd.etcdctl(['auth', 'enable']);
    stranger.setClientCertificate(await otherEtcd.certificates!.client('reader'));
    await expectLog(join(stranger, 'limited'), 'has joined, but the services cannot back it up');
    const restarted = join(stranger, 'limited');
    await restarted.waitForLog('the services cannot back it up');
    await otherEtcd.etcdctl(['auth', 'disable']);
    await restarted.completeRound();
    await restarted.stop();
  });

  it("adopts a cluster that was registered by hand with the manual's command, and does not revive it once it is retired", async () => {
    const manual = { path: { cluster: 'manual' } };
    const body = {
      store: 'main',
      endpoints: ['https://127.0.0.1:1'],
      labels: { team: 'old' },
      tls: { serverName: 'old' },
    };
    await bodyOf(api.PUT('/v1/clusters/{cluster}', { params: manual, body }));
    const refusal = await expectLog(join(stranger, 'manual'), 'belongs to another cluster');
    const [defineFunction] = /^kloset\(\).*\n/m.exec(text('docs/monitoring.md'))!;
    const handOver = listShellBlocks('docs/services/add-clusters.md').at(-1)!.replace('/prod', '/manual');
    const JOIN_ID = /"id":"(\w+)"/.exec(refusal)![1]!;
    const env = {
      PATH: process.env['PATH'],
      KLOSET_API: `${system.apiUrl}/v1`,
      KLOSET_KEY: system.apiKey,
      JOIN_ID,
    };
    await run('bash', ['-eo', 'pipefail', '-c', defineFunction + handOver + handOver], { env });
    await expectLog(join(stranger, 'manual'), 'was updated');
    expect(await readCluster('manual')).toMatchObject({
      endpoints: otherEtcd.endpoints,
      labels: { team: 'old' },
    });

    await bodyOf(api.DELETE('/v1/clusters/{cluster}', { params: manual }));
    await expectLog(join(stranger, 'manual'), 'to a retired one');
    await bodyOf(
      api.PUT('/v1/clusters/{cluster}', { params: manual, body: { store: 'main', join: { id: JOIN_ID } } }),
    );
    await expectLog(join(stranger, 'manual'), 'was updated');
    expect(await readCluster('manual')).toMatchObject({
      schedule: { cron: '0 0 1 1 *' },
      labels: { team: 'shop' },
    });
  });
});
