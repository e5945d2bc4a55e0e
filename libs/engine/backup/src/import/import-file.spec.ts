import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { findSnapshot, isBackdatedId, listClusterObjects, type SnapshotSummary } from '@etcd-kloset/kloset';
import { temporaryFolder } from '@etcd-kloset/testing';
import { openSnapshot, readAttachments } from '@etcd-kloset/restore';
import {
  buildBboltFile,
  buildEtcdFile,
  compressLzw,
  makeTestStore,
  OTHER_BUCKETS,
  ScratchFolder,
  type TestStore,
  type Write,
  createZip,
} from '@etcd-kloset/snapshot-io/testing';
import { openPackedFile } from '@etcd-kloset/snapshot-io';
import { determineSnapshotTime, type SnapshotTime } from './snapshot-time.ts';
import { importFile, importSnapshot, type ImportedFile, type ImportOptions } from './import-file.ts';
import { importFolder } from './import-folder.ts';

const HOUR = 3_600_000;

let scratch: ScratchFolder;
let test: TestStore;
beforeEach(async () => {
  scratch = new ScratchFolder();
  test = await makeTestStore();
});
afterEach(async () => {
  await test.remove();
  scratch.remove();
});

const writes = (count: number): Write[] =>
  Array.from({ length: count }, (_, i) => ({ main: 10 + i, key: `/k/${i % 50}`, value: `value ${i}` }));

/** Builds a file as `etcdctl snapshot save` writes it. */
function saved(count: number): Buffer {
  const file = buildEtcdFile(writes(count));
  return Buffer.concat([file, createHash('sha256').update(file).digest()]);
}

const optionsFor = (name: string, bytes: Uint8Array, more: Partial<ImportOptions> = {}): ImportOptions => ({
  store: test.cluster.store,
  ring: test.ring,
  cluster: 'prod',
  file: scratch.writeNamedFile(name, bytes),
  ...more,
});
const take = (name: string, bytes: Uint8Array, more?: Partial<ImportOptions>): Promise<SnapshotSummary> =>
  importFile(optionsFor(name, bytes, more));
const latest = async (): Promise<string> => (await findSnapshot(test.cluster.store, test.ring, 'latest')).id;
const stored = async (): Promise<readonly string[]> => (await listClusterObjects(test.cluster)).snapshots;

describe('an imported file', () => {
  it('may have any supported compression, regardless of its name', async () => {
    const file = saved(2000);
    const plain = await take('plain', file);
    const packed = {
      gzip: gzipSync(file),
      zlib: deflateSync(file),
      zstd: zstdCompressSync(file),
      lzw: compressLzw(file),
      zip: createZip({
        'backup/state.rkestate': Buffer.from('{}'),
        'backup/etcd': file,
        'more/': Buffer.alloc(0),
      }),
    };
    for (const [packing, bytes] of Object.entries(packed)) {
      const imported = await importSnapshot(optionsFor('snapshot.db', bytes));
      expect(imported).toMatchObject({
        packing,
        summary: { stream: plain.stream, rows: { total: 2000, new: 0 } },
      });
    }
  });

  it('is rejected if it is truncated, with or without compression or a checksum', async () => {
    const file = saved(2000);
    const packed = [
      gzipSync(file),
      deflateSync(file),
      zstdCompressSync(file),
      compressLzw(file),
      createZip({ a: file }),
    ];
    for (const bytes of [file, ...packed]) {
      for (const length of [bytes.length >> 1, (bytes.length >> 1) & ~511, bytes.length - 4096]) {
        for (const skipHashCheck of [false, true]) {
          const half = take('half.db', bytes.subarray(0, length), { skipHashCheck });
          await expect(half).rejects.toMatchObject({ code: 'import.cut-off' });
        }
      }
    }
    // A preallocated download that is only half complete.
    const filled = Buffer.from(file).fill(0, file.length >> 1);
    await expect(take('filled', filled)).rejects.toMatchObject({ code: 'backup.digest-mismatch' });
    await expect(take('filled', filled, { skipHashCheck: true })).rejects.toMatchObject({
      code: 'import.damaged',
    });
    expect(await stored()).toEqual([]);
  });

  it('is rejected if it is not an etcd database', async () => {
    const others = {
      text: Buffer.from('x^ is a text\n'.repeat(100)),
      bbolt: buildBboltFile(OTHER_BUCKETS),
      'text.gz': gzipSync('some text'),
      'none.zip': createZip({ a: Buffer.from('a') }),
      'two.zip': createZip({ a: saved(10), b: saved(11) }),
    };
    for (const [name, bytes] of Object.entries(others)) {
      const other = take(name, bytes, { skipHashCheck: true });
      await expect(other).rejects.toMatchObject({ code: 'import.bad-file' });
    }
    await expect(take('two.zip', others['two.zip'])).rejects.toThrow('there are 2 databases in it: a, b');
  });

  it('cannot fill the disk by decompressing to a huge size', async () => {
    const bomb = gzipSync(Buffer.concat([saved(10), Buffer.alloc(70 * 1024 * 1024)]));
    await expect(take('bomb', bomb, { skipHashCheck: true })).rejects.toMatchObject({
      code: 'import.too-large',
    });
  });

  it('is stored despite a wrong checksum if the check is skipped, but is never the latest snapshot or a parent', async () => {
    const file = saved(2000);
    const intact = await take('etcd-2026-05-01T00:00:00Z', file);
    const value = file.indexOf('value 7');
    file.write('V', value);
    const damaged = await take('etcd-2026-06-01T00:00:00Z', file, { skipHashCheck: true });
    expect(damaged.warnings).toEqual([expect.stringMatching(/never counts as the latest/)]);
    expect([isBackdatedId(damaged.id), damaged.time]).toEqual([true, '2026-06-01T00:00:00.000Z']);
    expect(await latest()).toBe(intact.id);
    const next = await take('etcd-2026-07-01T00:00:00Z', saved(2001));
    expect(next).toMatchObject({ parent: intact.id, rows: { new: 1 } });
  });

  it('uses the preceding snapshot as its parent, even if newer ones exist', async () => {
    const first = await take('etcd-2026-05-01T00:00:00Z', saved(100));
    const last = await take('etcd-2026-05-03T00:00:00Z', saved(300));
    expect(await take('etcd-2026-05-02T00:00:00Z', saved(200))).toMatchObject({ parent: first.id });
    expect(await take('etcd-2026-04-01T00:00:00Z', saved(50))).toMatchObject({
      parent: first.id,
      rows: { new: 0 },
    });
    expect(await latest()).toBe(last.id);
  });
});

