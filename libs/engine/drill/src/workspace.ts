import { spawn } from 'node:child_process';
import { rm, statfs } from 'node:fs/promises';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { createPlaintextFolder, removeAbandonedTemporaryFiles } from '@etcd-kloset/restore';

const PREFIX = 'etcd-kloset-drill-';

/**
 * A folder that only this user can read, and the processes that work in it. Both are removed when this
 * process ends, even if it is killed. An etcd that serves all cluster data without authentication must not
 * outlive its drill.
 */
export interface DrillWorkspace {
  readonly folder: string;
  /** Registers a process, or a process group if negative, to be killed when this process ends. */
  registerProcessToKill(pid: number): void;
  /** Unregisters a process that has exited, because its id may soon be reused. */
  unregisterProcess(pid: number): void;
  remove(): Promise<void>;
}

/**
 * A shell script that cleans up when its input pipe closes. Each input line lists the processes that are
 * running.
 */
const GUARD = `
while read -r line; do
  [ "$line" = done ] && exit 0
  running=$line
done
[ -n "$running" ] && kill -s KILL -- $running
rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }
`;

/**
 * @param parent an existing folder
 * @param warn receives a warning for each folder of another drill that may still be running elsewhere
 * @throws SnapshotOperationError `drill.no-space`, `restore.data-dir-failed`
 */
export async function createDrillWorkspace(
  parent: string,
  neededBytes: number,
  warn?: (sentence: string) => void,
  maxBytes = Infinity,
): Promise<DrillWorkspace> {
  const folder = await prepareDrillFolder(parent, neededBytes, warn, maxBytes);
  // Give the cleanup process its own process group, so that it survives Ctrl-C and can clean up.
  const cleanupProcess = spawn('/bin/sh', ['-c', GUARD, 'etcd-kloset-drill', folder], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // Ignore a cleanup process that could not start or was killed, because the drill also does its own cleanup.
  cleanupProcess.on('error', () => undefined);
  cleanupProcess.stdin.on('error', () => undefined);
  cleanupProcess.unref();
  const runningPids = new Set<number>();
  const sendToCleanupProcess = (line: string): void => void cleanupProcess.stdin.write(`${line}\n`);
  return {
    folder,
    registerProcessToKill(pid) {
      runningPids.add(pid);
      sendToCleanupProcess([...runningPids].join(' '));
    },
    unregisterProcess(pid) {
      if (runningPids.delete(pid)) sendToCleanupProcess([...runningPids].join(' '));
    },
    async remove() {
      try {
        await rm(folder, { recursive: true, force: true, maxRetries: 3 });
        sendToCleanupProcess('done');
      } finally {
        cleanupProcess.stdin.end();
      }
    },
  };
}

async function prepareDrillFolder(
  parent: string,
  neededBytes: number,
  warn: ((sentence: string) => void) | undefined,
  maxBytes: number,
): Promise<string> {
  try {
    await requireFreeSpace(parent, neededBytes, maxBytes);
    await removeAbandonedTemporaryFiles(parent, (name) => name.startsWith(PREFIX), { warn });
    return await createPlaintextFolder(parent, PREFIX);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (cause instanceof SnapshotOperationError) throw cause;
    throw new SnapshotOperationError('restore.data-dir-failed', `cannot run a drill in ${parent} (${code})`, {
      advice: 'Choose another folder for temporary files with --temp-dir.',
      cause,
    });
  }
}

async function requireFreeSpace(folder: string, neededBytes: number, maxBytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(folder);
  const availableBytes = Math.min(bavail * bsize, maxBytes);
  if (availableBytes >= neededBytes) return;
  const formatMegabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6).toLocaleString('en')} MB`;
  throw new SnapshotOperationError(
    'drill.no-space',
    `${folder} has ${formatMegabytes(availableBytes)} left, but the drill needs ${formatMegabytes(neededBytes)}`,
    {
      advice:
        'Choose a folder on a larger disk with --temp-dir. For a service, raise limits.spoolBytes (spoolSize in the chart).',
    },
  );
}
