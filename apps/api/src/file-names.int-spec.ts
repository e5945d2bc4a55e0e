import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { resolveConnection } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { startFakeSnapshotWorker } from './spec-support/backup-worker.ts';
import { call, until } from './spec-support/call.ts';
import { type KeyName, startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const definition = { store: 'main', endpoints: ['http://127.0.0.1:1'] };
const registered = { ...definition, auth: { user: 'root', passwordFile: 'team/secret-name' } };

await describeWith(requireRedis(), 'paths of secret files', (program) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-file-names-'));
  const elsewhere = path.join(folder, 'secret-name');
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  let receiver: Server;
  let received = '';
  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    writeFileSync(path.join(folder, 'webhook'), 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', { mode: 0o600 });
    // Use a directory, because a job would wait for a missing file.
    mkdirSync(path.join(folder, 'secrets', registered.auth.passwordFile), { recursive: true });
    receiver = createServer((request, response) => {
      request.on('data', (bytes: Buffer) => (received += bytes.toString()));
      request.on('end', () => response.end());
    });
    await new Promise<void>((resolve) => receiver.listen(0, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        secrets: { folder: path.join(folder, 'secrets') },
        clusters: { fixed: { ...definition, auth: { user: 'root', passwordFile: elsewhere } } },
        webhooks: [{ name: 'w', url, secretFile: path.join(folder, 'webhook'), allowPrivate: true }],
      },
    });
    await call(api, 'putCluster', 201, { params: { cluster: 'registered' }, body: registered });
  });
  afterAll(async () => {
    await api.close();
    receiver.closeAllConnections();
    receiver.close();
    await redis.stop();
    store.remove();
    rmSync(folder, { recursive: true });
  });

  it.each(['fixed', 'registered'])(
    'appear in the errors of the cluster %s only for administrators',
    async (cluster) => {
      const params = { cluster };
      const worker = startFakeSnapshotWorker(api.boot, 'main', async () => {
        await resolveConnection((await api.boot.registry.get(cluster))!, api.boot.config.secrets.folder);
        throw new Error('the file is there');
      });
      const { body } = await call(api, 'requestBackup', 202, { params });
      const read = async (key: KeyName) =>
        (await call(api, 'readJob', 200, { key, params: { job: body.job.id } })).body;
      await until(
        () => read('admin'),
        ({ state }) => state === 'failed',
      );
      await worker.stop();
      expect((await read('admin')).error).toMatchObject({
        code: 'secret.unreadable',
        message: expect.stringContaining('secret-name') as string,
      });
      const probed = async (key: KeyName) => (await call(api, 'probeCluster', 200, { key, params })).body;
      expect(JSON.stringify(await probed('admin'))).toContain('secret-name');

      await until(
        () => received,
        (text) => text.includes('backup.failed') && text.includes(`"cluster":"${cluster}"`),
      );
      const reported = {
        viewer: await read('viewer'),
        probe: await probed('operator'),
        list: (await call(api, 'listJobs', 200, { key: 'viewer' })).body,
        events: await eventsFor('viewer'),
        webhook: received,
      };
      for (const [where, what] of Object.entries(reported)) {
        const text = typeof what === 'string' ? what : JSON.stringify(what);
        expect({ where, text }).toEqual({
          where,
          text: expect.stringContaining('secret.unreadable') as string,
        });
        expect({ where, text }).not.toEqual({
          where,
          text: expect.stringContaining('secret-name') as string,
        });
      }
    },
  );

  /** All events up to the latest failure. */
  async function eventsFor(key: KeyName): Promise<string> {
    const gone = new AbortController();
    const { body } = await fetch(`${api.url}/v1/events?last-event-id=0-0`, {
      headers: { authorization: `Bearer ${api.tokens[key]}` },
      signal: gone.signal,
    });
    let text = '';
    for await (const bytes of body!) {
      text += Buffer.from(bytes as Uint8Array).toString();
      if (text.includes('event: backup.failed')) break;
    }
    gone.abort();
    return text;
  }
});
