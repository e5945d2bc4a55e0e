import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { readFile, statfs } from 'node:fs/promises';
import { createServer } from 'node:net';
import path from 'node:path';
import { type HostFiles } from '@etcd-kloset/hosts';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import { chunksOfSnapshot, isThawComplete, planThaw } from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { formatBytes } from '../output/format.ts';
import { shellCommand } from '../output/shell-command.ts';
import { storeArguments } from '../store/open-keys-from-options.ts';
import { revisionArguments } from '../store/open-snapshot.ts';
import { PROGRAM } from '../version.ts';
import { type Journal, parseJournalPlan } from './journal.ts';
import { listMemberFolders, isFolder, type RecoverableMember } from './member-folders.ts';
import { type RecoveryPlan } from './recovery-plan.ts';

/**
 * The conditions that a recovery checks before it changes anything, in that order. The last one, that no
 * excluded member runs, is `requireMembersStopped` in members.ts.
 */

/**
 * Keeps a second `recover` off this host, even while the first only waits for confirmation. The lock is an
 * abstract Unix socket, which the kernel releases however the process ends.
 *
 * @throws CliError `recover.under-way`
 */
export async function lockHost({ root }: HostFiles): Promise<() => void> {
  const host = createHash('sha256').update(realpathSync(root)).digest('hex').slice(0, 16);
  const server = createServer().unref();
  server.listen({ path: `\0etcd-kloset-recover-${host}` });
  try {
    await once(server, 'listening');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') {
      throw new CliError('recover.under-way', 'another `recover` is running on this host', {
        advice: 'Nothing was changed. Find out who else is working on this host.',
      });
    }
    // Only Linux has abstract sockets, and only Linux hosts are recovered in place.
  }
  return () => void server.close();
}

/** Holds the lock of {@link lockHost} while `work` runs. */
export async function withHostLock<T>(files: HostFiles, work: () => Promise<T>): Promise<T> {
  const unlock = await lockHost(files);
  try {
    return await work();
  } finally {
    unlock();
  }
}

const REPLACE =
  'replace the member with `etcdctl member remove`, `etcdctl member add` and an empty data directory.';

/**
 * Rejects a plan with which this host has already started etcd. A member cannot be restored into the same
 * cluster twice: the others expect the raft log that it had, and it panics without that log.
 *
 * @param last the journal of this host's previous recovery
 * @throws CliError `recover.nothing-there`
 */
export function requirePlanNotYetUsed({ token, madeOn }: RecoveryPlan, last: Journal | undefined): void {
  if (last?.plan === undefined || parseJournalPlan(last).token !== token || !last.done.includes('start'))
    return;
  if (last.state === 'done') {
    throw new CliError('recover.nothing-there', 'this host was already recovered with this plan', {
      advice: `If etcd is not running, read its log. If its data is lost again, ${REPLACE}\nTo undo the recovery: ${PROGRAM} recover --undo`,
    });
  }
  throw new CliError(
    'recover.nothing-there',
    'this host left the recovered cluster with --undo, and cannot use the plan again',
    {
      advice:
        `If that cluster is serving, ${REPLACE}\n` +
        `If the recovery was undone on every host, start again on ${madeOn} without a plan.`,
    },
  );
}

/**
 * Rejects a mount point inside the data directory. It would be moved aside with the old data, and mounted
 * over the new data at the next boot, which could pair an old write-ahead log with the new database.
 *
 * @throws CliError `recover.host-failed`
 */
export async function requireNoNestedMounts(files: HostFiles, member: RecoverableMember): Promise<void> {
  const mounts = parseMountPoints(await readFile('/proc/self/mountinfo', 'utf8').catch(() => ''));
  const within = listMemberFolders(files, member).flatMap((folder) =>
    mounts.filter((mount) => mount.startsWith(`${folder}${path.sep}`)),
  );
  if (within.length === 0) return;
  throw new CliError(
    'recover.host-failed',
    `a disk is mounted inside etcd's data directory, at ${within.join(', ')}`,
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
const LOG_BYTES = 128_000_000;

export function countRestoredBytes({ buckets }: Pick<SnapshotSummary, 'buckets'>): number {
  return buckets.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Requires disk space for the snapshot file and the restored database beside the old data. A full disk would
 * harm an etcd that still serves.
 *
 * @throws CliError `recover.host-failed`
 */
export async function requireSpace(dataDir: string, databaseBytes: number): Promise<void> {
  const needed = 2 * databaseBytes + LOG_BYTES;
  let folder = dataDir;
  while (!(await isFolder(folder))) folder = path.dirname(folder);
  const { bavail, bsize } = await statfs(folder);
  const free = bavail * bsize;
  if (free >= needed) return;
  throw new CliError(
    'recover.host-failed',
    `the disk of ${dataDir} has ${formatBytes(free)} free, but the recovery needs ${formatBytes(needed)}`,
    {
      advice:
        "Nothing was changed. Free some space on that disk, but do not delete etcd's data: --undo needs it.",
    },
  );
}

/**
 * Rejects a snapshot in cold storage, so that nothing is stopped for a restore that would wait for hours.
 *
 * @throws CliError `recover.frozen`
 */
export async function requireThawed(
  snapshot: OpenedSnapshot,
  {
    signal,
    options,
  }: { readonly signal: AbortSignal; readonly options: { readonly store: string | undefined } },
): Promise<void> {
  const chunks = chunksOfSnapshot(snapshot, { database: true, attachments: true });
  if (isThawComplete(await planThaw(snapshot.cluster, chunks, { signal }))) return;
  const { id } = snapshot.summary;
  const store = [...storeArguments(options.store), '--key-file', 'FILE'];
  const words = [PROGRAM, 'restore', id, ...revisionArguments(snapshot), ...store];
  const thaw = ['--thaw', 'expedited', '--thaw-wait', '--output', 'snapshot.db'];
  throw new CliError('recover.frozen', `snapshot ${id} must be retrieved from cold storage first`, {
    advice: `To see how long that takes: ${shellCommand([...words, '--thaw-plan'])}\nTo retrieve it: ${shellCommand([...words, ...thaw])}`,
  });
}
