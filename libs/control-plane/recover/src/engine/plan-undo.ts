/*
 * Clients of a recovered cluster have seen revisions that the old data does not have. If `--undo` put the old data back unchanged, their
 * watches would wait for those revisions and miss every change. So `--undo` restores a copy of the old data with a bump.
 *
 * That makes a new cluster, whose members must all be restored from the same copy. An `--undo` on one host of several cannot do that: it
 * puts the old data back unchanged and warns.
 */
import { formatCount, suggestCommand } from '@etcd-kloset/errors';
import {
  formatInitialCluster,
  type KnownMember,
  newClusterToken,
  computeAgeSeconds,
} from '@etcd-kloset/restore';
import { planUndoBump } from '@etcd-kloset/restore-plan';
import { findHighestMemberRevision } from '../diagnosis/member-revisions.ts';
import { RecoverError } from '../errors.ts';
import { parseMinor } from '../host/choose-tools.ts';
import { type MemberState } from '../host/inspect-host.ts';
import {
  findHighestRevisionInJournal,
  type Journal,
  parseJournalPlan,
  type UndoPlan,
} from '../host/journal.ts';
import { getRecoveryFolderNames, withDataInSubfolder } from '../host/member-folders.ts';
import { formatMemberName } from '../host/members.ts';
import { type OldData } from '../host/pre-recovery-data.ts';
import { runOnAll } from '../run-on-all.ts';
import { describeMemberLeases, type LeaseNotices } from './leases.ts';
import { getNewClusterTitleAndMembers } from './other-host-instructions.ts';
import { type Participant } from './participants.ts';
import { type Session } from './session.ts';

export interface Undo {
  /**
   * The plan for restoring the old data with a revision bump. Undefined if the old data is moved back unchanged. The
   * undo clears it if copying the old data fails.
   */
  undoPlan: UndoPlan | undefined;
  /** The highest revision that the recovered cluster has served. */
  readonly servedRevision: number;
  /** The host whose old data is copied. Undefined if there is no revision bump, or the copies have been made. */
  readonly source: Participant | undefined;
  /** How many revisions were written since the recovery. Undefined if that is unknown. */
  readonly discardedRevisions: number | undefined;
  /** Without SSH: the running members that joined the recovered cluster after this host. */
  readonly laterMembers: readonly string[];
  /** The highest revision of the hosts' old data. Undefined if none of it can be read. */
  readonly oldRevision: number | undefined;
  /** The host with the newest readable old data, and the time since that was last written. */
  readonly newestOldData: { readonly host: Participant; readonly ageSeconds: number } | undefined;
}

