import { type Alarm, type Member, type MemberStatus } from './member-types.ts';
import { EtcdError } from './etcd-error.ts';
import { truncate } from './truncate-server-text.ts';

export interface MemberView {
  readonly member: Member;
  /** The member's status, or the error from requesting it. */
  readonly status: MemberStatus | EtcdError;
}

export interface RankedMember {
  readonly member: Member;
  /** Absent when the member did not answer. */
  readonly status: MemberStatus | undefined;
  /** The member's drawbacks as a snapshot source, most serious first. */
  readonly reasons: readonly string[];
  /** Warnings to attach to a snapshot that is taken from this member. */
  readonly warnings: readonly string[];
  /** The active alarms for this member. */
  readonly alarms: readonly Alarm['type'][];
  /** If the member is unusable, the reason and the advice. */
  readonly exclusionReason: string | undefined;
}

/**
 * A member that is at most this many Raft entries behind counts as up to date. Statuses are not read at the
 * same instant, and etcd itself tolerates 5,000 (maxGapBetweenApplyAndCommitIndex).
 */
const MAX_LAG_ENTRIES = 1_000n;

/**
 * Sorts members by preference: no CORRUPT alarm, voter, has a leader, up to date, and not the leader itself.
 */
export function rankMembers(
  views: readonly MemberView[],
  alarms: readonly Alarm[] | EtcdError,
): RankedMember[] {
  const highestRaftIndex = findHighestRaftIndex(views);
  return views
    .map((view) => rankMember(view, highestRaftIndex, alarms))
    .toSorted((one, other) => compareRanks(one.order, other.order))
    .map(({ ranked: rankedMember }) => rankedMember);
}

function findHighestRaftIndex(views: readonly MemberView[]): bigint {
  let highestIndex = 0n;
  for (const { status } of views) {
    if (!(status instanceof EtcdError) && status.raftIndex > highestIndex) highestIndex = status.raftIndex;
  }
  return highestIndex;
}

interface Ordered {
  readonly ranked: RankedMember;
  /** The sort key, compared from left to right. Lower is better. */
  readonly order: readonly (number | bigint | string)[];
}

function rankMember(
  { member, status }: MemberView,
  highestRaftIndex: bigint,
  alarms: readonly Alarm[] | EtcdError,
): Ordered {
  if (status instanceof EtcdError) {
    return {
      ranked: {
        member,
        status: undefined,
        reasons: [],
        warnings: [],
        alarms: listMemberAlarmTypes(alarms, member),
        exclusionReason: [status.message, status.advice]
          .filter((sentence) => sentence !== undefined)
          .join(' '),
      },
      order: [1, member.name, member.id],
    };
  }
  const raftIndexLag =
    highestRaftIndex > status.raftAppliedIndex ? highestRaftIndex - status.raftAppliedIndex : 0n;
  const drawbackFlags = {
    corrupt: hasAlarm(alarms, member, 'CORRUPT'),
    learner: status.isLearner || member.isLearner,
    leaderless: status.leader === undefined,
    behind: raftIndexLag > MAX_LAG_ENTRIES,
    leads: status.leader === status.memberId,
  };
  const drawbackDescriptions = [
    drawbackFlags.corrupt && 'etcd has raised a CORRUPT alarm',
    drawbackFlags.learner && 'is a learner',
    drawbackFlags.leaderless && 'sees no leader',
    drawbackFlags.behind && `is ${raftIndexLag} entries behind`,
    drawbackFlags.leads && 'is the leader',
  ].filter((reason) => reason !== false);
  const drawbackScores = Object.values(drawbackFlags).map(Number);
  return {
    ranked: {
      member,
      status,
      reasons: drawbackDescriptions,
      warnings: collectWarnings(member, status, alarms),
      alarms: listMemberAlarmTypes(alarms, member),
      exclusionReason: undefined,
    },
    // A snapshot includes free pages, so the smallest file is the quickest to transfer.
    order: [0, ...drawbackScores, status.dbSize, member.name, member.id],
  };
}

function collectWarnings(
  member: Member,
  { version, errors }: MemberStatus,
  alarms: readonly Alarm[] | EtcdError,
): string[] {
  const nonAlarmErrors = errors.filter((error) => !/NOSPACE|CORRUPT/.test(error));
  return [
    hasAlarm(alarms, member, 'CORRUPT') &&
      'etcd has raised a CORRUPT alarm: the members hold different data, and this one may hold the wrong data.',
    hasAlarm(alarms, member, 'NOSPACE') &&
      'etcd has raised a NOSPACE alarm: the cluster rejects writes, and so will a restored one until the alarm is disarmed.',
    /^3\.5\.[0-2]$/.test(version) &&
      `etcd ${version} can lose consistency between members when it is killed: update to 3.5.3 or later.`,
    nonAlarmErrors.length > 0 && `The member reports: ${truncate(nonAlarmErrors.join('; '))}.`,
    alarms instanceof EtcdError && `The alarms could not be read: ${alarms.message}`,
  ].filter((warning) => warning !== false);
}

function hasAlarm(alarms: readonly Alarm[] | EtcdError, member: Member, type: Alarm['type']): boolean {
  return listMemberAlarmTypes(alarms, member).includes(type);
}

/** Returns the alarms of a member. An alarm without a member id applies to all members. */
function listMemberAlarmTypes(alarms: readonly Alarm[] | EtcdError, member: Member): Alarm['type'][] {
  if (alarms instanceof EtcdError) return [];
  return alarms
    .filter(({ memberId }) => memberId === member.id || memberId === '0' || member.isProxy === true)
    .map(({ type }) => type);
}

function compareRanks(one: Ordered['order'], other: Ordered['order']): number {
  for (const [index, value] of one.entries()) {
    const otherValue = other[index];
    if (otherValue === undefined || value === otherValue) continue;
    return value < otherValue ? -1 : 1;
  }
  return 0;
}

/** Members are defragmented one by one, so their sizes differ. Returns the one with the largest database file. */
export function findFullestMember(members: readonly RankedMember[]): RankedMember | undefined {
  return members.toSorted((a, b) => (b.status?.dbSize ?? 0) - (a.status?.dbSize ?? 0))[0];
}
