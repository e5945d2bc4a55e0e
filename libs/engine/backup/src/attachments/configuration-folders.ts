/*
 * Reads whole folders of configuration. They can hold anything, so a file that cannot be attached is named, and never
 * fails the backup.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { formatBytes } from '@etcd-kloset/errors';
import { type HostFiles, isLogOrSystemPath, resolveHostPath } from '@etcd-kloset/hosts';
import { STORE_FILE } from '@etcd-kloset/kloset';
import { type AttachmentFile, containsAgeIdentity, isSafeAttachmentName } from '@etcd-kloset/snapshot-io';

const MAX_FILE_BYTES = 1_000_000;
const MAX_TOTAL_BYTES = 16_000_000;
/** Each attachment is an object in the store, and a row in the record of every snapshot. */
const MAX_FILES = 500;

interface LeftOutPath {
  readonly name: string;
  readonly reason: string;
}

/**
 * @param names files and folders, as attachment names
 * @param attachedNames the files and folders that the backup already has
 */
export async function readConfigurationFolders(
  host: HostFiles,
  names: readonly string[],
  attachedNames: ReadonlySet<string>,
): Promise<{ files: AttachmentFile[]; leftOut: LeftOutPath[] }> {
  const files: AttachmentFile[] = [];
  const leftOut: LeftOutPath[] = [];
  let totalBytes = 0;
  // The map is a queue that ignores a name the second time. Shallow files come first, so that a large tree cannot use up
  // the limits before them. Each name has the real paths of its enclosing folders, to detect loops of links.
  const queue = new Map<string, readonly string[]>(names.map((name) => [name, []]));

  /** @returns why the path is left out */
  async function visit(name: string, ancestors: readonly string[]): Promise<string | undefined> {
    if (attachedNames.has(name) || isLogOrSystemPath(`/${name}`)) return undefined;
    const { here, onHost } = resolveHostPath(host, name);
    if (ancestors.includes(here)) return undefined;
    if (isLogOrSystemPath(onHost)) return `it links to ${onHost}`;
    if (!isSafeAttachmentName(name)) return 'its name cannot be restored';
    const stats = await stat(here);
    if (files.length >= MAX_FILES || totalBytes >= MAX_TOTAL_BYTES)
      return `the folders have more than ${MAX_FILES} files or ${formatBytes(MAX_TOTAL_BYTES)}`;
    if (stats.isDirectory()) {
      const entries = await readdir(here);
      if (entries.includes('snap') && entries.includes('wal')) return "it has etcd's data";
      if (entries.includes(STORE_FILE)) return 'it is a backup store';
      for (const entry of entries.sort()) queue.set(`${name}/${entry}`, [...ancestors, here]);
    }
    // Sockets and pipes are skipped, because the programs that use them create them.
    if (!stats.isFile()) return undefined;
    if (stats.size > MAX_FILE_BYTES) return `it is larger than ${formatBytes(MAX_FILE_BYTES)}`;
    const bytes = await readFile(here);
    if (containsAgeIdentity(bytes)) return 'it holds an age identity';
    totalBytes += bytes.length;
    const linkTo = findSiblingLinkTarget(host, name, here);
    files.push({ name, mode: stats.mode & 0o777, bytes, wholePath: true, linkTo });
    return undefined;
  }

  for (const [name, ancestors] of queue) {
    const reason = await visit(name, ancestors).catch(describeReadError);
    if (reason !== undefined) leftOut.push({ name, reason });
  }
  return { files, leftOut };
}

function describeReadError(error: unknown): string {
  const { code = 'unknown error' } = error as NodeJS.ErrnoException;
  return code === 'ENOENT'
    ? 'it does not exist, or this process cannot see it'
    : `it cannot be read (${code})`;
}

/** Returns the target's name if `name` is a symlink to a file in the same folder. */
export function findSiblingLinkTarget(
  host: HostFiles,
  name: string,
  resolvedPath: string,
): string | undefined {
  const folder = resolveHostPath(host, path.posix.dirname(name)).here;
  const isLink = resolvedPath !== path.join(folder, path.posix.basename(name));
  return isLink && path.dirname(resolvedPath) === folder ? path.basename(resolvedPath) : undefined;
}

const MAX_NAMES_SHOWN = 10;

/** Returns one warning for each reason. */
export function describeLeftOutPaths(leftOut: readonly LeftOutPath[]): string[] {
  return [...Map.groupBy(leftOut, ({ reason }) => reason)].map(([reason, paths]) => {
    const names = paths.slice(0, MAX_NAMES_SHOWN).map(({ name }) => `/${name}`);
    const rest = paths.length > names.length ? ` and ${paths.length - names.length} more` : '';
    return `this backup leaves out ${names.join(', ')}${rest}: ${reason}`;
  });
}