/** @throws RecoverError `recover.nothing-there`, `recover.still-runs` */
export async function planUndo(session: Session, participants: readonly Participant[]): Promise<Undo> {
  const oldDataPerHost = await runOnAll(session, participants, ({ operations, journal }) =>
    operations.readOldData(journal),
  );
  const oldDataHostIndex = findNewestCopyableOldDataIndex(participants, oldDataPerHost);
  const oldRevisions = oldDataPerHost.flatMap((data) => data?.revision ?? []);
  const maxOldDataRevision = oldRevisions.length === 0 ? undefined : Math.max(...oldRevisions);
  const writtenAt = oldDataPerHost[oldDataHostIndex]?.writtenAt;
  const newestOldData = writtenAt && {
    host: participants[oldDataHostIndex]!,
    ageSeconds: computeAgeSeconds(writtenAt),
  };
  const interruptedJournal = participants.find(({ journal }) =>
    ['undoing', 'undone'].includes(journal.state),
  )?.journal;
  if (interruptedJournal !== undefined) {
    const { undoPlan, servedRevision = 0, undone: completedUndoSteps = [] } = interruptedJournal;
    // The old data may still have to be copied, because earlier releases recorded the undo in the journal before making the copy.
    const oldDataHost =
      undoPlan !== undefined && !completedUndoSteps.includes('bump')
        ? participants[oldDataHostIndex]
        : undefined;
    return {
      undoPlan,
      servedRevision,
      source: oldDataHost,
      oldRevision: maxOldDataRevision,
      newestOldData,
      discardedRevisions: undefined,
      laterMembers: [],
    };
  }
  const hostsWithRecoveredData = participants.filter(({ journal }) => mayHaveServedRecoveredData(journal));
  const memberStates = await runOnAll(session, hostsWithRecoveredData, ({ operations, journal }) =>
    operations.inspectMember({ member: journal.host }),
  );
  const journal = chooseRepresentativeJournal(participants);
  if (!session.isLocal) requireNoMemberJoinedLater(journal, memberStates);
  const liveRevision = Math.max(0, ...memberStates.map(findHighestMemberRevision));
  const servedRevision = Math.max(
    liveRevision,
    ...participants.map((participant) => findHighestRevisionInJournal(participant.journal)),
  );
  const recoveredMemberNames = hostsWithRecoveredData.map((participant) => participant.journal.host.name);
  const undoPlan = planOldDataRestoreWithBump(
    { ...journal, servedRevision },
    oldDataPerHost[oldDataHostIndex],
    recoveredMemberNames,
    session.options.bumpRevision,
  );
  const { host, before: earlierMemberNames = [] } = journal;
  const runningMemberNames =
    memberStates[0]?.cluster?.members.filter(({ status }) => status !== undefined).map(({ name }) => name) ??
    [];
  return {
    undoPlan,
    servedRevision,
    source: undoPlan && participants[oldDataHostIndex],
    oldRevision: maxOldDataRevision,
    newestOldData,
    discardedRevisions:
      hostsWithRecoveredData.length === 0
        ? 0
        : countRevisionsSinceRecovery(hostsWithRecoveredData[0]!.journal, liveRevision),
    laterMembers: session.isLocal
      ? runningMemberNames.filter((name) => name !== host.name && !earlierMemberNames.includes(name))
      : [],
  };
}

/**
 * Returns the index of the host with the newest old data, or -1 if that cannot be copied to the others. In the middle of
 * an upgrade, only the hosts with the oldest etcd write a copy that all can read.
 */
function findNewestCopyableOldDataIndex(
  participants: readonly Participant[],
  oldData: readonly (OldData | undefined)[],
): number {
  const versions = participants.map(({ journal }) => journal.host.version);
  const oldestMinor = Math.min(...versions.filter((version) => version !== undefined).map(parseMinor));
  const revisions = oldData.map((data) => data?.revision ?? -1);
  return revisions.findIndex(
    (revision, at) => revision === Math.max(...revisions) && parseMinor(versions[at]) <= oldestMinor,
  );
}

function countRevisionsSinceRecovery(journal: Journal, liveRevision: number): number | undefined {
  const { revision, bumpRevision } = parseJournalPlan(journal);
  return liveRevision === 0
    ? undefined
    : Math.max(0, liveRevision - (journal.expected?.revision ?? revision + bumpRevision));
}

function requireNoMemberJoinedLater(journal: Journal, states: readonly MemberState[]): void {
  const plannedUrls = [...getNewClusterTitleAndMembers(journal).members.values()].flat();
  // The data of a member that does not answer lists the members too. With etcd 3.4 it also lists those from before a restore.
  const listMembers = ({ cluster, data }: MemberState): readonly KnownMember[] =>
    cluster?.members ??
    (typeof data === 'string' || parseMinor(journal.host.version) <= parseMinor('3.4.0') ? [] : data.members);
  const joinedMember = states
    .flatMap(listMembers)
    .find(({ peerUrls }) => !peerUrls.some((url) => plannedUrls.includes(url)));
  if (joinedMember === undefined) return;
  throw new RecoverError(
    'recover.still-runs',
    `${formatMemberName(joinedMember)} joined the cluster after the recovery, and would keep the recovered data`,
    {
      advice:
        'Nothing was changed. To return to an earlier state, recover all hosts from a snapshot of that time.',
    },
  );
}

/** Returns the journal that shows whether clients can have seen the recovered cluster, which they can once etcd was started on any host. */
function chooseRepresentativeJournal(participants: readonly Participant[]): Journal {
  const journals = participants.map(({ journal }) => journal);
  return (
    journals.find(({ done: completedSteps }) => completedSteps.includes('start')) ??
    journals.find((journal) => !mayHaveServedRecoveredData(journal)) ??
    journals[0]!
  );
}

