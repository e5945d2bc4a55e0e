import { utimesSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, MinioServer, requireMinio, temporaryFolder } from '@etcd-kloset/testing';
import { openStorage } from './open-storage.ts';
import { openWithCredentials } from './s3/testing/open-with-credentials.ts';
import { type Storage } from './storage.ts';
import { viewAsOf } from './view-as-of.ts';

const folder = temporaryFolder();

async function listNames(storage: Storage, prefix = '', after?: string): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of storage.list(prefix, { after })) names.push(name);
  return names;
}

await describeWith(requireMinio(), 'a versioned bucket', (program) => {
  let server: MinioServer;
  let storage: Storage;
  let asOf: Date;

  beforeAll(async () => {
    server = await MinioServer.start(program);
    await server.makeBucket('locked', { objectLock: true });
    storage = openWithCredentials(server.url('locked', 'place'), server.credentials);
    for (const name of ['a/hidden', 'b/kept', 'b/overwritten', 'c/hidden-earlier'])
      await storage.put(name, Buffer.from('original'));
    await server.request('DELETE', '/locked/place/c/hidden-earlier');
    await sleep(1000);
    asOf = new Date();
    await server.request('DELETE', '/locked/place/a/hidden');
    for (let count = 0; count < 25; count++)
      await storage.versions!.putOver!('b/overwritten', Buffer.from('junk'));
    await storage.put('d/new', Buffer.from('junk'));
  });
  afterAll(() => Promise.all([storage.close(), server.stop()]));

  it('is read as it was, and cannot be changed through the view', async () => {
    const view = await viewAsOf(storage, asOf);
    expect(String(await view.get('b/overwritten', { offset: 4, length: 4 }))).toBe('inal');
    expect(await view.stat('a/hidden')).toMatchObject({ size: 8 });
    expect(await listNames(view)).toEqual(['a/hidden', 'b/kept', 'b/overwritten']);
    expect(await listNames(view, 'b/', 'b/kept')).toEqual(['b/overwritten']);
    expect(await view.folders('')).toEqual(['a', 'b']);
    await expect(view.get('d/new')).rejects.toMatchObject({ code: 'storage.not-found' });
    await expect(view.put('e', [])).rejects.toMatchObject({ code: 'storage.read-only' });
    await expect(view.delete('b/kept')).rejects.toMatchObject({ code: 'storage.read-only' });
  });

  it('lists all versions of an object at the end of a limited listing', async () => {
    const histories = await storage.versions!.history!('b/', { limit: 5 });
    expect(histories!.map(({ versions }) => versions.length)).toEqual([1, 26]);
  });
});

it('the view of a folder leaves out later files, and those of a second that had not ended', async () => {
  const storage = await openStorage(folder);
  for (const second of [1, 2, 3]) {
    await storage.put(`${second}/file`, []);
    utimesSync(path.join(folder, `${second}/file`), second, second);
  }
  const view = await viewAsOf(storage, new Date(2500));
  expect([
    await listNames(view),
    await view.folders(''),
    await view.stat('3/file'),
    await view.isVersioned('1/file'),
  ]).toEqual([['1/file'], ['1'], undefined, false]);
  await view.close();
});
