import { mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import { createDrillWorkspace } from './workspace.ts';

describe('the folder of a drill', () => {
  let scratch: ScratchFolder;
  beforeEach(() => {
    scratch = new ScratchFolder();
  });
  afterEach(() => scratch.remove());

  it('is not created without enough disk space or without its parent', async () => {
    const { folder } = scratch;
    await expect(createDrillWorkspace(folder, 2 ** 52)).rejects.toMatchObject({
      code: 'drill.no-space',
      message: expect.stringMatching(/ left, but the drill needs 4,503,599,628 MB$/) as string,
    });
    // The configured limit is below the free disk space.
    await expect(createDrillWorkspace(folder, 2e6, undefined, 1e6)).rejects.toMatchObject({
      code: 'drill.no-space',
      message: expect.stringMatching(/ has 1 MB left, but the drill needs 2 MB$/) as string,
    });
    const missing = createDrillWorkspace(path.join(folder, 'missing'), 0);
    await expect(missing).rejects.toMatchObject({ code: 'restore.data-dir-failed' });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('of another drill is reported and left untouched', async () => {
    const left = path.join(scratch.folder, 'etcd-kloset-drill-before');
    mkdirSync(left);
    const warnings: string[] = [];
    const place = await createDrillWorkspace(scratch.folder, 0, (sentence) => warnings.push(sentence));
    await place.remove();
    expect(warnings).toEqual([
      `${left} holds unencrypted data of another run: remove it unless that run is still going on`,
    ]);
    expect(readdirSync(scratch.folder)).toEqual([path.basename(left)]);
  });
});
