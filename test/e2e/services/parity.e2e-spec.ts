/* The CLI and the API give the same answers, for a cluster that the services back up and for one that backs itself up. */
import { renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { type CloudEvent, keys } from '@etcd-kloset/jobs/internal';
import { describePolicy, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { Installation, WORKERS } from '../support/monitoring/installation.ts';
import { openAsOwner } from '../support/open-as-owner.ts';

/** The services back up `prod`. */
const CLUSTERS = ['prod', 'edge'] as const;
const DERIVED_TYPES = ['snapshots.forgotten', 'cluster.mass-deletion', 'drill.passed', 'restore.started'];

interface Access {
  readonly actor: string;
  readonly action: string;
  readonly detail: string;
}

interface ListedCluster {
  readonly name: string;
  readonly status: { readonly health: { readonly status: string } };
}

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'the CLI and the API', ([tools]) => {
  let site: Installation;

  const runJson = async <Result>(...words: string[]): Promise<Result> =>
    JSON.parse((await site.command([...words, '--json'])).stdout) as Result;
  const backUpEdge = (): Promise<string> => site.backUp('--cluster', 'edge');
  const findFolder = (store: string): string => site.system.stores[store]!.folder;

  async function backUpBoth(): Promise<void> {
    const { job } = await site.call<{ job: { id: string } }>('POST', '/v1/clusters/prod/backups', {
      keepForSeconds: 0,
    });
    await site.until(
      'the backup',
      async () => (await site.call<{ state: string }>('GET', `/v1/jobs/${job.id}`)).state === 'committed',
    );
    await backUpEdge();
  }

  async function listEvents(): Promise<CloudEvent[]> {
    const { client, prefix } = site.system.redis;
    return (await client.xrange(keys.events(prefix), '-', '+')).map(
      ([, fields]) => JSON.parse(fields[5]!) as CloudEvent,
    );
  }

  async function listDerivedEvents(cluster: string): Promise<string[]> {
    const events = (await listEvents()).filter(
      ({ type, subject, data }) =>
        DERIVED_TYPES.includes(type) && subject === cluster && 'store' in data && data.store === 'main',
    );
    return events.map(({ type }) => type).sort();
  }

  async function readAccess(cluster: string): Promise<Access[]> {
    return (await site.call<{ items: { access: Access[] }[] }>('GET', `/v1/audit?cluster=${cluster}`))
      .items[0]!.access;
  }

  async function expectSameListsAndPolicies(): Promise<void> {
    for (const cluster of CLUSTERS) {
      for (const store of ['main', 'offsite'])
        await site.until(`the lists of ${cluster} in ${store} agree`, async () => {
          const listed = await runJson<{ snapshot: string }[]>(
            'snapshots',
            '--store',
            findFolder(store),
            '--cluster',
            cluster,
          ).catch(() => []);
          const { items } = await site
            .call<{ items: { id: string }[] }>('GET', `/v1/snapshots?cluster=${cluster}&store=${store}`)
            .catch(() => ({ items: [] }));
          return (
            items.length > 0 &&
            items.map(({ id }) => id).join() ===
              listed
                .map(({ snapshot }) => snapshot)
                .reverse()
                .join()
          );
        });
      const { clusters } = await runJson<{ clusters: { policy: ProtectionPolicy }[] }>(
        'policy',
        'show',
        '--cluster',
        cluster,
      );
      const { status } = await site.call<{ status: { policy: object[] } }>('GET', `/v1/clusters/${cluster}`);
      expect(status.policy).toEqual(
        describePolicy(clusters[0]!.policy).map(([setting, value]) => ({ setting, value })),
      );
    }
  }

  beforeAll(async () => {
    site = new Installation();
    await site.start({
      places: (folder) => ({ offsite: { url: path.join(folder, 'offsite'), like: 'main' } }),
    });
    site.configureStore({ replicateTo: ['offsite'], retention: { keepLast: 1 } });
    await site.configureSigningKey();
    // The first prune records the policy of `prod` only if that has a folder.
    await site.backUp();
    await backUpEdge();
    await site.command([
      'policy',
      'set',
      '--cluster',
      'edge',
      '--max-age',
      '2h',
      '--keep-last',
      '1',
      '--delegate',
      '--yes',
    ]);
    await site.run(['api', ...WORKERS, 'store-keeper']);
    // A first prune that comes late would forget snapshots before the tests expect it.
    await site.until('the first prune', async () => {
      const { prune } = await site.call<{ prune: { last?: object } }>('GET', '/v1/stores/main/maintenance');
      return prune.last !== undefined;
    });
    for (let count = 0; count < 2; count++) await backUpBoth();
  });
  afterAll(() => site.stop());

  it('list the same snapshots and policies, and emit the same events for both kinds of cluster', async () => {
    await expectSameListsAndPolicies();
    await site.client.delete('/k/', '/k0');
    await backUpBoth();
    for (const cluster of CLUSTERS) {
      const snapshots = await runJson<{ snapshot: string }[]>('snapshots', '--cluster', cluster);
      await site.command([
        'restore',
        snapshots[0]!.snapshot,
        '--cluster',
        cluster,
        '--output',
        path.join(site.folder, `${cluster}.db`),
      ]);
      await site.command(['drill', '--cluster', cluster, '--etcd', tools.etcd, '--etcdutl', tools.etcdutl!]);
      await site.until(`the mass deletion in ${cluster} and its copy`, async () => {
        const { items } = await site.call<{ items: { id: string }[] }>(
          'GET',
          `/v1/snapshots?cluster=${cluster}&store=offsite`,
        );
        return (
          items[0]?.id === snapshots.at(-1)!.snapshot &&
          (await listDerivedEvents(cluster)).includes('cluster.mass-deletion')
        );
      });
      await site.confirmWithApi(cluster);
    }
    for (const cluster of CLUSTERS)
      await site.until(
        `the events of ${cluster}`,
        async () => (await listDerivedEvents(cluster)).join() === DERIVED_TYPES.toSorted().join(),
      );
    expect(await site.listProblems()).toEqual([]);
    await expectSameListsAndPolicies();
  });

  it('give the same audit trail, which says who changed what', async () => {
    await site.call('PATCH', '/v1/clusters/edge', { labels: { team: 'shop' } });
    for (const cluster of CLUSTERS) {
      await site.call('POST', `/v1/snapshots/latest/pin?cluster=${cluster}`);
      await site.call('POST', '/v1/snapshots/latest/tickets', { cluster });
      await site.call('GET', `/v1/snapshots/latest/download?cluster=${cluster}&store=offsite`);
      const access = await readAccess(cluster);
      expect(access.slice(-3).map(({ action, detail }) => `${action}: ${detail}`)).toEqual([
        'retention: pinned 1 snapshot',
        'ticket: download ticket',
        'download: whole database, from the store offsite',
      ]);
      expect(new Set(access.slice(-3).map(({ actor }) => actor)).size).toBe(1);
      expect(
        (await runJson<{ clusters: { access: Access[] }[] }>('audit', '--cluster', cluster)).clusters[0]!
          .access,
      ).toEqual(access);
    }
    expect((await readAccess('edge')).find(({ action }) => action === 'cluster')?.detail).toContain(
      'registered with the labels "team=shop"',
    );
    await site.call('POST', '/v1/stores/main/maintenance/check');
    for (const cluster of CLUSTERS)
      await site.until(`the entry of the check for ${cluster}`, async () =>
        (await readAccess(cluster)).some(({ detail }) => detail === 'requested a check of the whole store'),
      );
  });

  it('record a download from the replica during an outage of the main store', async () => {
    renameSync(findFolder('main'), `${findFolder('main')}-away`);
    await site.until('the outage', async () =>
      (await listEvents()).some(({ type }) => type === 'store.unreachable'),
    );
    await site.call('GET', '/v1/snapshots/latest/download?cluster=edge&store=offsite');
    renameSync(`${findFolder('main')}-away`, findFolder('main'));
    await site.until('its end', async () =>
      (await listEvents()).some(({ type }) => type === 'store.reachable'),
    );
    expect((await readAccess('edge')).filter(({ action }) => action === 'download')).toHaveLength(2);
  });

  it('agree after a restart, which repeats no event', async () => {
    await site.end('api', 'kill');
    await site.run(['api']);
    await expectSameListsAndPolicies();
    await site.awaitRound();
    for (const cluster of CLUSTERS)
      expect(await listDerivedEvents(cluster)).toEqual(DERIVED_TYPES.toSorted());
  });

  it('keep a cluster whose folder was deleted, until it is retired', async () => {
    const findProblem = async (): Promise<object | undefined> =>
      (await site.listProblems()).find(
        ({ code, clusters, store }) =>
          code === 'backup.missing' && clusters.includes('edge') && store === 'main',
      );
    const { ring } = await openAsOwner(site.store);
    await site.end('store-keeper');
    rmSync(path.join(findFolder('main'), 'clusters', ring.getClusterId('edge')), { recursive: true });
    await site.until('the alarm', async () => (await findProblem()) !== undefined);
    const { stdout } = await site.command(['status', '--json'], 1);
    expect((JSON.parse(stdout) as { problems: object[] }).problems).toContainEqual(
      expect.objectContaining({ code: 'backup.missing', clusters: ['edge'] }),
    );

    await site.end('api', 'kill');
    await site.system.redis.client.flushall();
    await site.run(['api']);
    const listedStates = new Set<string>();
    await site.until('the alarm after the restart', async () => {
      const isOpen = (await findProblem()) !== undefined;
      const { items } = await site.call<{ items: ListedCluster[] }>('GET', '/v1/clusters');
      for (const { name, status } of items) if (name === 'edge') listedStates.add(status.health.status);
      return isOpen;
    });
    expect(listedStates).not.toContain('healthy');
    const titles = site.receivers.listTitles('slack').filter((title) => title.includes('No verified backup'));
    expect(titles.filter((title) => title.includes('RESOLVED'))).toEqual([]);

    await site.call('DELETE', '/v1/clusters/edge');
    await site.until('the end of the alarm', async () => (await findProblem()) === undefined);
  });

  it('do not take a cluster whose snapshots were deleted for a new one', async () => {
    const { ring } = await openAsOwner(site.store);
    rmSync(path.join(findFolder('main'), 'clusters', ring.getClusterId('prod'), 'snapshots'), {
      recursive: true,
    });
    await site.until('the alarm', async () =>
      (await site.listProblems()).some(
        ({ code, clusters }) => code === 'backup.missing' && clusters.includes('prod'),
      ),
    );
  });
});