describe('an imported archive', () => {
  const folder = temporaryFolder();
  const state = Buffer.from('{"certificates":{}}');
  /** Builds an archive with the system's tar. */
  function createTar(files: Readonly<Record<string, Uint8Array>>): Buffer {
    const paths = Object.entries(files).map(([name, bytes]) => scratch.writeNamedFile(name, bytes));
    const args = paths.flatMap((each) => ['-C', path.dirname(each), path.basename(each)]);
    return execFileSync('tar', ['-c', ...args], { maxBuffer: Infinity });
  }

  it.each<[string, (files: Record<string, Buffer>) => Buffer]>([
    ['zip', createZip],
    ['tar', createTar],
    ['tar.gz', (files) => gzipSync(createTar(files))],
  ])('keeps the other files of a %s as attachments, wherever they are in it', async (_, pack) => {
    const files = {
      'a.rkestate': state,
      etcd: saved(2000),
      empty: Buffer.alloc(0),
      notes: Buffer.alloc(300_000, 'n'),
    };
    const summary = await take('archive', pack(files));
    expect(summary).toMatchObject({ rows: { total: 2000 }, warnings: [] });
    const attached = await readAttachments(await openSnapshot(test.cluster.store, test.ring, summary.id));
    const { etcd: _database, ...others } = files;
    expect(Object.fromEntries(attached.map(({ name, bytes }) => [name, Buffer.from(bytes)]))).toEqual(others);
  });

  it('names the files that it cannot attach', async () => {
    const zip = createZip({
      etcd: saved(10),
      '/etc/kubernetes/a.rkestate': state,
      '../outside': state,
      token: state,
    });
    const summary = await take('archive', zip, { attach: [scratch.writeNamedFile('token', state)] });
    expect(summary.attachments.map(({ name }) => name).sort()).toEqual([
      'etc/kubernetes/a.rkestate',
      'token',
    ]);
    expect(summary.warnings).toEqual([
      expect.stringMatching(/not stored: \.\.\/outside \(unsafe name\), token \(/),
    ]);
    const large = await take('large', createTar({ wal: Buffer.alloc(65 * 1024 * 1024), etcd: saved(10) }));
    expect(large.warnings).toEqual([expect.stringContaining('wal (over the limit')]);
  });

  it('is rejected if it is a truncated tar file, or contains no database or two', async () => {
    const tar = createTar({ etcd: saved(2000), notes: Buffer.alloc(300_000, 'n') });
    for (const cut of [tar.subarray(0, 30_000), tar.subarray(0, -100_000), gzipSync(tar).subarray(0, -100)])
      await expect(take('cut', cut)).rejects.toMatchObject({ code: 'import.cut-off' });
    await expect(take('none', createTar({ a: state }))).rejects.toThrow(
      'none of the files in it is a database: a',
    );
    await expect(take('two', createTar({ a: saved(10), b: saved(11) }))).rejects.toThrow(
      'several databases in it: a, b',
    );
    expect(await stored()).toEqual([]);
  });

  it('is imported again from a folder if the stored snapshot lacks its other files', async () => {
    await take('before', saved(10));
    writeFileSync(path.join(folder, 'rke.zip'), createZip({ etcd: saved(10), 'a.rkestate': state }));
    const options = { store: test.cluster.store, ring: test.ring, cluster: 'prod', folder };
    expect(await importFolder(options)).toMatchObject([{ state: 'imported' }]);
    expect(await importFolder(options)).toMatchObject([{ state: 'present' }]);
  });
});

describe('an imported stream', () => {
  const time = new Date('2026-05-01T00:00:00Z');
  const takeStream = (
    parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
    more: Partial<ImportOptions> = { time },
  ) =>
    importFile({
      store: test.cluster.store,
      ring: test.ring,
      cluster: 'prod',
      file: 'input',
      input: Readable.from(parts),
      ...more,
    });

  it('may be compressed, and arrive in small pieces', async () => {
    const file = saved(2000);
    for (const bytes of [file, zstdCompressSync(file)]) {
      const pieces = [bytes.subarray(0, 1), bytes.subarray(1, 300), bytes.subarray(300)];
      expect((await takeStream(pieces)).stream.sha256).toBe(file.subarray(-32).toString('hex'));
    }
  });

  it('is rejected without a time, and if it is empty, truncated, endless or a zip archive', async () => {
    function* endless(): Generator<Buffer> {
      yield saved(10);
      for (;;) yield Buffer.alloc(1024 * 1024);
    }
    await expect(takeStream([saved(10)], {})).rejects.toMatchObject({ code: 'import.no-time' });
    await expect(takeStream([])).rejects.toThrow('input is empty');
    await expect(takeStream([saved(2000).subarray(0, 40_000)])).rejects.toMatchObject({
      code: 'import.cut-off',
    });
    await expect(takeStream(endless())).rejects.toMatchObject({ code: 'import.too-large' });
    await expect(takeStream([createZip({ a: saved(10) })])).rejects.toThrow('cannot be read from a pipe');
    expect(await stored()).toEqual([]);
  });

  it('can be aborted while no data arrives', async () => {
    const stop = new AbortController();
    const input = new Readable({ read: () => stop.abort(new Error('stopped')) });
    await expect(takeStream([], { time, input, signal: stop.signal })).rejects.toThrow('stopped');
  });
});

it.each([
  ['age-encryption.org/v1\n', 'encrypted with age'],
  ['\xfd7zXZ\0', 'compressed with xz'],
  ['BZh91AY&SY', 'compressed with bzip2'],
  ['SQLite format 3\0', 'an SQLite database'],
])('a file that begins with %j is reported as %s', async (start, is) => {
  await expect(take('file', Buffer.from(start.padEnd(100, 'x'), 'latin1'))).rejects.toThrow(`file is ${is}`);
});

describe('the time of an imported file', () => {
  /** Determines the time as an import does, without the cost of importing. */
  const detectTime = async (options: ImportOptions): Promise<SnapshotTime> => {
    const packed = await openPackedFile(options.file);
    await packed.close();
    return determineSnapshotTime({ ...packed, given: options.time, now: new Date() });
  };
  const detectTimeForName = (name: string) => detectTime(optionsFor(name, saved(10)));

  it('comes from the option, else from the file name, else from the modification time', async () => {
    const time = new Date('2026-04-01T00:00:00Z');
    const options = optionsFor('etcd-20260501-020304.db', saved(10), { time });
    const imported = (await importSnapshot(options)) as ImportedFile;
    expect(imported.madeAt).toMatchObject({ time, from: 'option' });
    expect(await detectTime(options)).toEqual(imported.madeAt);
    const named = await detectTimeForName('etcd-20260501-020304.db');
    expect(named).toMatchObject({ time: new Date('2026-05-01T02:03:04Z'), from: 'name' });
    expect(named.how).toMatch('assumed to be UTC');
    expect(await detectTimeForName('snapshot.db')).toMatchObject({ from: 'file' });
  });

  it('is the modification time if that falls on the day in the file name', async () => {
    const name = 'etcd-2026-05-01.db';
    expect(await detectTimeForName(name)).toMatchObject({ time: new Date('2026-05-01'), from: 'name' });
    const options = optionsFor(name, saved(10));
    const written = new Date('2026-05-01T17:00:00Z');
    utimesSync(options.file, written, written);
    expect(await detectTime(options)).toMatchObject({ time: written, from: 'file' });
  });

  it('is not guessed from an ambiguous name, and is never in the future', async () => {
    for (const name of ['etcd-1600000000-1700000000.db', 'etcd-01-05-2026.db'])
      await expect(detectTimeForName(name)).rejects.toMatchObject({ code: 'import.no-time' });
    expect(await detectTimeForName('etcd-2099-01-01T00:00:00Z')).toMatchObject({ from: 'file' });
    const options = optionsFor('snapshot.db', saved(10));
    const later = new Date(Date.now() + HOUR);
    utimesSync(options.file, later, later);
    await expect(importFile(options)).rejects.toMatchObject({ code: 'import.no-time' });
  });

  it('orders snapshots with the same time by revision, then by import order', async () => {
    const time = new Date('2026-05-01T00:00:00Z');
    const made: Record<string, string> = {};
    for (const [name, rows] of [
      ['c', 300],
      ['a', 100],
      ['b', 200],
      ['d', 300],
    ] as const)
      made[name] = (await take(name, saved(rows), { time })).id;
    expect(await stored()).toEqual([made['a'], made['b'], made['c'], made['d']]);
    expect(await latest()).toBe(made['d']);
  });
});
