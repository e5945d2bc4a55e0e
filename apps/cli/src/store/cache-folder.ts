import path from 'node:path';
import { getHomeFolder } from '@etcd-kloset/storage';

/** Options of commands that read records and tables. */
export interface CacheOptions {
  readonly cacheDir: string | undefined;
  readonly cache: boolean | undefined;
}

/**
 * Returns the folder that caches objects of a remote store.
 *
 * @returns undefined if the cache is turned off or the store is local
 */
export function resolveRemoteCacheFolder(
  url: string,
  { cacheDir, cache: isCacheEnabled }: CacheOptions,
  environment: Readonly<Record<string, string | undefined>>,
): string | undefined {
  return url.startsWith('file:')
    ? undefined
    : resolveCacheFolder({ cache: isCacheEnabled, cacheDir }, environment);
}

/** Returns `--cache-dir` or the default cache folder, wherever the store is. Undefined with `--no-cache`. */
export function resolveCacheFolder(
  { cacheDir, cache: isCacheEnabled }: CacheOptions,
  environment: Readonly<Record<string, string | undefined>>,
): string | undefined {
  if (isCacheEnabled === false) return undefined;
  if (cacheDir !== undefined) return path.resolve(cacheDir);
  return resolveXdgFolder('cache', environment);
}

type Environment = Readonly<Record<string, string | undefined>>;

/** The variables of the XDG Base Directory Specification, and their defaults in the home folder. */
const KINDS = {
  cache: { variable: 'XDG_CACHE_HOME', inHome: '.cache' },
  state: { variable: 'XDG_STATE_HOME', inHome: '.local/state' },
} as const;

/**
 * Returns this program's folder for the user's cache or state. As the specification requires, a relative path
 * in the variable is ignored.
 *
 * @returns undefined for a user without a home folder, as in containers
 */
export function resolveXdgFolder(kind: keyof typeof KINDS, environment: Environment): string | undefined {
  const { variable: xdgVariableName, inHome: defaultPathInHome } = KINDS[kind];
  const xdgBaseFolder = environment[xdgVariableName];
  if (xdgBaseFolder !== undefined && path.isAbsolute(xdgBaseFolder))
    return path.join(xdgBaseFolder, 'etcd-kloset');
  const homePath = getHomeFolder(environment);
  return homePath === undefined ? undefined : path.join(homePath, defaultPathInHome, 'etcd-kloset');
}
