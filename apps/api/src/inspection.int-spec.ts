import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { drillsQueue, keys, openQueue } from '@etcd-kloset/jobs/internal';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis, run } from '@etcd-kloset/testing';
import { parse, parseAllDocuments } from 'yaml';
import { createSlotPool } from './http/concurrency-limits.ts';
import { KeyViewCache } from './inspection/key-view-cache.ts';
import { call, type CallOptions, untilScanned } from './spec-support/call.ts';
import { type KeyName, startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

const WEB = '/registry/configmaps/shop/web';
const DB = '/registry/secrets/shop/db';
const PASSWORD = Buffer.from('hunter2').toString('base64');
/** A Pod that a controller owns. */
const POD = '/registry/pods/shop/web-5-x';
/** Not valid UTF-8. */
const ODD = Buffer.from([0xff, 0x01, 0x0a]);
/** Too long for the name field of a tar header. */
const LONG = `${'a'.repeat(90)}/${'b'.repeat(90)}`;

function object(kind: string, name: string, more: object): string {
  const metadata = { name, namespace: 'shop', uid: 'f3d1', resourceVersion: '9007199254740993' };
  return JSON.stringify({ apiVersion: 'v1', kind, metadata, ...more });
}

const WIDGETS = JSON.stringify({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    names: { plural: 'widgets', kind: 'Widget', shortNames: ['wd'] },
    versions: [{ name: 'v1', served: true, storage: true, subresources: { status: {} } }],
  },
});

