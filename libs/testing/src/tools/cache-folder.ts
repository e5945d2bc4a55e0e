import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';

/**
 * Returns the folder for downloaded and built tools. It is outside the repository, so that clones share it.
 */
export function cacheFolder(env: NodeJS.ProcessEnv = process.env): string {
  const configuredFolder = env['ETCD_KLOSET_DEV_CACHE'];
  if (configuredFolder !== undefined && configuredFolder !== '') return path.resolve(configuredFolder);
  const xdg = env['XDG_CACHE_HOME'];
  const base = xdg !== undefined && path.isAbsolute(xdg) ? xdg : path.join(homedir(), '.cache');
  return path.join(base, 'etcd-kloset-dev');
}

/**
 * Returns `cache/name`, and calls `build` to create it if it does not exist.
 * `build` fills a temporary folder that is renamed on completion. A folder with its final name is therefore
 * always complete, and the first of two concurrent builds wins.
 */
export async function buildOnce(
  name: string,
  build: (folder: string) => Promise<void>,
  cache: string = cacheFolder(),
): Promise<string> {
  const folder = path.join(cache, name);
  if (existsSync(folder)) return folder;
  const buildFolder = path.join(cache, `.unfinished-${name}-${randomUUID()}`);
  await mkdir(buildFolder, { recursive: true });
  try {
    await build(buildFolder);
    await rename(buildFolder, folder).catch((error: unknown) => {
      if (!existsSync(folder)) throw error;
    });
  } finally {
    await rm(buildFolder, { recursive: true, force: true });
  }
  return folder;
}
