import { hash } from 'node:crypto';
import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, reserveFreePorts, EtcdCluster, requireEtcd, ROOT, run } from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, type Program } from './testing/program.ts';
import { copySnapshotFixtures, type SnapshotFiles } from './testing/snapshot-files.ts';

await describeWith(requireEtcd(), 'a store from init to restore', (tools) => {
  let program: Program;
  let folder: string;
  let files: SnapshotFiles;
  /** The owner's and the writer's options. */
  let owner: string[];
  let writer: string[];

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-cli-'));
    [program, files] = await Promise.all([buildProgram(), copySnapshotFixtures(folder)]);
    const store = path.join(folder, 'store');
    const identity = path.join(folder, 'me.key');
    const writerKey = path.join(folder, 'writer.key');
    await program.runAndParseJson(['init', store, '--generate-identity', identity]);
    owner = ['--store', store, '--key-file', identity];
    await program.runAndParseJson(['keys', 'writer', ...owner, '--output', writerKey]);
    writer = ['--store', store, '--key-file', writerKey];
  });

  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  async function readStatus(file: string) {
    const { stdout } = await run(tools.etcdutl!, ['snapshot', 'status', file, '--write-out', 'json']);
    return JSON.parse(stdout) as { hash: number; revision: number };
  }

  it('backs up a live cluster, verifies the snapshot, and then stores only new data', async () => {
    const cluster = await EtcdCluster.start();
    try {
      const client = await cluster.createClient();
      for (let i = 0; i < 300; i++) await client.put(`app/${i}`, 'x'.repeat(100));
      const backup = ['backup', ...writer, '--cluster', 'live', '--endpoints', cluster.endpoints[0]!];
      const first = await program.runAndParseJson<SnapshotDocument>(backup);
      await client.put('app/1', 'y');
      const second = await program.runAndParseJson<SnapshotDocument>(
        [...backup, '--label', 'run=2', '--require-proof'],
        {
          env: { ETCDCTL_ENDPOINTS: '127.0.0.1:1' },
        },
      );

      expect(first).toMatchObject({
        cluster: 'live',
        source: 'cluster',
        revision: 301,
        compactRevision: 0,
        member: 'member-1',
        parent: null,
        encoding: 'rows',
        rows: { total: 300, new: 300 },
        proof: 'proven',
        proofReason: null,
        labels: {},
      });
      expect(first.hashKV).toEqual([
        {
          member: 'member-1',
          memberId: expect.stringMatching(/^[0-9a-f]+$/) as string,
          source: true,
          revision: 301,
          compactRevision: 0,
          hash: expect.any(Number) as number,
          equal: true,
        },
      ]);
      expect(second).toMatchObject({
        parent: first.snapshot,
        rows: { total: 301, new: 1 },
        proof: 'proven',
        labels: { run: '2' },
      });
      expect(second.bytes.added).toBeLessThan(first.bytes.added / 2);
      expect(second.chunks.total).toBeGreaterThanOrEqual(second.chunks.new);

      const status = await program.runAndParseJson([
        'status',
        ...writer,
        '--max-age',
        '1h',
        '--cluster',
        'live',
      ]);
      expect(status).toMatchObject({
        ok: true,
        maxAgeSeconds: 3600,
        clusters: [{ cluster: 'live', state: 'ok', newestProven: { snapshot: second.snapshot } }],
      });
      const tooOld = await program.run(['status', ...writer, '--max-age', '0s', '--cluster', 'live']);
      expect(tooOld).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('the RPO is 0.0 s') as string,
      });
    } finally {
      await cluster.stop();
    }
  });

  it("connects with TLS and authentication, using etcdctl's flags or variables", async () => {
    const cluster = await EtcdCluster.start({ tls: 'mutual', auth: true });
    try {
      await cluster.etcdctl(['put', 'a', 'b']);
      const { cert, key } = cluster.clientCertificate!;
      const [endpoint] = cluster.endpoints as [string];
      const backup = ['backup', ...writer, '--cluster', 'secured', '--require-proof'];
      const secret = path.join(folder, 'password');
      writeFileSync(secret, `${ROOT.password}\n`, { mode: 0o600 });
      const byFlags = [
        '--endpoints',
        endpoint,
        '--cacert',
        cluster.certificates!.ca,
        '--cert',
        cert,
        '--key',
        key,
      ];
      await program.runAndParseJson([...backup, ...byFlags, '--user', ROOT.name, '--password-file', secret]);
      const env = {
        ETCDCTL_ENDPOINTS: endpoint,
        ETCDCTL_CACERT: cluster.certificates!.ca,
        ETCDCTL_CERT: cert,
        ETCDCTL_KEY: key,
        ETCDCTL_USER: `${ROOT.name}:${ROOT.password}`,
      };
      await program.runAndParseJson(backup, { env });
      const denied = await program.run(backup, { env: { ...env, ETCDCTL_USER: `${ROOT.name}:wrong` } });
      expect(denied).toMatchObject({ code: 1, stdout: '' });
    } finally {
      await cluster.stop();
    }
  });

  it("imports etcdctl's snapshot files and restores them unchanged", async () => {
    for (const [cluster, file] of Object.entries(files) as [string, string][]) {
      const imported = await program.runAndParseJson<SnapshotDocument>([
        'import',
        file,
        ...writer,
        '--cluster',
        cluster,
      ]);
      const original = await readStatus(file);
      expect(imported).toMatchObject({
        statusHash: original.hash,
        revision: original.revision,
        source: 'file',
        member: null,
        hashKV: [],
        proof: 'unproven',
      });
      const output = path.join(folder, `${cluster}.restored`);
      const restored = await program.runAndParseJson<{ sha256: string; size: number }>([
        'restore',
        imported.snapshot.slice(0, -2),
        ...owner,
        '--output',
        output,
      ]);
      expect(restored).toMatchObject({
        snapshot: imported.snapshot,
        file: output,
        size: statSync(output).size,
        statusHash: original.hash,
        revision: original.revision,
      });
      expect(hash('sha256', readFileSync(output), 'hex')).toBe(restored.sha256);
      expect(statSync(output).mode & 0o777).toBe(0o600);
      expect(await readStatus(output)).toMatchObject({ hash: original.hash, revision: original.revision });
    }
  });

  it('lists the snapshots, the newest last', async () => {
    const listed = await program.runAndParseJson<SnapshotDocument[]>(['snapshots', ...writer]);
    expect(listed.map(({ cluster }) => cluster).sort()).toEqual([
      'kubernetes',
      'live',
      'live',
      'secured',
      'secured',
      'tiny',
    ]);
    expect(listed.map(({ time }) => time)).toEqual(listed.map(({ time }) => time).sort());
    const labelled = await program.runAndParseJson<SnapshotDocument[]>([
      'snapshots',
      ...writer,
      '--label',
      'run=2',
    ]);
    expect(labelled.map(({ labels }) => labels)).toEqual([{ run: '2' }]);
    const { stdout } = await program.run(['snapshots', ...writer, '--cluster', 'tiny']);
    expect(stdout.split('\n').map((line) => line.split(/ {2,}/)[1])).toEqual(['CLUSTER', 'tiny', undefined]);
  });

  it('shows a snapshot, and its key counts only with the owner key', async () => {
    interface Shown {
      readonly keys: number | null;
      readonly prefixes: readonly { prefix: string; keys: number; rows: number; bytes: number }[] | null;
      readonly buckets: readonly { name: string; rows: number }[];
    }
    const tiny = await program.runAndParseJson<Shown>(['show', 'latest', '--cluster', 'tiny', ...owner]);
    expect(tiny.keys).toBe(1);
    expect(tiny.prefixes!.map(({ prefix, keys, rows }) => [prefix, keys, rows])).toEqual([
      ['app', 1, 2],
      ['(no prefix)', 0, 2],
    ]);
    expect(tiny.buckets.find(({ name }) => name === 'key')).toMatchObject({ rows: 4 });

    const asWriter = await program.runAndParseJson<Shown>([
      'show',
      'latest',
      '--cluster',
      'kubernetes',
      ...writer,
    ]);
    expect([asWriter.keys, asWriter.prefixes]).toEqual([null, null]);
    const text = await program.run(['show', 'latest', '--cluster', 'kubernetes', ...owner]);
    expect(text.stdout).toMatch(
      /\/registry\/pods +\d+ +\d+ +[\d.]+ MB|\/registry\/pods +\d+ +\d+ +[\d.]+ kB/,
    );
    expect(text.stdout).toMatch(/values of secrets itself \(provider aescbc, key key1\)/);
  });

  it('reports sizes that account for every object in the store', async () => {
    interface Stats {
      readonly clusters: readonly { cluster: string; bytes: { streamed: number } }[];
      readonly total: { bytes: { streamed: number; kept: number }; objects: number };
    }
    const { clusters, total } = await program.runAndParseJson<Stats>(['snapshots', '--sizes', ...writer]);
    expect(clusters.map(({ cluster }) => cluster)).toEqual(['kubernetes', 'live', 'secured', 'tiny']);
    const sizes = readdirSync(path.join(folder, 'store'), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => statSync(path.join(entry.parentPath, entry.name)).size);
    expect(total.objects).toBe(sizes.length);
    expect(total.bytes.kept).toBe(sizes.reduce((sum, size) => sum + size, 0));
    const tiny = clusters.find(({ cluster }) => cluster === 'tiny')!;
    // The file has a SHA-256 after the database.
    expect(tiny.bytes.streamed).toBe(statSync(files.tiny).size - 32);
  });

  it('stores attached files, and restores them with their modes', async () => {
    const pki = path.join(folder, 'pki');
    mkdirSync(path.join(pki, 'etcd'), { recursive: true });
    writeFileSync(path.join(pki, 'etcd/ca.key'), 'secret key');
    writeFileSync(path.join(pki, 'empty'), '');
    chmodSync(path.join(pki, 'etcd/ca.key'), 0o400);
    const { snapshot } = await program.runAndParseJson<SnapshotDocument>([
      ...['import', files.tiny, ...writer, '--cluster', 'attached', '--attach', pki, '--attach', files.tiny],
    ]);
    const target = path.join(folder, 'attached');
    await program.runAndParseJson(['restore', snapshot, ...owner, '--attachments', target]);
    expect(readFileSync(path.join(target, 'pki/etcd/ca.key'), 'utf8')).toBe('secret key');
    expect(statSync(path.join(target, 'pki/etcd/ca.key')).mode & 0o777).toBe(0o400);
    expect(readFileSync(path.join(target, 'pki/empty'), 'utf8')).toBe('');
    expect(readFileSync(path.join(target, 'tiny.db')).equals(readFileSync(files.tiny))).toBe(true);
    const again = await program.run(['restore', snapshot, ...owner, '--attachments', target]);
    expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('already exists') as string });
  });

  it('attaches the files of a preset with their full paths, and fails for another distribution', async () => {
    const host = path.join(folder, 'host');
    mkdirSync(path.join(host, 'etc/kubernetes/pki'), { recursive: true });
    writeFileSync(path.join(host, 'etc/kubernetes/pki/sa.key'), 'signs tokens', { mode: 0o600 });
    const backup = ['import', files.tiny, ...writer, '--cluster', 'preset', '--attach-root', host];
    const { attachments } = await program.runAndParseJson<SnapshotDocument>([
      ...backup,
      '--attach-preset',
      'kubeadm',
    ]);
    expect(attachments).toEqual([
      expect.objectContaining({ name: 'etc/kubernetes/pki/sa.key', mode: 0o600, size: 12 }),
    ]);
    const other = await program.run([...backup, '--attach-preset', 'k3s']);
    expect(other).toMatchObject({ code: 1, stderr: expect.stringContaining('host of k3s') as string });
    const unasked = await program.run(backup);
    expect(unasked).toMatchObject({ code: 2, stderr: expect.stringContaining('--attach-preset') as string });
  });

  it('says that k3s uses SQLite when a backup of its host finds no etcd', async () => {
    const server = path.join(folder, 'sqlite-host/var/lib/rancher/k3s/server');
    mkdirSync(path.join(server, 'db/etcd'), { recursive: true });
    for (const name of ['token', 'db/state.db', 'db/etcd/name']) writeFileSync(path.join(server, name), 'x');
    const { code, stderr } = await program.run([
      ...[
        'backup',
        ...writer,
        '--cluster',
        'sqlite',
        '--endpoints',
        `127.0.0.1:${(await reserveFreePorts(1))[0]!}`,
      ],
      ...['--attach-preset', 'k3s', '--attach-root', path.join(folder, 'sqlite-host')],
    ]);
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringMatching(/in SQLite[^]*--cluster-init/) as string,
    });
  });

  it('checks the store with and without a key, and names corrupt objects and the snapshots that need them', async () => {
    const store = path.join(folder, 'store');
    await expect(program.runAndParseJson(['check', '--store', store])).resolves.toMatchObject({
      sound: true,
      readData: false,
    });
    await expect(program.runAndParseJson(['check', ...owner, '--read-data'])).resolves.toMatchObject({
      sound: true,
    });

    const copy = path.join(folder, 'damaged');
    await run('cp', ['-r', store, copy]);
    const { snapshot } = (
      await program.runAndParseJson<SnapshotDocument[]>(['snapshots', ...writer, '--cluster', 'tiny'])
    )[0]!;
    const record = readdirSync(copy, { recursive: true, encoding: 'utf8' }).find((name) =>
      name.endsWith(snapshot),
    )!;
    const recordFile = path.join(copy, record);
    const tinyFolder = path.dirname(path.dirname(recordFile));
    const [chunk] = readdirSync(path.join(tinyFolder, 'chunks'));
    chmodSync(path.join(tinyFolder, 'chunks', chunk!), 0o600);
    appendFileSync(path.join(tinyFolder, 'chunks', chunk!), 'x');
    const checked = await program.run(['check', '--store', copy, '--json']);
    expect(checked.code).toBe(1);
    expect(JSON.parse(checked.stdout)).toMatchObject({
      sound: false,
      problems: [{ object: expect.stringContaining(chunk!) as string, neededBy: [snapshot] }],
    });

    // An unreadable record must be reported, not skipped.
    chmodSync(recordFile, 0o600);
    writeFileSync(recordFile, 'rotten');
    const keys = owner.slice(2);
    for (const command of [['snapshots'], ['snapshots', '--sizes']]) {
      const ended = await program.run([...command, '--store', copy, ...keys]);
      expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining(snapshot) as string });
      expect(ended.stdout).toContain('kubernetes');
    }
    const status = await program.run(['status', '--store', copy, ...keys, '--cluster', 'live']);
    expect(status.code).toBe(0);
    const ofTiny = await program.run(['status', '--store', copy, ...keys, '--cluster', 'tiny']);
    expect(ofTiny).toMatchObject({ code: 1, stderr: expect.stringContaining('cannot be read') as string });
  });
});