await describeWith(tools, 'the contents of a snapshot', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let api: TestApi;
  let snapshot = '';
  /** The revision at which the ConfigMap was first written. */
  let first = 0;
  /** The last revision that has the namespace `lost`. */
  let whole = 0;

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start({ fsync: false }),
      makeTestStore(),
    ]);
    const client = await etcd.createClient();
    await client.put(DB, object('Secret', 'db', { data: { password: PASSWORD } }));
    first = Number(await client.put(WEB, object('ConfigMap', 'web', { data: { colour: 'red' } })));
    await client.put(WEB, object('ConfigMap', 'web', { data: { colour: 'blue' } }));
    await client.put('/registry/configmaps/other/x', object('ConfigMap', 'x', {}));
    await client.put('/registry/configmaps/shop/gone', object('ConfigMap', 'gone', {}));
    await client.delete('/registry/configmaps/shop/gone');
    await client.put('/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com', WIDGETS);
    const widget = object('Widget', 'one', { apiVersion: 'example.com/v1', status: { ready: true } });
    await client.put('/registry/example.com/widgets/shop/one', widget);
    const namespace = (metadata: object): string =>
      JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata });
    await client.put('/registry/namespaces/lost', namespace({ name: 'lost' }));
    whole = Number(await client.put('/registry/configmaps/lost/x', object('ConfigMap', 'x', {})));
    await client.put(
      '/registry/namespaces/lost',
      namespace({ name: 'lost', deletionTimestamp: '2026-12-20T12:00:00Z' }),
    );
    await client.delete('/registry/configmaps/lost/x');
    await client.delete('/registry/namespaces/lost');
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-5', uid: 'a1', controller: true };
    const metadata = { name: 'web-5-x', namespace: 'shop', ownerReferences: [owner] };
    await client.put(POD, JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata }));
    await client.put('plain', 'text');
    await client.put(LONG, 'long');
    await client.put(ODD, ODD);
    snapshot = await store.backUp('prod', etcd.endpoints);
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: { clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } } },
    });
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
  });

  const asked = (
    query: Readonly<Record<string, string | number>> = {},
    key: KeyName = 'reader',
  ): CallOptions => ({ key, params: { snapshot }, query });

  /** The `values.read` audit events. */
  const reported = async (): Promise<unknown[]> =>
    (await api.boot.redis.client.xrange(keys.events(api.boot.redis.prefix), '-', '+')).flatMap(
      ([, fields]) =>
        fields[1] === 'values.read' ? [(JSON.parse(fields[5]!) as { data: unknown }).data] : [],
    );

  it('are counted by namespace and kind', async () => {
    const { items } = (await call(api, 'listSnapshotNamespaces', 200, asked({ revision: whole }))).body;
    expect(items.map(({ namespace, key, kinds }) => [namespace, key, kinds.map(({ kind }) => kind)])).toEqual(
      [
        ['', undefined, ['CustomResourceDefinition', 'Namespace']],
        ['lost', '/registry/namespaces/lost', ['ConfigMap']],
        ['other', undefined, ['ConfigMap']],
        ['shop', undefined, ['ConfigMap', 'Secret', 'widgets.example.com']],
      ],
    );
    expect(items[3]!.kinds[0]).toMatchObject({ prefix: '/registry/configmaps/shop/', keys: 1 });
  });

  it('are listed by level, with key counts and sizes', async () => {
    const { body } = await call(api, 'listSnapshotLevels', 200, asked());
    expect(body).toMatchObject({ snapshot, cluster: 'prod', store: 'main' });
    expect(body.items).toEqual([
      { prefix: '/registry/', keys: 6, size: expect.any(Number) as number },
      { prefix: `${'a'.repeat(90)}/`, keys: 1, size: 4 },
      expect.objectContaining({ key: 'plain', size: 4, version: 1, lease: null }),
      expect.objectContaining({ keyBase64: ODD.toString('base64') }),
    ]);
  });

  it.each([
    { recursive: 'false', prefix: '/registry/configmaps/' },
    { recursive: 'false', prefix: '/reg' },
    { recursive: 'true', prefix: '' },
  ])('are paginated, and a page can be requested twice: %j', async (query) => {
    const { items: all } = (await call(api, 'listSnapshotLevels', 200, asked(query))).body;
    expect(all.length).toBeGreaterThan(1);
    const items: unknown[] = [];
    for (let cursor: string | undefined = ''; cursor !== undefined;) {
      const page = asked({ ...query, limit: 1, ...(cursor !== '' && { cursor }) });
      const { body } = await call(api, 'listSnapshotLevels', 200, page);
      // The repeated request has no cached iterator, as on another replica.
      expect((await call(api, 'listSnapshotLevels', 200, page)).body).toEqual(body);
      items.push(...body.items);
      cursor = body.next;
    }
    expect(items).toEqual(all);
  });

  it('can be searched for part of a key, ignoring case', async () => {
    const found = async (query: Record<string, string>): Promise<unknown[]> =>
      (await call(api, 'listSnapshotLevels', 200, asked(query))).body.items;
    expect(await found({ contains: 'MAPS/SHOP/W', recursive: 'true' })).toEqual([
      expect.objectContaining({ key: WEB }),
    ]);
    expect(await found({ contains: 'shop' })).toEqual([
      expect.objectContaining({ prefix: '/registry/configmaps/', keys: 1 }),
      expect.objectContaining({ prefix: '/registry/example.com/', keys: 1 }),
      expect.objectContaining({ prefix: '/registry/pods/', keys: 1 }),
      expect.objectContaining({ prefix: '/registry/secrets/', keys: 1 }),
    ]);
    expect(await found({ contains: 'shop', prefix: 'plain' })).toEqual([]);
  });

  it('are read key by key, with an audit event for each read', async () => {
    const { body } = await call(api, 'readKeyValue', 200, asked({ key: WEB }));
    expect(body).toMatchObject({
      key: WEB,
      version: 2,
      masked: false,
      object: { kind: 'ConfigMap', data: { colour: 'blue' } },
    });
    expect((await reported()).at(-1)).toEqual({
      cluster: 'prod',
      clusterLabels: {},
      store: 'main',
      snapshot,
      requestedBy: 'reader',
      keys: [WEB],
      masked: true,
    });
    const named = await call(api, 'readKeyValue', 200, asked({ key: 'cm/web', namespace: 'shop' }));
    expect(named.body).toEqual(body);
    const widget = await call(api, 'readKeyValue', 200, asked({ key: 'wd/one', namespace: 'shop' }));
    expect(widget.body.object).toMatchObject({ kind: 'Widget' });
    const odd = await call(api, 'readKeyValue', 200, asked({ key: ODD.toString('base64'), base64: 'true' }));
    expect(odd.body).toMatchObject({ valueBase64: ODD.toString('base64'), masked: false });
    const { yaml, object: none } = (await call(api, 'readKeyValue', 200, asked({ key: WEB, as: 'yaml' })))
      .body;
    // The YAML text preserves integers that JavaScript cannot represent.
    expect([parse(yaml!), none]).toMatchObject([
      { metadata: { resourceVersion: '9007199254740993' } },
      undefined,
    ]);
    const raw = await call(api, 'readKeyValue', 200, asked({ key: WEB, as: 'value' }));
    expect(raw.body.value).toBe(object('ConfigMap', 'web', { data: { colour: 'blue' } }));
  });

  it('have their secrets masked unless a permitted key requests them', async () => {
    for (const as of ['object', 'value']) {
      const { body } = await call(api, 'readKeyValue', 200, asked({ key: DB, as }, 'secrets-reader'));
      expect(body.masked).toBe(true);
      expect(JSON.stringify(body)).not.toContain(PASSWORD);
    }
    const manifest = await call(api, 'readManifest', 409, asked({ key: DB }, 'secrets-reader'));
    expect(manifest.body.code).toBe('look.masked');
    const before = await reported();
    for (const operation of ['readKeyValue', 'readManifest'] as const) {
      const refused = await call(api, operation, 403, asked({ key: DB, showSecrets: 'true' }));
      expect(refused.body.code).toBe('auth.no-secrets');
    }
    expect(await reported()).toEqual(before);
    const { body } = await call(
      api,
      'readKeyValue',
      200,
      asked({ key: DB, showSecrets: 'true' }, 'secrets-reader'),
    );
    expect(body).toMatchObject({ masked: false, object: { data: { password: PASSWORD } } });
    expect((await reported()).at(-1)).toMatchObject({
      requestedBy: 'secrets-reader',
      keys: [DB],
      masked: false,
    });
  });

  it('include every version of a key', async () => {
    const { items } = (await call(api, 'listKeyVersions', 200, asked({ key: WEB }))).body;
    expect(items.map(({ revision, version }) => [revision, version])).toEqual([
      [first, 1],
      [first + 1, 2],
    ]);
    const red = await call(api, 'readKeyValue', 200, asked({ key: WEB, revision: first }));
    expect(red.body.object).toMatchObject({ data: { colour: 'red' } });
    const gone = asked({ key: '/registry/configmaps/shop/gone' });
    expect((await call(api, 'listKeyVersions', 200, gone)).body.items.at(-1)).toMatchObject({
      deleted: true,
    });
    const missing = (await call(api, 'readKeyValue', 404, gone)).body;
    expect(missing.detail).toMatch(/it was deleted at revision \d+/);
    const past = { recursive: 'true', prefix: '/registry/configmaps/', revision: first };
    expect((await call(api, 'listSnapshotLevels', 200, asked(past))).body.items).toEqual([
      expect.objectContaining({ key: WEB, version: 1 }),
    ]);
    const ahead = await call(api, 'readKeyValue', 409, asked({ key: WEB, revision: 1_000_000 }));
    expect(ahead.body.code).toBe('moment.ahead');
  });

  it('include later revisions from the change log', async () => {
    const client = await etcd.createClient();
    const revision = Number(await client.put(WEB, object('ConfigMap', 'web', { data: { colour: 'green' } })));
    await client.put('passing', 'by');
    await client.delete('passing');
    await store.follow('prod', etcd.endpoints);
    const green = await call(api, 'readKeyValue', 200, asked({ key: WEB, revision }));
    expect(green.body.object).toMatchObject({ data: { colour: 'green' } });
    const levels = asked({ recursive: 'true', prefix: '/registry/configmaps/shop/', revision });
    expect((await call(api, 'listSnapshotLevels', 200, levels)).body.items).toEqual([
      expect.objectContaining({ key: WEB, version: 3 }),
    ]);
    const ahead = await call(api, 'readKeyValue', 409, asked({ key: WEB, revision: revision + 3 }));
    expect(ahead.body.code).toBe('moment.ahead');

    // The same works by time, with a header for the precision.
    const { time } = (await call(api, 'readSnapshot', 200, { params: { snapshot } })).body;
    const before = await call(api, 'readKeyValue', 200, asked({ key: WEB, time }));
    expect(before.body.object).toMatchObject({ data: { colour: 'blue' } });
    expect(before.headers.get('x-kloset-moment')).toMatch(`revision=${revision - 1}; written=`);
    const { items } = (await call(api, 'readKeyHistory', 200, asked({ key: 'passing' }))).body;
    expect(items).toMatchObject([{ deleted: true }, { snapshot, revision: revision + 1, size: 2 }]);
    const { items: ranges } = (await call(api, 'listMoments', 200, { params: { cluster: 'prod' } })).body;
    const next = ranges[0]!.ends;
    const latest = { ...asked({ key: WEB, time: next, cluster: 'prod' }), params: { snapshot: 'latest' } };
    const then = await call(api, 'readKeyValue', 200, latest);
    expect(then.body.object).toMatchObject({ data: { colour: 'green' } });
    expect(then.headers.get('x-kloset-moment')).toMatch(
      `revision=${revision + 2}; written=${next}; uncertainty-seconds=`,
    );
    for (const wrong of [`time=${next}&revision=${revision}`, 'time=soon'])
      await call(api, 'readKeyValue', 400, { ...asked(), query: `key=${WEB}&${wrong}` });
    const headers = { authorization: `Bearer ${api.tokens.reader}` };
    const diff = `${api.url}/v1/snapshots/${snapshot}/diff?beforeTime=${time}&time=${next}`;
    const [change] = (await (await fetch(diff, { headers })).text()).split('\n');
    expect(JSON.parse(change!)).toMatchObject({ key: WEB, after: { object: { data: { colour: 'green' } } } });
    await client.put(WEB, object('ConfigMap', 'web', { data: { colour: 'blue' } }));
  });

  it('can be listed as restore points and drilled without an owner key', async () => {
    const writing = await startTestApi({
      redisUrl: redis.url,
      stores: { main: { ...store, withOwner: false } },
      config: { clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } } },
    });
    const queue = openQueue(writing.boot.redis, drillsQueue('main'));
    try {
      await untilScanned(writing, 'main');
      const params = { cluster: 'prod' };
      const taken = (await call(writing, 'readSnapshot', 200, { params: { snapshot } })).body.revision;
      const { items } = (await call(writing, 'listMoments', 200, { params })).body;
      expect(items).toMatchObject([{ from: 1, to: taken + 3, snapshots: [snapshot] }]);

      const drill = (query: Record<string, string | number>): CallOptions => ({
        key: 'operator',
        params,
        query,
      });
      await call(writing, 'drillCluster', 202, drill({ revision: first }));
      const { headers } = await call(writing, 'drillCluster', 202, drill({ time: items[0]!.ends }));
      expect(headers.get('x-kloset-moment')).toMatch(`revision=${taken + 3};`);
      await call(writing, 'drillCluster', 202, drill({}));
      for (const revision of [0, taken + 4])
        expect((await call(writing, 'drillCluster', 409, drill({ revision }))).body.code).toBe('moment.none');
      await call(writing, 'drillCluster', 400, drill({ revision: first, time: items[0]!.ends }));
      expect((await queue.getJobs('waiting', 0, -1, true)).map(({ data }) => data.moment)).toEqual([
        { snapshot, revision: first },
        { snapshot, revision: taken + 3 },
        undefined,
      ]);
    } finally {
      await queue.close();
      await writing.close();
    }
  });

  it('are returned as manifests that kubectl can apply', async () => {
    const headers = { authorization: `Bearer ${api.tokens.reader}` };
    const query = new URLSearchParams({ key: 'configmap/web', namespace: 'shop' }).toString();
    const answer = await fetch(`${api.url}/v1/snapshots/${snapshot}/manifest?${query}`, { headers });
    expect(answer.headers.get('content-type')).toContain('application/yaml');
    expect(parse(await answer.text())).toEqual({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      data: { colour: 'blue' },
      metadata: { name: 'web', namespace: 'shop' },
    });
    // Its CRD has a status subresource, so the status is removed.
    const widget = `${api.url}/v1/snapshots/${snapshot}/manifest?key=wd/one&namespace=shop`;
    expect(parse(await (await fetch(widget, { headers })).text())).not.toHaveProperty('status');
    expect((await call(api, 'readManifest', 409, asked({ key: 'plain' }))).body.code).toBe('look.no-object');
  });

  it('can be combined across namespaces into one manifest in a valid order', async () => {
    const chosen = async (keys: readonly string[], key: KeyName = 'reader', more = ''): Promise<string> => {
      const query = new URLSearchParams(keys.map((each): [string, string] => ['key', each])).toString();
      const answer = await fetch(`${api.url}/v1/snapshots/${snapshot}/manifests?${query}${more}`, {
        headers: { authorization: `Bearer ${api.tokens[key]}` },
      });
      expect([answer.status, answer.headers.get('content-type')]).toEqual([200, 'application/yaml']);
      return answer.text();
    };
    const names = (text: string): unknown[] =>
      parseAllDocuments(text).flatMap((each) => {
        const object = each.toJS() as { kind: string; metadata: { name: string; namespace: string } } | null;
        return object === null ? [] : [`${object.metadata.namespace} ${object.kind} ${object.metadata.name}`];
      });
    const text = await chosen([WEB, DB, 'plain', '/registry/configmaps/']);
    expect(names(text)).toEqual(['shop ConfigMap x', 'shop ConfigMap web']);
    expect(text).toContain(`# Omitted ${DB}: may contain secrets. Use showSecrets=true to include them.\n`);
    expect(text).toContain('# Omitted plain: not recognized as Kubernetes objects.\n');
    expect(text).not.toContain(PASSWORD);
    expect((await reported()).at(-1)).toMatchObject({
      keys: [WEB, '/registry/configmaps/other/x'],
      masked: true,
    });
    expect(await chosen([DB], 'secrets-reader', '&showSecrets=true')).toContain(PASSWORD);

    // Applying the Pod would duplicate the one that its controller creates.
    expect(names(await chosen([POD, WEB]))).toEqual(['shop ConfigMap web']);
    expect(names(await chosen([POD, WEB], 'reader', '&all=true'))).toHaveLength(2);

    const missing = await call(api, 'readManifests', 404, asked({ key: '/registry/configmaps/shop/we' }));
    expect(missing.body.detail).toContain('There is no /registry/configmaps/shop/we in');
    expect((await call(api, 'readManifests', 409, asked({ key: DB }))).body.code).toBe('look.no-object');
    await call(api, 'readManifests', 404, asked({ key: '/registry/configmaps/other/' }, 'shop-reader'));
    await call(api, 'readManifests', 403, asked({ key: DB, showSecrets: 'true' }));
  });

  it('are all accounted for in a restore manifest, which can also hold the last state of deleted keys', async () => {
    const gone = '/registry/configmaps/shop/gone';
    const request = (key: KeyName, more = {}): CallOptions => ({
      key,
      params: { cluster: 'prod' },
      body: {
        sources: [
          { snapshot, keys: [WEB, DB, POD, 'plain'] },
          { snapshot, keys: [gone], deleted: true },
        ],
        ...more,
      },
    });
    const { body } = await call(api, 'buildRestoreManifest', 200, request('reader'));
    expect(body.included.map(({ key }) => key)).toEqual([WEB, gone]);
    expect(body.leftOut.map(({ key, reason }) => [key, reason])).toEqual([
      [DB, 'secret'],
      [POD, 'owned'],
      ['plain', 'not-an-object'],
    ]);
    expect(body.yaml.match(/^kind: .*/gm)).toEqual(['kind: ConfigMap', 'kind: ConfigMap']);
    expect(body.yaml).not.toContain(PASSWORD);
    const complete = await call(
      api,
      'buildRestoreManifest',
      200,
      request('secrets-reader', { all: true, showSecrets: true }),
    );
    expect(complete.body.included).toHaveLength(4);
    expect(complete.body.yaml).toContain(PASSWORD);
    await call(api, 'buildRestoreManifest', 403, request('reader', { showSecrets: true }));
    const hidden = { sources: [{ snapshot, keys: ['/registry/configmaps/lost/x'], deleted: true }] };
    await call(api, 'buildRestoreManifest', 200, request('reader', hidden));
    await call(api, 'buildRestoreManifest', 404, request('shop-reader', hidden));
  });

  it('are exported as files that kubectl can apply, without secrets', async () => {
    const exported = async (query: string, key: KeyName): Promise<Map<string, string>> => {
      const headers = { authorization: `Bearer ${api.tokens[key]}` };
      const answer = await fetch(`${api.url}/v1/snapshots/${snapshot}/export${query}`, { headers });
      expect(answer.status).toBe(200);
      const folder = mkdtempSync(path.join(etcd.folder, 'export-'));
      await writeFile(`${folder}.tar`, Buffer.from(await answer.arrayBuffer()));
      await run('tar', ['-xf', `${folder}.tar`, '-C', folder]);
      const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((each) =>
        each.isFile(),
      );
      return new Map(
        files.map(({ parentPath, name }) => {
          const file = path.join(parentPath, name);
          return [path.relative(folder, file), readFileSync(file, 'utf8')];
        }),
      );
    };
    const files = await exported('', 'reader');
    const web = [...files.keys()].find((name) =>
      /^2-namespaces\/shop\/\d+-configmaps\/web\.yaml$/.test(name),
    );
    expect(parse(files.get(web!)!)).toMatchObject({ kind: 'ConfigMap', data: { colour: 'blue' } });
    expect(files.get('keys-without-slash/plain.value')).toBe('text');
    expect(files.get(`keys-without-slash/${LONG}.value`)).toBe('long');
    expect([...files.values()].join('')).not.toContain(PASSWORD);
    expect(files.get('NOTES.txt')).toMatch(/^Omitted 1 values that may contain secrets/);
    expect((await reported()).at(-1)).toMatchObject({
      keys: expect.arrayContaining([WEB, 'plain']) as string[],
    });

    const widgets = await exported('?namespace=shop&prefix=/registry/example.com/', 'reader');
    expect([...widgets.keys()].sort()).toEqual([
      expect.stringMatching(/widgets\.example\.com\/one\.yaml$/),
      'NOTES.txt',
    ]);
    const lost = await call(api, 'exportObjects', 404, asked({ namespace: 'lost' }));
    expect(lost.body.advice).toContain(`revision=${whole},`);
    expect([...(await exported(`?namespace=lost&revision=${whole}`, 'reader')).keys()]).toHaveLength(3);

    const secrets = await exported('?prefix=/registry/secrets/&showSecrets=true', 'secrets-reader');
    expect([...secrets.values()].join('')).toContain(PASSWORD);
    const none = asked({ prefix: '/registry/configmaps/other/' }, 'shop-reader');
    expect((await call(api, 'exportObjects', 404, none)).body.code).toBe('look.no-such-key');
    const refused = await call(api, 'exportObjects', 403, asked({ showSecrets: 'true' }));
    expect(refused.body.code).toBe('auth.no-secrets');
  });

  it('can be compared with another snapshot or an earlier revision', async () => {
    const diff = async (query: string, key: KeyName = 'reader'): Promise<unknown[]> => {
      const headers = { authorization: `Bearer ${api.tokens[key]}` };
      const answer = await fetch(`${api.url}/v1/snapshots/${snapshot}/diff?${query}`, { headers });
      expect([answer.status, answer.headers.get('content-type')]).toEqual([200, 'application/jsonl']);
      const lines = (await answer.text()).trimEnd().split('\n');
      return lines.map((line) => JSON.parse(line) as unknown);
    };
    const [web, end] = await diff(`beforeRevision=${first}&prefix=${WEB}`);
    expect(web).toMatchObject({
      change: 'changed',
      key: WEB,
      resource: 'configmaps',
      namespace: 'shop',
      name: 'web',
      before: { object: { data: { colour: 'red' } } },
      after: { object: { data: { colour: 'blue' } } },
    });
    expect(end).toMatchObject({ change: null, differ: 1 });
    expect((await reported()).at(-1)).toMatchObject({ snapshot, keys: [WEB] });
    const [asText] = await diff(`beforeRevision=${first}&prefix=${WEB}&as=yaml`);
    expect(asText).toMatchObject({ after: { yaml: expect.stringContaining('colour: blue') as string } });
    expect(JSON.stringify(asText)).not.toContain('resourceVersion');
    const before = await reported();
    const [keyOnly] = await diff(`beforeRevision=${first}&prefix=${WEB}&keysOnly=true`);
    expect(keyOnly).toEqual({
      change: 'changed',
      key: WEB,
      group: null,
      resource: 'configmaps',
      namespace: 'shop',
      name: 'web',
      lookAfter: null,
    });
    expect(await reported()).toEqual(before);

    await etcd.etcdctl(['put', DB, object('Secret', 'db', { data: { password: 'b3RoZXI=' } })]);
    await etcd.etcdctl(['del', 'plain']);
    const later = await store.backUp('prod', etcd.endpoints);
    const since = await diff(`before=${later}`);
    expect(since).toMatchObject([
      { change: 'changed', key: DB, before: { masked: true }, after: { masked: true } },
      { change: 'added', key: 'plain', before: null, after: { value: 'text' } },
      { differ: 2 },
    ]);
    expect(JSON.stringify(since)).not.toMatch(new RegExp(`${PASSWORD}|b3RoZXI`));
    expect(await diff(`before=${later}`, 'shop-reader')).toHaveLength(2);
    expect(await diff(`before=${later}&namespace=shop`)).toMatchObject([{ key: DB }, { differ: 1 }]);
    // Nothing was compacted, so the comparison covers the whole history.
    expect(await diff('prefix=plain')).toMatchObject([{ change: 'added', key: 'plain' }, { differ: 1 }]);

    const key = '/registry/deployments/shop/db';
    await etcd.etcdctl(['put', key, object('Deployment', 'db', { env: [{ name: 'DB', value: 'marked' }] })]);
    const marked = await store.backUp('prod', etcd.endpoints);
    // Without a cluster, the API searches a store for an unknown id only once in five seconds.
    await call(api, 'readSnapshot', 200, { params: { snapshot: marked }, query: { cluster: 'prod' } });
    const query = `before=${marked}&prefix=${key}`;
    await etcd.etcdctl(['del', key]);
    const withValue = (value: string) => ({ object: { env: [{ name: 'DB', value }] } });
    expect((await diff(query))[0]).toMatchObject({
      before: { masked: true, ...withValue('hidden value 1') },
    });
    expect(JSON.stringify(await diff(`${query}&as=yaml`))).toContain('value: hidden value 1');
    expect((await diff(`${query}&showSecrets=true`, 'secrets-reader'))[0]).toMatchObject({
      before: { masked: false, ...withValue('marked') },
    });
  });

  it('provide the history of a key across all snapshots', async () => {
    const history = async (key: string): Promise<unknown[]> =>
      (await call(api, 'readKeyHistory', 200, asked({ key }))).body.items;
    const before = expect.any(String) as string;
    const { body } = await call(api, 'readSnapshot', 200, { params: { snapshot } });
    const [now, then] = (await history(DB)) as { snapshot: string; revision: number }[];
    expect([now, then]).toMatchObject([{ after: body.time }, { snapshot, revision: first - 1 }]);
    expect(now!.snapshot > snapshot).toBe(true);
    const value = await call(api, 'readKeyValue', 200, {
      key: 'secrets-reader',
      params: { snapshot: now!.snapshot },
      query: { key: DB, revision: now!.revision, showSecrets: 'true' },
    });
    expect(value.body.object).toMatchObject({ data: { password: 'b3RoZXI=' } });
    expect(await history('plain')).toMatchObject([
      { deleted: true, after: before },
      { snapshot, size: 4 },
    ]);
    await call(api, 'readKeyHistory', 404, asked({ key: 'plai' }));
    await call(api, 'readKeyHistory', 404, asked({ key: 'plain' }, 'shop-reader'));
  });

  it('are limited to the key prefixes of the caller', async () => {
    const { key } = (await call(api, 'readVersion', 200, { key: 'shop-reader' })).body;
    expect(key.keyPrefixes).toEqual(['/registry/configmaps/shop/', '/registry/secrets/shop/']);
    const recursive = asked({ recursive: 'true' }, 'shop-reader');
    const { items } = (await call(api, 'listSnapshotLevels', 200, recursive)).body;
    expect(items.map((item) => 'key' in item && item.key)).toEqual([WEB, DB]);
    const others: Record<string, string>[] = [{ key: 'plain' }, { key: 'configmap/x', namespace: 'other' }];
    for (const query of others) {
      for (const operation of ['readKeyValue', 'readManifest', 'listKeyVersions'] as const) {
        const { body } = await call(api, operation, 404, asked(query, 'shop-reader'));
        expect(body.code).toBe('look.no-such-key');
      }
    }
    await call(api, 'readKeyValue', 200, asked({ key: WEB }, 'shop-reader'));
  });

  it('yield no value for an unknown object name or a whole kind', async () => {
    for (const key of ['configmap', 'nonsense/web', 'a b c', '/registry'])
      expect((await call(api, 'readKeyValue', 404, asked({ key }))).body.code).toBe('look.no-such-key');
  });

  it('are cached for later requests, within limits', async () => {
    const opened: string[] = [];
    const stores: Pick<typeof api.boot.stores, 'open'> = {
      open: (name, ...rest) => {
        opened.push(name);
        return api.boot.stores.open(name, ...rest);
      },
    };
    const openedFor = async (looks: KeyViewCache, ...revisions: number[]): Promise<number> => {
      opened.length = 0;
      for (const revision of revisions) {
        const asked = () => looks.open({ store: 'main', cluster: 'prod', id: snapshot }, revision);
        const [held, same] = await Promise.all([asked(), asked()]);
        expect(held).toBe(same);
      }
      return opened.length;
    };
    const places = createSlotPool(1);
    const limits = { views: 2, bytes: 1_000_000, idleMs: 60_000 };
    const few = new KeyViewCache(stores, places, limits);
    expect(await openedFor(few, first, first + 1, first)).toBe(2);
    // The most recently used view is kept.
    expect(await openedFor(few, first + 2, first, first + 1)).toBe(2);
    const { view } = await few.open({ store: 'main', cluster: 'prod', id: snapshot }, first);
    const small = new KeyViewCache(stores, places, { ...limits, bytes: view.heldBytes });
    expect(await openedFor(small, first, first, first + 1, first)).toBe(3);
  });

  it('are not returned if the audit event cannot be emitted', async () => {
    const { client } = api.boot.redis;
    await client.call('ACL', 'SETUSER', 'default', '-xadd');
    try {
      const { body } = await call(api, 'readKeyValue', 503, asked({ key: WEB }));
      expect(body.code).toBe('redis.denied');
    } finally {
      await client.call('ACL', 'SETUSER', 'default', '+xadd');
    }
  });

  it('are restored in a version that is older than the compaction, if the snapshot has kept it', async () => {
    await (await etcd.createClient()).compact(BigInt(whole), true);
    const compacted = await store.backUp('prod', etcd.endpoints);
    const request = (revision: number, key = WEB): CallOptions => ({
      key: 'reader',
      params: { cluster: 'prod' },
      body: { sources: [{ snapshot: compacted, revision, keys: [key] }] },
    });
    expect((await call(api, 'buildRestoreManifest', 200, request(first + 1))).body.yaml).toContain('blue');
    for (const lost of [request(first), request(first + 1, '/registry/configmaps/shop/')])
      expect((await call(api, 'buildRestoreManifest', 409, lost)).body.code).toBe('moment.compacted');
  });
});
