/* Decides between the two sources of a recovery: a restore point in the store, or the data of a member. */
import { askForChoice, formatCount, formatCountWithNoun, formatTime } from '@etcd-kloset/errors';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { listAlarmAndAuthWarnings } from '@etcd-kloset/restore';
import { formatRestorePoint, type RestorePlan } from '@etcd-kloset/restore-plan';
import { formatDuration } from '@etcd-kloset/timing';
import { type Diagnosis, recommendAgainstRecovery } from '../diagnosis/diagnosis.ts';
import { findHighestMemberRevision, hasLostData } from '../diagnosis/member-revisions.ts';
import { RecoverError } from '../errors.ts';
import { type MemberState } from '../host/inspect-host.ts';

export type RecoverySource = 'snapshot' | 'member';

export interface SourceChoice {
  /** The source that the command line chose, with a restore point or with `--from-member`. */
  readonly requestedSource: RecoverySource | undefined;
  readonly diagnosis: Diagnosis;
  /** The member with the newest data. */
  readonly state: MemberState;
  /** Undefined with `--from-member`. */
  readonly point: RestorePlan | undefined;
  /** The snapshot with which the member is compared. */
  readonly summary: SnapshotSummary | undefined;
  /** Names of the other members that do not answer. */
  readonly silentMembers: readonly string[];
  /** For each source, the command that selects it. */
  readonly commands: Readonly<Record<RecoverySource, string>>;
  /** Undefined if the recovery is not interactive. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
  readonly explain: (text: string) => void;
  readonly isJson?: boolean | undefined;
}

/**
 * Shows the possible sources and asks the operator, unless the command has chosen or only one is possible. The default
 * is the source that the diagnosis recommends. A member's data is newer than any backup, but only a backup can undo a
 * bad write.
 *
 * @throws RecoverError `recover.not-agreed`, `recover.no-member`
 */
export async function chooseRecoverySource(sourceInputs: SourceChoice): Promise<RecoverySource> {
  const {
    requestedSource,
    state: memberState,
    point,
    summary,
    commands: commandBySource,
    ask,
    explain,
    isJson = false,
  } = sourceInputs;
  const isMemberDataReadable = typeof memberState.data !== 'string';
  if (requestedSource === 'member') requireMemberData(memberState);
  const [finding] = sourceInputs.diagnosis;
  if (
    requestedSource === undefined &&
    finding !== undefined &&
    !['member', 'snapshot'].includes(finding.remedy)
  ) {
    throw recommendAgainstRecovery(
      'no recovery is recommended',
      finding,
      'name a restore point or give --from-member',
      isJson,
    );
  }
  const isDataLost = hasLostData(memberState, summary);
  if (isDataLost) explain(describeDataLoss(sourceInputs, summary!));
  if (requestedSource !== undefined) return requestedSource;
  if (isDataLost) {
    // A wrong `--cluster` looks the same as lost data, so a run with `--yes` must still name the snapshot.
    if (ask !== undefined) return 'snapshot';
    throw new RecoverError('recover.not-agreed', 'this etcd has lost data, and no snapshot was named', {
      advice: `Recover the newest stored write: ${commandBySource.snapshot}`,
    });
  }
  if (memberState.cluster?.quorum === true) {
    throw new RecoverError(
      'recover.not-agreed',
      'this cluster is serving, so it needs no recovery unless you want to roll it back',
      {
        advice: `To roll it back to ${formatRestorePoint(point!)}, run: ${commandBySource.snapshot}\nFor an earlier state, give --time instead.`,
      },
    );
  }
  if (!isMemberDataReadable) return 'snapshot';
  const offers = listOffers(sourceInputs);
  explain(formatOffersWithAdvice(sourceInputs, offers));
  if (ask !== undefined) return askForOffer(ask, offers);
  throw new RecoverError(
    'recover.not-agreed',
    'you can recover from a member or from a snapshot, and the command chose neither',
    {
      advice: isJson
        ? `Run: ${offers.map(({ command }) => command).join('\nor:  ')}`
        : 'Nothing was changed. Next: follow the steps of the diagnosis in their order.',
    },
  );
}

/** @throws RecoverError `recover.no-member` */
export function requireMemberData({ data }: MemberState): void {
  if (typeof data !== 'string') return;
  throw new RecoverError('recover.no-member', `cannot recover from this member's data: ${data}`, {
    advice: 'Omit --from-member to recover from a snapshot.',
  });
}

interface Offer {
  readonly source: RecoverySource;
  readonly description: string;
  readonly command: string;
}

async function askForOffer(
  ask: NonNullable<SourceChoice['ask']>,
  offers: readonly Offer[],
): Promise<RecoverySource> {
  return offers[Number((await askForChoice(ask, 'Recover from (1 or 2) [1]: ', ['1', '2'])) ?? 1) - 1]!
    .source;
}

function describeDataLoss(
  { requestedSource, state: memberState }: SourceChoice,
  { revision }: SnapshotSummary,
): string {
  return (
    `\nThis etcd has lost data. It is at revision ${formatCount(findHighestMemberRevision(memberState))}, but the backup has ` +
    `revision ${formatCount(revision)}: it started empty after the snapshot, or was rolled back.` +
    `${requestedSource === 'member' ? ' --from-member keeps that loss. Omit it to recover from the backup.' : ''}\n`
  );
}

/** Lists the source that loses least first. */
function listOffers({ diagnosis, state, point, commands }: SourceChoice): Offer[] {
  const isBackupNewer = diagnosis.some(({ remedy }) => remedy === 'snapshot');
  const member: Offer = {
    source: 'member',
    description: `From this member: ${describeRecoveryFromMember(state, isBackupNewer)}`,
    command: commands.member,
  };
  const backup: Offer = {
    source: 'snapshot',
    description: `From the newest stored write: ${describeRestorePointAndLoss(state, point!)}`,
    command: commands.snapshot,
  };
  return isBackupNewer ? [backup, member] : [member, backup];
}

function formatOffers(offers: readonly Offer[], showsCommands: boolean): string[] {
  return offers.flatMap(({ description, command }, at) => [
    `${at + 1}. ${description}${at === 0 ? ' (recommended)' : ''}`,
    ...(showsCommands ? [`    ${command}`] : []),
  ]);
}

function formatOffersWithAdvice(
  { diagnosis, silentMembers, ask }: SourceChoice,
  offers: readonly Offer[],
): string {
  const mayRestart = diagnosis.some(({ problem, steps }) => problem === 'lost-quorum' && steps.length > 1);
  return [
    '',
    ...(mayRestart ? ['Only if the quorum does not return, choose a source:'] : []),
    ...formatOffers(offers, ask === undefined),
    '',
    ...(silentMembers.length === 0
      ? []
      : [
          `If ${silentMembers.join(' and ')} are permanently lost, add --drop-other-members to make this host a single-member cluster.`,
          '',
        ]),
  ].join('\n');
}

/** Says what a recovery from a member's data restores, and what it loses. */
export function describeRecoveryFromMember(
  { data: memberDataOrProblem, differences: keyDiffAgainstBackup }: MemberState,
  isDataLost: boolean,
): string {
  if (typeof memberDataOrProblem === 'string') return memberDataOrProblem;
  const missingKeyCount = keyDiffAgainstBackup?.onlyThere ?? 0;
  return [
    `revision ${formatCount(memberDataOrProblem.revision)}, last written ${formatTime(memberDataOrProblem.writtenAt.toISOString())}.`,
    isDataLost
      ? 'The data that it has lost stays lost.'
      : 'Only writes that it had not yet stored when it stopped are lost.',
    ...(missingKeyCount === 0
      ? []
      : [
          `However, the snapshot has ${formatCountWithNoun(missingKeyCount, 'key')} that this member lacks. They were deleted later, or lost in an earlier recovery.`,
        ]),
  ].join(' ');
}

/** Says what a restore point is, and what a recovery to it loses. */
export function describeRestorePointAndLoss(memberState: MemberState, point: RestorePlan): string {
  return `${formatRestorePoint(point)}. ${describeLostWrites(memberState, point.time)}`;
}

/**
 * Describes the loss as a number of keys and a duration. Revision numbers would mislead, because a recovery reuses or
 * bumps them.
 */
function describeLostWrites(
  { data: memberDataOrProblem, differences: keyDiffAgainstBackup }: MemberState,
  time: Date | undefined,
): string {
  if (typeof memberDataOrProblem === 'string' || keyDiffAgainstBackup === undefined)
    return 'Later writes are lost.';
  const lostKeyCount = keyDiffAgainstBackup.onlyHere + keyDiffAgainstBackup.changed;
  const { onlyThere } = keyDiffAgainstBackup;
  if (lostKeyCount === 0)
    return `It contains all of this member's data${onlyThere === 0 ? '' : `, and ${formatCountWithNoun(onlyThere, 'key')} that the member has deleted or never had`}.`;
  const lostPeriodMs = time === undefined ? -1 : memberDataOrProblem.writtenAt.getTime() - time.getTime();
  return `Later writes are lost: ${formatCountWithNoun(lostKeyCount, 'key')} changed${lostPeriodMs < 0 ? '' : ` in ${formatDuration(lostPeriodMs)}`}.`;
}

/** Warns about the alarms and passwords that a recovery from a member's data keeps. */
export function listMemberAlarmAndAuthWarnings({
  data: memberDataOrProblem,
  cluster,
}: Pick<MemberState, 'data' | 'cluster'>): string[] {
  if (typeof memberDataOrProblem === 'string') return [];
  // A running etcd writes an alarm to its database slightly later than it raises it, so its answer is preferred.
  const alarms =
    cluster?.alarms?.map(({ memberId, type }) => ({ memberId, alarm: type })) ??
    memberDataOrProblem.state.alarms;
  return listAlarmAndAuthWarnings({ ...memberDataOrProblem.state, alarms }, 'member');
}
