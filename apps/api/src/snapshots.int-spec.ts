import { writeFile } from 'node:fs/promises';
import { createHash, randomBytes } from 'node:crypto';
import { get, type IncomingMessage } from 'node:http';
import { cpSync, readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { keys } from '@etcd-kloset/jobs/internal';
import {
  encodeCredential,
  issueWriterCredential,
  decryptMasterKeysAsOwner,
  openStore,
  readOwnerSecrets,
  rotateKeys,
} from '@etcd-kloset/kloset';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  RedisServer,
  requireEtcd,
  requireRedis,
  RestoredEtcd,
  run,
} from '@etcd-kloset/testing';
import { call, until, untilScanned } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

await describeWith(tools, 'snapshots over the API', ([program, etcdTools]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let locked: TestStore;
  let api: TestApi;
  let start: (main?: TestStore, more?: ConfigurationInput) => Promise<TestApi>;
  const ids: string[] = [];
  let lockedId = '';

  beforeAll(async () => {
    [redis, etcd, store, locked] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start({ fsync: false }),
      makeTestStore(),
      makeTestStore(),
    ]);
    for (let count = 0; count < 3; count++) {
      await etcd.etcdctl(['put', `/registry/pods/${count}`, `value ${count}`]);
      if (count < 2) ids.push(await store.backUp('prod', etcd.endpoints));
    }
    lockedId = await locked.backUp('prod', etcd.endpoints);
    const at = { endpoints: [...etcd.endpoints], rpo: '1h' };
    start = (main = store, more = {}) =>
      startTestApi({
        redisUrl: redis.url,
        stores: { main, locked: { ...locked, withOwner: false } },
        config: { ...more, clusters: { prod: { store: 'main', ...at }, never: { store: 'main', ...at } } },
      });
    api = await start();
    await untilScanned(api, 'main', 'locked');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
    locked.remove();
  });

  const list = async (query: '' | Record<string, string | number> = ''): Promise<string[]> =>
    (await call(api, 'listSnapshots', 200, { key: 'viewer', query })).body.items.map(({ id }) => id);

  it('are listed newest first from any source, and can be filtered', async () => {
    expect(await list()).toEqual([lockedId, ids[1], ids[0]]);
    expect(await list({ store: 'main' })).toEqual([ids[1], ids[0]]);
    expect(await list({ cluster: 'other' })).toEqual([]);
    expect(await list({ proof: 'mismatch' })).toEqual([]);
    expect(await list({ proof: 'proven', label: 'by=test', store: 'main' })).toEqual([ids[1], ids[0]]);
    expect(await list({ label: 'by=nobody' })).toEqual([]);
    const { body } = await call(api, 'readSnapshot', 200, { params: { snapshot: ids[1]! } });
    expect(await list({ since: body.time, store: 'main' })).toEqual([ids[1]]);
    expect(await list({ until: body.time, store: 'main' })).toEqual([ids[0]]);
    const first = (await call(api, 'listSnapshots', 200, { query: { limit: 2 } })).body;
    expect(await list({ limit: 2, cursor: first.next! })).toEqual([ids[0]]);
  });

  it('are described with the full summary of their record', async () => {
    const { body } = await call(api, 'readSnapshot', 200, { key: 'viewer', params: { snapshot: ids[0]! } });
    expect(body).toMatchObject({ cluster: 'prod', store: 'main', proof: 'proven', labels: { by: 'test' } });
    expect(body.hashKV).toMatchObject([{ equal: true }]);
    const unknown = { params: { snapshot: '20200101t000000000z-00000000' } };
    expect((await call(api, 'readSnapshot', 404, unknown)).body.code).toBe('snapshot.not-found');
  });

  it('determine the backup status of their cluster', async () => {
    const { status } = (await call(api, 'readCluster', 200, { params: { cluster: 'prod' } })).body;
    expect(status).toMatchObject({ newestProven: { id: ids[1] }, objective: 'met', snapshots: 2 });
    const never = (await call(api, 'readCluster', 200, { params: { cluster: 'never' } })).body;
    // A new cluster has one RPO period for its first backup.
    const missing = (health: object) => ({
      rpoSeconds: 3600,
      snapshots: 0,
      recentHours: Array<string>(24).fill('none'),
      health: expect.objectContaining(health) as unknown,
    });
    expect(never.status).toEqual({ objective: 'unknown', ...missing({ status: 'starting' }) });
    const { client, prefix } = api.boot.redis;
    const seen = keys.schedule(prefix, 'first-seen');
    await client.hset(seen, 'never', Date.now() - 3_601_000);
    const late = (await call(api, 'readCluster', 200, { params: { cluster: 'never' } })).body;
    await client.hset(seen, 'never', Date.now());
    expect(late.status).toEqual({ objective: 'missed', ...missing({ summary: 'There is no backup.' }) });
    // The metrics use the cluster list from the last request.
    await call(api, 'listClusters', 200);
    const metrics = await api.boot.telemetry.renderPrometheusMetrics();
    const ages = metrics.match(/^kloset_backup_age_seconds.*/gm)?.join('\n');
    expect(ages).toMatch(/\{cluster="prod",store="main"\} \d/);
    expect(ages).not.toContain('never');
    expect(metrics).toMatch(/kloset_backup_objective_seconds\{cluster="never",store="main"\} 3600/);
    expect(metrics).toMatch(/kloset_snapshot_mismatch\{cluster="prod"\} 0/);
  });

  const download = (
    id: string,
    headers: Record<string, string> = {},
    method = 'GET',
    query = '',
  ): Promise<Response> =>
    fetch(`${api.url}/v1/snapshots/${id}/download${query}`, {
      method,
      headers: { authorization: `Bearer ${api.tokens.operator}`, ...headers },
    });

  it('are downloaded as files that etcdutl accepts', async () => {
    const answer = await download(ids[1]!);
    expect(answer.status).toBe(200);
    expect(answer.headers.get('content-disposition')).toBe(`attachment; filename="prod-${ids[1]!}.db"`);
    const bytes = Buffer.from(await answer.arrayBuffer());
    expect(String(bytes.length)).toBe(answer.headers.get('content-length'));
    const digest = createHash('sha256').update(bytes.subarray(0, -32)).digest();
    expect(bytes.subarray(-32).equals(digest)).toBe(true);
    const file = path.join(etcd.folder, 'downloaded.db');
    await writeFile(file, bytes);
    const { stdout } = await run(etcdTools.etcdutl!, ['snapshot', 'status', file, '-w', 'json']);
    const status = JSON.parse(stdout) as { hash: number; revision: number };
    expect(status.hash.toString(16)).toBe(answer.headers.get('x-kloset-status-hash'));
    expect(status.revision).toBe(3);
    const head = await download(ids[1]!, {}, 'HEAD');
    expect(head.headers.get('content-length')).toBe(String(bytes.length));
  });

  it('are downloaded with a restore command, and with a revision bump on request', async () => {
    const plain = await download(ids[1]!, {}, 'HEAD');
    const command = plain.headers.get('x-kloset-restore-command')!;
    expect(command).toMatch(
      /^etcdutl snapshot restore prod-\S+\.db .* --bump-revision=1000000000 --mark-compacted$/,
    );
    const bumped = await download(ids[1]!, {}, 'GET', '?bumpRevision=500');
    const file = path.join(etcd.folder, 'bumped.db');
    await writeFile(file, Buffer.from(await bumped.arrayBuffer()));
    const { stdout } = await run(etcdTools.etcdutl!, ['snapshot', 'status', file, '-w', 'json']);
    const status = JSON.parse(stdout) as { hash: number; revision: number };
    expect(status.revision).toBe(503);
    expect(status.hash.toString(16)).toBe(bumped.headers.get('x-kloset-status-hash'));
    // The file is already bumped.
    const next = bumped.headers.get('x-kloset-restore-command')!;
    expect(next).not.toContain('--bump-revision');
    expect(new Set([next, command].map((each) => /token=(\S+)/.exec(each)![1])).size).toBe(2);
  });

  it('can be downloaded at an earlier revision', async () => {
    const answer = await download(ids[1]!, {}, 'GET', '?revision=2');
    const name = `prod-${ids[1]!}-at-2.db`;
    expect(answer.headers.get('content-disposition')).toBe(`attachment; filename="${name}"`);
    expect(answer.headers.get('x-kloset-restore-command')).toContain(` ${name} `);
    const file = path.join(etcd.folder, name);
    await writeFile(file, Buffer.from(await answer.arrayBuffer()));
    const { stdout } = await run(etcdTools.etcdutl!, ['snapshot', 'status', file, '-w', 'json']);
    expect(JSON.parse(stdout)).toMatchObject({
      hash: Number.parseInt(answer.headers.get('x-kloset-status-hash')!, 16),
      revision: 2,
    });
    const ahead = { params: { snapshot: ids[1]! }, query: { revision: 99 } };
    expect((await call(api, 'downloadSnapshot', 409, ahead)).body.code).toBe('moment.ahead');
  });

  it('can be downloaded for one key prefix', async () => {
    const answer = await download(ids[1]!, {}, 'GET', '?prefix=/registry/pods/1');
    const name = `prod-${ids[1]!}-below_registry_pods_1.db`;
    expect(answer.headers.get('content-disposition')).toBe(`attachment; filename="${name}"`);
    const file = path.join(etcd.folder, name);
    await writeFile(file, Buffer.from(await answer.arrayBuffer()));
    const restored = await RestoredEtcd.fromFile(etcdTools, file);
    const { kvs } = await restored.client.range('\0', { rangeEnd: '\0' });
    await restored.stop();
    expect(kvs.map(({ key }) => String(key))).toEqual(['/registry/pods/1']);
    const emptyPrefixRequest = { params: { snapshot: ids[1]! }, query: { prefix: '/nobody/' } };
    expect((await call(api, 'downloadSnapshot', 404, emptyPrefixRequest)).body.code).toBe('look.no-such-key');
  });

  it('can be named as the latest of a cluster', async () => {
    const params = { snapshot: 'latest' };
    const { body } = await call(api, 'readSnapshot', 200, { params, query: { cluster: 'prod' } });
    expect(body.id).toBe(lockedId);
    expect((await call(api, 'readSnapshot', 400, { params })).body.code).toBe('http.bad-parameter');
    const nope = (await call(api, 'readSnapshot', 400, { params: { snapshot: 'nope' } })).body;
    expect(nope.errors?.[0]?.message).toMatch(/^is neither the id of a snapshot/);
  });

  it('are not downloaded as the latest where the name may stand for two clusters', async () => {
    const other = await EtcdCluster.start();
    try {
      await (await other.createClient()).put('another', 'cluster');
      const id = await store.backUp('twice', etcd.endpoints);
      const second = await store.backUp('twice', other.endpoints);
      await call(api, 'readSnapshot', 200, { params: { snapshot: second }, query: { cluster: 'twice' } });
      const answer = await download('latest', {}, 'GET', '?cluster=twice');
      const problem = (await answer.json()) as { code: string; advice: string };
      expect([answer.status, problem.code]).toEqual([409, 'snapshot.ambiguous']);
      expect(problem.advice).toContain(`${second} or ${id}`);
      expect((await download(id, {}, 'HEAD')).status).toBe(200);
    } finally {
      await other.stop();
    }
  });

  it('can be downloaded only if the API has the owner key', async () => {
    for (const operation of ['downloadSnapshot', 'countSnapshotKeys'] as const) {
      const { body } = await call(api, operation, 403, { key: 'operator', params: { snapshot: lockedId } });
      expect(body).toMatchObject({ code: 'key.needs-owner' });
    }
    const { items } = (await call(api, 'listStores', 200, { key: 'viewer' })).body;
    expect(items.map(({ name, ownerKey, state }) => [name, ownerKey, state])).toEqual([
      ['locked', false, 'reachable'],
      ['main', true, 'reachable'],
    ]);
  });

  describe('downloaded by slow clients', () => {
    let id = '';
    /** Larger than the socket buffers. It has its own etcd, so that the other snapshots stay small. */
    beforeAll(async () => {
      const large = await EtcdCluster.start();
      const client = await large.createClient();
      for (let count = 0; count < 14; count++) await client.put(`big/${count}`, randomBytes(1_000_000));
      id = await store.backUp('big', large.endpoints);
      await large.stop();
      await call(api, 'readSnapshot', 200, { params: { snapshot: id }, query: { cluster: 'big' } });
    });

    /** Starts a download without reading it. */
    const open = ({ url, tokens } = api): Promise<IncomingMessage> =>
      new Promise((resolve, reject) => {
        const headers = { authorization: `Bearer ${tokens.operator}` };
        const request = get(`${url}/v1/snapshots/${id}/download?cluster=big`, { headers }, (answer) => {
          answer.pause();
          resolve(answer);
        });
        request.on('error', reject);
      });

    it('do not block other downloads, and arrive complete', async () => {
      const held = await Promise.all([open(), open()]);
      // Spooling can be slow on a busy machine, and the API then answers with `Retry-After`.
      await until(
        async () => (await download(ids[0]!)).status,
        (status) => status === 200,
      );
      const files = await Promise.all(held.map((each) => buffer(each)));
      for (const [at, file] of files.entries()) {
        expect(String(file.length)).toBe(held[at]!.headers['content-length']);
        const digest = createHash('sha256').update(file.subarray(0, -32)).digest();
        expect(file.subarray(-32).equals(digest)).toBe(true);
      }
    });

    it('are limited when the spool is full, and release their slot when the client disconnects', async () => {
      const small = await start(store, { limits: { downloadSpoolBytes: '1MiB' } });
      await untilScanned(small, 'main');
      const held = await Promise.all([open(small), open(small)]);
      const params = { snapshot: ids[0]! };
      const refused = await call(small, 'downloadSnapshot', 429, { key: 'operator', params });
      expect(refused.body.code).toBe('download.too-many');
      await call(small, 'countSnapshotKeys', 200, { key: 'admin', params: { snapshot: ids[1]! } });
      for (const each of held) {
        each.on('error', () => undefined);
        each.destroy();
      }
      await call(small, 'countSnapshotKeys', 200, { key: 'operator', params });
      await small.close();
    });
  });

  it('report their key counts by prefix, in pages', async () => {
    const client = await etcd.createClient();
    await client.put('/registry/services/a', 'x');
    await client.put('plain', 'x');
    // The largest prefix, whose key is deleted again.
    await client.put('big/a', randomBytes(10_000));
    await client.delete('big/a');
    const id = await store.backUp('prod', etcd.endpoints);
    const params = { snapshot: id };
    // The snapshot is found although it is not indexed yet.
    const first = (
      await call(api, 'countSnapshotKeys', 200, { params, query: { limit: 1, cluster: 'prod' } })
    ).body;
    expect(first).toMatchObject({ keys: 5, items: [{ prefix: 'big', keys: 0, rows: 2 }] });
    const rest = (await call(api, 'countSnapshotKeys', 200, { params, query: { cursor: first.next! } })).body;
    expect(rest.items.map(({ prefix }) => prefix).sort()).toEqual([
      '(no prefix)',
      '/registry/pods',
      '/registry/services',
    ]);
    expect(rest.next).toBeUndefined();
  });

  it('from other programs are reported, as are clusters without any', async () => {
    const { client, prefix } = api.boot.redis;
    const events = async (type: string) =>
      (await client.xrange(keys.events(prefix), '-', '+')).flatMap(([, fields]) =>
        fields[1] === type ? [(JSON.parse(fields[5]!) as { data: Record<string, unknown> }).data] : [],
      );
    const id = await store.backUp('prod', etcd.endpoints);
    const found = await until(
      () => events('snapshot.found'),
      (all) => all.some(({ snapshot }) => snapshot === id),
    );
    // Snapshots from before the first scan are not reported.
    expect(found.map(({ snapshot }) => snapshot)).not.toContain(ids[0]);
    await client.hset(keys.schedule(prefix, 'first-seen'), 'never', Date.now() - 7_200_000);
    const overdue = await until(
      () => events('cluster.overdue'),
      (all) => all.length > 0,
    );
    expect(overdue).toEqual([{ cluster: 'never', clusterLabels: {}, store: 'main', objectiveMs: 3_600_000 }]);
  });

  it('do not count as verified when an object is missing', async () => {
    const whole = (
      await call(api, 'readSnapshot', 200, { params: { snapshot: 'latest' }, query: 'cluster=prod' })
    ).body;
    await etcd.etcdctl(['put', 'soon gone', 'x']);
    const id = await store.backUp('prod', etcd.endpoints);
    rmSync(newestChunk(store.url));
    const other = await start();
    const { status } = (
      await until(
        () => call(other, 'readCluster', 200, { params: { cluster: 'prod' } }),
        ({ body }) => body.status.newest?.id === id && body.status.newestProven?.id !== id,
      )
    ).body;
    expect(status.newestProven?.id).toBe(whole.id);
    // The replica that reads the cluster logs the error.
    const lines = [...api.lines, ...other.lines];
    expect(lines.some((line) => line.includes('cannot be restored') && line.includes(id))).toBe(true);
    await other.close();
  });

  it('do not count as verified when they were made with a rotated key', async () => {
    const rotated = await makeTestStore();
    const storage = await openStorage(rotated.url);
    const files = { identityFiles: [rotated.identityFile], passphraseFiles: [] };
    const atHand = await openStore(storage);
    const bundle = await rotateKeys(
      atHand,
      await decryptMasterKeysAsOwner(atHand, await readOwnerSecrets(files, () => undefined)),
    );
    await storage.close();
    const [id] = await putRecords(rotated, 'late', [{ time: new Date(Date.now() + 7_200_000) }]);
    await writeFile(rotated.writerKeyFile, encodeCredential(issueWriterCredential(bundle)));
    const other = await startTestApi({ redisUrl: redis.url, stores: { rotated } });
    await untilScanned(other, 'rotated');
    const { body } = await call(other, 'readSnapshot', 200, { params: { snapshot: id! } });
    const recovery = await call(other, 'readRecovery', 200, { params: { snapshot: id! } });
    await other.close();
    rotated.remove();
    expect(recovery.body).toMatchObject({ proof: 'unproven' });
    expect(body).toMatchObject({ proof: 'unproven', endedKeys: true });
  });

  it('are not reported as absent if their store was never reached', async () => {
    const late = { ...store, url: `${store.url}-late` };
    const other = await start(late);
    const unavailableProblem = { code: 'storage.missing' };
    await untilScanned(other, 'locked');
    await until(
      () => call(other, 'readStore', 200, { params: { store: 'main' } }),
      ({ body }) => body.state === 'unreachable',
    );
    for (const query of ['cluster=prod', 'store=main', 'cluster=never', 'proof=mismatch']) {
      expect((await call(other, 'listSnapshots', 503, { query })).body).toMatchObject(unavailableProblem);
    }
    expect((await call(other, 'listSnapshots', 200)).body).toMatchObject({
      items: [{ id: lockedId, store: 'locked' }],
      unreachable: [{ store: 'main', ...unavailableProblem }],
    });
    const query = 'cluster=prod';
    for (const snapshot of ['latest', ids[0]!]) {
      expect((await call(other, 'readSnapshot', 503, { params: { snapshot }, query })).body).toMatchObject(
        unavailableProblem,
      );
    }
    await call(other, 'readSnapshot', 200, { params: { snapshot: lockedId } });
    const { body: never } = await until(
      () => call(other, 'readCluster', 200, { params: { cluster: 'never' } }),
      ({ body }) => body.status.health.problems[0]?.code === 'store.unavailable',
    );
    expect(never.status).toEqual({
      objective: 'unknown',
      rpoSeconds: 3600,
      health: expect.objectContaining({ status: 'unhealthy' }) as unknown,
    });
    // Otherwise the cluster would look as if it had never been backed up.
    expect(await other.boot.telemetry.renderPrometheusMetrics()).not.toContain(
      'kloset_backup_objective_seconds{',
    );

    cpSync(store.url, late.url, { recursive: true });
    await untilScanned(other, 'main');
    const { body } = await call(other, 'listSnapshots', 200, { query });
    expect(body.items.map(({ id }) => id)).toContain(ids[0]);
    expect(body.unreachable).toBeUndefined();
    await other.close();
  });

  it('stay listed while their store is unavailable, which is reported', async () => {
    const { client, prefix } = api.boot.redis;
    const before = await list();
    rmSync(locked.url, { recursive: true });
    const { body } = await until(
      () => call(api, 'readStore', 200, { params: { store: 'locked' } }),
      (read) => read.body.state === 'unreachable',
    );
    expect(body.error?.code).toMatch(/^(storage|store)\./);
    expect(await list()).toEqual(before);
    await until(
      () => client.xrange(keys.events(prefix), '-', '+'),
      (entries) => entries.some(([, fields]) => fields[1] === 'store.unreachable' && fields[3] === 'locked'),
    );
    expect(readdirSync(store.url)).toContain('kloset.json');
  });

  it('are all listed, page by page, however many there are', async () => {
    const times = Array.from({ length: 620 }, (_, hour) => new Date(hour * 3_600_000));
    const old = await putRecords(
      store,
      'many',
      times.map((time, at) => ({ time, proof: at === 0 ? 'mismatch' : 'proven' })),
    );
    const newestFirst = old.toReversed();
    const query = { cluster: 'many', limit: 200 };
    // A request for the latest snapshot rescans its cluster.
    const latest = { params: { snapshot: 'latest' }, query: { cluster: 'many' } };
    expect((await call(api, 'readSnapshot', 200, latest)).body.id).toBe(newestFirst[0]);
    const pages = async (more: Record<string, string>): Promise<string[][]> => {
      const all: string[][] = [];
      for (let cursor: string | undefined = ''; cursor !== undefined;) {
        const from: Record<string, string> = cursor === '' ? {} : { cursor };
        const { body } = await call(api, 'listSnapshots', 200, { query: { ...query, ...more, ...from } });
        all.push(body.items.map(({ id }) => id));
        cursor = body.next;
      }
      return all;
    };
    expect(await pages({})).toEqual([
      newestFirst.slice(0, 200),
      newestFirst.slice(200, 400),
      newestFirst.slice(400, 600),
      newestFirst.slice(600),
    ]);
    expect(await pages({ since: times[100]!.toISOString(), until: times[110]!.toISOString() })).toEqual([
      old.slice(100, 110).reverse(),
    ]);
    // A filter that rejects hundreds of old snapshots returns short pages with a cursor.
    expect(await pages({ proof: 'mismatch' })).toEqual([[], [old[0]]]);
    await call(api, 'readSnapshot', 200, { params: { snapshot: old[0]! } });
  });

  it('belong to clusters that can be probed', async () => {
    const { body } = await call(api, 'probeCluster', 200, { key: 'operator', params: { cluster: 'prod' } });
    expect(body).toMatchObject({
      reachable: true,
      quorum: true,
      members: [{ status: { leads: true } }],
      errors: [],
    });
  });

  it('come with a command that bumps above every stored revision', async () => {
    await putRecords(store, 'prod', [{ time: new Date(0), revision: 2_000_000_024 }]);
    const answer = await download(ids[1]!, {}, 'HEAD');
    expect(answer.headers.get('x-kloset-restore-command')).toContain('--bump-revision=3000000000 ');
  });
});

/** The chunk that the last backup stored. */
function newestChunk(folder: string): string {
  const chunks = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.includes('/chunks/'))
    .map((name) => path.join(folder, name));
  return chunks.reduce((newest, each) => (statSync(each).mtimeMs > statSync(newest).mtimeMs ? each : newest));
}
