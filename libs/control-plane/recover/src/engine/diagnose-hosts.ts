/* Collects the facts for a diagnosis, and refuses a recovery that the diagnosis advises against. */
import { findNewestWriteAfterSnapshot } from '@etcd-kloset/catalog';
import { isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import { type KnownMember } from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type ClusterFacts } from '../diagnosis/cluster-facts.ts';
import { diagnoseCluster } from '../diagnosis/diagnose-cluster.ts';
import { type Diagnosis, formatDiagnosis, recommendAgainstRecovery } from '../diagnosis/diagnosis.ts';
import { formatMemberName, isSameMember } from '../host/members.ts';
import { runOnAll } from '../run-on-all.ts';
import { type RecoverySource } from './choose-source.ts';
import { suggestRecoverForSameHosts, suggestRecoveryFromMember } from './commands.ts';
import { type Host } from './hosts.ts';
import { type MemberHost } from './inspect-members.ts';
import { isPlanOnly, PlanOnly } from './phases.ts';
import { openLastGoodSnapshot } from './restore-point.ts';
import { type Session } from './session.ts';

/**
 * Finds the last good backup, whichever restore point the operator has named. Call it before the members are inspected,
 * so that a working cluster is never behind it.
 */
export async function findLastBackup(
  session: Session,
  cluster: string | undefined,
): Promise<ClusterFacts['backup']> {
  if (cluster === undefined) return undefined;
  const { options, report, repeatedOptions, signal } = session;
  // The plan has the warnings about the snapshot that is restored.
  const snapshot = await openLastGoodSnapshot({
    ...session,
    options: { ...options, cluster },
    report: { ...report, warn: () => undefined },
  });
  if (snapshot === undefined) return undefined;
  const newestWrite = await findNewestWriteAfterSnapshot(snapshot, signal).catch((error: unknown) => {
    if (!isKlosetError(error)) throw error;
    report.warn(`the members cannot be compared with the change log: ${error.message}`);
    return undefined;
  });
  const { id, revision } = snapshot.summary;
  return {
    revision,
    newestWrite,
    command: suggestCommand('recover', [id], { time: newestWrite && 'now', ...repeatedOptions }),
  };
}

/** Diagnoses the cluster and prints the result. @param members the last known members of the cluster */
export async function reportDiagnosis(
  session: Session,
  allHosts: readonly Pick<MemberHost, 'name' | 'operations' | 'member' | 'state' | 'newHost'>[],
  {
    members,
    backup,
    cluster,
    intrusion,
  }: {
    readonly intrusion?: ClusterFacts['intrusion'];
    readonly members: readonly KnownMember[];
    readonly backup: ClusterFacts['backup'];
    readonly cluster: string | undefined;
  },
): Promise<Diagnosis> {
  const hosts = allHosts.filter(({ newHost }) => newHost === undefined);
  const others = members.filter(
    (voter) => !voter.learner && !hosts.some(({ member }) => isSameMember(member, voter)),
  );
  const peers = await allHosts[0]!.operations.probePeers({ member: allHosts[0]!.member, others });
  const serving = hosts.find(({ state }) => state.hasQuorum.answer === 'yes');
  const names = (serving?.state.cluster?.members ?? []).flatMap(({ name, learner, status }) =>
    learner || status === undefined ? [] : name,
  );
  const diagnosis = diagnoseCluster({
    equalMembers:
      names.length > 1
        ? await serving!.operations.groupMembersByHash({ member: serving!.member, names })
        : undefined,
    hosts: hosts.map(({ name, member, state }) => ({
      name: session.isLocal ? member.name : name,
      member,
      state,
    })),
    otherVoters: others.map((voter, at) => ({
      name: formatMemberName(voter),
      isRunning: peers[at]!.isRunning,
    })),
    backup,
    intrusion,
    isAsOf: session.storeOptions.asOf !== undefined,
    fromMemberCommand: suggestRecoveryFromMember(session, cluster),
    suggestRejoin: (ssh, returning) => {
      const rejoinOptions = { ssh, rejoin: returning.join(','), member: session.repeatedOptions.member };
      return session.isLocal
        ? suggestCommand('recover', [], rejoinOptions)
        : suggestRecoverForSameHosts(session, rejoinOptions);
    },
  });
  session.report.explain(formatDiagnosis(diagnosis));
  return diagnosis;
}

/** Prints a diagnosis before the operator is asked for a restore point. The plan inspects the hosts again after the answer. */
export async function reportEarlyDiagnosis(
  session: Session,
  hosts: readonly Host[],
  { summary }: Partial<OpenedSnapshot>,
): Promise<void> {
  const memberHosts = hosts.flatMap(({ member, ...host }) =>
    member === undefined ? [] : [{ ...host, member }],
  );
  if (memberHosts.length === 0) return;
  const backup = await findLastBackup(session, summary?.cluster);
  const inspected = await runOnAll(session, memberHosts, async (host) => ({
    ...host,
    state: await host.operations.inspectMember({ member: host.member }),
  }));
  await reportDiagnosis(session, inspected, {
    members:
      summary?.etcd.members ??
      inspected.flatMap(({ state: { data } }) => (typeof data === 'string' ? [] : [data.members]))[0] ??
      [],
    backup,
    cluster: summary?.cluster ?? session.options.cluster,
  });
}

/**
 * With `--yes`, requires `--accept-data-loss` for a recovery that cannot repair the fault, or that rolls data back
 * although the fault can be repaired without a loss.
 *
 * @returns the warnings for the plan
 * @throws RecoverError `recover.not-agreed`; PlanOnly, so that a dry run ends with the remedy instead of a needless plan
 */
export function requireConsentToNeedlessRecovery(
  session: Session,
  diagnosis: Diagnosis,
  source: RecoverySource,
): string[] {
  const { options } = session;
  const problems = [
    'intrusion',
    'expired-certificate',
    'full-disk',
    ...(source === 'snapshot' ? ['no-space', 'broken-member'] : ['lost-data']),
  ];
  const finding = diagnosis.find(({ problem }) => problems.includes(problem));
  if (finding === undefined) return [];
  const message = `a recovery ${finding.problem === 'lost-data' ? 'from a member ' : ''}is not the remedy for this fault`;
  // The text has shown the diagnosis just before.
  const warning = options.json === true ? `${message}. ${finding.detail}` : `${message}.`;
  if (options.acceptDataLoss === true) return [warning];
  if (options.dryRun === true && options.json !== true) {
    const text = `\nNo plan is shown, because ${message}. To see one nevertheless, add --accept-data-loss.`;
    session.report.explain(text);
    throw new PlanOnly({ plan: text, diagnosis });
  }
  if (options.yes !== true || isPlanOnly(session))
    return [`${warning} With --yes, it also needs --accept-data-loss`];
  throw recommendAgainstRecovery(message, finding, 'add --accept-data-loss', options.json === true);
}
