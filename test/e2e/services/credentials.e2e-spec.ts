import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { bodyOf, type components } from '@etcd-kloset/client';
import { describeWith, EtcdCluster, READER, requireRedis, ROOT } from '@etcd-kloset/testing';
import { eventually } from '../support/eventually.ts';
import { runJson } from '../support/command.ts';
import { backupThroughApi, clientOf } from '../support/services/api-calls.ts';
import { ListeningServer } from '../support/services/listening-server.ts';
import { TestSystem } from '../support/services/test-system.ts';

type ConnectionTest = components['schemas']['ConnectionTest'];

const ATTACHED = 'the-key-that-signs-everything';
const params = { path: { cluster: 'prod' } };

await describeWith(requireRedis(), 'cluster credentials sent to the API', (redisServer) => {
  let etcd: EtcdCluster;
  let system: TestSystem;
  let api: ReturnType<typeof clientOf>;
  let valid: ConnectionTest & { credentials: Record<'ca' | 'cert' | 'key' | 'password', string> };
  const read = (file: string): Promise<string> => readFile(file, 'utf8');

  beforeAll(async () => {
    [etcd, system] = await Promise.all([
      EtcdCluster.start({ tls: 'mutual', auth: true }),
      TestSystem.start({ redisServer, stores: ['main'], configuration: { log: { level: 'debug' } } }),
    ]);
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'follower']);
    api = clientOf(system);
    const { cert, key } = etcd.clientCertificate!;
    valid = {
      endpoints: [...etcd.endpoints],
      auth: { user: ROOT.name },
      credentials: {
        ca: await read(etcd.certificates!.ca),
        cert: await read(cert),
        key: await read(key),
        password: ROOT.password,
      },
    };
  });
  afterAll(async () => {
    await system.stop();
    await etcd.stop();
  });

  const test = (body: ConnectionTest) => bodyOf(api.POST('/v1/connection-tests', { body }));

  it('are tested before they are saved, with the field to correct', async () => {
    const result = await test(valid);
    expect(result).toMatchObject({ reachable: true, quorum: true });
    expect(result.diagnosis).toBeUndefined();
    const { stranger } = etcd.certificates!;
    const withCredentials = (more: object): Partial<ConnectionTest> => ({
      credentials: { ...valid.credentials, ...more },
    });
    const strangers = { cert: await read(stranger.client.cert), key: await read(stranger.client.key) };
    const mistakes: [Partial<ConnectionTest>, string][] = [
      [withCredentials({ ca: await read(stranger.ca) }), 'credentials.ca'],
      [withCredentials({ cert: null, key: null }), 'credentials.cert'],
      [withCredentials(strangers), 'credentials.cert'],
      [withCredentials({ password: 'wrong' }), 'credentials.password'],
      [{ auth: { user: READER.name }, ...withCredentials({ password: READER.password }) }, 'auth.user'],
      [{ tls: { serverName: 'other.example.net' } }, 'tls.serverName'],
      [{ endpoints: etcd.endpoints.map((url) => url.replace('https', 'http')) }, 'endpoints'],
    ];
    for (const [mistake, field] of mistakes) {
      const { diagnosis } = await test({ ...valid, ...mistake });
      expect(diagnosis).toMatchObject({ severity: 'error', field });
      expect(JSON.stringify(diagnosis)).not.toMatch(/ \(--|undefined/);
    }
    expect((await bodyOf(api.GET('/v1/clusters'))).items).toEqual([]);
  });

  it('let the services probe, back up and follow a cluster, with an attachment that the owner restores', async () => {
    const attachments = [{ name: 'ca.key', content: Buffer.from(ATTACHED).toString('base64') }];
    const body = { ...valid, store: 'main', followSeconds: 10, attachments };
    expect(await bodyOf(api.PUT('/v1/clusters/{cluster}', { params, body }))).toMatchObject({
      storedCredentials: { fields: ['ca', 'cert', 'key', 'password'] },
      storedAttachments: [{ name: 'ca.key', size: ATTACHED.length }],
    });
    expect((await bodyOf(api.POST('/v1/clusters/{cluster}/probe', { params }))).reachable).toBe(true);
    await backupThroughApi(system, 'prod');
    // The second snapshot reuses the attachment's chunk.
    const { snapshot, proof } = await backupThroughApi(system, 'prod');
    expect(proof).toBe('proven');
    const { folder, identityFile } = system.stores['main']!;
    const store = ['--store', folder, '--key-file', identityFile];
    const restored = path.join(system.folder, 'attachments');
    await runJson(['restore', snapshot, ...store, '--attachments', restored]);
    expect(await read(path.join(restored, 'ca.key'))).toBe(ATTACHED);
    await runJson(['check', ...store, '--read-data']);
    await eventually('the follower has connected', 120_000, async () => {
      const { status } = await bodyOf(api.GET('/v1/clusters/{cluster}', { params }));
      return status.followed === undefined ? JSON.stringify(status) : undefined;
    });
  });

  it('are not sent to another endpoint, neither by a change nor by a test', async () => {
    const { credentials: _, ...saved } = valid;
    expect((await test({ ...saved, credentialsFrom: 'prod' })).reachable).toBe(true);
    const other = await ListeningServer.start();
    try {
      const moved = { ...saved, store: 'main', endpoints: [other.endpoint] };
      const refused = { status: 422, code: 'cluster.credentials-required' };
      await expect(test({ ...moved, credentialsFrom: 'prod' })).rejects.toMatchObject(refused);
      await expect(bodyOf(api.PUT('/v1/clusters/{cluster}', { params, body: moved }))).rejects.toMatchObject(
        refused,
      );
    } finally {
      await other.stop();
    }
  });

  it('appear in no response, log, Redis value or stored object', async () => {
    const { client } = system.redis;
    await client.config('SET', 'rdbcompression', 'no');
    const dumps = await Promise.all((await client.keys('*')).map((key) => client.dumpBuffer(key)));
    const files = await readdir(system.stores['main']!.folder, { recursive: true, withFileTypes: true });
    const objects = files
      .filter((each) => each.isFile())
      .map((each) => readFile(path.join(each.parentPath, each.name), 'latin1'));
    const everything = [
      JSON.stringify(await bodyOf(api.GET('/v1/clusters'))),
      ...system.services.map(({ text }) => text),
      ...dumps.map(String),
      ...(await Promise.all(objects)),
    ].join();
    expect(dumps.map(String).join()).toContain('storedSecrets');
    const secrets = [ROOT.password, valid.credentials.key.split('\n')[1]!, ATTACHED, btoa(ATTACHED)];
    expect(secrets.filter((secret) => everything.includes(secret))).toEqual([]);
  });
});
