import { KlosetError } from '@etcd-kloset/errors';
import { EtcdError } from '@etcd-kloset/etcd';
import { type HostFiles } from '@etcd-kloset/hosts';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type ClusterProbe, probeCluster } from '@etcd-kloset/backup';
import { type MemberData } from '@etcd-kloset/inspect';
import { type KeyDifferences, type OpenedSnapshot } from '@etcd-kloset/pipeline';
import {
  encryptionNotes,
  restoreNotices,
  alarmAndAuthWarnings,
  readAlarmsAndAuthState,
} from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { formatBytes, formatCount, formatDuration, formatTime, plural } from '../output/format.ts';
import { type Report } from '../output/report.ts';
import { formatFields } from '../output/table.ts';
import { readHostMemberData, type RecoverableMember } from './member-folders.ts';
import { resolveTlsPaths } from './probe-peer-ports.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';

/** The state of a host's member and its cluster before a recovery. */
export interface MemberInspection {
  readonly member: RecoverableMember;
  /** The member's data, or the reason why it cannot be read. */
  readonly data: Omit<MemberData, 'compare'> | string;
  /** The answers of the cluster's members. Undefined if none answers. */
  readonly cluster: ClusterProbe | undefined;
  /** How the member's keys differ from the snapshot's. Undefined if they were not compared. */
  readonly differences: KeyDifferences | undefined;
}

/** Reads the member's data and probes its cluster. @param snapshot if given, it is compared with the data */
export async function inspectMemberAndCluster(
  files: HostFiles,
  member: RecoverableMember,
  snapshot: OpenedSnapshot | undefined,
  signal: AbortSignal,
): Promise<MemberInspection> {
  const cluster = await tryProbeCluster(files, member, signal);
  const data = await readHostMemberData(files, member);
  const isComparable = typeof data !== 'string' && snapshot !== undefined;
  const differences = isComparable ? await tryCompareWithSnapshot(data, snapshot, signal) : undefined;
  if (typeof data === 'string') return { member, cluster, data, differences };
  // The function is dropped so that the result can be sent over ssh.
  const { compare: _, ...facts } = data;
  return { member, cluster, data: facts, differences };
}

/** Returns the highest revision in this member's data or in the answer of any member. */
export function findLiveRevision({ data, cluster }: Pick<MemberInspection, 'data' | 'cluster'>): number {
  const answered = cluster?.members.map(({ status }) => status?.revision ?? 0) ?? [];
  return Math.max(typeof data === 'string' ? 0 : data.revision, ...answered);
}

/**
 * Whether the cluster serves at a lower revision than its own snapshot. This is how lost data looks with kubeadm: the kubelet finds an
 * empty data directory and starts a new, empty etcd on it.
 */
export function hasLostData(
  situation: Pick<MemberInspection, 'data' | 'cluster'>,
  summary: SnapshotSummary | undefined,
): boolean {
  return (
    situation.cluster?.quorum === true &&
    summary !== undefined &&
    findLiveRevision(situation) < summary.revision
  );
}

/**
 * Returns undefined if the snapshot is in cold storage or corrupt. That must not block a recovery from the
 * member.
 */
async function tryCompareWithSnapshot(
  data: MemberData,
  snapshot: OpenedSnapshot,
  signal: AbortSignal,
): Promise<KeyDifferences | undefined> {
  try {
    return await data.compare(snapshot, signal);
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof KlosetError) return undefined;
    throw error;
  }
}

async function tryProbeCluster(
  files: HostFiles,
  { tls, clientUrls }: RecoverableMember,
  signal: AbortSignal,
): Promise<ClusterProbe | undefined> {
  if (clientUrls.length === 0) return undefined;
  try {
    const connection = { endpoints: clientUrls, tls: resolveTlsPaths(files, tls), commandTimeoutMs: 3000 };
    return await probeCluster(connection, signal);
  } catch (error) {
    if (error instanceof EtcdError) return undefined;
    throw error;
  }
}

