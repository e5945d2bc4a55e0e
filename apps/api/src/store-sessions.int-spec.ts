import { randomBytes } from 'node:crypto';
import { cpSync, globSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  ACCESS_ENTRY,
  chunkName,
  type Cluster,
  createDelegatedRing,
  fetchChunkKey,
  type KeyRing,
  listJournal,
  openChunk,
  readJournalEntries,
  readSummary,
} from '@etcd-kloset/kloset';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { type StoreSessionView } from './contract/routes/store-sessions.ts';
import { call, type CallOptions, until, untilScanned } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeStoreWithSameKeys, makeTestStore, type TestStore } from './spec-support/test-store.ts';

await describeWith(Promise.all([requireRedis(), requireEtcd('3.5')]), 'a store session', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let replica: TestStore;
  let api: TestApi;
  let session: StoreSessionView;
  let blueSnapshot: string;
  const owners: Record<string, Cluster> = {};
  const RED = { key: 'red-operator', params: { cluster: 'red-1' } } as const;

  const start = (tokens?: TestApi['tokens']): Promise<TestApi> =>
    startTestApi({
      redisUrl: redis.url,
      stores: { main: store, copy: replica },
      tokens,
      config: {
        clusters: Object.fromEntries(
          ['red', 'blue'].map((team) => [
            `${team}-1`,
            { store: 'main', endpoints: [...etcd.endpoints], labels: { team } },
          ]),
        ),
      },
    });
  const inSession = (body: unknown, token = session.token): CallOptions => ({
    ...RED,
    headers: { 'x-kloset-session': token },
    body,
  });
  const listFiles = (): string[] =>
    globSync('**', { cwd: store.url }).filter((name) => statSync(path.join(store.url, name)).isFile());
  const query = async (body: object) => (await call(api, 'queryStoredObjects', 200, inSession(body))).body;
  const read = async (body: object): Promise<Buffer> => {
    const { body: response } = await call(api, 'readStoredObject', 200, inSession(body));
    return Buffer.from(await (response as unknown as Response).arrayBuffer());
  };
  const createRing = (): KeyRing =>
    createDelegatedRing(session.keys, async (epoch, encapsulatedKey) => {
      const chunks = [{ epoch, encapsulatedKey: Buffer.from(encapsulatedKey).toString('base64') }];
      const { body } = await call(api, 'deriveChunkKeys', 200, inSession({ chunks }));
      return body.sectionKeys[0]!.map((key) => Buffer.from(key, 'base64'));
    });
  const readAccessEntries = async (): Promise<unknown[]> => {
    const entries: unknown[] = [];
    await store.asOwner('red-1', async (cluster) =>
      entries.push(...(await readJournalEntries(cluster, ACCESS_ENTRY, await listJournal(cluster))).entries),
    );
    return entries;
  };

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start(),
      makeTestStore(),
    ]);
    replica = await makeStoreWithSameKeys(store);
    await etcd.etcdctl(['put', 'a', 'first']);
    await store.backUp('red-1', etcd.endpoints);
    blueSnapshot = await store.backUp('blue-1', etcd.endpoints);
    await etcd.etcdctl(['put', 'a', 'second']);
    for (const name of ['red-1', 'blue-1']) {
      await store.follow(name, etcd.endpoints);
      await store.asOwner(name, (cluster) => Promise.resolve((owners[name] = cluster)));
    }
    api = await start();
    await untilScanned(api, 'main', 'copy');
    session = (await call(api, 'openStoreSession', 200, { ...RED, body: { command: 'restore' } })).body;
  });
  afterAll(async () => {
    await api.close();
    await Promise.all([redis.stop(), etcd.stop()]);
    for (const each of [store, replica]) each.remove();
  });

  it('serves every object of its cluster, and no object of another team and no key file', async () => {
    const isOwn = (name: string): boolean => name.includes(owners['red-1']!.id) && !name.includes('/roots/');
    const { own = [], foreign = [] } = Object.groupBy(
      listFiles().filter((name) => name !== 'kloset.json' && !name.startsWith('monitoring/')),
      (name) => (isOwn(name) ? 'own' : 'foreign'),
    );
    for (const part of ['keys/', `${owners['red-1']!.id}/roots/`, `followed/${owners['blue-1']!.id}/`])
      expect(foreign.join()).toContain(part);
    for (const name of own) expect(await read({ name })).toEqual(readFileSync(path.join(store.url, name)));
    for (const name of foreign) {
      await call(api, 'readStoredObject', 404, inSession({ name }));
      await call(
        api,
        'readStoredObject',
        422,
        inSession({ name: `clusters/${owners['red-1']!.id}/../../${name}` }),
      );
      expect((await query({ operation: 'stat', name })).objects).toEqual([]);
      const prefix = name.slice(0, name.lastIndexOf('/') + 1);
      expect((await query({ operation: 'list', prefix })).objects).toEqual([]);
    }
    const listed = (await query({ operation: 'list', prefix: '' })).objects!.map(({ name }) => name);
    expect(listed).toEqual(expect.arrayContaining(own));
    expect(listed.filter((name) => !isOwn(name))).toEqual([]);
    expect((await query({ operation: 'folders', prefix: 'clusters/' })).folders).toEqual([
      owners['red-1']!.id,
    ]);
  });

  it("derives keys that open its own chunks, and none that opens another team's", async () => {
    const ring = createRing();
    const openAll = ({ id }: Cluster): Promise<unknown[]> =>
      Promise.all(
        globSync(chunkName(id, '*'), { cwd: store.url }).map(async (name) => {
          const bytes = readFileSync(path.join(store.url, name));
          const chunk = openChunk(
            bytes,
            await fetchChunkKey(ring, bytes),
            { store: ring.store, cluster: id },
            name,
          );
          return chunk.decryptSections().then(
            () => 'opened',
            (error: unknown) => (error as { code: string }).code,
          );
        }),
      );
    expect(new Set(await openAll(owners['red-1']!))).toEqual(new Set(['opened']));
    expect(new Set(await openAll(owners['blue-1']!))).toEqual(new Set(['seal.does-not-open']));
    const chunks = [
      { epoch: 9, encapsulatedKey: randomBytes(1120).toString('base64') },
      { epoch: 1, encapsulatedKey: 'AAAA' },
    ];
    expect((await call(api, 'deriveChunkKeys', 200, inSession({ chunks }))).body.sectionKeys).toEqual([
      [],
      [],
    ]);
  });

  it("hands out no key that reads another team's records or any stored credentials, or that signs", async () => {
    const { ring, id } = owners['blue-1']!;
    const redId = owners['red-1']!.id;
    const secrets = [
      ...[id, undefined].map((cluster) => ring.metadataKey(cluster, 1)),
      ...[id, redId, undefined].map((cluster) => ring.rowHashKey(cluster, 1)),
      ...[ring.dataPrivateKey(1), ring.maintenancePrivateKey(1), ring.ownerPrivateKey(1)],
    ];
    const { keyListKey, epochs } = session.keys;
    const given = [keyListKey, ...Object.values(epochs[0]!).filter((each) => /^\S{43}=$/.test(String(each)))];
    expect(given).toHaveLength(4);
    expect(secrets.filter((key) => given.includes(Buffer.from(key).toString('base64')))).toEqual([]);
    await store.asOwner('blue-1', async (blue) => {
      for (const key of given) {
        const guessingRing = { ...ring, metadataKey: () => Buffer.from(String(key), 'base64') };
        await expect(readSummary({ ...blue, ring: guessingRing }, blueSnapshot)).rejects.toMatchObject({
          code: 'seal.does-not-open',
        });
      }
    });
  });

  it('needs a token that this key got for this cluster, so that no read goes unrecorded', async () => {
    const body = { name: 'kloset.json' };
    const [mac, id, expiresAtMs, storeName] = session.token.split(' ');
    for (const options of [
      { ...RED, body },
      inSession(body, [mac, id, Number(expiresAtMs) + 1, storeName].join(' ')),
      { ...inSession(body), key: 'red-admin' as const },
      { ...inSession(body), key: 'operator' as const, params: { cluster: 'blue-1' } },
    ])
      expect((await call(api, 'readStoredObject', 409, options)).body.code).toBe('auth.session-expired');
    await call(api, 'openStoreSession', 403, { ...RED, key: 'shop-reader', body: { command: 'ls' } });
  });

  it('streams an object that is larger than its buffer, also in part', async () => {
    const name = `followed/${owners['red-1']!.id}/large`;
    const bytes = randomBytes(20_000_000);
    writeFileSync(path.join(store.url, name), bytes);
    expect((await read({ name })).equals(bytes)).toBe(true);
    for (const range of [
      { offset: 5, length: 19_000_000 },
      { offset: 7, length: 3 },
    ])
      expect(
        (await read({ name, range })).equals(bytes.subarray(range.offset, range.offset + range.length)),
      ).toBe(true);
    await call(api, 'readStoredObject', 422, inSession({ name, range: { offset: 5, length: bytes.length } }));
  });

  it('does not count its reads against the rate limit', async () => {
    const { headers } = await call(api, 'readStoredObject', 200, inSession({ name: 'kloset.json' }));
    expect(headers.has('ratelimit-remaining')).toBe(false);
  });

  it("writes only records of restores, under the key's name, and reports one entry for the command", async () => {
    const readActions = async (): Promise<unknown> => {
      const { body } = await call(api, 'readAuditReport', 200, { query: { cluster: 'red-1' } });
      return body.items[0]!.access.filter(({ actor }) => actor === 'red-operator');
    };
    expect(await readActions()).toMatchObject([{ action: 'read', detail: 'restore' }]);
    const record = { action: 'restore', detail: 'snapshot file', revision: 2 };
    for (const forged of [{ actor: 'admin' }, { action: 'keys' }, { session: 'other' }, { snapshot: '../x' }])
      await call(api, 'recordStoreAccess', 422, inSession({ ...record, ...forged }));
    await call(api, 'recordStoreAccess', 200, inSession(record));
    expect(await readActions()).toMatchObject([record]);
    expect((await readAccessEntries()).at(-1)).toMatchObject({ actor: 'red-operator', signer: 'writer' });
    await call(
      api,
      'recordStoreAccess',
      200,
      inSession({ action: 'delete', detail: 'revert', deletedUids: ['u'] }),
    );
    expect((await readAccessEntries()).at(-1)).toMatchObject({ actor: 'red-operator', signer: 'owner' });
  });

  it('accepts the temporary key of a browser, only for one cluster and until the sign-out', async () => {
    const signIn = await call(api, 'beginSession', 200, { body: { key: api.tokens.admin } });
    const cookie = signIn.headers.getSetCookie()[0]!.split(';')[0]!;
    const inBrowser = (method: string, route: string): Promise<Response> =>
      fetch(`${api.url}/v1/${route}`, { method, headers: { cookie } });
    const { key } = (await (await inBrowser('POST', 'clusters/red-1/temporary-keys')).json()) as {
      key: string;
    };
    const withKey = (cluster: string, body?: object): CallOptions => ({
      params: { cluster },
      headers: { authorization: `Bearer ${key}` },
      body,
    });
    await call(api, 'openStoreSession', 200, withKey('red-1', { command: 'ls' }));
    await call(api, 'openStoreSession', 401, withKey('blue-1', { command: 'ls' }));
    await call(api, 'readCluster', 401, withKey('red-1'));
    await call(api, 'createTemporaryKey', 401, withKey('red-1'));
    await call(api, 'createTemporaryKey', 403, RED);
    await inBrowser('DELETE', 'session');
    await call(api, 'openStoreSession', 401, withKey('red-1', { command: 'ls' }));
  });

  it('continues on a new replica of the API, and ends when that loses the owner key', async () => {
    await api.close();
    api = await start(api.tokens);
    await read({ name: 'kloset.json' });
    renameSync(store.identityFile, `${store.identityFile}.away`);
    const { body } = await call(api, 'readStoredObject', 403, inSession({ name: 'kloset.json' }));
    renameSync(`${store.identityFile}.away`, store.identityFile);
    expect(body).toMatchObject({
      code: 'key.needs-owner',
      advice: expect.stringContaining('mountInApi') as string,
    });
  });

  it("uses a replica while the cluster's own store is unavailable", async () => {
    cpSync(path.join(store.url, 'clusters'), path.join(replica.url, 'clusters'), { recursive: true });
    const open = async (): Promise<StoreSessionView | undefined> =>
      (await call(api, 'openStoreSession', 200, { ...RED, body: { command: 'ls' } }).catch(() => undefined))
        ?.body;
    expect(await open()).toMatchObject({ store: 'main', isReplica: false });
    renameSync(store.url, `${store.url}.away`);
    expect(await until(open, (opened) => opened?.store === 'copy')).toMatchObject({ isReplica: true });
  });

  it('refers a team to the platform team if the store fails', async () => {
    const { body } = await call(api, 'queryStoredObjects', 503, inSession({ operation: 'list', prefix: '' }));
    expect(body).toMatchObject({ code: 'storage.missing', advice: 'The platform team has to fix this.' });
  });
});
