import {
  chmod,
  chown,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  realpath,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { mountSmallDisk, needs } from '@etcd-kloset/testing';
import {
  moveStagedIntoTarget,
  resolveTargetFolder,
  resolveWalFolder,
  type WalFolder,
  createStagingFolder,
  createSnapshotTempFolder,
} from './target-folder.ts';

let root: string;
const at = (...names: string[]): string => path.join(root, ...names);

beforeEach(async () => {
  root = await realpath(await mkdtemp(path.join(tmpdir(), 'kloset-fill-')));
});
afterEach(() => rm(root, { recursive: true, force: true }));

const MIB = 1024 * 1024;
const find = (name: string, beside?: string) => resolveTargetFolder(at(name), 'data directory', beside);

/** Stages a folder `data` with a member in it, as a restore does. */
async function staged(to: Awaited<ReturnType<typeof find>>): Promise<string> {
  const folder = path.join(await createStagingFolder(to), 'data');
  await mkdir(path.join(folder, 'member', 'snap'), { recursive: true });
  await writeFile(path.join(folder, 'member', 'snap', 'db'), 'new');
  return folder;
}

describe('the target folder of a restore', () => {
  it('may be new, empty, or a mount point with only lost+found and data that was moved aside', async () => {
    await mkdir(at('disk', 'lost+found'), { recursive: true });
    await mkdir(at('disk', 'etcd-kloset-before-x'));
    expect(await find('new')).toEqual({ path: at('new'), exists: false, owner: undefined });
    expect((await find('disk')).exists).toBe(true);
    await moveStagedIntoTarget(await find('disk'), await staged(await find('disk')));
    expect(await readFile(at('disk', 'member', 'snap', 'db'), 'utf8')).toBe('new');
    expect(await readdir(at('disk'))).toEqual(expect.arrayContaining(['lost+found', 'etcd-kloset-before-x']));
  });

  it('is rejected if it contains anything else, except the separate WAL folder', async () => {
    await mkdir(at('data', 'wal'), { recursive: true });
    await expect(find('data')).rejects.toMatchObject({ code: 'restore.data-dir-not-empty' });
    await expect(find('data', at('data', 'wal'))).resolves.toMatchObject({ path: at('data') });
    await expect(find('no/such')).rejects.toMatchObject({ code: 'restore.data-dir-failed' });
  });

  it('is resolved if it is a symbolic link', async () => {
    await mkdir(at('behind'));
    await symlink('behind', at('link'));
    expect((await find('link')).path).toBe(at('behind'));
  });
});

describe('installing staged data', () => {
  it('fails without changes if a file has appeared in the folder', async () => {
    await mkdir(at('data'));
    const to = await find('data');
    const folder = await staged(to);
    await writeFile(at('data', 'precious'), 'x');
    await expect(moveStagedIntoTarget(to, folder)).rejects.toMatchObject({
      code: 'restore.data-dir-not-empty',
    });
    expect(await readdir(at('data'))).not.toContain('member');
    expect(await readFile(at('data', 'precious'), 'utf8')).toBe('x');
  });

  it('does not replace a folder that was created in the meantime', async () => {
    const to = await find('data');
    const folder = await staged(to);
    await mkdir(at('data', 'member'), { recursive: true });
    await expect(moveStagedIntoTarget(to, folder)).rejects.toMatchObject({
      code: 'restore.data-dir-not-empty',
    });
    expect(await readdir(at('data', 'member'))).toEqual([]);
  });

  it('can be undone', async () => {
    await mkdir(at('data'));
    const to = await find('data');
    const takeBack = await moveStagedIntoTarget(to, await staged(to));
    await takeBack();
    expect(await readdir(at('data'))).not.toContain('member');
  });

  needs('root').it('gives all files the owner of the folder', async () => {
    await mkdir(at('data'));
    const to = { path: at('data'), exists: true, owner: { uid: 12345, gid: 54321 } };
    await moveStagedIntoTarget(to, await staged(to));
    const { uid, gid } = await stat(at('data', 'member', 'snap', 'db'));
    expect([uid, gid]).toEqual([12345, 54321]);
  });

  needs('root').it(
    'keeps the current user as the owner in a volume that is writable only through its group',
    async () => {
      await mkdir(at('data'));
      await chmod(at('data'), 0o770);
      await chown(at('data'), 0, 54321);
      await chmod(root, 0o755);
      // Change only the effective ids, so that the test can become root again.
      process.setegid!(54321);
      process.seteuid!(12345);
      try {
        const to = await find('data');
        await moveStagedIntoTarget(to, await staged(to));
        expect((await stat(at('data', 'member', 'snap', 'db'))).uid).toBe(12345);
      } finally {
        process.seteuid!(0);
        process.setegid!(0);
      }
    },
  );
});

/** Resolves both folders as a restore does. */
async function look(dataDir: string, walDir: string): Promise<WalFolder> {
  return resolveWalFolder(walDir, await resolveTargetFolder(dataDir, 'data directory', walDir));
}

describe('the WAL folder', () => {
  it('is installed with the data directory if it is a new folder inside it, including the default location', async () => {
    await mkdir(at('disk'));
    for (const within of ['wal', 'member/wal']) {
      expect(await look(at('new'), at('new', within))).toMatchObject({ exists: false, within });
      expect(await look(at('disk'), at('disk', within))).toMatchObject({ exists: false, within });
    }
  });

  it('is installed separately if it exists, also when a symbolic link leads to it', async () => {
    await mkdir(at('disk', 'wal'), { recursive: true });
    await symlink('disk', at('link'));
    const there = { path: at('disk', 'wal'), exists: true };
    for (const [data, log] of [
      [at('disk'), at('link', 'wal')],
      [at('link'), at('disk', 'wal')],
    ] as const) {
      const found = await look(data, log);
      expect(found).toMatchObject(there);
      expect(found.within).toBeUndefined();
    }
  });

  it('must not be the data directory itself', async () => {
    await mkdir(at('disk'));
    await symlink('disk', at('link'));
    for (const [data, log] of [
      ['new', 'new'],
      ['disk', 'link'],
    ] as const) {
      await expect(look(at(data), at(log))).rejects.toMatchObject({ code: 'restore.data-dir-failed' });
    }
  });

  needs('root').it('gets the owner of the data directory if it is new', async () => {
    await mkdir(at('disk'));
    await chown(at('disk'), 12345, 54321);
    expect((await look(at('disk'), at('elsewhere'))).owner).toEqual({ uid: 12345, gid: 54321 });
  });
});

describe('the temporary folder of a restore', () => {
  it('is next to the data directory, whether or not that exists', async () => {
    await mkdir(path.join(root, 'there'));
    for (const name of ['new', 'there']) {
      expect(path.dirname(await createSnapshotTempFolder(await find(name), 0))).toBe(root);
    }
  });

  const [small, large] = [mountSmallDisk(1), mountSmallDisk(8)];
  afterAll(() => {
    large?.remove();
    small?.remove();
  });
  needs('mount').it('is inside the data directory if there is too little disk space next to it', async () => {
    const dataDir = { path: path.join(small!.folder, 'etcd'), exists: true, owner: undefined };
    // The link simulates a disk that is mounted there.
    await symlink(large!.folder, dataDir.path);
    expect(path.dirname(await createSnapshotTempFolder(dataDir, MIB / 2))).toBe(small!.folder);
    expect(path.dirname(await createSnapshotTempFolder(dataDir, 4 * MIB))).toBe(dataDir.path);
  });
});
