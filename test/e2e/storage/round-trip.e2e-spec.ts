import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  AzuriteServer,
  describeWith,
  EtcdCluster,
  HttpFaults,
  MotoServer,
  requireAzurite,
  requireEtcd,
  requireMoto,
  requireSshd,
  requireMinio,
  RestoredEtcd,
  run,
  SshServer,
  MinioServer,
  type HashKV,
} from '@etcd-kloset/testing';
import { runCommand, runJson, startCommand } from '../support/command.ts';
import { expectTranscript } from '../support/transcript.ts';

interface Stored {
  readonly snapshot: string;
  readonly proof: string;
  readonly statusHash: number;
  readonly hashKV: readonly { readonly hash: number }[];
  readonly copiedFrom: { readonly store: string } | null;
}

interface Copied {
  readonly keys: string;
  readonly objects: number | null;
  readonly snapshots: readonly { readonly snapshot: string; readonly state: string }[];
}

/**
 * All stores share the same keys. Each gets its own backup, which is copied to the next store in the list.
 */
const PLACES = ['a folder', 'OpenSSH', 'moto', 'MinIO', 'Azurite'] as const;
type Place = (typeof PLACES)[number];
const AFTER: Readonly<Record<Place, Place>> = {
  'a folder': 'OpenSSH',
  OpenSSH: 'moto',
  moto: 'MinIO',
  MinIO: 'Azurite',
  Azurite: 'a folder',
};
const CHUNKS = 3;

