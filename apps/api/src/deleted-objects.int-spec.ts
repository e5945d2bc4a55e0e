import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call, type CallOptions, until } from './spec-support/call.ts';
import { useBackedUpEtcd } from './spec-support/use-backed-up-etcd.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

const PAGES = Array.from({ length: 5 }, (_, index) => `configmaps/shop/page-${index}`);
const LOST = [...PAGES, 'jobs/shop/migrate', 'namespaces/shop'];
const OWNED = {
  ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', controller: true }],
};

function build(kind: string, key: string, metadata: object = {}, status?: object): [string, string] {
  const object = {
    apiVersion: 'v1',
    kind,
    metadata: { name: key.split('/').at(-1), uid: key, ...metadata },
    status,
  };
  return [`/registry/${key}`, JSON.stringify(object)];
}

await describeWith(tools, 'the objects of a deleted namespace', ([program]) => {
  const params = { cluster: 'prod' };
  const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
    const client = await etcd.createClient();
    for (const entry of [
      build('Namespace', 'namespaces/shop'),
      ...PAGES.map((key) => build('ConfigMap', key)),
      ...['migrate', 'wipe'].map((name) => build('Job', `jobs/shop/${name}`)),
      build('Pod', 'pods/shop/web-1', OWNED),
    ])
      await client.put(...entry);
    await store.backUp('prod', etcd.endpoints);
    await client.delete('/registry/jobs/shop/wipe');
    await client.put(...build('ConfigMap', PAGES[0]!, { labels: { edited: 'true' } }));
    const deletionTimestamp = new Date().toISOString();
    await client.put(
      ...build('Namespace', 'namespaces/shop', { deletionTimestamp }, { phase: 'Terminating' }),
    );
    for (const key of ['pods/shop/web-1', ...PAGES.slice(0, 2)]) await client.delete(`/registry/${key}`);
    await store.follow('prod', etcd.endpoints);
    return { clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } } };
  });

  const search = async (query: CallOptions['query']) =>
    (await call(system.api, 'searchDeleted', 200, { key: 'reader', params, query })).body;
  /** The keys of each incident. */
  const listKeys = async (query: CallOptions['query']): Promise<string[][]> =>
    Array.from(Map.groupBy((await search(query)).items, ({ incident }) => incident).values(), (items) =>
      items.map(({ key }) => key!.replace('/registry/', '')).sort(),
    );
  let incident: string;

  it('are all listed while it is terminating, without owned pods and earlier deletions', async () => {
    const { items } = await until(
      async () => (await call(system.api, 'listOpenProblems', 200, { key: 'viewer' })).body,
      (problems) => problems.items.some(({ code }) => code === 'etcd.mass-deletion'),
    );
    const problem = items.find(({ code }) => code === 'etcd.mass-deletion')!;
    incident = problem.incident!;
    expect(problem.cause).toMatch(/^The namespace shop was deleted after revision \d+\.$/);
    expect(await listKeys({ incident })).toEqual([LOST]);
    expect(await listKeys({ search: 'shop' })).toEqual([LOST, ['jobs/shop/wipe']]);
    const { body } = await call(system.api, 'searchBursts', 200, { key: 'reader', params });
    expect(body.items.at(-1)).toMatchObject({
      objects: LOST.length,
      summary: 'namespace shop deleted, and 6 more',
    });
  });

  it('are the same under the first id of the alert once it is gone, in their versions from before the deletion', async () => {
    const client = await system.etcd.createClient();
    for (const key of LOST.slice(2)) await client.delete(`/registry/${key}`);
    await system.store.follow('prod', system.etcd.endpoints);
    expect(await listKeys({ incident })).toEqual([LOST]);
    const { items } = await search({ incident });
    const sources = [
      { snapshot: items[0]!.snapshot, revision: items[0]!.revision!, keys: items.map(({ key }) => key!) },
    ];
    const { body } = await call(system.api, 'buildRestoreManifest', 200, {
      key: 'reader',
      params,
      body: { sources },
    });
    expect([body.included.length, body.remarks]).toEqual([LOST.length, []]);
    expect(body.yaml).toContain('edited');
  });

  it('are still listed after etcd has lost its data', async () => {
    const member = system.etcd.members[0]!;
    await member.kill();
    await member.removeData();
    await member.start({ extraFlags: ['--initial-cluster', `${member.name}=${member.peerUrl}`] });
    await system.store.backUp('prod', system.etcd.endpoints);
    await until(
      async () => (await call(system.api, 'readTimeline', 200, { key: 'viewer', params })).body,
      ({ rollbacks }) => rollbacks.length > 0,
    );
    expect(await listKeys({ incident })).toEqual([LOST]);
  });

  it.each(['deletion/2020-01-01T00:00/999', 'deletion/2020-99-99T00:00/1'])(
    'are not found for %s',
    async (id) => {
      const { body } = await call(system.api, 'searchDeleted', 404, {
        key: 'reader',
        params,
        query: { incident: id },
      });
      expect(body.code).toBe('revert.not-stored');
    },
  );
});
