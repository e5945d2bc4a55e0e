import { type BackupJob, type JobQueue, keys, openQueue, queueDepths } from '@etcd-kloset/jobs/internal';
import {
  describeWith,
  EtcdCluster,
  requireEtcd,
  requireRedis,
  reserveFreePorts,
  TcpProxy,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { type Job } from 'bullmq';
import { backupThroughApi, callApi, committed } from '../support/services/api-calls.ts';
import { fillRandom } from '../support/services/fill-random.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { triggerSchedules } from '../support/services/trigger-schedules.ts';

const listNames = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, index) => `${prefix}${index + 1}`);
const [REQUESTED, SCHEDULED, SILENT, LARGE] = [
  listNames('request', 7),
  listNames('schedule', 3),
  listNames('silent', 8),
  listNames('large', 3),
];

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'a worker with one slot', () => {
  let small: EtcdCluster;
  let large: EtcdCluster;
  let silentLink: TcpProxy;
  let slowLink: TcpProxy;
  let system: TestSystem;
  let backups: JobQueue<'backups.main'>;
  let chunks: JobQueue<'chunks'>;

  beforeAll(async () => {
    [small, large] = await Promise.all([EtcdCluster.start(), EtcdCluster.start()]);
    await fillRandom(await small.createClient(), 1);
    // The size of the file makes a database large. Its free pages are streamed, but need not be stored.
    const client = await large.createClient();
    await fillRandom(client, 65 * 1024 * 1024);
    await client.delete('/random/', '/random0');
    await large.etcdctl(['compaction', '--physical', String(await client.put('/kept', 'first'))]);
    await client.put('/kept', 'second');
    const startProxy = ({ endpoints }: EtcdCluster): Promise<TcpProxy> =>
      TcpProxy.start(Number(new URL(endpoints[0]!).port));
    [silentLink, slowLink] = await Promise.all([startProxy(small), startProxy(large)]);
    silentLink.interruptNetwork('blackhole');
    const [closedPort] = await reserveFreePorts(1);
    // The schedule is never due by itself.
    const schedule = { cron: `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *` };
    const define = (names: readonly string[], endpoint: string) =>
      names.map(
        (name) =>
          [
            name,
            { store: 'main', endpoints: [endpoint] as string[], onlyEndpoints: true, schedule },
          ] as const,
      );
    system = await TestSystem.start({
      redisServer: await requireRedis(),
      stores: ['main'],
      configuration: {
        clusters: Object.fromEntries([
          ...define([...REQUESTED, ...SCHEDULED, 'begun'], small.endpoints[0]!),
          ...define(['failing'], `127.0.0.1:${closedPort!}`),
          ...define(SILENT, `127.0.0.1:${silentLink.port}`),
          ...define(LARGE, `127.0.0.1:${slowLink.port}`),
        ]),
        workers: { snapshot: { concurrency: 1 } },
      },
    });
    [backups, chunks] = [openQueue(system.redis, 'backups.main'), openQueue(system.redis, 'chunks')];
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
  });
  afterAll(async () => {
    await Promise.all([backups.close(), chunks.close()]);
    await system.stop();
    await Promise.all([small.stop(), large.stop(), silentLink.close(), slowLink.close()]);
  });

  const findJob = (
    cluster: string,
    fits: (job: Job<BackupJob>) => boolean | Promise<boolean> = () => true,
  ): Promise<Job<BackupJob>> =>
    pollUntil(
      async () => {
        const job = ((await backups.getJobs()) as (Job<BackupJob> | undefined)[]).find(
          (each) => each?.data.cluster === cluster,
        );
        return job !== undefined && (await fits(job)) && job;
      },
      { intervalMs: 250 },
    );
  const schedule = async (clusters: readonly string[]): Promise<void> => {
    for (const cluster of clusters) {
      await triggerSchedules(system.redis, [cluster]);
      await findJob(cluster);
    }
  };
  const listStarted = async (): Promise<string[]> =>
    (await system.redis.client.xrange(keys.events(system.redis.prefix), '-', '+'))
      .map(([, fields]) => JSON.parse(fields.at(-1)!) as { type: string; subject: string })
      .flatMap(({ type, subject }) => (type === 'backup.started' ? subject : []));

  it('starts requests, schedules and retries in this order, and a schedule after every three requests', async () => {
    await schedule(['failing']);
    await findJob('failing', ({ priority }) => priority === 2);
    await backups.pause();
    await findJob('failing', async (job) => (await job.getState()) === 'prioritized');
    const { length: earlierStarts } = await listStarted();
    await schedule(SCHEDULED);
    for (const cluster of REQUESTED) await callApi(system, 'POST', `/v1/clusters/${cluster}/backups`);
    expect(await queueDepths(system.redis, ['backups.main'])).toMatchObject([{ waiting: 11 }]);
    await backups.resume();

    await pollUntil(async () => (await listStarted()).length >= earlierStarts + 11, { intervalMs: 500 });
    expect((await listStarted()).slice(earlierStarts, earlierStarts + 11)).toEqual([
      ...['request1', 'request2', 'request3', 'schedule1'],
      ...['request4', 'request5', 'request6', 'schedule2'],
      ...['request7', 'schedule3', 'failing'],
    ]);
    for (const cluster of [...REQUESTED, ...SCHEDULED]) await committed(system, (await findJob(cluster)).id!);
  });

  it('commits a scheduled backup before it starts a requested one', async () => {
    await chunks.pause();
    await schedule(['begun']);
    const begun = await findJob('begun', (job) => job.isWaitingChildren());
    await backups.pause();
    await callApi(system, 'POST', '/v1/clusters/request1/backups');
    await chunks.resume();
    await pollUntil(async () => !(await begun.isWaitingChildren()));
    expect((await backups.getWaiting()).map(({ data }) => data.cluster)).toEqual(['begun', 'request1']);
    await backups.resume();
    await committed(system, begun.id!);
  });

  it('waits for several silent clusters at once, and backs up another one meanwhile', async () => {
    await schedule(SILENT);
    await pollUntil(
      async () => (await backups.getActive()).filter(({ data }) => SILENT.includes(data.cluster)).length > 2,
    );
    expect(await backupThroughApi(system, 'request2')).toMatchObject({ proof: 'proven' });
    for (const cluster of SILENT)
      await callApi(system, 'POST', `/v1/jobs/${(await findJob(cluster)).id!}/cancel`);
  });

  it('reads a small database beside a large one, and the other large ones afterwards without losing an attempt', async () => {
    slowLink.setLinkSpeed({ bytesPerSecond: 1024 * 1024 });
    await schedule(LARGE);
    for (const cluster of LARGE.slice(1)) await findJob(cluster, ({ data }) => data.isLarge === true);
    expect(await backupThroughApi(system, 'request3')).toMatchObject({ proof: 'proven' });
    expect((await findJob('large1')).data.step).toBe('read');

    slowLink.setLinkSpeed({ bytesPerSecond: undefined });
    for (const cluster of LARGE) {
      await committed(system, (await findJob(cluster)).id!);
      expect((await findJob(cluster)).attemptsMade).toBe(1);
    }
  });
});
