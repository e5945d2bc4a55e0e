import { existsSync, readFileSync } from 'node:fs';
import { type components } from '@etcd-kloset/client';
import { findRetriedFailures } from '@etcd-kloset/jobs/internal';
import { parseSnapshotRecord } from '@etcd-kloset/kloset';
import { type ServiceName } from '@etcd-kloset/platform';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { Installation, MINUTE_MS, WORKERS } from '../support/monitoring/installation.ts';
import { ServiceKeys } from '../support/monitoring/service-keys.ts';
import { backupThroughApi, committed } from '../support/services/api-calls.ts';

const SERVICES: readonly ServiceName[] = ['api', ...WORKERS, 'follower', 'store-keeper'];
const TIMEOUT_MS = 8 * MINUTE_MS;

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'a key rotation', () => {
  const site = new Installation();
  let keys: ServiceKeys;
  let writes = 0;

  beforeAll(async () => {
    await site.start();
    site.configureCluster({ follow: '2s' });
    keys = new ServiceKeys(site);
    await keys.issue();
    await site.backUp('--cluster', 'edge');
    await site.command(['policy', 'set', '--cluster', 'edge', '--max-age', '2h', '--yes']);
    await keys.run(SERVICES);
    await site.awaitFollower();
  }, TIMEOUT_MS);
  afterAll(() => site.stop());

  /** @returns the key epoch of the new snapshot */
  async function writeAndBackUp(cluster = 'prod'): Promise<number> {
    await site.client.put('/k/0', `write ${++writes}`);
    const { snapshot, proof } = await backupThroughApi(site.system, cluster);
    expect(proof).toBe('proven');
    const file = site.listObjects('snapshots').find((name) => name.includes(snapshot))!;
    return parseSnapshotRecord(readFileSync(file), file).epoch;
  }
  const awaitProblemOf = (services: string): Promise<void> =>
    site.until(`the problem names ${services}`, async () =>
      (await site.listProblems()).some(({ cause }) =>
        cause.includes(`new key of the store main: ${services}.`),
      ),
    );
  const readHealth = async (cluster: string): Promise<components['schemas']['ClusterHealth']> =>
    (await site.call<components['schemas']['Cluster']>('GET', `/v1/clusters/${cluster}`)).status.health;

  it(
    'opens one problem before any service has the new key, and takes newer backups for no damage',
    async () => {
      await site.command(['keys', 'rotate', '--overlap', '7d']);
      await keys.issue();
      await awaitProblemOf('api, chunk-worker, follower, snapshot-worker, store-keeper');

      await site.backUp('--cluster', 'edge', '--key-file', keys.issuedWriterKeyFile);
      await site.until(
        'the API has read the backup',
        async () => (await readHealth('edge')).status !== 'healthy',
      );
      expect(await readHealth('edge')).toMatchObject({
        status: 'unknown',
        summary: expect.stringContaining('were rotated') as string,
      });
      for (const task of ['prune', 'check'] as const) {
        const startedAt = new Date().toISOString();
        await site.call('POST', `/v1/stores/main/maintenance/${task}`);
        await site.until(`the ${task}`, async () => {
          const { last, failed, state } = (
            await site.call<components['schemas']['Maintenance']>('GET', '/v1/stores/main/maintenance')
          )[task];
          expect(failed).toBeUndefined();
          return state === 'idle' && (last?.finishedAt ?? '') > startedAt;
        });
      }
      await site.awaitRound();
      expect(await site.listProblems()).toMatchObject([{ code: 'key.expiring', severity: 'warning' }]);

      const status = await site.command(
        ['status', '--cluster', 'edge', '--json', '--key-file', site.store.writerKeyFile],
        1,
      );
      expect(JSON.parse(status.stdout)).toMatchObject({ problems: [{ code: 'key.expiring' }] });
    },
    TIMEOUT_MS,
  );

  it(
    'fails no backup while the services get the new key one by one, and uses it once all have it',
    async () => {
      keys.deliver(['snapshot-worker']);
      expect(await writeAndBackUp()).toBe(1);
      keys.deliver(['api']);
      await site.call('PUT', '/v1/clusters/added', { store: 'main', endpoints: site.etcd.endpoints });
      expect(await writeAndBackUp('added')).toBe(1);
      keys.deliver(['follower', 'store-keeper']);
      await awaitProblemOf('chunk-worker');
      expect(await writeAndBackUp()).toBe(1);

      keys.deliver(['chunk-worker']);
      // The pause is long, because each attempt is a whole backup.
      await pollUntil(async () => (await writeAndBackUp()) === 2, { intervalMs: 8000 });
      await site.until('the end of the problem', async () => (await site.listProblems()).length === 0);
      await site.until('a segment with the new key', async () => {
        await site.client.put('/k/0', `write ${++writes}`);
        const header = Buffer.from('KLF\x01\x01\x02', 'latin1');
        return site
          .listObjects('followed')
          .some((file) => existsSync(file) && readFileSync(file).indexOf(header) === 0);
      });
      await site.awaitFollower();
      const restored = await site.command(['get', 'latest', '/k/0', '--cluster', 'prod', '--time', 'now']);
      expect(restored.stdout).toContain(`write ${writes}`);
      await site.command(['check', '--read-data']);
      expect((await readHealth('edge')).status).toBe('healthy');
      expect(site.receivers.listTitles('slack')).toEqual([
        '[WARNING] Old key still in use',
        '[RESOLVED] Old key still in use',
      ]);
    },
    TIMEOUT_MS,
  );

  it(
    'lets a backup wait for the key of the chunk worker if there is no overlap, and reports that as critical',
    async () => {
      await site.command(['keys', 'rotate']);
      await keys.issue();
      keys.deliver(SERVICES.filter((service) => service !== 'chunk-worker'));
      await site.client.put('/k/0', 'after the second rotation');
      const { job } = await site.call<{ job: { id: string } }>('POST', '/v1/clusters/prod/backups');
      await site.until('the chunk waits', async () =>
        (await findRetriedFailures(site.system.redis, ['chunks'])).some(({ code }) => code === 'key.epoch'),
      );
      await site.until('the problem', async () =>
        (await site.listProblems()).some(
          ({ code, severity }) => code === 'key.expiring' && severity === 'critical',
        ),
      );
      keys.deliver(['chunk-worker']);
      expect(await committed(site.system, job.id)).toMatchObject({ proof: 'proven' });
      expect(await site.call('GET', `/v1/jobs/${job.id}`)).toMatchObject({ attempts: { made: 1 } });
    },
    TIMEOUT_MS,
  );
});
