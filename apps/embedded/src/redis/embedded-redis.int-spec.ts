import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { assertRedisPolicy, connectRedis, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { describeWith, reserveFreePorts, requireRedis } from '@etcd-kloset/testing';
import { identifyProcess } from '../state/process-identity.ts';
import { createAndLockStateFolder, type StateFolder } from '../state/state-folder.ts';
import { type OwnRedis, startEmbeddedRedis } from './embedded-redis.ts';
import { buildRedisUrl, startRedisProcess } from './redis-process.ts';

await describeWith(requireRedis(), 'the embedded Redis', (program) => {
  let folder: string;
  let state: StateFolder;
  const notes: string[] = [];
  const started: OwnRedis[] = [];
  const handles: RedisHandle[] = [];
  const start = async (): Promise<OwnRedis> => {
    const redis = await startEmbeddedRedis(state, program, (note) => notes.push(note));
    started.push(redis);
    return redis;
  };
  const connect = ({ url }: Pick<OwnRedis, 'url'>): RedisHandle => {
    const handle = connectRedis({ url });
    handles.push(handle);
    return handle;
  };
  const noted = (): { process: { pid: number } } =>
    JSON.parse(readFileSync(state.resolvePath('redis.json'), 'utf8')) as { process: { pid: number } };
  const gone = async (pid: number): Promise<void> => {
    for (;;) {
      try {
        process.kill(pid, 0);
      } catch {
        return;
      }
      await sleep(20);
    }
  };

  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-embedded-'));
    state = await createAndLockStateFolder(path.join(folder, 'state'));
  });
  afterEach(async () => {
    for (const handle of handles.splice(0)) handle.client.disconnect();
    for (const redis of started.splice(0)) await redis.stop();
    await rm(folder, { recursive: true, force: true });
    notes.length = 0;
  });

  it('does not evict, requires its password, and keeps its data across restarts', async () => {
    const first = await start();
    await assertRedisPolicy(connect(first).client);
    await connect(first).client.set('key', 'value');
    const stranger = connectRedis({ url: first.url.replace(/:[^:@]+@/, '') });
    handles.push(stranger);
    await expect(stranger.client.get('key')).rejects.toThrow('NOAUTH');
    await first.stop();
    expect(await connect(await start()).client.get('key')).toBe('value');
  });

  it('is restarted on the same port when it dies', async () => {
    const { client } = connect(await start());
    await client.set('key', 'value');
    const closed = once(client, 'close');
    process.kill(noted().process.pid, 'SIGTERM');
    await closed;
    expect(await client.get('key')).toBe('value');
    expect(notes).toEqual(['Redis exited unexpectedly; restarting it']);
  });

  it('shuts down an orphan from an earlier start and takes over its data', async () => {
    const access = { port: (await reserveFreePorts(1))[0]!, password: 'secret' };
    await mkdir(state.resolvePath('redis'));
    const left = await startRedisProcess(program, state.resolvePath('redis'), access);
    await connect({ url: buildRedisUrl(access) }).client.set('key', 'value');
    const note = { ...access, process: identifyProcess(left.pid) };
    await writeFile(state.resolvePath('redis.json'), JSON.stringify(note));
    const next = await start();
    await left.ended;
    expect(notes).toEqual([`stopping the Redis left over from an earlier run, process ${left.pid}`]);
    expect(await connect(next).client.get('key')).toBe('value');
  });

  it('ends when its owner is killed', async () => {
    await state.releaseLock();
    const script = path.join(import.meta.dirname, '../spec-support/holds-redis.ts');
    const owner: ChildProcess = spawn(process.execPath, [script, state.path, program], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(owner.stdout!, 'data');
    const { pid } = noted().process;
    owner.kill('SIGKILL');
    await once(owner, 'exit');
    await gone(pid);
    // The lock of a dead process is stale.
    state = await createAndLockStateFolder(state.path);
    await connect(await start()).client.ping();
  });

  it('reports the output of redis-server if it cannot start', async () => {
    await expect(startEmbeddedRedis(state, '/bin/false', () => undefined)).rejects.toMatchObject({
      code: 'start.redis-failed',
    });
  });
});
