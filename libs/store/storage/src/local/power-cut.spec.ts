import path from 'node:path';
import { type Storage } from '../storage.ts';
import { type Disk } from './disk.ts';
import { openLocal } from './open-local.ts';
import { type PowerCutDisk, createPowerCutDisk } from './testing/power-cut-disk.ts';
import { useTemporaryRootPerTest } from './testing/temporary-root.ts';
import { withDiskHook } from './testing/disk-with-hooks.ts';

const bytes = Buffer.alloc(100_000, 'bytes');

interface Gate {
  readonly disk: Disk;
  readonly reached: Promise<undefined>;
  readonly open: () => void;
}

/** Holds up the flush of one folder until the gate is opened. */
function gateBeforeFlush(disk: Disk, folder: string): Gate {
  const reached = Promise.withResolvers<undefined>();
  const opened = Promise.withResolvers<undefined>();
  return {
    reached: reached.promise,
    open: () => opened.resolve(undefined),
    disk: withDiskHook(async (call, path) => {
      if (call !== 'syncFolder' || path !== folder) return;
      reached.resolve(undefined);
      await opened.promise;
    }, disk),
  };
}

describe('after a power cut,', () => {
  const root = useTemporaryRootPerTest();
  let disk: PowerCutDisk;
  let storage: Storage;
  const at = (name: string): string => path.join(root.path, name);

  beforeEach(async () => {
    disk = createPowerCutDisk(root.path);
    storage = await openLocal(root.path, {}, disk);
  });
  afterEach(() => {
    expect(disk.torn).toEqual([]);
  });

  it('an acknowledged object exists, in both existing and new folders', async () => {
    for (const name of [
      'top',
      'clusters/a/chunks/1',
      'clusters/a/chunks/2',
      'clusters/a/tables/1',
      'clusters/b/x',
    ]) {
      expect(await storage.put(name, bytes)).toBe('created');
      expect([name, disk.wouldSurvivePowerCut(at(name))]).toEqual([name, true]);
    }
  });

  it('all of many concurrently written objects exist', async () => {
    const names = Array.from({ length: 60 }, (_, count) => `many/${count % 7}/${count}`);
    await Promise.all(
      names.map(async (name) => {
        await storage.put(name, bytes);
        expect([name, disk.wouldSurvivePowerCut(at(name))]).toEqual([name, true]);
      }),
    );
  });

  it('an object exists if put returned "exists", even if its writer had not flushed the folder', async () => {
    const gate = gateBeforeFlush(disk, at('a/b'));
    const winner = await openLocal(root.path, {}, gate.disk);
    const winning = winner.put('a/b/object', bytes);
    await gate.reached;
    expect(disk.wouldSurvivePowerCut(at('a/b/object'))).toBe(false);

    expect(await storage.put('a/b/object', Buffer.from('other'))).toBe('exists');
    expect(disk.wouldSurvivePowerCut(at('a/b/object'))).toBe(true);
    gate.open();
    expect(await winning).toBe('created');
  });

  it('an object exists even if another process created its folders without flushing them', async () => {
    for (const folder of ['a', 'a/b', 'a/b/c']) await disk.makeFolder(at(folder), 0o700);
    expect(await storage.put('a/b/c/object', bytes)).toBe('created');
    expect(disk.wouldSurvivePowerCut(at('a/b/c/object'))).toBe(true);
  });

  it('an object that a copy tool never flushed exists once put has returned "exists"', async () => {
    await disk.makeFolder(at('copied'), 0o700);
    const file = await disk.create(at('copied/object'));
    await file.writev([bytes]);
    await file.close();
    expect(await storage.put('copied/object', bytes)).toBe('exists');
    expect(disk.wouldSurvivePowerCut(at('copied/object'))).toBe(true);
  });

  it('an object stays deleted if its deletion was acknowledged', async () => {
    await storage.put('a/object', bytes);
    await storage.delete('a/object');
    expect(disk.wouldReappearAfterPowerCut(at('a/object'))).toBe(false);
  });

  it('an object stays deleted if delete found it missing before the first deleter flushed the folder', async () => {
    await storage.put('a/object', bytes);
    const gate = gateBeforeFlush(disk, at('a'));
    const other = await openLocal(root.path, {}, gate.disk);
    const deleting = other.delete('a/object');
    await gate.reached;
    expect(disk.wouldReappearAfterPowerCut(at('a/object'))).toBe(true);
    await storage.delete('a/object');
    expect(disk.wouldReappearAfterPowerCut(at('a/object'))).toBe(false);
    gate.open();
    await deleting;
  });

  it('a new root folder and its new parents exist', async () => {
    const above = createPowerCutDisk(root.path);
    const fresh = await openLocal(at('one/two/store'), { create: true }, above);
    await fresh.put('object', bytes);
    expect(above.wouldSurvivePowerCut(at('one/two/store/object'))).toBe(true);
  });
});
