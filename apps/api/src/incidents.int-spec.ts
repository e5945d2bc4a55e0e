import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call, type CallOptions, until } from './spec-support/call.ts';
import { useBackedUpEtcd } from './spec-support/use-backed-up-etcd.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

const SECRETS = Array.from({ length: 25 }, (_, index) => `/registry/secrets/doomed/s-${index}`);
const PRICES = '/registry/configmaps/shop/prices';
const DEPLOYMENT = '/registry/deployments/shop/web';
const POLICY = '/registry/networkpolicies/shop/deny';
const NODE = '/registry/minions/worker-1';
const PLAIN = 'Österreich';
const RECREATED = '/registry/configmaps/shop/recreated';
const EVENT = '/registry/events/shop/web-1';
/** The keys that are deleted for good and are not routine, in the order of their deletion. */
const DELETED = [...SECRETS, PRICES, DEPLOYMENT, POLICY, NODE, PLAIN];

function configMap(colour: string, uid = 'first'): string {
  const metadata = { name: 'prices', namespace: 'shop', uid };
  return JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { colour } });
}

await describeWith(tools, 'the incident routes', ([program]) => {
  const params = { cluster: 'prod' };
  let snapshot: string;
  /** The revisions of the snapshot, of the last write before the deletions, and of the newest write. */
  let base: number, beforeDeletion: number, newest: number;

  const readTimeline = async (query: CallOptions['query'] = {}) =>
    (await call(system.api, 'readTimeline', 200, { key: 'viewer', params, query })).body;
  const search = async (query: CallOptions['query'] = {}, key: CallOptions['key'] = 'reader') =>
    (await call(system.api, 'searchDeleted', 200, { key, params, query })).body;
  const searchKeys = async (...request: Parameters<typeof search>) =>
    (await search(...request)).items.map(({ key }) => key);

  const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
    const client = await etcd.createClient();
    for (const key of [...DELETED, RECREATED, EVENT]) base = Number(await client.put(key, configMap('red')));
    snapshot = await store.backUp('prod', etcd.endpoints);
    beforeDeletion = Number(await client.put(PRICES, configMap('blue')));
    for (const key of [...DELETED, RECREATED, EVENT]) await client.delete(key);
    newest = Number(await client.put(RECREATED, configMap('green', 'second')));
    await store.follow('prod', etcd.endpoints);
    return { clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } } };
  });

  it('count the writes and deletions on the timeline, and report the mass deletion', async () => {
    const { activity, ...timeline } = await readTimeline({ since: '1h ago' });
    const sum = (field: 'writes' | 'deletions' | 'routineDeletions'): number =>
      activity.reduce((total, bucket) => total + bucket[field], 0);
    expect([sum('writes'), sum('deletions'), sum('routineDeletions')]).toEqual([2, DELETED.length + 2, 1]);
    // The follower received the writes late, so on a slow machine they begin a second period.
    expect([timeline.ranges[0]!.verifiedUntil, timeline.ranges.at(-1)!.to]).toEqual([
      expect.any(String),
      newest,
    ]);
    expect(timeline).toMatchObject({
      bucketSeconds: 60,
      gaps: [],
      rollbacks: [],
      massDeletions: [
        {
          deleted: DELETED.length + 1,
          kinds: { secrets: SECRETS.length, configmaps: 2 },
          revisionBefore: beforeDeletion,
          command: expect.stringContaining(`--cluster prod --revision ${beforeDeletion}`) as string,
        },
      ],
    });
    expect((await readTimeline({ since: '7d ago' })).bucketSeconds).toBe(1800);
  });

  it('resolve the newest stored write, a revision and a snapshot, and say which of them is verified', async () => {
    const resolve = async (query: CallOptions['query']) =>
      (await call(system.api, 'resolveRestorePoint', 200, { key: 'viewer', params, query })).body;
    const replayed = { snapshot, isSnapshot: false, verified: false };
    expect(await resolve({ time: 'now' })).toMatchObject({ ...replayed, revision: newest });
    expect(await resolve({ revision: beforeDeletion })).toMatchObject({
      ...replayed,
      revision: beforeDeletion,
    });
    expect(await resolve({ snapshot })).toMatchObject({ revision: base, isSnapshot: true, verified: true });
    const future = await call(system.api, 'resolveRestorePoint', 409, {
      params,
      query: { revision: newest + 1 },
    });
    expect(future.body.code).toBe('moment.none');
  });

  it('browse `latest` at the newest stored write', async () => {
    const request = (query: Record<string, string | number> = {}) =>
      ({ key: 'reader', params: { snapshot: 'latest' }, query: { cluster: 'prod', ...query } }) as const;
    const { api } = system;
    expect((await call(api, 'listSnapshotLevels', 200, request({ recursive: 'true' }))).body).toMatchObject({
      revision: newest,
      items: [{ key: RECREATED }],
    });
    expect((await call(api, 'readKeyValue', 200, request({ key: RECREATED }))).body).toMatchObject({
      revision: newest,
    });
    const { items: namespaces } = (await call(api, 'listSnapshotNamespaces', 200, request())).body;
    expect(namespaces).toHaveLength(1);
    const { next: cursor } = (await call(api, 'listKeyVersions', 200, request({ key: RECREATED, limit: 2 })))
      .body;
    expect(
      (await call(api, 'listKeyVersions', 200, request({ key: RECREATED, cursor: cursor! }))).body.items,
    ).toMatchObject([{ revision: newest }]);
  });

  it('list the deleted keys newest first, without recreated keys and by default without routine ones', async () => {
    const { items, truncated } = await search();
    expect([items.map(({ key }) => key), truncated]).toEqual([DELETED.toReversed(), false]);
    expect(items.find(({ key }) => key === DEPLOYMENT)).toMatchObject({
      group: 'apps',
      resource: 'deployments',
      namespace: 'shop',
      name: 'web',
      snapshot,
      deletedRevision: beforeDeletion + 1 + DELETED.indexOf(DEPLOYMENT),
    });
    expect(await searchKeys({ routine: 'true' })).toEqual([EVENT, ...DELETED.toReversed()]);
    expect(await searchKeys({ until: '1h ago' })).toEqual([]);
  });

  it.each([
    ['prices', [PRICES]],
    ['shop', [POLICY, DEPLOYMENT, PRICES]],
    ['Secret s-24', SECRETS.slice(24)],
    ['deployments.apps', [DEPLOYMENT]],
    ['NetworkPolicy', [POLICY]],
    ['node', [NODE]],
    [PLAIN, [PLAIN]],
    ['prices doomed', []],
  ])('find the deleted keys that match "%s"', async (words, keys) => {
    expect(await searchKeys({ search: words })).toEqual(keys);
  });

  it('restore a deleted object in its last state, which only the change log has', async () => {
    const { snapshot: source, deletedRevision } = (await search({ search: 'prices' })).items[0]!;
    const body = {
      sources: [{ snapshot: source, revision: deletedRevision, keys: [PRICES], deleted: true }],
    };
    const manifest = await call(system.api, 'buildRestoreManifest', 200, { key: 'reader', params, body });
    expect(manifest.body.yaml).toContain('colour: blue');
  });

  it('list a recreated key on request, and restore the content that it had before its deletion', async () => {
    expect(await search({ search: 'recreated' })).toMatchObject({ items: [], recreatedCount: 1 });
    const { items } = await search({ search: 'recreated', recreated: 'true' });
    expect(items).toMatchObject([{ key: RECREATED, recreated: true }]);
    const body = { sources: [{ snapshot, revision: newest, keys: [RECREATED], deleted: true }] };
    const manifest = await call(system.api, 'buildRestoreManifest', 200, { key: 'reader', params, body });
    expect(manifest.body.yaml).toContain('colour: red');
  });

  it('end the command that compares a time with `latest` at the newest stored write', async () => {
    const readCommand = async (beforeTime: string) => {
      const request = { params: { snapshot: 'latest' }, query: { cluster: 'prod', beforeTime } };
      return (await call(system.api, 'readLookCommands', 200, { key: 'viewer', ...request })).body.commands
        .diff;
    };
    expect(await readCommand(new Date().toISOString())).toMatch(/^etcd-kloset diff latest latest --time /);
    expect(await readCommand('24h ago')).toContain(`etcd-kloset diff ${snapshot} latest --store `);
  });

  it('list the bursts of changes with their commands, within the key prefixes of the caller', async () => {
    const list = async (key: CallOptions['key'], query: CallOptions['query'] = {}) =>
      (await call(system.api, 'searchBursts', 200, { key, params, query })).body.items;
    const [change, deletion] = await list('reader', { namespace: 'shop' });
    expect(change!.changes).toEqual([
      { object: 'configmaps shop/prices', change: 'changed', fields: ['data.colour'] },
    ]);
    expect(deletion).toMatchObject({
      namespaces: ['shop'],
      changes: expect.arrayContaining([
        { object: 'configmaps shop/recreated', change: 'replaced', fields: [] },
      ]) as unknown,
      command: expect.stringMatching(
        `^etcd-kloset revert \\d+\\.\\.${newest} --scope namespace/shop --store STORE --cluster prod --key-file identity.txt$`,
      ) as string,
    });
    const visible = (await list('shop-reader')).flatMap(({ changes }) => changes.map(({ object }) => object));
    expect(new Set(visible)).toEqual(new Set(['configmaps shop/prices', 'configmaps shop/recreated']));
  });

  it('show a limited API key nothing outside its key prefixes and its clusters', async () => {
    expect(await searchKeys({}, 'shop-reader')).toEqual([PRICES]);
    for (const operation of ['readTimeline', 'resolveRestorePoint', 'searchDeleted', 'searchBursts'] as const)
      await call(system.api, operation, 404, { key: 'red-reader', params });
  });

  it('show a gap where etcd compacted writes that the change log lacks', async () => {
    const client = await system.etcd.createClient();
    await client.put('unseen', '1');
    await client.compact(await client.put('unseen', '2'), true);
    await system.store.backUp('prod', system.etcd.endpoints);
    const { ranges, gaps } = await until(readTimeline, (timeline) => timeline.gaps.length > 0);
    expect(ranges.slice(-2).map(({ to }) => to)).toEqual([newest, newest + 2]);
    expect(gaps).toEqual([{ begins: expect.any(String) as string, ends: ranges.at(-1)!.begins }]);
    expect(await searchKeys()).toEqual(DELETED.toReversed());
  });
});

await describeWith(tools, 'the search for deleted Helm records', ([program]) => {
  const record = (name: string): string => `/registry/secrets/shop/sh.helm.release.v1.${name}`;
  const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
    const client = await etcd.createClient();
    for (const name of ['web.v9', 'web.v10', 'gone.v1', 'cut.v1', 'cut.v2'])
      await client.put(record(name), configMap('red'));
    await store.backUp('prod', etcd.endpoints);
    for (const name of ['web.v9', 'gone.v1', 'cut.v2']) await client.delete(record(name));
    await store.follow('prod', etcd.endpoints);
    return { clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } } };
  });

  it('counts a record as routine only if its release has a newer one', async () => {
    const search = async (routine: string): Promise<unknown[]> => {
      const request = { key: 'reader', params: { cluster: 'prod' }, query: { routine } } as const;
      return (await call(system.api, 'searchDeleted', 200, request)).body.items.map(({ key }) => key);
    };
    expect(await search('false')).toEqual(['cut.v2', 'gone.v1'].map(record));
    expect(await search('true')).toEqual(['cut.v2', 'gone.v1', 'web.v9'].map(record));
  });
});
