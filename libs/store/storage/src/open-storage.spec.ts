import { mkdtemp, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { openStorage } from './open-storage.ts';
import { type StorageError } from './storage-error.ts';

describe('openStorage', () => {
  let folder: string;
  beforeEach(async () => (folder = await mkdtemp(path.join(tmpdir(), 'kloset-open-'))));
  afterEach(() => rm(folder, { recursive: true, force: true }));

  it('treats a plain path and its file URL as the same location', async () => {
    const byPath = await openStorage(`${folder}/.//`);
    const byUrl = await openStorage(`${pathToFileURL(folder).href}/`);
    expect(byPath.url).toBe(pathToFileURL(folder).href);
    expect(byUrl.url).toBe(byPath.url);
    await byPath.put('object', Buffer.from('x'));
    expect(await byUrl.stat('object')).toMatchObject({ size: 1 });
  });

  it('understands percent-encoded characters of a file URL', async () => {
    const odd = path.join(folder, 'a b?#é');
    await openStorage(pathToFileURL(odd).href, { create: true });
    expect((await stat(odd)).isDirectory()).toBe(true);
  });

  it('creates the folder and its parents with mode 0700 if create is set', async () => {
    const root = path.join(folder, 'one', 'two');
    await expect(openStorage(root)).rejects.toMatchObject({ code: 'storage.missing' });
    const storage = await openStorage(root, { create: true });
    expect((await stat(root)).mode & 0o777).toBe(0o700);
    expect((await stat(path.dirname(root))).mode & 0o777).toBe(0o700);
    await storage.put('a/b', Buffer.from('x'));
    expect((await stat(path.join(root, 'a'))).mode & 0o777).toBe(0o700);
    const again = await openStorage(root, { create: true });
    expect((await again.get('a/b')).toString()).toBe('x');
  });

  it('follows a symbolic link if it is the root itself', async () => {
    await symlink(folder, `${folder}-link`);
    try {
      const storage = await openStorage(`${folder}-link`);
      expect(await storage.put('a/b', Buffer.from('x'))).toBe('created');
      expect((await stat(path.join(folder, 'a/b'))).size).toBe(1);
    } finally {
      await rm(`${folder}-link`);
    }
  });

  it('reports a file in place of the folder or one of its parents', async () => {
    const file = path.join(folder, 'file');
    await writeFile(file, 'x');
    for (const create of [false, true]) {
      await expect(openStorage(file, { create })).rejects.toMatchObject({ code: 'storage.not-a-folder' });
      await expect(openStorage(path.join(file, 'below'), { create })).rejects.toMatchObject({
        code: 'storage.not-a-folder',
      });
    }
  });

  it('reports a dangling symbolic link as missing', async () => {
    await symlink(path.join(folder, 'gone'), path.join(folder, 'link'));
    for (const create of [false, true]) {
      await expect(openStorage(path.join(folder, 'link'), { create })).rejects.toMatchObject({
        code: 'storage.missing',
      });
    }
  });

  it('lists the supported schemes for an unknown one, without printing the password', async () => {
    const opening = openStorage('ftp://alice:secret@host/path?secret');
    await expect(opening).rejects.toMatchObject({
      code: 'storage.unknown-scheme',
      message: expect.not.stringContaining('secret') as unknown,
      advice: expect.stringContaining('file:///') as unknown,
    });
    await expect(openStorage('constructor://x')).rejects.toMatchObject({ code: 'storage.unknown-scheme' });
  });

  it.each([
    ['backup@nas:/srv/etcd', 'Use sftp://backup@nas/srv/etcd instead'],
    ['backup@nas:etcd', 'Use sftp://backup@nas/~/etcd instead'],
    ['nas:~/my backups', 'Use sftp://nas/~/my%20backups instead'],
    ['my_nas:/srv', 'Use sftp://my_nas/srv instead'],
    ['192.0.2.1:backups', 'Use sftp://192.0.2.1/~/backups instead'],
    ['me@[2001:db8::1]:/srv', 'Use sftp://me@[2001:db8::1]/srv instead'],
    ['sftp:backup@nas:/srv/etcd', 'Use sftp://backup@nas/srv/etcd instead'],
    ['ssh://backup@nas:23/./etcd', 'Use sftp://backup@nas:23/~/etcd instead'],
    ['s3:http://nas:9000/bucket/etcd', 'Use s3://bucket/etcd?endpoint=http://nas:9000 instead'],
    ['s3:s3.example.com/bucket', 'Use s3://bucket?endpoint=https://s3.example.com instead'],
    ['s3:s3.eu-west-1.amazonaws.com/bucket', 'Use s3://bucket?region=eu-west-1 instead'],
    ['azure:container:/etcd', 'azblob://container/prefix'],
    ['b2:bucket:etcd', 's3://bucket/prefix?endpoint='],
    ['local:/srv/etcd', 'without local:'],
    ['"s3://bucket/etcd"', 'keep quotes'],
    [' sftp://nas/srv', 'Remove that character'],
    ['\\\\nas\\share', 'Mount the share'],
    ['s3:https://key:secret@nas/bucket', 's3://bucket/prefix?endpoint='],
    ['ssh://backup:secret@nas/srv', 'sftp://user@host/'],
    ['my_user:secret@nas:/srv', 'sftp://user@host/'],
  ])('refuses %s, which is written for another tool, and shows the right form', async (url, advice) => {
    const error = (await openStorage(url).catch((thrown: unknown) => thrown)) as StorageError;
    expect(error.advice).toContain(advice);
    expect(error.message + error.advice!).not.toContain('secret');
  });

  it.each(['./backup@nas:/srv', '2026-01-31T10:00', 'team@work/etcd', 'backups/a:b', '[old]'])(
    'treats %s as a local folder',
    async (url) => {
      await expect(openStorage(url)).rejects.toMatchObject({ code: 'storage.missing' });
    },
  );

  it.each([
    '',
    'a\0b',
    'file:relative',
    'file://host/path',
    'file:/one-slash',
    'file:///a?b',
    'file:///a#b',
    'file:///a%2fb',
    'file:///a%00b',
    'file:///a%zz',
  ])('rejects the ambiguous address %j', async (url) => {
    await expect(openStorage(url)).rejects.toMatchObject({ code: 'storage.bad-url' });
  });
});
