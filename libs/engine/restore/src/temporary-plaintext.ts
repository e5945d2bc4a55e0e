/*
 * Restores write unencrypted data to temporary files and folders, which a killed process cannot remove. Their names say
 * which process made them, so that a later run can remove those whose process is gone.
 */
import { hash, randomBytes } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { lstat, mkdir, readdir } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import path from 'node:path';
import { type Observer } from '@etcd-kloset/snapshot-io';
import { removeTree } from './symlink-safe-folders.ts';

/**
 * Matches the end of a temporary name: a hash of the machine or container, the process id, a hash of the process's
 * start time, and a random part.
 */
const SUFFIX = /([0-9a-f]{6})-(\d+)-([0-9a-f]{4})-[0-9a-f]{6}$/;

/**
 * Temporary files from other machines, containers and earlier releases count as abandoned at this age, because their
 * processes cannot be checked. No restore takes this long.
 */
const MAX_AGE_MS = 24 * 3_600_000;

/** Returns a unique ending for the name of a temporary file or folder of this process. */
export function newTemporarySuffix(): string {
  return [
    hashHostnameAndPidNamespace(),
    process.pid,
    hashProcessStartTime(process.pid),
    randomBytes(3).toString('hex'),
  ].join('-');
}

/** Creates a folder that only this user can read, whose name begins with `prefix`. */
export async function createPlaintextFolder(parent: string, prefix: string): Promise<string> {
  const folder = path.join(parent, `${prefix}${newTemporarySuffix()}`);
  await mkdir(folder, { mode: 0o700 });
  return folder;
}

/**
 * Removes this user's temporary files and folders that a killed process has left in a folder. It warns about those
 * whose process may still be running. It never fails, because the caller's own work does not depend on it.
 *
 * @param isTemporary selects the names that this program uses for temporary data
 */
export async function removeAbandonedTemporaryFiles(
  folder: string,
  isTemporary: (name: string) => boolean,
  { note, warn }: Observer,
): Promise<void> {
  // Ignore a failed listing, because a user may have permission to traverse a folder but not to list it.
  for (const name of (await readdir(folder).catch(() => [])).filter(isTemporary)) {
    const leftoverPath = path.join(folder, name);
    const stats = await lstat(leftoverPath).catch(() => undefined);
    if (stats === undefined) continue;
    const [, machineHash, pid, startTimeHash] = SUFFIX.exec(name) ?? [];
    const isFromThisMachine = machineHash === hashHostnameAndPidNamespace();
    if (isFromThisMachine && hashProcessStartTime(Number(pid)) === startTimeHash) continue;
    const isAbandoned =
      stats.uid === process.geteuid?.() && (isFromThisMachine || Date.now() - stats.mtimeMs > MAX_AGE_MS);
    const isRemoved =
      isAbandoned &&
      (await removeTree(leftoverPath).then(
        () => true,
        () => false,
      ));
    if (isRemoved) note?.(`removed ${leftoverPath}, which a killed run had left behind`);
    else
      warn?.(
        `${leftoverPath} holds unencrypted data of another run: remove it unless that run is still going on`,
      );
  }
}

/** Whether a name ends like those of {@link newTemporarySuffix}. */
export function hasTemporarySuffix(name: string): boolean {
  return SUFFIX.test(name);
}

const DATABASE_PREFIX = 'etcd-kloset-member-';

/** Runs `work` with a private folder below the system's temporary folder, and removes it afterwards. */
export async function withPlaintextFolder<Result>(
  work: (folder: string) => Promise<Result>,
): Promise<Result> {
  const folder = await createPlaintextFolder(tmpdir(), DATABASE_PREFIX);
  try {
    return await work(folder);
  } finally {
    await removeTree(folder);
  }
}

/** Removes the folders of {@link withPlaintextFolder} that killed processes have left. */
export function removeAbandonedPlaintextFolders(observer: Observer): Promise<void> {
  return removeAbandonedTemporaryFiles(tmpdir(), (name) => name.startsWith(DATABASE_PREFIX), observer);
}

function hashHostnameAndPidNamespace(): string {
  return hash('sha256', `${hostname()} ${readOrEmpty(() => readlinkSync('/proc/self/ns/pid'))}`).slice(0, 6);
}

/** Returns a short hash that distinguishes a process from a later one with the same id. Undefined if there is no such process. */
function hashProcessStartTime(pid: number): string | undefined {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return undefined;
  }
  const bootId = readOrEmpty(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8'));
  // The start time is the 22nd field. The second field is the program's name, which can contain spaces (proc(5)).
  const startTime = readOrEmpty(
    () =>
      readFileSync(`/proc/${pid}/stat`, 'utf8')
        .replace(/^.*\) /s, '')
        .split(' ')[19]!,
  );
  return hash('sha256', `${bootId} ${startTime}`).slice(0, 4);
}

/** Returns an empty string if the read fails, because only Linux has /proc. */
function readOrEmpty(readValue: () => string): string {
  try {
    return readValue();
  } catch {
    return '';
  }
}
