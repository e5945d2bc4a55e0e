/* Decides between the two sources of a recovery: a restore point in the store, or the data of a member. */
import { findNewestWriteAfterSnapshot } from '@etcd-kloset/catalog';
import {
  askForChoice,
  formatCount,
  formatCountWithNoun,
  formatTime,
  isKlosetError,
} from '@etcd-kloset/errors';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { listAlarmAndAuthWarnings } from '@etcd-kloset/restore';
import { formatRestorePoint, type RestorePlan } from '@etcd-kloset/restore-plan';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { formatDuration } from '@etcd-kloset/timing';
import { type Diagnosis, recommendAgainstRecovery } from '../diagnosis/diagnosis.ts';
import { findHighestMemberRevision, hasLostData } from '../diagnosis/member-revisions.ts';
import { RecoverError } from '../errors.ts';
import { type MemberState } from '../host/inspect-host.ts';
import { type Session } from './session.ts';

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
  /** The command that restores the newest stored write, if that is newer than `point`. */
  readonly newestWriteCommand?: string | undefined;
  /** Undefined if the recovery is not interactive. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
  readonly explain: (text: string) => void;
  readonly isJson?: boolean | undefined;
}

/**
 * Shows both sources and asks the operator, unless the command has chosen or only one is possible. A member's data is
 * newer than any backup, but only a backup can undo a bad write.
 *
 * @throws RecoverError `recover.not-agreed`, `recover.no-member`
 */
export async function chooseRecoverySource(sourceInputs: SourceChoice): Promise<RecoverySource> {
  const {
    requestedSource,
    state: memberState,
    summary,
    commands: commandBySource,
    ask,
    explain,
    isJson = false,
  } = sourceInputs;
  const isMemberDataReadable = typeof memberState.data !== 'string';
  if (requestedSource === 'member' && !isMemberDataReadable) {
    throw new RecoverError(
      'recover.no-member',
      `cannot recover from this member's data: ${memberState.data}`,
      {
        advice: 'Omit --from-member to recover from a snapshot.',
      },
    );
  }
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
  if (hasLostData(memberState, summary)) return chooseSourceAfterDataLoss(sourceInputs, summary!);
  if (requestedSource !== undefined) return requestedSource;
  if (memberState.cluster?.quorum === true) {
    throw new RecoverError(
      'recover.not-agreed',
      'this cluster is serving, so it needs no recovery unless you want to roll it back',
      {
        advice: `To roll it back to ${formatRestorePoint(sourceInputs.point!)}, run: ${commandBySource.snapshot}`,
      },
    );
  }
  if (!isMemberDataReadable) return 'snapshot';
  explain(formatRecoverySourceChoices(sourceInputs));
  if (ask === undefined) {
    throw new RecoverError(
      'recover.not-agreed',
      'you can recover from a member or from a snapshot, and the command chose neither',
      {
        advice: !isJson
          ? 'Nothing was changed. Next: follow the steps of the diagnosis in their order.'
          : `Run: ${rankSources(sourceInputs.diagnosis)
              .flatMap((source) =>
                source === 'snapshot'
                  ? [sourceInputs.newestWriteCommand ?? [], commandBySource.snapshot].flat()
                  : commandBySource.member,
              )
              .join('\nor:  ')}`,
      },
    );
  }
  const source = await askForChoice(
    ask,
    'Recover from this member or from the snapshot? [member/snapshot] ',
    ['member', 'snapshot'],
  );
  if (source !== undefined) return source;
  throw new RecoverError('recover.not-agreed', 'no source was chosen, so nothing was changed');
}

/**
 * Chooses the recovery source for an etcd that has lost data. A wrong `--cluster` looks the same as lost data, so a run
 * with `--yes` must still name the snapshot.
 */
