/* Retention in the ordinary life of the services: requested backups, a data loss with a replica, and a key rotation. */
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type components } from '@etcd-kloset/client';
import { requestBackup, waitForBackup } from '@etcd-kloset/jobs';
import { clusterByName, readSummary } from '@etcd-kloset/kloset';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { runCommand, runJson } from '../support/command.ts';
import { Installation, type OpenProblem, WORKERS } from '../support/monitoring/installation.ts';
import { openAsOwner } from '../support/open-as-owner.ts';
import { committed } from '../support/services/api-calls.ts';

type Maintenance = components['schemas']['Maintenance'];

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'retention by the services', () => {
  let site: Installation;
  /** The snapshots whose lifetime outlasts the tests. */
  let keptIds: string[];

  const findFile = (name: string): string => path.join(site.folder, name);

  async function queueThroughApi(cluster: string, keepForSeconds?: number): Promise<string> {
    const route = `/v1/clusters/${cluster}/backups`;
    return (await site.call<{ job: { id: string } }>('POST', route, { keepForSeconds })).job.id;
  }

  async function backUpThroughApi(keepForSeconds?: number): Promise<string> {
    return (await committed(site.system, await queueThroughApi('prod', keepForSeconds))).snapshot;
  }

  async function backUpThroughQueue(keepForSeconds: number): Promise<string> {
    const { request } = await requestBackup(site.system.redis, { cluster: 'prod', keepForSeconds });
    return (await waitForBackup(site.system.redis, request)).snapshot;
  }

  async function listIds(store = 'main'): Promise<string[]> {
    const route = `/v1/snapshots?cluster=prod&store=${store}`;
    return (await site.call<{ items: { id: string }[] }>('GET', route)).items.map(({ id }) => id).reverse();
  }

  /** Prunes after the newest snapshot has been replicated, because retention waits for the copies. */
  async function prune(): Promise<Maintenance['prune']> {
    await site.until('the copies', async () => {
      const copiedIds = await listIds('offsite');
      return (await listIds()).every((id) => copiedIds.includes(id));
    });
    const route = '/v1/stores/main/maintenance';
    const read = async () => (await site.call<Maintenance>('GET', route)).prune;
    await site.until('an idle worker', async () => (await read()).state === 'idle');
    await site.call('POST', `${route}/prune`);
    await site.until('the prune', async () => (await read()).state === 'idle');
    return read();
  }

  async function findProblems(codes: RegExp): Promise<OpenProblem[]> {
    return (await site.listProblems()).filter(({ code }) => codes.test(code));
  }

  beforeAll(async () => {
    site = new Installation();
    await site.start({
      places: (folder) => ({ offsite: { url: path.join(folder, 'offsite'), like: 'main' } }),
    });
    const maintenanceKeyFile = findFile('maintenance.key');
    await site.command(['keys', 'maintenance', '--output', maintenanceKeyFile]);
    site.configureStore({ replicateTo: ['offsite'], retention: { keepLast: 1 }, maintenanceKeyFile });
    await site.configureSigningKey();
    await site.run(['api', ...WORKERS, 'store-keeper']);
  });
  afterAll(() => site.stop());

  it('continues after a burst of requested backups, and keeps each for its lifetime', async () => {
    const beforeUpgrade = await backUpThroughApi();
    await prune();
    const fromApi = await backUpThroughApi(3600);
    const fromQueue = await backUpThroughQueue((30 * DAY_MS) / 1000);
    await backUpThroughQueue(0);
    for (let count = 0; count < 4; count++) await backUpThroughApi(0);
    const newest = await backUpThroughApi(0);

    const { last, failed } = await prune();
    expect([last?.stopped, failed]).toEqual([[], undefined]);
    keptIds = [beforeUpgrade, fromApi, fromQueue];
    expect(await listIds()).toEqual([...keptIds, newest]);
    expect(await findProblems(/^(retention|policy)\./)).toEqual([]);
    const { store, ring } = await openAsOwner(site.store);
    const summaries = await Promise.all(
      keptIds.map((id) => readSummary(clusterByName(store, ring, 'prod'), id)),
    );
    await store.storage.close();
    expect(summaries.map(({ keepForMs }) => keepForMs)).toEqual([7 * DAY_MS, 3_600_000, 30 * DAY_MS]);
  });

  it('holds the backup from before a data loss until one confirmation, which covers the replica', async () => {
    const lastGood = (await listIds()).at(-1)!;
    await site.client.delete('/k/', '/k0');
    await backUpThroughApi(0);
    await backUpThroughApi(0);
    expect((await prune()).last?.stopped).toMatchObject([{ error: { code: 'retention.collapse' } }]);
    expect(await listIds()).toContain(lastGood);
    await site.awaitRound();
    const alarms = /^(etcd|retention)\./;
    expect((await findProblems(alarms)).filter(({ causedBy }) => causedBy === undefined)).toMatchObject([
      { code: 'etcd.mass-deletion', store: 'main' },
    ]);

    const [deletion] = await findProblems(/^etcd\./);
    await site.call('POST', '/v1/clusters/prod/confirmations', { incidents: [deletion!.incident] });
    await site.until('the end of all alarms', async () => (await findProblems(alarms)).length === 0);
    const newest = await backUpThroughApi(0);
    expect((await prune()).last?.stopped).toEqual([]);
    expect(await listIds()).toEqual([...keptIds, newest]);
    const inReplica = ['--store', site.system.stores['offsite']!.folder, '--cluster', 'prod'];
    await site.until(
      'the confirmation in the replica',
      async () =>
        (await site.runCommand(['forget', ...inReplica, '--keep-last', '9', '--dry-run'])).code === 0,
    );
  });

  it('works with old and new keys during a rotation, and names the cluster with the old key', async () => {
    const hostKeyFile = findFile('edge.key');
    await site.command(['keys', 'writer', '--cluster', 'edge', '--output', hostKeyFile]);
    writeFileSync(
      findFile('setup.json'),
      JSON.stringify({ role: 'member', name: 'cp1', retention: [], channels: [] }),
    );
    const onHost = {
      ETCD_KLOSET_HOST_CONFIG: site.folder,
      STATE_DIRECTORY: site.folder,
      ETCD_KLOSET_STORE: site.store.folder,
      ETCD_KLOSET_CLUSTER: 'edge',
      ETCD_KLOSET_ENDPOINTS: site.etcd.endpoints.join(),
      ETCD_KLOSET_WRITER_KEY_FILE: hostKeyFile,
    };
    await runJson(['backup'], onHost);

    await site.command(['keys', 'rotate', '--overlap', '7d']);
    await site.command(['keys', 'writer', '--output', findFile('new.key')]);
    renameSync(findFile('new.key'), site.store.writerKeyFile);
    await site.until('both problems', async () => (await findProblems(/^key\./)).length > 1);
    expect(
      (await findProblems(/^key\./)).toSorted((a, b) => a.clusters.length - b.clusters.length),
    ).toMatchObject([
      { code: 'key.expiring', cause: expect.stringContaining('store-keeper') as string },
      { code: 'key.expiring', store: 'main', clusters: ['edge'] },
    ]);

    const job = await queueThroughApi('edge');
    await site.until("the host's answer", async () =>
      (await runCommand(['run-unit', 'status'], onHost)).stderr.includes('has requested a backup'),
    );
    await committed(site.system, job);
    const expiring = await backUpThroughApi(0);
    const newest = await backUpThroughApi(0);
    // The maintenance worker still has its old key.
    const { last, failed } = await prune();
    expect([last?.stopped, failed]).toEqual([[], undefined]);
    expect(await listIds()).toEqual(expect.arrayContaining([...keptIds, newest]));
    expect(await findProblems(/^(retention|policy|maintenance|store|copy)\./)).toEqual([]);

    await site.command(['keys', 'maintenance', '--output', findFile('new.key')]);
    renameSync(findFile('new.key'), findFile('maintenance.key'));
    await site.until('a prune with the new key', async () => {
      await prune();
      return !(await listIds()).includes(expiring);
    });

    const renewal = await site.call<{ key: string }>('POST', '/v1/stores/main/cluster-keys', {
      cluster: 'edge',
    });
    writeFileSync(hostKeyFile, renewal.key);
    await runJson(['backup'], onHost);
    await site.until('the end of the problem', async () => (await findProblems(/^key\./)).length === 0);
  });
});
