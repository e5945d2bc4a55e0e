import path from 'node:path';
import { type HostFiles } from '@etcd-kloset/hosts';
import { type MemberData } from '@etcd-kloset/inspect';
import { RecoverError } from '../errors.ts';
import { type Journal } from './journal.ts';
import {
  isFolder,
  listDataAndWalFolders,
  readHostMemberData,
  getRecoveryFolderNames,
  withDataInSubfolder,
} from './member-folders.ts';

export type OldData = Pick<MemberData, 'revision' | 'members' | 'writtenAt'>;

/** Reads the data that the recovery moved aside. Undefined if there is none or it is corrupt. */
export async function readPreRecoveryData(
  hostFileSystem: HostFiles,
  journal: Journal,
): Promise<OldData | undefined> {
  await requirePreRecoveryData(hostFileSystem, journal);
  const { host, id } = journal;
  const data = await readHostMemberData(
    hostFileSystem,
    withDataInSubfolder(host, getRecoveryFolderNames(id).before),
  );
  return typeof data === 'string'
    ? undefined
    : { revision: data.revision, members: data.members, writtenAt: data.writtenAt };
}

/**
 * Requires that the data from before the recovery still exists. The operator may have deleted it, and etcd would then
 * start an empty cluster.
 *
 * @throws RecoverError `recover.nothing-there`
 */
async function requirePreRecoveryData(hostFileSystem: HostFiles, journal: Journal): Promise<void> {
  if (journal.state !== 'done' || journal.hadData === false) return;
  for (const folder of listDataAndWalFolders(hostFileSystem, journal.host)) {
    const preRecoveryFolder = path.join(folder, getRecoveryFolderNames(journal.id).before);
    if (await isFolder(preRecoveryFolder)) continue;
    throw new RecoverError(
      'recover.nothing-there',
      `the data from before the recovery no longer exists: ${preRecoveryFolder} is missing`,
      {
        advice:
          'The folder was deleted, or its disk had already lost its data before the recovery. ' +
          'Nothing was changed. To return to an earlier state, recover from a snapshot of that time.',
      },
    );
  }
}
