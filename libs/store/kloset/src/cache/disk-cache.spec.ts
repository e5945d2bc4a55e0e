import {
  chmod,
  chown,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  symlink,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { snapshotRecordName, tableName } from '../format/object-names.ts';
import { createDiskCache, type ObjectCache } from './disk-cache.ts';

const store = 'a'.repeat(32);
const cluster = 'c'.repeat(32);
const table = (digit: string): string => tableName(cluster, digit.repeat(64));
const UNPRIVILEGED_ID = 65_534;
const hundred = Buffer.alloc(100, 'x');

let folder: string;
let warnings: string[];
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-cache-'));
  warnings = [];
});
afterEach(async () => {
  expect(warnings).toEqual([]);
  await rm(folder, { recursive: true, force: true });
});
const open = (maxBytes?: number, of = store): ObjectCache =>
  createDiskCache(of, {
    folder: path.join(folder, 'cache'),
    maxBytes,
    warn: (sentence) => warnings.push(sentence),
  });
const entryFile = (name: string): string => path.join(folder, 'cache', store, name);
const setLastUsed = (name: string, hoursAgo: number): Promise<void> => {
  const time = Date.now() / 1000 - hoursAgo * 3600;
  return utimes(entryFile(name), time, time);
};
/** Root ignores file permissions, so a test that runs as root switches to the user `nobody`. */
async function withoutRoot(work: () => Promise<void>): Promise<void> {
  if (process.getuid?.() !== 0) return work();
  const inside = await readdir(folder, { recursive: true });
  for (const name of ['', ...inside]) await chown(path.join(folder, name), UNPRIVILEGED_ID, UNPRIVILEGED_ID);
  process.seteuid!(UNPRIVILEGED_ID);
  try {
    await work();
  } finally {
    process.seteuid!(0);
  }
}
const exists = (file: string): Promise<boolean> =>
  stat(file).then(
    () => true,
    () => false,
  );

describe('the disk cache', () => {
  it('returns cached objects to any process, separately for each store', async () => {
    await open().put(table('1'), [Buffer.from('a'), Buffer.from('b')]);
    expect(await open().get(table('1'))).toEqual(Buffer.from('ab'));
    expect(await open().get(table('2'))).toBeUndefined();
    expect(await open(undefined, 'b'.repeat(32)).get(table('1'))).toBeUndefined();
    await open().evict(table('1'));
    await open().evict(table('1'));
    expect(await open().get(table('1'))).toBeUndefined();
  });

  it('creates files and folders that only their owner can access', async () => {
    await open().put(table('1'), hundred);
    const mode = async (file: string): Promise<number> => (await stat(file)).mode & 0o777;
    expect(await mode(path.join(folder, 'cache'))).toBe(0o700);
    expect(await mode(path.dirname(entryFile(table('1'))))).toBe(0o700);
    expect(await mode(entryFile(table('1')))).toBe(0o600);
  });

  it('does not cache chunks, key files or unknown names', async () => {
    const names = [
      `clusters/${cluster}/chunks/${'1'.repeat(64)}`,
      'kloset.json',
      'keys/me-0123456789abcdef.age',
    ];
    for (const name of [...names, '../../outside', 'other']) {
      await open().put(name, hundred);
      expect(await open().get(name)).toBeUndefined();
    }
    expect(await readdir(folder)).toEqual([]);
  });

  it('evicts the least recently used objects to stay within its size limit', async () => {
    const cache = open(1000);
    for (const digit of '123456789') await cache.put(table(digit), hundred);
    for (const [i, digit] of Array.from('123456789').entries()) await setLastUsed(table(digit), 20 - i);
    // Reading an entry counts as using it.
    await cache.get(table('1'));
    await cache.put(table('a'), hundred);
    await cache.put(snapshotRecordName(cluster, '20261124t193145123z-9f86d081'), hundred);
    const there = await Promise.all(Array.from('123456789a').map((digit) => exists(entryFile(table(digit)))));
    expect(there).toEqual([true, false, false, true, true, true, true, true, true, true]);
  });

  it('does not cache an object larger than a quarter of its size limit', async () => {
    await open(399).put(table('1'), hundred);
    expect(await open(399).get(table('1'))).toBeUndefined();
  });

  it('removes abandoned temporary files, but never files that it did not create', async () => {
    const cache = open(1000);
    await cache.put(table('1'), hundred);
    const left = entryFile(`${table('2')}.0123456789ab.tmp`);
    const fresh = entryFile(`${table('3')}.0123456789ab.tmp`);
    const foreign = [path.join(folder, 'cache/notes.txt'), entryFile('mine.txt')];
    for (const file of [left, fresh, ...foreign]) await writeFile(file, Buffer.alloc(5000));
    await utimes(left, 1, 1);
    for (const file of foreign) await utimes(file, 1, 1);
    for (const digit of '456789abcd') await cache.put(table(digit), hundred);
    expect(await Promise.all([left, fresh, ...foreign].map(exists))).toEqual([false, true, true, true]);
  });

  it('never returns a partial object during concurrent reads and writes', async () => {
    const big = Buffer.alloc(300_000, 'y');
    const seen = await Promise.all(
      Array.from({ length: 20 }, async () => {
        const cache = open();
        const [, found] = await Promise.all([cache.put(table('1'), big), cache.get(table('1'))]);
        return found === undefined || found.equals(big);
      }),
    );
    expect(seen.every(Boolean)).toBe(true);
    expect(
      (await readdir(path.dirname(entryFile(table('1'))))).filter((name) => name.endsWith('.tmp')),
    ).toEqual([]);
  });

  it('does not follow symbolic links', async () => {
    const secret = path.join(folder, 'secret');
    await writeFile(secret, 'x');
    await mkdir(path.dirname(entryFile(table('1'))), { recursive: true });
    await symlink(secret, entryFile(table('1')));
    expect(await open().get(table('1'))).toBeUndefined();
    expect(warnings.splice(0)).toHaveLength(1);
    expect(await readFile(secret, 'utf8')).toBe('x');
  });

  it('warns once and behaves as empty if its folder is unusable', async () => {
    await writeFile(path.join(folder, 'cache'), 'a file where the folder should be');
    const cache = open();
    await cache.put(table('1'), hundred);
    await cache.put(table('2'), hundred);
    expect(await cache.get(table('1'))).toBeUndefined();
    expect(warnings.splice(0)).toEqual([expect.stringMatching(/cache folder .* is read from the store/)]);
  });

  it('serves entries from a read-only folder and warns once about failed writes', async () => {
    await open().put(table('1'), hundred);
    await setLastUsed(table('1'), 5);
    await chmod(path.dirname(entryFile(table('1'))), 0o500);
    await withoutRoot(async () => {
      const cache = open();
      expect(await cache.get(table('1'))).toEqual(hundred);
      await cache.put(table('2'), hundred);
    });
    expect(warnings.splice(0)).toHaveLength(1);
    await chmod(path.dirname(entryFile(table('1'))), 0o700);
  });
});