export function formatInspection({ member, data, cluster }: MemberInspection): string {
  const { name, peerUrls, version, kind, toldBy, dataDir } = member;
  return [
    `This host has etcd ${version ?? 'of an unknown version'} (${kind}, configured in ${toldBy})`,
    formatFields([
      ['member', [name, ...peerUrls].join(' ')],
      ['data', `${dataDir}: ${typeof data === 'string' ? data : formatMemberData(data)}`],
      ['cluster', cluster === undefined ? 'no member answers' : formatClusterStatus(cluster)],
    ]),
  ].join('\n');
}

export function formatMemberData({ revision, writtenAt, bytes }: Omit<MemberData, 'compare'>): string {
  return `${formatBytes(bytes)} at revision ${formatCount(revision)}, written ${formatTime(writtenAt.toISOString())}`;
}

function formatClusterStatus({ quorum, members }: ClusterProbe): string {
  const silent = members.filter(({ status }) => status === undefined);
  const answers = `${members.length - silent.length} of ${plural(members.length, 'member')} answer`;
  const names = silent.map(({ name, id }) => name || id).join(', ');
  return `${answers}${names === '' ? '' : ` (no answer from ${names})`}; ${quorum ? 'it is serving' : 'there is no quorum'}`;
}

export type RecoverySource = 'snapshot' | 'member';

