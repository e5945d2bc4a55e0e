import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { findRedisExecutable } from './embedded-redis.ts';

describe('redis-server', () => {
  let folder: string;
  beforeEach(async () => (folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-path-'))));
  afterEach(() => rm(folder, { recursive: true }));
  const install = async (name: string): Promise<string> => {
    const file = path.join(folder, name);
    await writeFile(file, '#!/bin/sh\n');
    await chmod(file, 0o755);
    return file;
  };

  it('is found on PATH, also as valkey-server', async () => {
    const valkey = await install('valkey-server');
    expect(await findRedisExecutable({ PATH: `relative:/nowhere:${folder}` })).toBe(valkey);
    const redis = await install('redis-server');
    expect(await findRedisExecutable({ PATH: folder })).toBe(redis);
  });

  it('is only the configured one if a path is set', async () => {
    const named = await install('another');
    expect(await findRedisExecutable({ PATH: '', ETCD_KLOSET_REDIS_SERVER: named })).toBe(named);
    await expect(findRedisExecutable({ ETCD_KLOSET_REDIS_SERVER: `${named}-not` })).rejects.toMatchObject({
      code: 'start.no-redis',
      message: expect.stringContaining('ETCD_KLOSET_REDIS_SERVER') as string,
    });
  });

  it('yields installation advice if it is missing', async () => {
    await expect(findRedisExecutable({ PATH: folder })).rejects.toMatchObject({
      code: 'start.no-redis',
      advice: expect.stringMatching(/apt install redis-server.*REDIS_URL/) as string,
    });
  });
});
