import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const REAPER = path.join(import.meta.dirname, 'reaper.ts');

/**
 * An owner process that registers three servers, unregisters one, dismisses the reaper of another, prints
 * `ready`, and waits to be killed.
 */
const OWNER = `
  const { startReaper } = await import(process.argv[1]);
  const [folder, done, ...pids] = process.argv.slice(2);
  const [watched, forgotten, dismissed] = pids.map(Number);
  const reaper = startReaper(folder);
  const other = startReaper(done);
  reaper.killOnExit(watched);
  reaper.killOnExit(forgotten);
  other.killOnExit(dismissed);
  reaper.unregisterProcess(forgotten);
  other.cancelCleanup();
  setInterval(() => undefined, 1000);
  console.log('ready');
`;

describe('the reaper', () => {
  let folder: string;
  const servers: ChildProcess[] = [];

  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), "etcd-kloset-reaper's "));
  });
  afterEach(async () => {
    for (const server of servers.splice(0)) server.kill('SIGKILL');
    await rm(folder, { recursive: true, force: true });
  });

  function server(): ChildProcess {
    const child = spawn('sleep', ['300']);
    servers.push(child);
    return child;
  }

  it('kills the servers and removes the folder of a killed owner, except those that were unregistered', async () => {
    const [watched, forgotten, dismissed] = [server(), server(), server()];
    const pids = [watched, forgotten, dismissed].map(({ pid }) => String(pid));
    const [mine, done] = [path.join(folder, 'mine'), path.join(folder, 'done')];
    await Promise.all([mkdir(mine), mkdir(done)]);
    const owner = spawn(process.execPath, ['--input-type=module', '-e', OWNER, REAPER, mine, done, ...pids], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(owner.stdout, 'data');
    const ended = once(watched, 'exit');
    owner.kill('SIGKILL');

    expect(await ended).toEqual([null, 'SIGKILL']);
    while (existsSync(mine)) await sleep(10);
    expect(existsSync(done)).toBe(true);
    for (const other of [forgotten, dismissed])
      expect([other.exitCode, other.signalCode]).toEqual([null, null]);
  });
});