function chooseSourceAfterDataLoss(
  {
    requestedSource,
    state: memberState,
    commands: commandBySource,
    newestWriteCommand,
    ask,
    explain,
  }: SourceChoice,
  { id, time, revision }: SnapshotSummary,
): RecoverySource {
  explain(
    `\nThis etcd has lost data. It is at revision ${formatCount(findHighestMemberRevision(memberState))}, but snapshot ${id} of ${formatTime(time)} has ` +
      `revision ${formatCount(revision)}: it started empty after the snapshot, or was rolled back.` +
      `${requestedSource === 'member' ? ' --from-member keeps that loss. Omit it to recover from the backup.' : ''}\n`,
  );
  if (requestedSource !== undefined) return requestedSource;
  if (ask !== undefined) return 'snapshot';
  throw new RecoverError('recover.not-agreed', 'this etcd has lost data, and no snapshot was named', {
    advice:
      newestWriteCommand === undefined
        ? `Recover from the snapshot: ${commandBySource.snapshot}`
        : `Recover the newest stored write: ${newestWriteCommand}\nOr only the snapshot: ${commandBySource.snapshot}`,
  });
}

/** Lists the source that loses least first. */
function rankSources(diagnosis: Diagnosis): RecoverySource[] {
  return diagnosis.some(({ remedy }) => remedy === 'snapshot')
    ? ['snapshot', 'member']
    : ['member', 'snapshot'];
}

function formatRecoverySourceChoices({
  diagnosis,
  state: memberState,
  point,
  silentMembers: unresponsiveMemberNames,
  commands: commandBySource,
  newestWriteCommand,
  ask,
}: SourceChoice): string {
  const sources = rankSources(diagnosis);
  const descriptions = {
    member: `From this member: ${describeRecoveryFromMember(memberState, sources[0] !== 'member')}`,
    snapshot: `From snapshot ${point!.snapshot.summary.id}: ${describeRestorePointAndLoss(memberState, point!)}`,
  };
  const choices = sources.flatMap((source) => [
    ...(source === 'snapshot' && newestWriteCommand !== undefined
      ? [
          {
            description: `From the newest stored write: revision ${formatCount(point!.newerWrite!.revision)} of ${formatTime(point!.newerWrite!.time.toISOString())}.`,
            command: newestWriteCommand,
          },
        ]
      : []),
    { description: descriptions[source], command: commandBySource[source] },
  ]);
  const mayRestart = diagnosis.some(({ problem, steps }) => problem === 'lost-quorum' && steps.length > 1);
  return [
    '',
    ...(mayRestart ? ['Only if the quorum does not return, choose a source:'] : []),
    ...choices.flatMap(({ description, command }, at) => [
      `${at + 1}. ${description}${at === 0 ? ' (recommended)' : ''}`,
      ...(ask === undefined ? [`    ${command}`] : []),
    ]),
    '',
    ...(unresponsiveMemberNames.length === 0
      ? []
      : [
          `If ${unresponsiveMemberNames.join(' and ')} are permanently lost, add --drop-other-members to make this host a single-member cluster.`,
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

/**
 * In an interactive recovery without a restore point, asks whether to restore the newest stored write or only the
 * latest snapshot.
 *
 * @returns whether the operator chose the newest write
 * @throws RecoverError `recover.not-agreed` for any other answer
 */
export async function askToRestoreNewestWrite(
  { options, ask, requireStore, report, signal }: Session,
  beforeQuestion?: (snapshot: OpenedSnapshot) => Promise<void>,
): Promise<boolean> {
  const isRestorePointGiven =
    (options.reference ?? options.time ?? options.revision ?? options.recoveryPlan) !== undefined;
  if (ask === undefined || isRestorePointGiven || [options.yes, options.dryRun, options.json].includes(true))
    return false;
  // Ignore errors and warnings here, because the recovery opens the snapshot again and reports them then.
  const snapshot = await requireStore()
    .openSnapshot('latest', options.cluster, () => undefined)
    .catch((error: unknown) => {
      if (!isKlosetError(error)) throw error;
      return undefined;
    });
  const newestWrite = snapshot && (await findNewestWriteAfterSnapshot(snapshot, signal));
  if (snapshot === undefined || newestWrite === undefined) return false;
  await beforeQuestion?.(snapshot);
  const { id, revision, time } = snapshot.summary;
  report.explain(
    [
      'The store has two recent restore points:',
      `  1. the newest stored write: revision ${formatCount(newestWrite.revision)} of ${formatTime(newestWrite.time.toISOString())}`,
      `  2. the latest snapshot, ${id}: revision ${formatCount(revision)} of ${formatTime(time)}`,
      'To undo a mistake, cancel and give a time before it with --time.',
    ].join('\n'),
  );
  return (await askForChoice(ask, 'Restore point (1 or 2) [1]: ', ['1', '2'])) !== '2';
}
