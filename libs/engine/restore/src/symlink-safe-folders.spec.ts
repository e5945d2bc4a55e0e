import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type FileHandle, open } from 'node:fs/promises';
import { jest } from '@jest/globals';
import { needs } from '@etcd-kloset/testing';
import { chownContents, withOpenFolder, removeTree, syncFolder } from './symlink-safe-folders.ts';

let root: string;
const at = (...names: string[]): string => path.join(root, ...names);
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'kloset-held-'));
  mkdirSync(at('outside'));
  writeFileSync(at('outside/precious'), 'x');
  mkdirSync(at('data/inner'), { recursive: true });
  symlinkSync(at('outside'), at('data/inner/link'));
  symlinkSync(at('outside/precious'), at('data/inner/file'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

describe('a folder that is held open', () => {
  it('stays the same folder when a symbolic link replaces it', async () => {
    await withOpenFolder(at('data'), (place) => {
      renameSync(at('data'), at('moved'));
      symlinkSync('outside', at('data'));
      writeFileSync(path.join(place, 'new'), 'x');
      return Promise.resolve();
    });
    expect(readdirSync(at('moved')).sort()).toEqual(['inner', 'new']);
    expect(readdirSync(at('outside'))).toEqual(['precious']);
    await expect(withOpenFolder(at('data'), () => Promise.resolve())).rejects.toMatchObject({
      code: 'restore.data-dir-failed',
    });
  });

  it('is removed without following its symbolic links', async () => {
    await removeTree(at('data'));
    await removeTree(at('data'));
    expect(readdirSync(root)).toEqual(['outside']);
    expect(readdirSync(at('outside'))).toEqual(['precious']);
  });

  needs('root').it('changes the owner of symbolic links, not of their targets', async () => {
    await chownContents(at('data'), { uid: 12345, gid: 54321 });
    expect(
      ['data/inner', 'data/inner/link', 'data/inner/file'].map((name) => lstatSync(at(name)).uid),
    ).toEqual([12345, 12345, 12345]);
    expect(['outside', 'outside/precious', 'data'].map((name) => statSync(at(name)).uid)).toEqual([0, 0, 0]);
  });
});

describe('syncFolder', () => {
  let handles: FileHandle;
  beforeAll(async () => {
    const handle = await open(tmpdir(), 'r');
    handles = Object.getPrototypeOf(handle) as FileHandle;
    await handle.close();
  });
  afterEach(() => jest.restoreAllMocks());

  const failWith = (code: string) =>
    jest.spyOn(handles, 'sync').mockRejectedValueOnce(Object.assign(new Error(code), { code }));

  it('flushes the folder', async () => {
    const sync = jest.spyOn(handles, 'sync');
    await syncFolder(tmpdir());
    expect(sync).toHaveBeenCalledTimes(1);
  });

  it('ignores a file system that cannot flush folders, but not an I/O error', async () => {
    failWith('EINVAL');
    await expect(syncFolder(tmpdir())).resolves.toBeUndefined();
    failWith('EIO');
    await expect(syncFolder(tmpdir())).rejects.toMatchObject({ code: 'EIO' });
  });
});
