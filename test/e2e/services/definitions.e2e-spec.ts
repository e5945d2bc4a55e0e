import { randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import { keys } from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  openCredentialFile,
  openStore,
  readClusterDefinition,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import {
  generateDefinitionKeyPair,
  buildSignedEnvelope,
  parseSigningKey,
} from '@etcd-kloset/platform/definitions';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { clientOf } from '../support/services/api-calls.ts';
import { ListeningServer } from '../support/services/listening-server.ts';
import { QueuedBackup } from '../support/services/queued-backup.ts';
import { TestSystem } from '../support/services/test-system.ts';

const PASSWORD = 'of-the-blue-team';
const CLUSTER = 'blue-1';

await describeWith(requireRedis(), 'the password of a cluster', (redisServer) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-definitions-'));
  const at = (name: string): string => path.join(folder, name);
  let system: TestSystem;
  let own: ListeningServer;
  let old: ListeningServer;
  let foreign: ListeningServer;
  const backups: QueuedBackup[] = [];

  beforeAll(async () => {
    const pair = generateDefinitionKeyPair();
    writeFileSync(at('signing.key'), pair.signingKey, { mode: 0o600 });
    writeFileSync(at('definitions.pub'), pair.publicKey);
    mkdirSync(at('secrets/blue'), { recursive: true });
    mkdirSync(at('secrets/red'));
    writeFileSync(at('secrets/blue/password'), PASSWORD, { mode: 0o600 });
    symlinkSync('../blue/password', at('secrets/red/password'));
    [own, old, foreign] = (await Promise.all([1, 2, 3].map(() => ListeningServer.start()))) as [
      ListeningServer,
      ListeningServer,
      ListeningServer,
    ];
    system = await TestSystem.start({
      redisServer,
      stores: ['main'],
      configuration: {
        secrets: { folder: at('secrets') },
        definitions: { signingKeyFile: at('signing.key'), publicKeyFile: at('definitions.pub') },
      },
    });
    await system.runAll(['api', 'snapshot-worker']);
  });
  afterAll(async () => {
    await Promise.all(backups.map((backup) => backup.close()));
    await system.stop();
    await Promise.all([own, old, foreign].map((server) => server.stop()));
    rmSync(folder, { recursive: true });
  });

  const definition = (server: ListeningServer, passwordFile = 'blue/password') => ({
    store: 'main',
    endpoints: [server.endpoint],
    onlyEndpoints: true,
    auth: { user: 'root', passwordFile },
  });
  const register = (server: ListeningServer, cluster = CLUSTER, passwordFile?: string) =>
    bodyOf(
      clientOf(system).PUT('/v1/clusters/{cluster}', {
        params: { path: { cluster } },
        body: definition(server, passwordFile),
      }),
    );
  /** Opens the cluster in the store with the writer key that all services share, and runs `work` on it. */
  async function inStore<T>(work: (cluster: ReturnType<typeof clusterByName>) => Promise<T>): Promise<T> {
    const { folder: url, writerKeyFile } = system.stores['main']!;
    const storage = await openStorage(url);
    try {
      const store = await openStore(storage);
      const ring = await openCredentialFile(store, writerKeyFile, 'writer', () => undefined);
      return await work(clusterByName(store, ring, CLUSTER));
    } finally {
      await storage.close();
    }
  }
  /** Queues a backup and returns the reason why its first attempt failed. */
  async function tryBackup(cluster = CLUSTER): Promise<string> {
    const backup = await QueuedBackup.add(system, cluster, 'main');
    backups.push(backup);
    for (;;) {
      const { failedReason } = await backup.job();
      if (failedReason) return failedReason;
      await new Promise((resolve) => setTimeout(resolve, 25));
    }
  }
  const registry = () => keys.registry(system.redis.prefix);

  it('is sent to the current endpoint, even if Redis is reset to an older definition', async () => {
    await register(old);
    const before = await system.redis.client.hget(registry(), `main/${CLUSTER}`);
    await register(own);
    await system.redis.client.hset(registry(), `main/${CLUSTER}`, before!);
    expect(await tryBackup()).toContain('[backup.no-member]');
    expect(own.hasReceived(PASSWORD)).toBe(true);
    expect(old.hasReceived(PASSWORD)).toBe(false);
  });

  it('is picked up by running services when Kubernetes mounts or updates its Secret', async () => {
    await register(own, 'green-1', 'green/password');
    expect(await tryBackup('green-1')).toContain('[secret.unreadable]');
    for (const password of ['of-the-green-team', 'another-of-the-green-team']) {
      mountSecret(at('secrets/green'), { password });
      expect(await tryBackup('green-1')).toContain('[backup.no-member]');
      expect(own.hasReceived(password)).toBe(true);
    }
  });

  it('is not sent to an endpoint in a definition that was forged with the writer key', async () => {
    await inStore(async (cluster) => {
      const { definition: found } = (await readClusterDefinition(cluster))!;
      const forged = { name: CLUSTER, ...definition(foreign) };
      const envelope = { ...(found as object), ...buildSignedEnvelope(cluster.ring, CLUSTER, forged) };
      await writeClusterDefinition(cluster, CLUSTER, { definition: envelope }, new Date());
      await system.redis.client.hset(
        registry(),
        `main/${CLUSTER}`,
        JSON.stringify({ version: 9, sealed: envelope }),
      );
    });
    const reason = await tryBackup();
    expect(reason).toContain('[cluster.unknown]');
    expect(reason).toContain('etcd-kloset services sign');
    expect(foreign.hasReceived(PASSWORD)).toBe(false);
  });

  it('cannot be read through a symlink in the secrets folder of another team', async () => {
    const key = parseSigningKey(readFileSync(at('signing.key'), 'utf8'));
    await inStore(async (cluster) => {
      const linked = { name: CLUSTER, ...definition(foreign, 'red/password') };
      await writeClusterDefinition(
        cluster,
        CLUSTER,
        (number) =>
          buildSignedEnvelope(cluster.ring, CLUSTER, linked, { secretsFolder: 'red' }, { key, number }),
        new Date(),
      );
    });
    expect(await tryBackup()).toContain('[secret.outside-folder]');
    expect(foreign.hasReceived(PASSWORD)).toBe(false);
  });
});

/**
 * Writes a Secret volume as the kubelet does. The files are symlinks through `..data`, which is switched
 * atomically to a new folder.
 */
function mountSecret(folder: string, files: Readonly<Record<string, string>>): void {
  mkdirSync(folder, { recursive: true });
  const before = existsSync(path.join(folder, '..data'))
    ? readlinkSync(path.join(folder, '..data'))
    : undefined;
  const now = `..${randomUUID()}`;
  mkdirSync(path.join(folder, now));
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(path.join(folder, now, name), content, { mode: 0o640 });
    if (before === undefined) symlinkSync(path.join('..data', name), path.join(folder, name));
  }
  symlinkSync(now, path.join(folder, '..data_tmp'));
  renameSync(path.join(folder, '..data_tmp'), path.join(folder, '..data'));
  if (before !== undefined) rmSync(path.join(folder, before), { recursive: true });
}
