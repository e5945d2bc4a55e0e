import { constants } from 'node:fs';
import { cp, mkdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { suggestCommand } from '@etcd-kloset/errors';
import { type HostFiles, resolveHostPath } from '@etcd-kloset/hosts';
import { readKnownMembers } from '@etcd-kloset/inspect';
import { withOpenFolder, type KnownMember, removeTree } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { type Journal } from './journal.ts';
import { getRecoveryFolderNames, isMemberLogIntact, type RecoverableMember } from './member-folders.ts';
import { runEtcdUntilReady } from './run-etcd.ts';

/** A copy of a member's database that includes the entries of its raft log. */
export interface MemberCopy {
  readonly file: string;
  /** RFC 3339. */
  readonly writtenAt: string;
  /** The cluster members that the original data lists. Undefined if they cannot be read. */
  readonly members: readonly KnownMember[] | undefined;
}

/**
 * Copies the data of a stopped member, and starts etcd on the copy with `--force-new-cluster` so that it applies the raft log. The
 * database alone is used if that fails because the log is corrupt. The original is only read.
 * The copy stays until {@link removeMemberCopy}.
 *
 * @param source the member of the journal, or its old data: see `withDataInSubfolder`
 */
export async function copyMemberDataAndApplyWal(
  { hostFileSystem, report, signal }: HostContext,
  journal: Journal,
  source: RecoverableMember,
): Promise<MemberCopy> {
  const dataDir = resolveHostPath(hostFileSystem, source.dataDir).here;
  const walDir = source.walDir && resolveHostPath(hostFileSystem, source.walDir).here;
  const copyFolder = getMemberCopyPath(hostFileSystem, journal);
  report.waitingFor("copying etcd's data");
  await removeTree(copyFolder);
  await mkdir(copyFolder, { mode: 0o700 });
  // Read the members from the original, because `--force-new-cluster` removes the other members from the copy.
  const members = await readKnownMembers(dataDir, walDir);
  const { mtime } = await stat(path.join(dataDir, 'member', 'snap', 'db'));
  await withOpenFolder(copyFolder, async (openCopyFolder) => {
    const memberFolder = path.join(openCopyFolder, 'member');
    // Copy the targets of symbolic links. Through a copied link, etcd would write to the member's original files.
    const copyOptions = { recursive: true, dereference: true, mode: constants.COPYFILE_FICLONE };
    await cp(path.join(dataDir, 'member'), memberFolder, copyOptions);
    if (walDir !== undefined) await cp(walDir, path.join(memberFolder, 'wal'), copyOptions);
    if (journal.tools.etcd === undefined) {
      report.warn(
        "this host has no etcd program to apply the write-ahead log, so the member's last writes may be missing",
      );
      return;
    }
    const failure = await applyWriteAheadLog(journal.tools.etcd, openCopyFolder, source.name, signal);
    if (failure === undefined) return;
    if ((await isMemberLogIntact(hostFileSystem, source)).answer !== 'no') {
      const importCommand = suggestCommand('import', [path.join(source.dataDir, 'member/snap/db')], {
        skipHashCheck: true,
        cluster: journal.choices.cluster,
      });
      throw new RecoverError('recover.host-failed', `etcd cannot read this member's data: ${failure}`, {
        advice: `Undo this recovery. Then store the member's database alone, and recover from that snapshot. Add your store and key to: ${importCommand}`,
      });
    }
    report.warn(
      "the write-ahead log is corrupt, so the member's database is used alone. It may lack the last writes before etcd stopped",
    );
    // The failed start may have changed the copy.
    await cp(path.join(dataDir, 'member/snap/db'), path.join(memberFolder, 'snap/db'), copyOptions);
  });
  return {
    file: path.join(copyFolder, 'member', 'snap', 'db'),
    writtenAt: mtime.toISOString(),
    members: typeof members === 'string' ? undefined : members,
  };
}

export function removeMemberCopy(
  { hostFileSystem }: Pick<HostContext, 'hostFileSystem'>,
  journal: Journal,
): Promise<void> {
  return removeTree(getMemberCopyPath(hostFileSystem, journal));
}

function getMemberCopyPath(hostFileSystem: HostFiles, { host, id }: Journal): string {
  return path.join(resolveHostPath(hostFileSystem, host.dataDir).here, getRecoveryFolderNames(id).saved);
}

/**
 * Starts etcd on a copy, with a random peer port that no member knows, and stops it when it has applied its
 * write-ahead log.
 *
 * @returns the reason if etcd failed
 */
function applyWriteAheadLog(
  etcd: string,
  dataDir: string,
  name: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const placeholderUrl = 'http://127.0.0.1:0';
  const flags = [
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    '--force-new-cluster',
    `--advertise-client-urls=${placeholderUrl}`,
    // The peer listener answers client requests too, so it is also a socket in the private working directory.
    '--listen-peer-urls=unix://localhost:1',
    `--initial-advertise-peer-urls=${placeholderUrl}`,
    `--initial-cluster=${name}=${placeholderUrl}`,
  ];
  return runEtcdUntilReady(etcd, flags, signal);
}
