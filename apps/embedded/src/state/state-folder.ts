import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, link, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chownRootFilesToFolderOwner } from '@etcd-kloset/storage';
import { EmbeddedError } from '../errors.ts';
import { identifyProcess, isAlive, type ProcessIdentity } from './process-identity.ts';

/** The folder for the state that survives a restart. One process locks it at a time. */
export interface StateFolder {
  readonly path: string;
  resolvePath(name: string): string;
  /** Releases the lock. */
  releaseLock(): Promise<void>;
}

/**
 * Creates the folder with private permissions if needed, and locks it.
 *
 * @throws EmbeddedError `start.in-use`, `start.folder`
 */
export async function createAndLockStateFolder(folder: string): Promise<StateFolder> {
  const pathInFolder = (name: string): string => path.join(folder, name);
  const lockFile = pathInFolder('lock');
  try {
    await makeFolder(folder);
    await chmod(folder, 0o700);
    await takeLock(lockFile, folder);
  } catch (cause) {
    if (cause instanceof EmbeddedError) throw cause;
    throw new EmbeddedError('start.folder', `The folder ${folder} cannot be used`, {
      advice: 'Choose another folder with --state.',
      cause,
    });
  }
  return {
    path: folder,
    resolvePath: pathInFolder,
    async releaseLock() {
      await rm(lockFile, { force: true });
      // Hand files that root created back to the folder's owner. After a failure, the next shutdown tries
      // again.
      await chownRootFilesToFolderOwner(folder).catch(() => undefined);
    },
  };
}

/** Creates parents one by one, because Node's recursive mkdir loops forever below a folder such as /proc. */
async function makeFolder(folder: string): Promise<void> {
  try {
    await mkdir(folder, { mode: 0o700 });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' && (await stat(folder)).isDirectory()) return;
    if (code !== 'ENOENT' || existsSync(path.dirname(folder))) throw error;
    await makeFolder(path.dirname(folder));
    await makeFolder(folder);
  }
}

async function takeLock(lockFile: string, folder: string): Promise<void> {
  const temporaryLockFile = `${lockFile}.${randomUUID()}`;
  // Write the file completely before linking it, so that no reader sees a partial lock.
  await writeFile(temporaryLockFile, JSON.stringify(identifyProcess(process.pid)), { mode: 0o600 });
  try {
    while (!(await tryCreateLockLink(temporaryLockFile, lockFile))) {
      const holder = await readLockHolder(lockFile);
      if (holder === 'gone') continue;
      if (isLockHolderAlive(holder)) throw folderInUseError(folder, holder);
      await removeStaleLock(lockFile);
    }
  } finally {
    await rm(temporaryLockFile, { force: true });
  }
}

async function tryCreateLockLink(ownLockFile: string, lockFile: string): Promise<boolean> {
  try {
    await link(ownLockFile, lockFile);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/**
 * Removes a stale lock under a guard file, after checking it again. Without the guard, a process could remove
 * the fresh lock of another one, and a third could then take the folder too.
 */
async function removeStaleLock(lockFile: string): Promise<void> {
  const guardFile = `${lockFile}.dropping`;
  const temporaryGuardFile = `${guardFile}.${randomUUID()}`;
  await writeFile(temporaryGuardFile, JSON.stringify(identifyProcess(process.pid)), { mode: 0o600 });
  try {
    if (!(await tryCreateLockLink(temporaryGuardFile, guardFile))) {
      await sleep(10);
      const guardHolder = await readLockHolder(guardFile);
      // The holder of the guard died while holding it.
      if (guardHolder !== 'gone' && !isLockHolderAlive(guardHolder)) await rm(guardFile, { force: true });
      return;
    }
    const holder = await readLockHolder(lockFile);
    // If the lock is gone, another process has just removed it and may already be linking its own.
    if (holder !== 'gone' && !isLockHolderAlive(holder)) await rm(lockFile, { force: true });
    await rm(guardFile, { force: true });
  } finally {
    await rm(temporaryGuardFile, { force: true });
  }
}

/** `nobody` is a lock file that a power failure truncated. */
type Holder = ProcessIdentity | 'nobody';

function isLockHolderAlive(holder: Holder): holder is ProcessIdentity {
  return holder !== 'nobody' && isAlive(holder);
}

const LOCK_START = '{"pid":';

async function readLockHolder(lockFile: string): Promise<Holder | 'gone'> {
  try {
    const text = await readFile(lockFile, 'utf8');
    // A power failure can leave zero bytes in place of the text.
    if (!LOCK_START.startsWith(text.replaceAll('\0', '').slice(0, LOCK_START.length)))
      throw new Error(`${lockFile} belongs to another program`);
    return JSON.parse(text) as ProcessIdentity;
  } catch (error) {
    if (error instanceof SyntaxError) return 'nobody';
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 'gone';
    throw error;
  }
}

function folderInUseError(folder: string, { pid }: ProcessIdentity): EmbeddedError {
  return new EmbeddedError(
    'start.in-use',
    `The folder ${folder} is in use by another etcd-kloset, process ${pid}.`,
    {
      advice: 'Stop that process first, or choose another folder with --state.',
    },
  );
}
