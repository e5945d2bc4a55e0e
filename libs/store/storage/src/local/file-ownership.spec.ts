import { spawnSync } from 'node:child_process';
import { chownSync, lstatSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { needs } from '@etcd-kloset/testing';
import { openStorage } from '../open-storage.ts';
import { chownRootFilesToFolderOwner, createFolderInheritingOwner } from './file-ownership.ts';
import { useTemporaryRootPerTest } from './testing/temporary-root.ts';

const SERVICE = { uid: 23_456, gid: 23_457 };
const readOwner = (file: string) => {
  const { uid, gid } = lstatSync(file);
  return { uid, gid };
};
const listOwners = (folder: string) =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) =>
    readOwner(path.join(folder, name)),
  );

needs('root').describe('files that root creates', () => {
  const root = useTemporaryRootPerTest();
  beforeEach(() => chownSync(root.path, SERVICE.uid, SERVICE.gid));

  it('in a store belong to the owner of the store folder', async () => {
    const storage = await openStorage(root.path);
    await storage.put('clusters/a/object', Buffer.from('x'));
    await storage.now();
    await storage.close();
    const owners = listOwners(root.path);
    expect(owners.length).toBeGreaterThan(3);
    expect(new Set(owners.map((owner) => JSON.stringify(owner)))).toEqual(new Set([JSON.stringify(SERVICE)]));
    const asService = spawnSync('touch', [path.join(root.path, 'clusters/a/other')], SERVICE);
    expect(asService.status).toBe(0);
  });

  it('in new folders belong to the owner of the nearest existing folder', async () => {
    expect(await createFolderInheritingOwner(path.join(root.path, 'cache/etcd-kloset/id'), 0o700)).toEqual(
      SERVICE,
    );
    expect(listOwners(root.path)).toEqual([SERVICE, SERVICE, SERVICE]);
  });

  it('can be handed over afterwards, without following symbolic links', async () => {
    const elsewhere = `${root.path}-elsewhere`;
    mkdirSync(elsewhere);
    try {
      writeFileSync(path.join(elsewhere, 'secret'), 'x');
      mkdirSync(path.join(root.path, 'redis'));
      writeFileSync(path.join(root.path, 'redis/dump'), 'x');
      symlinkSync(elsewhere, path.join(root.path, 'link'));
      symlinkSync(path.join(elsewhere, 'secret'), path.join(root.path, 'redis/link'));
      await chownRootFilesToFolderOwner(root.path);
      expect(readOwner(path.join(root.path, 'redis/dump'))).toEqual(SERVICE);
      expect([readOwner(elsewhere), ...listOwners(elsewhere)]).toEqual([
        { uid: 0, gid: 0 },
        { uid: 0, gid: 0 },
      ]);
    } finally {
      spawnSync('rm', ['-r', elsewhere]);
    }
  });
});
