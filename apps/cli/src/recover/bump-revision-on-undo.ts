/*
 * Clients of a recovered cluster have seen revisions that the old data does not have. If `--undo` put the old data back unchanged, their
 * watches would wait for those revisions and miss every change. So `--undo` restores a copy of the old data with a bump.
 *
 * That makes a new cluster, whose members must all be restored from the same copy. An `--undo` on one host of several cannot do that: it
 * puts the old data back unchanged and warns.
 */
import path from 'node:path';
import { describeError } from '@etcd-kloset/errors';
import { type HostFiles } from '@etcd-kloset/hosts';
import { type MemberData } from '@etcd-kloset/inspect';
import { computeSafeBump, formatInitialCluster, newClusterToken } from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { PROGRAM } from '../version.ts';
import {
  findJournalRevision,
  type RecoveryContext,
  type Journal,
  parseJournalPlan,
  type UndoPlan,
} from './journal.ts';
import { restoreFileIntoSubfolder } from './stage-restored-data.ts';
import {
  readHostMemberData,
  listMemberFolders,
  withDataInSubfolder,
  isFolder,
  recoveryFolderNames,
} from './member-folders.ts';
import { copyMember, removeMemberCopy } from './save-member-as-snapshot.ts';

export type OldData = Pick<MemberData, 'revision' | 'members'>;

/** Reads the data that the recovery moved aside. Undefined if there is none or it is corrupt. */
export async function readPreRecoveryData(
  files: HostFiles,
  { host, id }: Journal,
): Promise<OldData | undefined> {
  const data = await readHostMemberData(files, withDataInSubfolder(host, recoveryFolderNames(id).before));
  return typeof data === 'string' ? undefined : { revision: data.revision, members: data.members };
}

/**
 * The operator may have deleted the old data. An etcd that finds none would start an empty cluster.
 *
 * @throws CliError `recover.nothing-there`
 */
export async function requirePreRecoveryData({ files }: RecoveryContext, journal: Journal): Promise<void> {
  if (journal.state !== 'done' || journal.hadData === false) return;
  for (const folder of listMemberFolders(files, journal.host)) {
    const before = path.join(folder, recoveryFolderNames(journal.id).before);
    if (await isFolder(before)) continue;
    throw new CliError(
      'recover.nothing-there',
      `the data from before the recovery no longer exists: ${before} is missing`,
      { advice: 'Nothing was changed. To return to an earlier state, recover from a snapshot of that time.' },
    );
  }
}

/**
 * Decides whether the old data is restored with a bump. By default it is if the recovery had one.
 *
 * @param undone the names of the members that this command undoes
 * @param bumpRevision the value of `--bump-revision`
 */
export function planUndo(
  journal: Journal,
  old: OldData | undefined,
  undone: readonly string[],
  bumpRevision: number | undefined,
): UndoPlan | undefined {
  if (old === undefined || !mayHaveServed(journal)) return undefined;
  if ((bumpRevision ?? parseJournalPlan(journal).bumpRevision) === 0) return undefined;
  const voters = old.members.filter(({ learner }) => !learner);
  const names = voters.map(({ name }) => name);
  if (names.toSorted().join() !== undone.toSorted().join()) return undefined;
  return {
    revision: old.revision,
    token: newClusterToken(`undo-${journal.id}`),
    members: formatInitialCluster(new Map(voters.map(({ name, peerUrls }) => [name, peerUrls]))),
    bumpRevision: bumpRevision ?? computeSafeBump(old.revision, findJournalRevision(journal)),
  };
}

/**
 * Restores a copy of the old data with a bump. If that fails, the undo continues without the bump, because it
 * must always be possible.
 */
export async function bumpPreRecoveryRevision(
  context: RecoveryContext,
  journal: Journal,
): Promise<Partial<Journal>> {
  const { before, bumped } = recoveryFolderNames(journal.id);
  try {
    const { file } = await copyMember(context, journal, withDataInSubfolder(journal.host, before));
    await restoreFileIntoSubfolder(context, journal, { file, hasChecksum: false }, bumped, journal.undoPlan!);
    return {};
  } catch (error) {
    context.signal.throwIfAborted();
    context.report.warn(
      `the old data is restored without a revision bump, because it could not be copied: ${describeError(error)}`,
    );
    return { undoPlan: undefined };
  } finally {
    await removeMemberCopy(context, journal);
  }
}

/** Returns warnings about what the operator must restart if the revision goes backwards. */
export function listUndoWarnings(journal: Journal): string[] {
  if (journal.undoPlan !== undefined || journal.hadData === false || !mayHaveServed(journal)) return [];
  if (parseJournalPlan(journal).bumpRevision === 0) {
    return [
      'the revision can go backwards, so restart the clients that watch this etcd, or they may miss changes',
    ];
  }
  return [
    'the revision goes backwards, so kubelets will miss changes although their nodes report Ready. When etcd serves again, restart the ' +
      `kubelet, kube-proxy and all controllers on every node, or raise the revision with \`${PROGRAM} recover --ssh HOSTS --from-member\``,
  ];
}

function mayHaveServed({ done }: Journal): boolean {
  return done.includes('place');
}
