import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import {
  buildEtcdFile,
  makeTestStore,
  ScratchFolder,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import { needs } from '@etcd-kloset/testing';
import { importFolder, type FileOutcome, type ImportFolderOptions } from './import-folder.ts';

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

function saved(count: number): Buffer {
  const file = buildEtcdFile(
    Array.from({ length: count }, (_, i) => ({ main: 10 + i, key: `/k/${i}`, value: `${i}` })),
  );
  return Buffer.concat([file, createHash('sha256').update(file).digest()]);
}

function put(name: string, bytes: Uint8Array | string): void {
  const file = path.join(scratch.folder, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, bytes);
}

const take = (more: Partial<ImportFolderOptions> = {}): Promise<FileOutcome[]> =>
  importFolder({
    store: test.cluster.store,
    ring: test.ring,
    cluster: 'prod',
    folder: scratch.folder,
    ...more,
  });
const brief = (outcomes: readonly FileOutcome[]): string[] =>
  outcomes.map(({ file, state }) => `${path.relative(scratch.folder, file)}: ${state}`);

describe('an imported folder', () => {
  it('has its snapshots stored oldest first, each with the previous one as its parent, and other files skipped', async () => {
    put('z-2026-05-01T00:00:00Z', saved(100));
    put('deep/2026-05-02T00:00:00Z-000001/etcd.backup.gz', gzipSync(saved(200)));
    put('a-2026-05-03T00:00:00Z', saved(300));
    put('notes.txt', 'etcd');
    put('snapshot.db.part', saved(400).subarray(0, 9000));
    symlinkSync('a-2026-05-03T00:00:00Z', path.join(scratch.folder, 'latest'));
    const outcomes = await take();
    expect(brief(outcomes)).toEqual([
      'notes.txt: passed-over',
      'z-2026-05-01T00:00:00Z: imported',
      'deep/2026-05-02T00:00:00Z-000001/etcd.backup.gz: imported',
      'a-2026-05-03T00:00:00Z: imported',
      'snapshot.db.part: passed-over',
    ]);
    const summaries = outcomes.flatMap((outcome) => (outcome.state === 'imported' ? [outcome.summary] : []));
    expect(summaries.map(({ rows }) => rows.new)).toEqual([100, 100, 100]);
    expect(summaries.map(({ parent }) => parent)).toEqual([undefined, summaries[0]!.id, summaries[1]!.id]);
  });

  it('can be imported again without duplicates, and one failing file does not stop the others', async () => {
    put('a-2026-05-01T00:00:00Z', saved(100));
    put('b-2026-05-02T00:00:00Z', saved(200).subarray(0, 9000));
    put('c-2026-05-03T00:00:00Z', saved(300));
    const states = async () => (await take()).map(({ state }) => state);
    expect(await states()).toEqual(['imported', 'failed', 'imported']);
    put('b-2026-05-02T00:00:00Z', saved(200));
    put('same.gz', gzipSync(saved(300)));
    expect((await states()).sort()).toEqual(['imported', 'present', 'present', 'present']);
  });

  it('can be interrupted and resumed', async () => {
    for (const day of [1, 2, 3]) put(`2026-05-0${day}T00:00:00Z`, saved(day * 10));
    const ending = new AbortController();
    const reason = new Error('enough');
    const interrupted = take({ signal: ending.signal, onOutcome: () => ending.abort(reason) });
    await expect(interrupted).rejects.toBe(reason);
    expect((await take()).map(({ state }) => state)).toEqual(['present', 'imported', 'imported']);
  });

  it('fails if it is empty or the store is unavailable', async () => {
    await expect(take()).rejects.toMatchObject({ code: 'import.bad-file' });
    put('2026-05-01T00:00:00Z', saved(10));
    rmSync(test.folder, { recursive: true });
    await expect(take()).rejects.toMatchObject({ code: expect.stringMatching(/^storage\./) as string });
    mkdirSync(test.folder);
  });

  needs('root').it(
    'reports unreadable files as failed instead of skipping them, because they may be snapshots',
    async () => {
      put('open.txt', 'x');
      put('closed.db', saved(10));
      put('closed/2026-05-01T00:00:00Z', saved(10));
      put('lost+found/x', 'x');
      for (const name of ['closed.db', 'closed', 'lost+found']) chmodSync(path.join(scratch.folder, name), 0);
      for (const folder of [scratch.folder, test.folder]) chmodSync(folder, 0o755);
      process.seteuid!(12345);
      try {
        expect(brief(await take())).toEqual(['closed: failed', 'closed.db: failed', 'open.txt: passed-over']);
      } finally {
        process.seteuid!(0);
      }
    },
  );
});
