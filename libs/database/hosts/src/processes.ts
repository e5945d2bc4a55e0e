import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { decodeText } from '@etcd-kloset/errors';
import { type HostFiles } from './host-files.ts';

interface HostProcess {
  readonly pid: number;
  /** The process's folder in /proc. */
  readonly folder: string;
}

/**
 * Lists the host's processes. A pod may see only its own in /proc, so the /proc below the host's root is
 * preferred.
 */
export async function listProcesses({ root }: HostFiles): Promise<HostProcess[]> {
  const processesInHostProc = await readProcFolder(path.join(root, 'proc'));
  return processesInHostProc.length > 0 ? processesInHostProc : readProcFolder('/proc');
}

async function readProcFolder(proc: string): Promise<HostProcess[]> {
  const names = await readdir(proc).catch((): string[] => []);
  return names
    .filter((name) => /^\d+$/.test(name))
    .map((name) => ({ pid: Number(name), folder: path.join(proc, name) }));
}

export async function readProcessName({ folder: procFolder }: HostProcess): Promise<string> {
  return (await readFile(path.join(procFolder, 'comm'), 'utf8').catch(() => '')).trim();
}

/**
 * Finds the processes that have one of these files open. Files are compared by device and inode, because a
 * container sees them at other paths. Processes that this one may not inspect are missed.
 *
 * @returns a description of each process, for messages
 */
export async function describeProcessesWithFilesOpen(
  files: HostFiles,
  hostPaths: readonly string[],
): Promise<string[]> {
  const deviceAndInodeIds = new Set(await Promise.all(hostPaths.map(readFileIdentity)));
  deviceAndInodeIds.delete(undefined);
  if (deviceAndInodeIds.size === 0) return [];
  return (await findProcesses(files, (each) => hasAnyFileOpen(each, deviceAndInodeIds))).map(formatProcess);
}

/** Whether a process has one of these files open. See {@link readFileIdentity}. */
export async function hasAnyFileOpen(
  { folder: procFolder }: HostProcess,
  identities: ReadonlySet<string | undefined>,
): Promise<boolean> {
  // A process that has ended meanwhile has nothing open.
  for (const descriptor of await readdir(path.join(procFolder, 'fd')).catch(() => [])) {
    const deviceAndInodeId = await readFileIdentity(path.join(procFolder, 'fd', descriptor));
    if (deviceAndInodeId !== undefined && identities.has(deviceAndInodeId)) return true;
  }
  return false;
}

/** Returns the device and inode of a file or folder, or undefined if it is missing. */
export async function readFileIdentity(file: string): Promise<string | undefined> {
  const stats = await stat(file).catch(() => undefined);
  return stats && `${stats.dev}:${stats.ino}`;
}

/**
 * Finds the processes that were started from one of these manifests. A process matches only if the manifest contains
 * all its arguments. The process name is not enough, because the API server of another cluster may run on this host.
 */
export async function findProcessesStartedFrom(
  files: HostFiles,
  manifests: readonly string[],
): Promise<NamedProcess[]> {
  const manifestTexts = (
    await Promise.all(manifests.map((file) => readFile(file).then(decodeText, () => '')))
  ).filter((text) => text !== '');
  if (manifestTexts.length === 0) return [];
  return findProcesses(files, async ({ folder: procFolder }) => {
    const commandLine = await readFile(path.join(procFolder, 'cmdline'), 'utf8').catch(() => '');
    const commandWords = commandLine.split('\0').filter((word) => word !== '');
    return (
      commandWords.some((word) => word.startsWith('--')) &&
      manifestTexts.some((text) => commandWords.every((word) => text.includes(word)))
    );
  });
}

/** Like {@link findProcessesStartedFrom}, but returns a description of each process for messages. */
export async function describeProcessesStartedFrom(
  files: HostFiles,
  manifests: readonly string[],
): Promise<string[]> {
  return (await findProcessesStartedFrom(files, manifests)).map(formatProcess);
}

interface NamedProcess {
  readonly pid: number;
  readonly name: string;
}

function formatProcess({ name, pid }: NamedProcess): string {
  return `${name} (process ${pid})`;
}

async function findProcesses(
  files: HostFiles,
  isMatch: (process: HostProcess) => Promise<boolean>,
): Promise<NamedProcess[]> {
  const matchingProcesses = await Promise.all(
    (await listProcesses(files)).map(async (each) =>
      (await isMatch(each)) ? [{ pid: each.pid, name: await readProcessName(each) }] : [],
    ),
  );
  return matchingProcesses.flat();
}
