import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildIntoCacheIfMissing, getToolCacheFolder } from './cache-folder.ts';

describe('the tool cache', () => {
  let cache: string;
  beforeEach(async () => {
    cache = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-cache-'));
  });
  afterEach(() => rm(cache, { recursive: true }));

  const writing = (text: string) => (folder: string) => writeFile(path.join(folder, 'file'), text);

  it('is located by its own variable, then by XDG_CACHE_HOME, then under the home folder', () => {
    expect(getToolCacheFolder({ ETCD_KLOSET_DEV_CACHE: '/given', XDG_CACHE_HOME: '/xdg' })).toBe('/given');
    expect(getToolCacheFolder({ XDG_CACHE_HOME: '/xdg' })).toBe('/xdg/etcd-kloset-dev');
    expect(getToolCacheFolder({})).toMatch(/\/\.cache\/etcd-kloset-dev$/);
  });

  it('builds a tool once', async () => {
    await buildIntoCacheIfMissing('tool', writing('first'), cache);
    const folder = await buildIntoCacheIfMissing('tool', writing('second'), cache);
    expect(await readFile(path.join(folder, 'file'), 'utf8')).toBe('first');
  });

  it('leaves nothing behind when a build fails, so that the next build starts clean', async () => {
    const failing = async (folder: string): Promise<void> => {
      await writing('half')(folder);
      throw new Error('no network');
    };
    await expect(buildIntoCacheIfMissing('tool', failing, cache)).rejects.toThrow('no network');
    expect(await readdir(cache)).toEqual([]);
    await buildIntoCacheIfMissing('tool', writing('whole'), cache);
    expect(await readdir(cache)).toEqual(['tool']);
  });

  it('gives two concurrent builds the same complete tool', async () => {
    const folders = await Promise.all(
      ['one', 'two'].map((text) => buildIntoCacheIfMissing('tool', writing(text), cache)),
    );
    expect(folders[0]).toBe(folders[1]);
    expect(await readdir(cache)).toEqual(['tool']);
    expect(['one', 'two']).toContain(await readFile(path.join(folders[0]!, 'file'), 'utf8'));
  });
});
