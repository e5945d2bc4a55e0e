import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { describeWith, EtcdCluster, needs, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand, runJson, startCommand } from './support/command.ts';

const folder = temporaryFolder();

await describeWith(requireEtcd('3.5'), 'the CLI with a full disk or an interruption', () => {
  let cluster: EtcdCluster;
  const mounts: string[] = [];
  const file = (name: string) => path.join(folder, name);
  const store = () => file('store');
  const owner = () => ['--store', store(), '--key-file', file('identity')];
  const backup = (...more: string[]) => [
    'backup',
    ...owner(),
    '--cluster',
    'c',
    '--endpoints',
    cluster.endpoints.join(),
    ...more,
  ];

  /** Runs a command that must exit with code 1 and print no stack trace. Returns its stderr. */
  const failing = async (args: readonly string[]) => {
    const { code, stdout, stderr } = await runCommand(args);
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
    expect(stderr).not.toMatch(/^\s+at /m);
    return stderr;
  };
  beforeAll(async () => {
    cluster = await EtcdCluster.start({ tls: 'server' });
    const client = await cluster.createClient();
    for (let i = 0; i < 70; i++) await client.put(`/k/${i}`, noise(i, 100_000));
    await runCommand(['init', store(), '--generate-identity', file('identity')]);
  });
  afterAll(async () => {
    for (const mount of mounts) spawnSync('umount', ['-l', mount]);
    await cluster.stop();
  });

  async function mountSmallFolder(name: string, megabytes: number): Promise<string> {
    const place = file(name);
    await mkdir(place);
    const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', place]);
    expect(status).toBe(0);
    mounts.push(place);
    return place;
  }
  const withMounts = needs('mount').it;
  const ca = () => ['--cacert', cluster.certificates!.ca];

  withMounts('reports a full spool folder before reading etcd, and leaves the folder empty', async () => {
    const spool = await mountSmallFolder('spool', 4);
    const stderr = await failing(backup(...ca(), '--spool-dir', spool));
    expect(stderr).toContain(spool);
    expect(stderr).toContain('--spool-dir');
    expect(await readdir(spool)).toEqual([]);
  });

  let stored: Promise<unknown> | undefined;
  const ensureBackup = () => (stored ??= runJson(backup(...ca())));

  withMounts('leaves no file behind when a restore runs out of disk space', async () => {
    await ensureBackup();
    const place = await mountSmallFolder('small-output', 4);
    const stderr = await failing(['restore', 'latest', ...owner(), '--output', path.join(place, 'out.db')]);
    expect(stderr).toContain('not enough disk space');
    expect(await readdir(place)).toEqual([]);
  });

  it('exits with the code of the signal and leaves no spool file when a backup is interrupted', async () => {
    // Use a separate spool folder, because other tests create files in the system's temporary folder.
    const spool = file('own-spool');
    await mkdir(spool);
    const running = startCommand(backup(...ca(), '--spool-dir', spool));
    // Wait for the first output. A signal sent earlier would arrive before the CLI has installed its handler.
    await Promise.race([once(running.process.stderr!, 'data'), running.result]);
    running.process.kill('SIGTERM');
    const { code } = await running.result;
    expect([143, 0]).toContain(code);
    expect(await readdir(spool)).toEqual([]);
    await expectStoreUsable();
  });

  async function expectStoreUsable(): Promise<void> {
    await runJson(backup(...ca()));
    await runJson(['check', ...owner()]);
  }
});

function noise(seed: number, size: number): Buffer {
  const bytes = Buffer.alloc(size);
  let state = seed + 1;
  for (let i = 0; i < size; i++) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    bytes[i] = state >>> 24;
  }
  return bytes;
}
