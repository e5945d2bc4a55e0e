import { randomBytes } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type BackupResult } from '@etcd-kloset/jobs';
import { describeWith, EtcdCluster, RedisSentinels, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { runJson } from '../support/command.ts';
import { backupThroughApi, callApi, committed } from '../support/services/api-calls.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { TestSystem } from '../support/services/test-system.ts';

const CLUSTERS = ['one', 'two', 'three'];

await describeWith(Promise.all([requireRedis(), requireEtcd('3.5')]), 'running services', ([program]) => {
  let etcd: EtcdCluster;
  let system: TestSystem;
  let urlFile: string;
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
  });
  afterAll(() => etcd.stop());
  beforeEach(async () => {
    const cluster = { store: 'main', endpoints: [...etcd.endpoints], follow: '10s' };
    const clusters = Object.fromEntries(CLUSTERS.map((name) => [name, cluster]));
    system = await TestSystem.start({ redisServer: program, stores: ['main'], configuration: { clusters } });
    urlFile = path.join(system.folder, 'redis-url');
  });
  afterEach(() => system.stop());

  /** Replaces the file as the kubelet does. */
  function writeUrl(url: string): void {
    writeFileSync(`${urlFile}.new`, `${url}\n`);
    renameSync(`${urlFile}.new`, urlFile);
  }

  function start(url: string): Promise<ServiceProcess[]> {
    writeUrl(url);
    const services = ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'follower'] as const;
    return system.runAll(services, { REDIS_URL_FILE: urlFile });
  }

  /** The API answers with 503 while it has no Redis. */
  async function requestBackup(cluster: string): Promise<string> {
    const request = (): Promise<Response | undefined> =>
      callApi(system, 'POST', `/v1/clusters/${cluster}/backups`).catch(ignoreUnavailable);
    return ((await (await pollUntil(request)).json()) as { job: { id: string } }).job.id;
  }

  /** Runs `disrupt` while the backups wait for a paused storage writer, and then checks them and a later one. */
  async function expectBackupsToSurvive(
    services: ServiceProcess[],
    disrupt: () => Promise<void>,
  ): Promise<void> {
    await Promise.all(CLUSTERS.map((cluster) => backupThroughApi(system, cluster)));
    const writer = services.find(({ service }) => service === 'storage-writer')!;
    const client = await etcd.createClient();
    let revision = 0n;
    for (let key = 0; key < 20; key++) revision = await client.put(`key-${key}`, randomBytes(100_000));
    writer.pause();
    const jobs = await Promise.all(CLUSTERS.map(requestBackup));
    await pollUntil(
      async () =>
        /kloset_staging_bytes\S* [1-9]/.test(await (await callApi(system, 'GET', '/metrics')).text()),
      { intervalMs: 500 },
    );
    const disrupted = disrupt();
    writer.resume();
    await disrupted;
    const waitForCommit = (job: string): Promise<BackupResult> =>
      pollUntil(() => committed(system, job).catch(ignoreUnavailable));
    const results = await Promise.all(jobs.map(waitForCommit));
    results.push(await waitForCommit(await requestBackup('one')));
    for (const result of results)
      expect(result).toMatchObject({ proof: 'proven', revision: Number(revision) });
    expect(services.filter(({ hasEnded }) => hasEnded)).toEqual([]);
    const { folder, identityFile } = system.stores['main']!;
    expect(
      await runJson(['check', '--read-data', '--store', folder, '--key-file', identityFile]),
    ).toMatchObject({ problems: [] });
  }

  it('finish their backups when Sentinel replaces a killed master', async () => {
    const group = await RedisSentinels.start(program, { password: 'secret' });
    try {
      await expectBackupsToSurvive(await start(group.url), () => group.master.kill());
      expect(await group.replica.readLogTail()).toContain('MASTER MODE enabled');
    } finally {
      await group.stop();
    }
  });

  it('finish their backups when the password of Redis is revoked and its file is replaced', async () => {
    const { client } = system.redis;
    const urlWith = (password: string): string =>
      system.redisServer.url.replace('//', `//kloset:${password}@`);
    const setPassword = (password: string): Promise<unknown> =>
      client.call('ACL', 'SETUSER', 'kloset', 'reset', 'on', `>${password}`, '~*', '&*', '+@all');
    await setPassword('old');
    const services = await start(urlWith('old'));
    await expectBackupsToSurvive(services, async () => {
      await setPassword('new');
      // Redis keeps connections that have already logged in.
      await client.call('CLIENT', 'KILL', 'USER', 'kloset');
      // The kubelet needs up to two minutes to update a Secret, so each service is rejected first.
      for (const service of services)
        await service.waitForLogLine((line) => JSON.stringify(line).includes('redis.denied'));
      writeUrl(urlWith('new'));
    });
  });
});

function ignoreUnavailable(error: unknown): undefined {
  const isUnavailable =
    (error as { status?: number }).status === 503 || String(error).includes('answered with 503');
  if (isUnavailable) return undefined;
  throw error;
}
