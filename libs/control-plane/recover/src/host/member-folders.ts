import { lstat, mkdir, mkdtemp, readdir, rename, rmdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { type Probe } from '@etcd-kloset/errors';
import { type HostFiles, type HostMember, resolveHostPath } from '@etcd-kloset/hosts';
import { isWriteAheadLogIntact, type MemberData, readMemberData } from '@etcd-kloset/inspect';
import { withOpenFolder, OWN_PREFIX, syncFolder } from '@etcd-kloset/restore';

/** A member whose name and data directory are known. */
export type RecoverableMember = HostMember & { readonly name: string; readonly dataDir: string };

/** Returns the names of the subfolders of etcd's directories in which a recovery keeps data. */
export function getRecoveryFolderNames(
  id: string,
): Record<'ready' | 'before' | 'undone' | 'saved' | 'bumped', string> {
  const buildFolderName = (purpose: string): string => `${OWN_PREFIX}${purpose}-${id}`;
  return {
    ready: buildFolderName('ready'),
    before: buildFolderName('before'),
    undone: buildFolderName('undone'),
    saved: buildFolderName('saved'),
    bumped: buildFolderName('bumped'),
  };
}

/** Reads a member's data, including a separate WAL directory. Returns the reason if it cannot be read. */
export async function readHostMemberData(
  hostFileSystem: HostFiles,
  { dataDir, walDir }: RecoverableMember,
): Promise<MemberData | string> {
  return readMemberData(
    resolveHostPath(hostFileSystem, dataDir).here,
    walDir === undefined ? undefined : resolveHostPath(hostFileSystem, walDir).here,
  );
}

export function isMemberLogIntact(files: HostFiles, { dataDir, walDir }: RecoverableMember): Promise<Probe> {
  return isWriteAheadLogIntact(resolveHostPath(files, walDir ?? path.join(dataDir, 'member', 'wal')).here);
}

/** Returns the member as if its data directory were the subfolder `name`, in which a recovery keeps data. */
export function withDataInSubfolder(member: RecoverableMember, name: string): RecoverableMember {
  const { dataDir, walDir } = member;
  const movedDataDir = path.join(dataDir, name);
  if (walDir === undefined) return { ...member, dataDir: movedDataDir };
  const relativeWalDir = path.relative(dataDir, walDir);
  return {
    ...member,
    dataDir: movedDataDir,
    walDir: relativeWalDir.startsWith('..')
      ? path.join(walDir, name)
      : path.join(movedDataDir, relativeWalDir),
  };
}

/** Returns the data directory, and the WAL directory if it is outside the data directory, as paths that this process can open. */
export function listDataAndWalFolders(hostFileSystem: HostFiles, member: RecoverableMember): string[] {
  const dataDir = resolveHostPath(hostFileSystem, member.dataDir);
  if (member.walDir === undefined) return [dataDir.here];
  const walDir = resolveHostPath(hostFileSystem, member.walDir);
  const isWalInsideDataDir = `${walDir.here}${path.sep}`.startsWith(`${dataDir.here}${path.sep}`);
  // A WAL directory inside the data directory is moved with it.
  return isWalInsideDataDir ? [dataDir.here] : [dataDir.here, walDir.here];
}

/**
 * Moves etcd's files in `folder` into its subfolder `name`. A subfolder is on the same file system even if
 * `folder` is a mount point, so nothing is copied. A repeated call moves the remaining files.
 *
 * @returns whether there were files to move
 */
export async function moveEtcdFilesIntoSubfolder(folder: string, name: string): Promise<boolean> {
  if ((await listEtcdEntries(folder)).length === 0) return false;
  await withOpenFolder(folder, async (openedFolder) => {
    await mkdir(path.join(openedFolder, name), { recursive: true, mode: 0o700 });
    await withOpenFolder(path.join(openedFolder, name), async (openedSubfolder) => {
      for (const entry of await listEtcdEntries(openedFolder)) {
        // If the subfolder already has an entry of this name, the new entry was created by an etcd that started after
        // the first move.
        if (await pathExists(path.join(openedSubfolder, entry)))
          await moveStrayEntryAside(openedFolder, entry);
        else await rename(path.join(openedFolder, entry), path.join(openedSubfolder, entry));
      }
      // Flush the move now, because the journal may be on another disk. After a power failure, the journal must not
      // record a move that this disk has lost.
      await syncFolder(openedSubfolder);
    });
    await syncFolder(openedFolder);
  });
  return true;
}

/**
 * Moves the files of the subfolder `name` up into `folder`. A repeated call moves the remaining files.
 *
 * Files that an etcd created there in the meantime are moved to a stray folder first.
 */
export async function moveEtcdFilesOutOfSubfolder(folder: string, name: string): Promise<void> {
  if (!(await pathExists(path.join(folder, name)))) return;
  await withOpenFolder(folder, async (openedFolder) => {
    await withOpenFolder(path.join(openedFolder, name), async (openedSubfolder) => {
      for (const entry of await listEtcdEntries(openedSubfolder)) {
        if (await pathExists(path.join(openedFolder, entry))) await moveStrayEntryAside(openedFolder, entry);
        await rename(path.join(openedSubfolder, entry), path.join(openedFolder, entry));
      }
    });
    await syncFolder(openedFolder);
    await rmdir(path.join(openedFolder, name)).catch(ignoreErrorCodes('ENOENT', 'ENOTEMPTY'));
  });
}

export async function isFolder(folderPath: string): Promise<boolean> {
  return (await stat(folderPath).catch(() => undefined))?.isDirectory() === true;
}

async function moveStrayEntryAside(folder: string, entry: string): Promise<void> {
  const strayFolder = await mkdtemp(path.join(folder, `${OWN_PREFIX}stray-`));
  await withOpenFolder(strayFolder, (openedFolder) =>
    rename(path.join(folder, entry), path.join(openedFolder, entry)),
  );
}

async function pathExists(file: string): Promise<boolean> {
  return (await lstat(file).catch(() => undefined)) !== undefined;
}

/** Lists a folder without `lost+found` and the subfolders of recoveries. */
async function listEtcdEntries(folder: string): Promise<string[]> {
  const entries = await readdir(folder).catch((error: unknown) => {
    ignoreErrorCodes('ENOENT')(error);
    return [];
  });
  return entries.filter((entry) => entry !== 'lost+found' && !entry.startsWith(OWN_PREFIX));
}

function ignoreErrorCodes(...codes: readonly string[]): (error: unknown) => void {
  return (error) => {
    if (!codes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  };
}
