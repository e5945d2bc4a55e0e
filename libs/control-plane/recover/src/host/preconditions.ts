/* What a host's disks must provide before a recovery changes anything. */
import { readFile, statfs } from 'node:fs/promises';
import path from 'node:path';
import { formatBytes } from '@etcd-kloset/errors';
import { type HostFiles } from '@etcd-kloset/hosts';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { RecoverError } from '../errors.ts';
import { listDataAndWalFolders, isFolder, type RecoverableMember } from './member-folders.ts';

/**
 * Rejects a mount point inside the data directory. The mount point would be moved aside with the old data, and mounted
 * over the new data at the next boot, which could pair an old write-ahead log with the new database.
 *
 * @throws RecoverError `recover.host-failed`
 */
export async function requireNoNestedMounts(
  hostFileSystem: HostFiles,
  member: RecoverableMember,
): Promise<void> {
  const mounts = parseMountPoints(await readFile('/proc/self/mountinfo', 'utf8'));
  const nestedMounts = listDataAndWalFolders(hostFileSystem, member).flatMap((folder) =>
    mounts.filter((mount) => mount.startsWith(`${folder}${path.sep}`)),
  );
  if (nestedMounts.length === 0) return;
  throw new RecoverError(
    'recover.host-failed',
    `a disk is mounted inside etcd's data directory, at ${nestedMounts.join(', ')}`,
    {
      advice:
        'It cannot be moved aside. Mount it elsewhere (and set --wal-dir for etcd if it holds the write-ahead log), or restore by hand with `restore --data-dir`.',
    },
  );
}

/** Parses /proc/self/mountinfo. The mount point is the fifth field, with white space escaped in octal. */
export function parseMountPoints(mountInfo: string): string[] {
  return mountInfo
    .split('\n')
    .flatMap((line) => line.split(' ')[4] ?? [])
    .map((mount) =>
      mount.replaceAll(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(parseInt(code, 8))),
    );
}

/** etcd preallocates two write-ahead log files of 64 MB each. */
const PREALLOCATED_WAL_BYTES = 128_000_000;

export function estimateRestoredDatabaseBytes({ buckets }: Pick<SnapshotSummary, 'buckets'>): number {
  return buckets.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Requires disk space for the snapshot file and the restored database beside the old data. A full disk would
 * harm an etcd that still serves.
 *
 * @throws RecoverError `recover.host-failed`
 */
export async function requireDiskSpaceForRestore(dataDir: string, databaseBytes: number): Promise<void> {
  const neededBytes = 2 * databaseBytes + PREALLOCATED_WAL_BYTES;
  const freeBytes = await measureFreeBytes(dataDir);
  if (freeBytes >= neededBytes) return;
  throw new RecoverError(
    'recover.host-failed',
    `the disk of ${dataDir} has ${formatBytes(freeBytes)} free, but the recovery needs ${formatBytes(neededBytes)}`,
    {
      advice:
        "Nothing was changed. Free some space on that disk, but do not delete etcd's data: --undo needs it.",
    },
  );
}

/** Lists the member's directories whose disk has no space for the next write-ahead log file. */
export async function findFullDisks(
  files: HostFiles,
  member: RecoverableMember,
): Promise<{ readonly folder: string; readonly freeBytes: number }[]> {
  const disks = await Promise.all(
    listDataAndWalFolders(files, member).map(async (folder) => ({
      folder,
      freeBytes: await measureFreeBytes(folder),
    })),
  );
  return disks.filter(({ freeBytes }) => freeBytes < PREALLOCATED_WAL_BYTES / 2);
}

/** A disk without free inodes has no usable space. */
export async function measureFreeBytes(folder: string): Promise<number> {
  if (!(await isFolder(folder))) return measureFreeBytes(path.dirname(folder));
  const { bavail, bsize, files, ffree } = await statfs(folder);
  return files > 0 && ffree === 0 ? 0 : bavail * bsize;
}