const tools = Promise.all([
  requireEtcd('3.5'),
  requireMoto(),
  requireMinio(),
  requireSshd(),
  requireAzurite(),
]);
await describeWith(tools, 'a store', ([etcd, motoProgram, minioProgram, sshd, azuriteProgram]) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-places-'));
  const file = (name: string): string => path.join(folder, name);
  const owner = ['--key-file', file('me.key')];
  const writer = ['--key-file', file('w.key')];
  const environment = {
    XDG_CACHE_HOME: file('cache'),
    // Each S3 server has its own credentials. The store's URL selects the profile.
    AWS_SHARED_CREDENTIALS_FILE: file('credentials'),
  };
  const json = <T>(...words: string[]): Promise<T> => runJson<T>(words, environment);
  const addresses = new Map<Place, string>();
  const at = (place: Place): string => addresses.get(place)!;

  let cluster: EtcdCluster;
  let moto: MotoServer;
  let minio: MinioServer;
  let ssh: SshServer;
  let azurite: AzuriteServer;
  let faults: HttpFaults;
  let before: HashKV;
  beforeAll(async () => {
    [cluster, moto, minio, ssh, azurite] = await Promise.all([
      EtcdCluster.start(),
      MotoServer.start(motoProgram),
      MinioServer.start(minioProgram),
      SshServer.start(sshd),
      AzuriteServer.start(azuriteProgram),
    ]);
    faults = await HttpFaults.start(moto.endpoint);
    await moto.makeBucket('kloset');
    await minio.makeBucket('kloset');
    await azurite.makeContainer('kloset');
    writeFileSync(file('azure.key'), azurite.credentials.AZURE_STORAGE_KEY);
    writeFileSync(file('credentials'), profile('one', moto) + profile('two', minio));
    addresses.set('a folder', file('store'));
    addresses.set('OpenSSH', ssh.url('store'));
    addresses.set('moto', `${moto.url('kloset', 'prod')}&profile=one`);
    addresses.set('MinIO', `${minio.url('kloset', 'prod')}&profile=two`);
    addresses.set('Azurite', `${azurite.url('kloset', 'prod')}&account-key-file=${file('azure.key')}`);

    const client = await cluster.createClient();
    for (let i = 0; i < 300; i++) await client.put(`/registry/pods/pod-${i % 90}`, `status ${i} `.repeat(40));
    await client.delete('/registry/pods/pod-7');
    await client.compact(200n, true);
    before = await client.hashKV();
    await json('init', at('a folder'), '--generate-identity', file('me.key'));
    await json('keys', 'writer', '--store', at('a folder'), ...owner, '--output', file('w.key'));
    for (const place of PLACES.slice(1)) await json('init', at(place), '--copy-keys-from', at('a folder'));
  });
  afterAll(async () => {
    await faults.close();
    await Promise.all([cluster.stop(), moto.stop(), minio.stop(), ssh.stop(), azurite.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  const backup = (store: string, ...words: string[]): Promise<Stored> =>
    json('backup', '--store', store, '--cluster', 'prod', '--endpoints', cluster.endpoints[0]!, ...words);

  /** Restores the snapshot, verifies the file with etcdutl, and returns its path. */
  async function expectRestored(store: string, stored: Stored): Promise<string> {
    expect(stored.proof).toBe('proven');
    const output = file(`${randomBytes(4).toString('hex')}.db`);
    await json('restore', stored.snapshot, '--store', store, ...owner, '--output', output);
    const { stdout } = await run(etcd.etcdutl!, ['snapshot', 'status', output, '--write-out', 'json']);
    expect(JSON.parse(stdout)).toMatchObject({ hash: stored.statusHash });
    expect(stored.hashKV[0]!.hash).toBe(before.hash);
    return output;
  }

  async function expectSameEtcd(output: string): Promise<void> {
    const restored = await RestoredEtcd.fromFile(etcd, output);
    try {
      const after = await restored.client.hashKV(before.revision);
      expect(after).toMatchObject({ hash: before.hash, compactRevision: before.compactRevision });
    } finally {
      await restored.stop();
    }
  }

  it.each(PLACES)(
    'in %s accepts a backup, whose copy in another store is restored and passes the check',
    async (place) => {
      const [here, there] = [at(place), at(AFTER[place])];
      const stored = await backup(here, ...writer);
      const copied = await json<Copied>('copy', '--from', here, '--to', there, stored.snapshot);
      expect(copied).toMatchObject({
        keys: 'same',
        snapshots: [{ snapshot: stored.snapshot, state: 'copied' }],
      });
      const restored = await expectRestored(there, stored);
      // All restored files have the same status hash, so starting etcd on the first is enough.
      if (place === PLACES[0]) await expectSameEtcd(restored);
      expect(await json('check', '--store', there, '--read-data', ...owner)).toMatchObject({ sound: true });
    },
  );

  it.each([
    ['s3', 's3://etcd-backups/prod?region=eu-central-1', () => at('MinIO').replace('/prod?', '/manual?')],
    [
      'azure',
      'azblob://etcd-backups/prod?account=mybackups',
      () => at('Azurite').replace('/prod?', '/manual?'),
    ],
    ['sftp', 'sftp://backup@nas.example.com/srv/backups/etcd', () => ssh.url('manual')],
  ] as const)(
    'is created with the output that the manual shows for %s',
    async (page, example, getAddress) => {
      const keyFile = file(`${page}-owner.key`);
      const { code, stdout } = await runCommand(
        ['init', getAddress(), '--generate-identity', keyFile],
        environment,
      );
      expect(code).toBe(0);
      const output = stdout.replaceAll(/(?:s3|azblob|sftp):\/\/[^\s']+/g, example);
      expectTranscript(`docs/stores/${page}.md`, 'init', output, { [keyFile]: '/home/ann/etcd-backups.key' });
    },
  );

  it('receives only the missing objects in a full copy, and none in a second copy', async () => {
    const words = ['copy', '--from', at('a folder'), '--to', at('moto')];
    const dry = await json<Copied>(...words, '--dry-run');
    expect(await json<Copied>(...words)).toMatchObject({ objects: dry.objects });
    const again = await json<Copied>(...words);
    expect(again.objects).toBe(0);
    expect(new Set(again.snapshots.map(({ state }) => state))).toEqual(new Set(['present']));
  });

  it('with different keys receives a re-encrypted copy with the same id and proof', async () => {
    const other = ssh.url('other');
    await json('init', other, '--generate-identity', file('other.key'));
    const words = ['copy', '--from', at('moto'), '--to', other, '--latest', '1'];
    const refused = await runCommand(words, environment);
    expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining('different keys')]);
    const copied = await json<Copied>(...words, ...owner, '--to-key-file', file('other.key'));
    expect(copied).toMatchObject({ keys: 'different', snapshots: [{ state: 'copied' }] });

    const { snapshot } = copied.snapshots[0]!;
    const source = await json<Stored>('show', snapshot, '--store', at('moto'), ...writer);
    const theirs = ['--store', other, '--key-file', file('other.key')];
    const copy = await json<Stored>('show', snapshot, ...theirs);
    const { statusHash, hashKV, proof } = source;
    expect(copy).toMatchObject({ snapshot, statusHash, hashKV, proof: 'proven' });
    expect(proof).toBe('proven');
    expect(copy.copiedFrom).toEqual({ store: expect.any(String) as string, snapshot });
    expect(await json('check', ...theirs, '--read-data')).toMatchObject({ sound: true });
  });

  it.each([
    ['moto', 'GLACIER'],
    ['Azurite', 'Archive'],
  ] as const)('in cold storage on %s is copied once its chunks are retrieved', async (place, chunkClass) => {
    const cold = `${at(place).replace('/prod?', '/cold?')}&chunk-class=${chunkClass}`;
    const warm = file(`warm-${place}`);
    await json('init', cold, '--copy-keys-from', at('a folder'));
    await json('init', warm, '--copy-keys-from', at('a folder'));
    await json('copy', '--from', at('a folder'), '--to', cold, '--latest', '1');
    const words = ['copy', '--from', cold, '--to', warm];
    const frozen = await runCommand(words, environment);
    expect([frozen.code, frozen.stdout]).toEqual([
      4,
      expect.stringMatching(new RegExp(`${chunkClass}(.|\n)*--thaw standard`)),
    ]);
    const copied = await json<Copied>(...words, '--thaw', 'standard', '--thaw-wait');
    expect(copied.snapshots).toEqual([expect.objectContaining({ state: 'copied' })]);
    expect(await json('check', '--store', warm)).toMatchObject({ sound: true });
  });

  it('receives a complete copy after the copy was interrupted twice', async () => {
    const attached = file('attached');
    writeFileSync(attached, randomBytes(CHUNKS * 4 * 1024 * 1024));
    const { snapshot } = await backup(at('a folder'), ...writer, '--attach', attached);
    const target = `s3://kloset/prod?endpoint=${encodeURIComponent(faults.endpoint)}&profile=one`;
    const words = ['copy', '--from', at('a folder'), '--to', target, snapshot];
    for (const signal of ['SIGKILL', 'SIGINT'] as const) {
      const copying = startCommand(words, environment);
      let puts = 0;
      faults.plan = ({ method, url }) => {
        if (method === 'PUT' && url.includes('/chunks/') && ++puts === 2) copying.process.kill(signal);
        return undefined;
      };
      expect((await copying.result).code).toBe(signal === 'SIGINT' ? 130 : undefined);
    }
    faults.plan = () => undefined;
    const none = await runCommand(['show', snapshot, '--store', target, ...writer], environment);
    expect([none.code, none.stderr]).toEqual([1, expect.stringContaining('no snapshot')]);

    const resumed = await json<Copied>(...words);
    expect(resumed.snapshots).toEqual([expect.objectContaining({ snapshot, state: 'copied' })]);
    expect(await json('check', '--store', target)).toMatchObject({ sound: true });
  });
});

function profile(name: string, { credentials }: Pick<MotoServer | MinioServer, 'credentials'>): string {
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = credentials;
  return `[${name}]\naws_access_key_id = ${id}\naws_secret_access_key = ${secret}\n`;
}
