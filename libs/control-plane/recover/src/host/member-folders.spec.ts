import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  readHostMemberData,
  listDataAndWalFolders,
  moveEtcdFilesIntoSubfolder,
  moveEtcdFilesOutOfSubfolder,
  type RecoverableMember,
} from './member-folders.ts';

const files = { root: '/no/such/root' };
const member = (walDir?: string): RecoverableMember =>
  ({ name: 'a', dataDir: '/var/lib/etcd', walDir }) as unknown as RecoverableMember;

it.each([
  [undefined, '/var/lib/etcd/member/wal', 1],
  ['/var/lib/etcd/log', '/var/lib/etcd/log', 1],
  ['/disk/wal', '/disk/wal', 2],
])('with --wal-dir %s, a recovery looks for the write-ahead log in %s', async (walDir, expected, folders) => {
  expect(await readHostMemberData(files, member(walDir))).toBe(
    `there is no etcd write-ahead log in /no/such/root${expected}`,
  );
  expect(listDataAndWalFolders(files, member(walDir))).toHaveLength(folders);
});

let data: string;
beforeEach(async () => {
  data = await mkdtemp(path.join(tmpdir(), 'kloset-swap-'));
});
afterEach(() => rm(data, { recursive: true, force: true }));

async function put(name: string, text: string): Promise<void> {
  await mkdir(path.dirname(path.join(data, name)), { recursive: true });
  await writeFile(path.join(data, name), text);
}

it("a recovery swaps etcd's data and swaps it back, leaving lost+found in place", async () => {
  await mkdir(path.join(data, 'lost+found'));
  await put('member/db', 'old');
  await put('etcd-kloset-ready-1/member/db', 'new');
  expect(await moveEtcdFilesIntoSubfolder(data, 'etcd-kloset-before-1')).toBe(true);
  await moveEtcdFilesOutOfSubfolder(data, 'etcd-kloset-ready-1');
  expect(await readFile(path.join(data, 'member/db'), 'utf8')).toBe('new');
  await moveEtcdFilesIntoSubfolder(data, 'etcd-kloset-undone-1');
  await moveEtcdFilesOutOfSubfolder(data, 'etcd-kloset-before-1');
  expect(await readFile(path.join(data, 'member/db'), 'utf8')).toBe('old');
  expect(await readFile(path.join(data, 'etcd-kloset-undone-1/member/db'), 'utf8')).toBe('new');
  expect(await readdir(data)).toContain('lost+found');
});

it("the swap of etcd's data does nothing when it is repeated, or when the folder is missing", async () => {
  await put('a.wal', 'x');
  await moveEtcdFilesIntoSubfolder(data, 'etcd-kloset-before-1');
  expect(await moveEtcdFilesIntoSubfolder(data, 'etcd-kloset-before-1')).toBe(false);
  expect(await moveEtcdFilesIntoSubfolder(path.join(data, 'missing'), 'etcd-kloset-before-1')).toBe(false);
  await moveEtcdFilesOutOfSubfolder(data, 'etcd-kloset-nothing');
  expect(await readdir(data)).toEqual(['etcd-kloset-before-1']);
});

it('a recovery moves data that a restarted etcd created in the meantime to a stray folder', async () => {
  await put('etcd-kloset-before-1/member/db', 'old');
  await put('member/db', 'begun by a reboot');
  await moveEtcdFilesIntoSubfolder(data, 'etcd-kloset-before-1');
  await put('member/db', 'begun by a reboot');
  await moveEtcdFilesOutOfSubfolder(data, 'etcd-kloset-before-1');
  expect(await readFile(path.join(data, 'member/db'), 'utf8')).toBe('old');
  const strays = (await readdir(data)).filter((name) => name.startsWith('etcd-kloset-stray-'));
  expect(strays).toHaveLength(2);
  expect(await readFile(path.join(data, strays[0]!, 'member/db'), 'utf8')).toBe('begun by a reboot');
});

it("a recovery refuses to follow a link that etcd's user has put in the data directory", async () => {
  const outside = await mkdtemp(path.join(tmpdir(), 'kloset-outside-'));
  try {
    await writeFile(path.join(outside, 'shadow'), 'x');
    await symlink(outside, path.join(data, 'etcd-kloset-before-1'));
    await put('ld.so.preload', 'mine');
    const refused = { code: 'restore.data-dir-failed' };
    await expect(moveEtcdFilesIntoSubfolder(data, 'etcd-kloset-before-1')).rejects.toMatchObject(refused);
    await expect(moveEtcdFilesOutOfSubfolder(data, 'etcd-kloset-before-1')).rejects.toMatchObject(refused);
    expect(await readdir(outside)).toEqual(['shadow']);
    expect((await readdir(data)).sort()).toEqual(['etcd-kloset-before-1', 'ld.so.preload']);
  } finally {
    await rm(outside, { recursive: true });
  }
});
