import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand, runJson } from './support/command.ts';

const folder = temporaryFolder();

interface Backup {
  readonly snapshot: string;
  readonly proof: string;
}

await describeWith(requireEtcd('3.5'), 'key roles', () => {
  let store: string;
  let cluster: EtcdCluster;
  let first: Backup;
  const file = (name: string) => path.join(folder, name);
  const writer = () => ['--store', store, '--key-file', file('writer')];
  const oneWriter = () => ['--store', store, '--key-file', file('one-writer')];
  const owner = () => ['--store', store, '--key-file', file('identity')];
  const failing = async (args: readonly string[]) => {
    const { code, stderr } = await runCommand(args);
    expect(code).toBe(1);
    return stderr;
  };

  beforeAll(async () => {
    store = file('store');
    cluster = await EtcdCluster.start();
    const client = await cluster.createClient();
    for (let i = 0; i < 40; i++) await client.put(`/registry/secrets/default/s${i}`, `secret ${i}`);
    await runCommand(['init', store, '--generate-identity', file('identity')]);
    await runCommand(['keys', 'writer', ...owner(), '--output', file('writer')]);
    await runCommand(['keys', 'writer', ...owner(), '--cluster', 'one', '--output', file('one-writer')]);
    await runCommand(['keys', 'maintenance', ...owner(), '--output', file('keeper')]);
    first = await runJson<Backup>([
      'backup',
      ...writer(),
      '--cluster',
      'one',
      '--endpoints',
      cluster.endpoints.join(),
    ]);
  });
  afterAll(async () => {
    await cluster.stop();
  });

  it('let a writer key back up, list snapshots, show the status and run a check', async () => {
    expect(first.proof).toBe('proven');
    const second = await runJson<Backup>([
      'backup',
      ...writer(),
      '--cluster',
      'one',
      '--endpoints',
      cluster.endpoints.join(),
    ]);
    expect(second.proof).toBe('proven');
    expect(await runJson<Backup[]>(['snapshots', ...writer()])).toHaveLength(2);
    await runJson(['status', ...writer(), '--max-age', '1h']);
    await runJson(['check', ...writer()]);
    await runJson(['snapshots', '--sizes', ...writer()]);
  });

  it('do not let a writer key read data, and the error names the required key', async () => {
    for (const args of [
      ['restore', first.snapshot, ...writer(), '--output', file('out.db')],
      ['check', '--read-data', ...writer()],
    ]) {
      const stderr = await failing(args);
      expect(stderr).toContain("owner's key");
      expect(stderr).toContain('--key-file');
    }
    expect(await readdir(folder)).not.toContain('out.db');
  });

  it('restrict a single-cluster writer key to its cluster', async () => {
    await runJson(['backup', ...oneWriter(), '--cluster', 'one', '--endpoints', cluster.endpoints.join()]);
    const stderr = await failing([
      'backup',
      ...oneWriter(),
      '--cluster',
      'two',
      '--endpoints',
      cluster.endpoints.join(),
    ]);
    expect(stderr).toContain('only for the cluster "one"');
    await runJson(['backup', ...writer(), '--cluster', 'two', '--endpoints', cluster.endpoints.join()]);
    // The key lists only the snapshots of its own cluster.
    const seen = await runJson<{ cluster: string }[]>(['snapshots', ...oneWriter()]);
    expect(new Set(seen.map((each) => each.cluster))).toEqual(new Set(['one']));
    expect(await failing(['snapshots', ...oneWriter(), '--cluster', 'two'])).toContain(
      'only for the cluster "one"',
    );
  });

  it('let a maintenance key list and check, but not back up or restore', async () => {
    const maintenanceOptions = ['--store', store, '--key-file', file('keeper')];
    await runJson(['snapshots', ...maintenanceOptions]);
    await runJson(['check', ...maintenanceOptions]);
    expect(
      await failing([
        'backup',
        ...maintenanceOptions,
        '--cluster',
        'one',
        '--endpoints',
        cluster.endpoints.join(),
      ]),
    ).toContain('maintenance key');
    expect(
      await failing([
        'restore',
        'latest',
        ...maintenanceOptions,
        '--cluster',
        'one',
        '--output',
        file('out.db'),
      ]),
    ).toContain("owner's key");
  });

  it('report a wrong identity and a writer key of another store with different errors', async () => {
    await runCommand(['init', file('other'), '--generate-identity', file('other-identity')]);
    await runCommand([
      'keys',
      'writer',
      '--store',
      file('other'),
      '--key-file',
      file('other-identity'),
      '--output',
      file('other-writer'),
    ]);
    expect(
      await failing([
        'restore',
        'latest',
        '--store',
        store,
        '--key-file',
        file('other-identity'),
        '--output',
        file('out.db'),
      ]),
    ).toMatch(/identity/i);
    expect(await failing(['snapshots', '--store', store, '--key-file', file('other-writer')])).toMatch(
      /belongs to store/,
    );
  });
});
