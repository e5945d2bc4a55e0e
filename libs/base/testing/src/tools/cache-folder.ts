import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';

/**
 * Returns the folder for downloaded and built tools. It is outside the repository, so that clones share it.
 */
export function getToolCacheFolder(env: NodeJS.ProcessEnv = process.env): string {
  const configuredFolder = env['ETCD_KLOSET_DEV_CACHE'];
  if (configuredFolder !== undefined && configuredFolder !== '') return path.resolve(configuredFolder);
  const xdgCacheHome = env['XDG_CACHE_HOME'];
  const userCacheFolder =
    xdgCacheHome !== undefined && path.isAbsolute(xdgCacheHome)
      ? xdgCacheHome
      : path.join(homedir(), '.cache');
  return path.join(userCacheFolder, 'etcd-kloset-dev');
}

/**
 * Returns `cache/name`, and calls `build` to create it if it does not exist.
 * `build` fills a temporary folder that is renamed on completion. A folder with its final name is therefore
 * always complete, and the first of two concurrent builds wins.
 */
export async function buildIntoCacheIfMissing(
  name: string,
  build: (folder: string) => Promise<void>,
  cache: string = getToolCacheFolder(),
): Promise<string> {
  const cacheEntryFolder = path.join(cache, name);
  if (existsSync(cacheEntryFolder)) return cacheEntryFolder;
  const buildFolder = path.join(cache, `.unfinished-${name}-${randomUUID()}`);
  await mkdir(buildFolder, { recursive: true });
  try {
    await build(buildFolder);
    await rename(buildFolder, cacheEntryFolder).catch((error: unknown) => {
      if (!existsSync(cacheEntryFolder)) throw error;
    });
  } finally {
    await rm(buildFolder, { recursive: true, force: true });
  }
  return cacheEntryFolder;
}
