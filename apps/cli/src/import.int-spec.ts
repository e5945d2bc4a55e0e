import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { describeWith, EtcdCluster, requireEtcd, RestoredEtcd, type EtcdTools } from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, type Program, runProcess } from './testing/program.ts';

interface ImportedFile extends SnapshotDocument {
  readonly timeFrom: string;
  readonly timeReason: string;
}

interface ImportedFolder {
  readonly imported: number;
  readonly present: number;
  readonly passedOver: number;
  readonly failed: number;
  readonly files: readonly {
    file: string;
    state: string;
    snapshot: string | null;
    error: { code: string } | null;
  }[];
}

await describeWith(requireEtcd(), 'importing files of a real etcd', (tools: EtcdTools) => {
  let program: Program;
  let folder: string;
  let owner: string[];
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-import-'));
    [program] = await Promise.all([buildProgram(), makeFiles()]);
    await program.runAndParseJson(['init', at('store'), '--generate-identity', at('me.key')]);
    owner = ['--store', at('store'), '--key-file', at('me.key')];
  });
  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Saves two snapshot files with etcdctl, and copies the database of the stopped member. */
  async function makeFiles(): Promise<void> {
    const cluster = await EtcdCluster.start();
    try {
      const [member] = cluster.members;
      const database = path.join(member!.dataDir, 'member/snap/db');
      await cluster.etcdctl(['put', 'a', 'x'.repeat(100_000)]);
      await cluster.etcdctl(['snapshot', 'save', at('one.db')], { member: 0 });
      await cluster.etcdctl(['put', 'b', '2']);
      await cluster.etcdctl(['snapshot', 'save', at('two.db')], { member: 0 });
      await member!.stop();
      copyFileSync(database, at('db'));
    } finally {
      await cluster.stop();
    }
  }

  it('imports the database of a stopped member, and etcd starts on its restore', async () => {
    const copy = ['import', at('db'), ...owner, '--cluster', 'copied'];
    expect(await program.run(copy)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('add --skip-hash-check') as string,
    });
    await program.runAndParseJson([...copy, '--skip-hash-check']);
    const restored = await RestoredEtcd.restoreAndStart(tools, async ({ name, peerUrl, dataDir }) => {
      await program.runAndParseJson([
        ...['restore', 'latest', ...owner, '--cluster', 'copied', '--data-dir', dataDir],
        ...['--name', name, '--initial-cluster', `${name}=${peerUrl}`, '--etcdutl', tools.etcdutl!],
      ]);
    });
    try {
      expect((await restored.client.range('b')).kvs).toHaveLength(1);
    } finally {
      await restored.stop();
    }
  });

  it.each([
    ['standard input', 'gzip < "$0" | "$@" -'],
    ['a tar archive from standard input', 'tar -czP "$0" | "$@" -'],
    ['a pipe that is given as a file', '"$@" <(cat "$0")'],
  ])('reads %s', async (_, script) => {
    const command = [process.execPath, path.join(program.folder, 'etcd-kloset.js'), 'import', ...owner];
    const options = ['--cluster', 'piped', '--time', '1777600984', '--json'];
    const { code, stdout, stderr } = await runProcess('bash', [
      '-c',
      script,
      at('two.db'),
      ...command,
      ...options,
    ]);
    expect({ code, stderr }).toMatchObject({ code: 0 });
    expect(JSON.parse(stdout)).toMatchObject({ revision: 3, time: '2026-05-01T02:03:04.000Z' });
  });

  it('treats two Unicode normalization forms of a name as one cluster', async () => {
    const [composed, apart] = ['Größe', 'Gro\u0308ße'].map((name) => [...owner, '--cluster', name]);
    const time = ['--time', '1777600984'];
    const first = await program.runAndParseJson<ImportedFile>(['import', at('one.db'), ...apart!, ...time]);
    const second = await program.runAndParseJson<ImportedFile>(['import', at('two.db'), ...composed!]);
    expect([first.cluster, second.cluster, second.parent]).toEqual(['Größe', 'Größe', first.snapshot]);
    for (const words of [composed!, apart!]) {
      expect(await program.runAndParseJson<unknown[]>(['snapshots', ...words])).toHaveLength(2);
      expect(await program.runAndParseJson(['snapshots', '--sizes', ...words])).toMatchObject({
        clusters: [{ snapshots: 2 }],
      });
    }
  });

  it('exits with 3 for a file that differs from its checksum, and with 1 for a broken link in a folder', async () => {
    mkdirSync(at('flawed'));
    const bytes = readFileSync(at('one.db'));
    writeFileSync(at('flawed/one.db'), bytes.fill(0, bytes.length - 32));
    const options = [...owner, '--cluster', 'flawed', '--skip-hash-check'];
    for (const input of ['flawed/one.db', 'flawed'])
      expect(await program.run(['import', at(input), ...options])).toMatchObject({ code: 3 });
    symlinkSync(at('unmounted/two.db'), at('flawed/two.db'));
    expect(await program.run(['import', at('flawed'), ...options])).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/not imported: .*two\.db/) as string,
    });
  });

  it('refuses a truncated file, and the latest snapshot stays the same', async () => {
    const where = [...owner, '--cluster', 'half'];
    const whole = await program.runAndParseJson<ImportedFile>([
      'import',
      at('one.db'),
      ...where,
      '--time',
      '1777600984',
    ]);
    expect(whole).toMatchObject({ time: '2026-05-01T02:03:04.000Z', timeFrom: 'option' });
    const bytes = readFileSync(at('two.db'));
    for (const length of [bytes.length >> 1, 16_384, bytes.length - 8192]) {
      writeFileSync(at('two.db.part'), bytes.subarray(0, length));
      const ended = await program.run(['import', at('two.db.part'), ...where, '--skip-hash-check']);
      expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining('is truncated') as string });
    }
    const latest = await program.runAndParseJson<SnapshotDocument>(['show', 'latest', ...where]);
    expect(latest.snapshot).toBe(whole.snapshot);
  });

  it("dates a cron job's files by their modification times, asks for the zone of copies, and ends with a summary", async () => {
    mkdirSync(at('cron'));
    const files = ['etcd-2026-05-01-1000.db', 'etcd-2026-05-01-1100.db'].map((name) => at(`cron/${name}`));
    copyFileSync(at('one.db'), files[0]!);
    copyFileSync(at('two.db'), files[1]!);
    const importInShanghai = (...words: string[]): ReturnType<typeof runProcess> =>
      runProcess('env', [
        'TZ=Asia/Shanghai',
        process.execPath,
        path.join(program.folder, 'etcd-kloset.js'),
        'import',
        at('cron'),
        ...owner,
        ...words,
      ]);
    const summary = (cluster: string, source: string): unknown =>
      expect.stringContaining(
        `imported 2 snapshots of ${cluster}\n  taken from 2026-05-01 02:00:00Z to 2026-05-01 03:00:00Z\n  2 dated by name, in Asia/Shanghai according to ${source}\n`,
      );

    expect(await importInShanghai('--cluster', 'copies')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--time-zone') as string,
    });
    expect(await importInShanghai('--cluster', 'copies', '--time-zone', 'Shanghai')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('is not a time zone') as string,
    });
    expect(await importInShanghai('--cluster', 'copies', '--time-zone', 'Asia/Shanghai')).toMatchObject({
      code: 0,
      stdout: summary('copies', '--time-zone'),
    });
    for (const [index, file] of files.entries())
      utimesSync(file, 0, new Date(`2026-05-01T0${2 + index}:00:02Z`));
    const original = await importInShanghai('--cluster', 'cron');
    expect(original).toMatchObject({ code: 0, stdout: summary('cron', 'the modification time') });
    expect(original.stderr.trim().split('\n')).toEqual(
      files.map((file, index) => `${index + 1} of 2: ${file}`),
    );
  });

  it('refuses a time before the oldest snapshot, and names a snapshot that can be restored', async () => {
    const where = [...owner, '--cluster', 'young'];
    const { snapshot } = await program.runAndParseJson<ImportedFile>([
      'import',
      at('one.db'),
      ...where,
      '--time',
      '1777600984',
    ]);
    await program.runAndParseJson(['import', at('two.db'), ...where]);
    const output = [...where, '--output', at('young.db')];
    const { code, stderr } = await program.run([
      'restore',
      'latest',
      ...output,
      '--time',
      '2026-04-01T00:00:00Z',
    ]);
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringContaining('is before the oldest restore point') as string,
    });
    expect(stderr).toContain(`The oldest snapshot is ${snapshot} of 2026-05-01T02:03:04`);
    await program.runAndParseJson(['restore', snapshot, ...output]);
  });

  it('imports a folder in the order of the times in the file names, and reports each file', async () => {
    mkdirSync(at('backups'));
    copyFileSync(at('two.db'), at('backups/etcd-snapshot-node-1-1777687384'));
    writeFileSync(at('backups/snapshot_2026-05-01_020304.db.gz'), gzipSync(readFileSync(at('one.db'))));
    writeFileSync(at('backups/README'), 'backups');
    const words = ['import', at('backups'), ...owner, '--cluster', 'folder', '--time-zone', 'UTC'];
    const first = await program.run([...words, '--json']);
    expect(first).toMatchObject({ code: 5, stderr: expect.stringMatching(/skipped: .*README/) as string });
    expect(JSON.parse(first.stdout) as ImportedFolder).toMatchObject({
      imported: 2,
      present: 0,
      passedOver: 1,
      failed: 0,
    });
    const listed = await program.runAndParseJson<SnapshotDocument[]>([
      'snapshots',
      ...owner,
      '--cluster',
      'folder',
    ]);
    expect(listed.map(({ time, parent }) => [time, parent])).toEqual([
      ['2026-05-01T02:03:04.000Z', null],
      ['2026-05-02T02:03:04.000Z', listed[0]!.snapshot],
    ]);

    writeFileSync(at('backups/broken.db'), readFileSync(at('one.db')).subarray(0, 16_384));
    const again = await program.run([...words, '--json']);
    expect(again.code).toBe(1);
    expect(JSON.parse(again.stdout)).toMatchObject({ imported: 0, present: 2, passedOver: 1, failed: 1 });
    expect(again.stderr).toMatch(/broken\.db is truncated/);
    expect(existsSync(at('backups/broken.db'))).toBe(true);
  });
});