/**
 * Plans the cluster that is restored from a copy of the old data. Returns undefined if there is no revision bump, or if
 * not all old members take part.
 *
 * @param undoneMemberNames the names of the members that this command undoes
 * @param requestedBump the value of `--bump-revision`
 */
function planOldDataRestoreWithBump(
  journal: Journal,
  oldData: OldData | undefined,
  undoneMemberNames: readonly string[],
  requestedBump: number | undefined,
): UndoPlan | undefined {
  if (oldData === undefined || !mayHaveServedRecoveredData(journal)) return undefined;
  // A copy of the database would lack the keys of the v2 API.
  if (journal.choices.dropsV2Keys === true) return undefined;
  const bumpRevision = planUndoBump({
    oldRevision: oldData.revision,
    servedRevision: findHighestRevisionInJournal(journal),
    recoveryBump: parseJournalPlan(journal).bumpRevision,
    requestedBump,
  });
  if (bumpRevision === 0) return undefined;
  const voters = oldData.members.filter(({ learner }) => !learner);
  const oldVoterNames = voters.map(({ name }) => name);
  if (oldVoterNames.toSorted().join() !== undoneMemberNames.toSorted().join()) return undefined;
  return {
    revision: oldData.revision,
    token: newClusterToken(`undo-${journal.id}`),
    members: formatInitialCluster(new Map(voters.map(({ name, peerUrls }) => [name, peerUrls]))),
    bumpRevision,
  };
}

/** Warns if the old data had lost writes, or says what the operator must restart if the revision goes backwards. */
export function listUndoWarnings(
  participants: readonly Participant[],
  { undoPlan, oldRevision: maxOldDataRevision }: Undo,
): string[] {
  const journal = chooseRepresentativeJournal(participants);
  if (!mayHaveServedRecoveredData(journal)) return [];
  const { revision, bumpRevision } = parseJournalPlan(journal);
  // Warn about lost data only if all members take part, because a single member may merely have lagged behind the others.
  const hasAllMembers = participants.length === getNewClusterTitleAndMembers(journal).members.size;
  if (hasAllMembers && maxOldDataRevision !== undefined && maxOldDataRevision < revision) {
    return [
      `the old data ends at revision ${formatCount(maxOldDataRevision)}, before the restore point at ${formatCount(revision)}, ` +
        'so the undo returns to an etcd that has lost data. To restore that data, recover from a backup again',
    ];
  }
  if (undoPlan !== undefined || journal.hadData === false) return [];
  if (bumpRevision === 0 || journal.choices.isKubernetes === false) {
    return [
      'the revision can go backwards, so restart the clients that watch this etcd, or they may miss changes',
    ];
  }
  return [
    'the revision goes backwards, so kubelets will miss changes although their nodes report Ready. When etcd serves again, restart the ' +
      `kubelet, kube-proxy and all controllers on every node, or raise the revision with \`${suggestCommand('recover', [], { ssh: 'HOSTS', fromMember: true })}\``,
  ];
}

/** Locks may have moved in the recovered cluster. Leases can be ended only in a copy of the old data, and otherwise get a warning. */
export async function describeUndoLeases(
  { options }: Session,
  participants: readonly Participant[],
  { newestOldData, undoPlan }: Undo,
): Promise<LeaseNotices> {
  if (newestOldData === undefined || !mayHaveServedRecoveredData(chooseRepresentativeJournal(participants)))
    return { lines: [], warnings: [] };
  const { host, id, choices } = newestOldData.host.journal;
  const request = {
    member: withDataInSubfolder(host, getRecoveryFolderNames(id).before),
    ageSeconds: newestOldData.ageSeconds,
    isKubernetes: choices.isKubernetes === true,
  };
  return describeMemberLeases(
    newestOldData.host,
    request,
    undoPlan !== undefined && options.keepLeases !== true,
  );
}

export function mayHaveServedRecoveredData({ done: completedSteps }: Journal): boolean {
  return completedSteps.includes('place');
}
