import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  type EtcdClient,
  MotoServer,
  requireEtcd,
  requireMoto,
} from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, type Program } from './testing/program.ts';

const tools = Promise.all([requireEtcd(), requireMoto()]);

/** These tests share one store, and each continues where the previous one ended. */
await describeWith(tools, 'incremental snapshots', ([etcdTools, moto]) => {
  let program: Program;
  let folder: string;
  let server: MotoServer;
  let cluster: EtcdCluster;
  let client: EtcdClient;
  let full: SnapshotDocument;
  let incremental: SnapshotDocument;
  const at = (...names: string[]): string => path.join(folder, ...names);
  const owner = (): string[] => ['--key-file', at('me.key')];
  const json = <T>(...words: readonly string[]): Promise<T> =>
    program.runAndParseJson<T>([...words, ...owner()], { env: server.credentials });
  const backUp = (): Promise<SnapshotDocument> =>
    json(
      ...['backup', '--store', at('store'), '--full-every', '1d'],
      ...['--cluster', 'prod', '--endpoints', cluster.endpoints.join(',')],
    );
  const encrypt = (name: string, key: string): Promise<bigint> =>
    client.put(`/registry/secrets/shop/${name}`, `k8s:enc:aescbc:v1:${key}:0123456789abcdef`);

  /** Writes a key and takes the next incremental snapshot. */
  async function goOn(): Promise<SnapshotDocument> {
    await client.put('/registry/pods/shop/web', `${Math.random()}`);
    const next = await backUp();
    expect(next).toMatchObject({ proof: 'proven', full: full.snapshot, parent: incremental.snapshot });
    return next;
  }

  async function expectRestored(store: string, { snapshot, statusHash }: SnapshotDocument): Promise<void> {
    rmSync(at('restored.db'), { force: true });
    const words = ['restore', snapshot, '--store', store, '--output', at('restored.db')];
    expect(await json(...words, '--thaw', 'standard', '--thaw-wait')).toMatchObject({ statusHash });
  }

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-light-'));
    [program, server, cluster] = await Promise.all([
      buildProgram(),
      MotoServer.start(moto),
      EtcdCluster.start(),
    ]);
    client = await cluster.createClient();
    await program.runAndParseJson(['init', at('store'), '--generate-identity', at('me.key')]);
    for (let i = 0; i < 100; i++) await client.put(`/registry/pods/shop/${i}`, 'x'.repeat(500));
    await encrypt('one', 'key1');
    full = incremental = await backUp();
    const compacted = await encrypt('two', 'key2');
    incremental = await goOn();
    await client.compact(compacted, true);
    incremental = await goOn();
  });
  afterAll(async () => {
    program.removeTemporaryBuild();
    await Promise.all([server.stop(), cluster.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  it('record which Kubernetes encryption keys their values need', () => {
    expect(incremental.kubernetes!.encrypted.map(({ key }) => key)).toEqual(['key1', 'key2']);
  });

  it('can be copied without their parents, also to cold storage with locks', async () => {
    await server.makeBucket('locked', { objectLock: true });
    const url = `${server.url('locked', 'etcd')}&lock=governance:1d&chunk-class=GLACIER`;
    await program.runAndParseJson(['init', url, '--copy-keys-from', at('store')], {
      env: server.credentials,
    });
    await json('copy', incremental.snapshot, '--from', at('store'), '--to', url);
    expect(await json('snapshots', '--store', url)).toMatchObject([{ snapshot: incremental.snapshot }]);
    await expectRestored(url, incremental);
  });

  it('continue after all earlier snapshots are pruned, and pass a drill', async () => {
    const older = await json<readonly SnapshotDocument[]>('snapshots', '--store', at('store'));
    const ids = older.map(({ snapshot }) => snapshot).filter((id) => id !== incremental.snapshot);
    await json('forget', ...ids, '--store', at('store'), '--prune');
    expect(await json('snapshots', '--store', at('store'))).toHaveLength(1);
    incremental = await goOn();
    expect(await json('check', '--store', at('store'), '--read-data')).toMatchObject({ sound: true });
    const programs = ['--etcd', etcdTools.etcd, '--etcdutl', etcdTools.etcdutl!];
    expect(await json('drill', '--store', at('store'), ...programs)).toMatchObject({
      drills: [{ passed: true, revision: incremental.revision }],
    });
  });

  it('can be repaired from a copy, and then serve as a parent again', async () => {
    await program.runAndParseJson(['init', at('copy'), '--copy-keys-from', at('store')]);
    await json('copy', '--from', at('store'), '--to', at('copy'));
    const [ofCluster] = readdirSync(at('store', 'clusters'));
    for (const name of readdirSync(at('store', 'clusters', ofCluster!, 'chunks')))
      rmSync(at('store', 'clusters', ofCluster!, 'chunks', name));
    await json('repair', '--store', at('store'), '--from', at('copy'), '--yes');
    expect(await json('check', '--store', at('store'), '--read-data')).toMatchObject({ sound: true });
    await expectRestored(at('store'), incremental);
    incremental = await goOn();
  });

  it('can be restored after a key rotation, which forces one full snapshot', async () => {
    await json('keys', 'rotate', '--store', at('store'));
    const before = incremental;
    full = incremental = await backUp();
    expect(full).toMatchObject({ proof: 'proven', full: null });
    incremental = await goOn();
    await expectRestored(at('store'), before);
    await expectRestored(at('store'), incremental);
  });
});
