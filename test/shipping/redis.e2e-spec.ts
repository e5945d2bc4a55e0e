import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { assertRedisPolicy, connectRedis } from '@etcd-kloset/jobs/internal';
import { buildConfigurationFromObject } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { text } from './support/repository.ts';

const folder = temporaryFolder();

const PASSWORD = 'correct horse';

/** The ACL that docs/reference/kustomize.md creates. */
const USERS = `user default on #${createHash('sha256').update(PASSWORD).digest('hex')} ~* &* +@all\n`;

await describeWith(requireRedis(), 'the Redis of k8s/overlays/redis', (program) => {
  let server: RedisServer;
  beforeAll(async () => {
    writeFileSync(path.join(folder, 'users.acl'), USERS);
    // The defaults here are the worst possible, so the test passes only if redis.conf overrides them.
    server = await RedisServer.start(program, {
      password: PASSWORD,
      appendonly: false,
      maxmemoryPolicy: 'allkeys-lru',
      args: settings().flatMap(([name, value]) =>
        name === 'dir' ? [] : [`--${name}`, name === 'aclfile' ? path.join(folder, 'users.acl') : value],
      ),
    });
  });
  afterAll(async () => {
    await server.stop();
  });

  it('meets the requirements of the services', async () => {
    const redis = connectRedis({ url: server.url });
    try {
      await expect(assertRedisPolicy(redis.client)).resolves.toBeUndefined();
    } finally {
      await redis.close();
    }
  });

  it('rejects clients without the password', async () => {
    const redis = connectRedis({ url: `redis://127.0.0.1:${server.port}` });
    try {
      await expect(redis.client.ping()).rejects.toThrow(/NOAUTH/);
    } finally {
      await redis.close();
    }
  });

  it('has twice as much memory as the staging limit', () => {
    const [, maxmemory = ''] = settings().find(([name]) => name === 'maxmemory') ?? [];
    expect(Number(/^(\d+)gb$/.exec(maxmemory)?.[1]) * 2 ** 30).toBeGreaterThanOrEqual(
      2 * buildConfigurationFromObject({}).limits.stagingBytes,
    );
  });
});

it('compose, the chart and k8s/ pin one Redis image, with the fixes for remote code execution through Lua', () => {
  const files = ['docker-compose.yml', 'charts/etcd-kloset/values.yaml', 'k8s/overlays/redis/redis.yaml'];
  const versions = new Set(files.map((file) => /image: redis:([\d.]+)/.exec(text(file))![1]!));
  expect(versions.size).toBe(1);
  // 7.4.6 fixed CVE-2025-49844, and 7.4.9 fixed further vulnerabilities of that severity.
  expect([...versions][0]!.localeCompare('7.4.9', 'en', { numeric: true })).toBeGreaterThanOrEqual(0);
});

/** The lines of redis.conf. */
function settings(): [name: string, value: string][] {
  return text('k8s/overlays/redis/redis.conf')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const [name, ...value] = line.split(' ');
      return [name!, value.join(' ')];
    });
}