export interface SourceChoice {
  /** The source that the command line chose, with a snapshot or with `--from-member`. */
  readonly requested: RecoverySource | undefined;
  readonly situation: MemberInspection;
  readonly summary: SnapshotSummary | undefined;
  /** Whether the restore point is another revision than the snapshot's own. Its time is then unknown. */
  readonly isEarlier: boolean;
  /** Names of the other members that do not answer. */
  readonly others: readonly string[];
  /** For each source, the command line that selects it. */
  readonly commands: Readonly<Record<RecoverySource, string>>;
  /** Undefined if the recovery is not interactive. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
  readonly explain: (text: string) => void;
}

/**
 * Shows both sources, and asks the operator if both are possible. A member's data is newer than any backup,
 * but only a backup can undo a bad write.
 *
 * @throws CliError `recover.not-agreed`
 */
export async function chooseRecoverySource(choice: SourceChoice): Promise<RecoverySource> {
  const { requested, situation, summary, ask, explain } = choice;
  const isReadable = typeof situation.data !== 'string';
  if (requested === 'member' && !isReadable) {
    throw new CliError('recover.no-member', `cannot recover from this member's data: ${situation.data}`, {
      advice: 'Omit --from-member to recover from a snapshot.',
    });
  }
  if (hasLostData(situation, summary)) return chooseAfterDataLoss(choice, summary!);
  const isServing = situation.cluster?.quorum === true;
  if (isReadable || requested === undefined) explain(formatSources(choice));
  if (requested !== undefined) return requested;
  if (!isReadable && !isServing && summary !== undefined) return 'snapshot';
  if (isServing || ask === undefined) {
    throw new CliError(
      'recover.not-agreed',
      isServing
        ? 'this cluster is serving, so it needs no recovery unless you want to roll it back'
        : 'you can recover from this member or from a snapshot, and the command chose neither',
      {
        advice: `Run: ${isServing ? choice.commands.snapshot : Object.values(choice.commands).join('\nor:  ')}`,
      },
    );
  }
  for (;;) {
    const answer = (await ask('Recover from this member or from the snapshot? [member/snapshot] '))
      .trim()
      .toLowerCase();
    if (answer === 'member' || answer === 'snapshot') return answer;
    if (answer === '')
      throw new CliError('recover.not-agreed', 'no source was chosen, so nothing was changed');
  }
}

/** The wrong `--cluster` looks the same as lost data, so `--yes` still needs the snapshot to be named. */
function chooseAfterDataLoss(
  { requested, situation, commands, ask, explain }: SourceChoice,
  { id, time, revision }: SnapshotSummary,
): RecoverySource {
  explain(
    `\nThis etcd has lost data. It serves at revision ${formatCount(findLiveRevision(situation))}, but snapshot ${id} of ${formatTime(time)} has ` +
      `revision ${formatCount(revision)}: it started empty after the snapshot, or was rolled back.\n`,
  );
  if (requested !== undefined) return requested;
  if (ask !== undefined) return 'snapshot';
  throw new CliError('recover.not-agreed', 'this etcd has lost data, and no snapshot was named', {
    advice: `Recover from the snapshot: ${commands.snapshot}`,
  });
}

function formatSources({ requested, situation, summary, isEarlier, others, commands }: SourceChoice): string {
  const { data, differences } = situation;
  const ways: string[] = [];
  if (typeof data !== 'string') {
    const lacks = differences?.onlyThere ?? 0;
    ways.push(
      `From this member: revision ${formatCount(data.revision)}, last written ${formatTime(data.writtenAt.toISOString())}. ` +
        'Only writes that it had not yet received when it stopped are lost.' +
        (lacks === 0
          ? ''
          : ` However, the snapshot has ${plural(lacks, 'key')} that this member lacks. They were deleted later, or lost in an earlier recovery.`) +
        `\n    ${commands.member}`,
    );
  }
  if (summary !== undefined) {
    ways.push(
      `From snapshot ${summary.id} of ${formatTime(summary.time)} (revision ${formatCount(summary.revision)}, ${PROOF_LABELS[summary.proof]}). ` +
        `${describeLostWrites(situation, summary, isEarlier)}\n    ${commands.snapshot}`,
    );
  }
  const alone =
    requested === undefined && others.length > 0
      ? [
          `If ${others.join(' and ')} are permanently lost, add --drop-other-members to make this host a single-member cluster.`,
          '',
        ]
      : [];
  return ['', ...ways.map((way, at) => `${at + 1}. ${way}`), '', ...alone].join('\n');
}

/**
 * Describes what a restore of the snapshot loses. It uses keys and times, because a recovery reuses or bumps
 * revisions.
 */
function describeLostWrites(
  { data, differences }: MemberInspection,
  { time }: SnapshotSummary,
  isEarlier: boolean,
): string {
  if (typeof data === 'string') return 'All later writes are lost.';
  const ms = data.writtenAt.getTime() - Date.parse(time);
  if (differences === undefined) {
    return ms < 0 ? "It is newer than this member's data." : 'Later writes are lost.';
  }
  const lost = differences.onlyHere + differences.changed;
  if (lost === 0) return "It contains all of this member's data.";
  const within = isEarlier || ms < 0 ? '' : ` in ${formatDuration(ms)}`;
  return `Later writes are lost: ${plural(lost, 'key')} changed${within}.`;
}

/**
 * Warns about state that is restored with the data: alarms, old passwords, and values that Kubernetes
 * encrypted.
 */
export async function warnAboutRestoredState(
  way: RecoverySource,
  snapshot: OpenedSnapshot | undefined,
  situation: Pick<MemberInspection, 'data' | 'cluster'> | undefined,
  report: Pick<Report, 'warn' | 'note'>,
): Promise<void> {
  if (way === 'member') {
    const data = situation?.data;
    if (typeof data !== 'object') return;
    // A running etcd writes an alarm to its database slightly later than it raises it, so its answer is
    // preferred.
    const raised = situation?.cluster?.alarms?.map(({ memberId, type }) => ({ memberId, alarm: type }));
    alarmAndAuthWarnings({ ...data.state, alarms: raised ?? data.state.alarms }, 'member').forEach(
      report.warn,
    );
    return;
  }
  restoreNotices(snapshot!, await readAlarmsAndAuthState(snapshot!)).warnings.forEach(report.warn);
  encryptionNotes(snapshot!.summary).forEach(report.note);
}
