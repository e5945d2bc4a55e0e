/* Collects the facts for a diagnosis, and refuses a recovery that the diagnosis advises against. */
import { resolveRestorePoint } from '@etcd-kloset/catalog';
import { findOfferedPoint, isKlosetError, type NamedPoint, suggestCommand } from '@etcd-kloset/errors';
import { readSummary } from '@etcd-kloset/kloset';
import { type KnownMember } from '@etcd-kloset/restore';
import { type ClusterFacts } from '../diagnosis/cluster-facts.ts';
import { diagnoseCluster } from '../diagnosis/diagnose-cluster.ts';
import { type Diagnosis, formatDiagnosis, recommendAgainstRecovery } from '../diagnosis/diagnosis.ts';
import { formatMemberName, isSameMember } from '../host/members.ts';
import { runOnAll } from '../run-on-all.ts';
import { type RecoverySource } from './choose-source.ts';
import { suggestRecoverForSameHosts, suggestRecoveryFromMember } from './commands.ts';
import { hasDistributionRestoreCommand } from './hand-over.ts';
import { type Host } from './hosts.ts';
import { chooseHostWithNewestData, type MemberHost } from './inspect-members.ts';
import { isPlanOnly, PlanOnly } from './phases.ts';
import { type Session } from './session.ts';

export interface LastBackup extends Omit<NonNullable<ClusterFacts['backup']>, 'command'> {
  /** The same state by its snapshot's id. */
  readonly point: NamedPoint;
  /** False if `latest` is refused. */
  readonly isLatest: boolean;
}

/**
 * Finds the newest good state in the store, whichever restore point the operator has named. Call it before the members are inspected,
 * so that a working cluster is never behind it.
 */
export async function findLastBackup(
  { requireStore, report, signal }: Session,
  cluster: string | undefined,
): Promise<LastBackup | undefined> {
  const resolve = async ({ snapshot: reference, ...request }: NamedPoint): Promise<LastBackup> => {
    try {
      const point = await resolveRestorePoint(requireStore(), { ...request, reference, cluster }, signal);
      const { snapshot, revision, at } = point;
      const summary = await readSummary(point.cluster, snapshot);
      return {
        revision: summary.revision,
        newestWrite: revision === undefined ? undefined : { revision, time: at?.written },
        // A follower can store the last writes a minute after etcd has failed, so the end of the timeline is named.
        point:
          revision === undefined || at === undefined ? { snapshot, revision } : { snapshot, time: 'now' },
        isLatest: reference === 'latest',
      };
    } catch (error) {
      // If two clusters may share the name, the members are compared with the earlier one, so that a loss shows.
      const { insteadOf } = isKlosetError(error) ? error.context : {};
      if (typeof insteadOf === 'string') return resolve({ snapshot: insteadOf, time: 'now' });
      const offeredPoint = findOfferedPoint(error);
      if (offeredPoint === undefined) throw error;
      return resolve(offeredPoint);
    }
  };
  return resolve({ snapshot: 'latest' }).catch((error: unknown) => {
    if (!isKlosetError(error)) throw error;
    if (!['snapshot.none', 'store.no-such-cluster'].includes(error.code))
      report.warn(`the members cannot be compared with the newest backup: ${error.message}`);
    return undefined;
  });
}

/** An etcd that serves without its data may be backed up at any moment, and `latest` would then be refused. */
export function suggestRecoveryOfLastBackup(
  { repeatedOptions }: Session,
  { point: { snapshot, ...point }, isLatest }: LastBackup,
  isEtcdServing: boolean,
): string {
  return isLatest && !isEtcdServing
    ? suggestCommand('recover', ['latest'], repeatedOptions)
    : suggestCommand('recover', [snapshot], { ...point, ...repeatedOptions });
}

/**
 * Diagnoses the cluster and prints the result.
 *
 * @param hosts the hosts that have a member. It may be empty if `prober` is a blank host
 */
export async function reportDiagnosis(
  session: Session,
  hosts: readonly Pick<MemberHost, 'name' | 'operations' | 'member' | 'state'>[],
  {
    prober,
    blankHosts,
    members,
    backup,
    cluster,
    intrusion,
  }: {
    readonly intrusion?: ClusterFacts['intrusion'];
    /** The host that probes the other voters. */
    readonly prober: Pick<MemberHost, 'operations' | 'member'>;
    /** The members that the blank hosts would become. */
    readonly blankHosts: readonly Pick<KnownMember, 'name' | 'peerUrls'>[];
    /** The last known members of the cluster. */
    readonly members: readonly KnownMember[];
    readonly backup: LastBackup | undefined;
    readonly cluster: string | undefined;
  },
): Promise<Diagnosis> {
  const others = members.filter(
    (voter) => !voter.learner && !hosts.some(({ member }) => isSameMember(member, voter)),
  );
  const peers = await prober.operations.probePeers({ member: prober.member, others });
  const otherVoters = others.map((voter, at) => ({
    name: formatMemberName(voter),
    isRunning: peers[at]!.isRunning,
    // A blank host can have the name of a member that still runs at another address.
    isBlank: peers[at]!.isRunning.answer !== 'yes' && blankHosts.some((blank) => isSameMember(blank, voter)),
  }));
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
    blankVoters: otherVoters.flatMap(({ name, isBlank }) => (isBlank ? name : [])),
    otherVoters: otherVoters.filter(({ isBlank }) => !isBlank),
    backup: backup && {
      ...backup,
      command: suggestRecoveryOfLastBackup(session, backup, serving !== undefined),
    },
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

/** Diagnoses the cluster although no recovery can be planned, because many faults need no backup. */
export async function reportDiagnosisOnly(
  session: Session,
  allHosts: readonly Host[],
  backup: LastBackup | undefined,
): Promise<void> {
  const hosts = allHosts.filter((host) => !hasDistributionRestoreCommand(host));
  const inspected = (
    await runOnAll(session, hosts, async ({ member, ...host }) =>
      member === undefined
        ? []
        : [{ ...host, member, state: await host.operations.inspectMember({ member }) }],
    )
  ).flat();
  if (inspected.length === 0) return;
  const newest = chooseHostWithNewestData(inspected, undefined);
  await reportDiagnosis(session, inspected, {
    prober: newest,
    blankHosts: hosts.flatMap(({ role, hostname }) =>
      role === 'blank' ? { name: hostname, peerUrls: [] } : [],
    ),
    members: typeof newest.state.data === 'string' ? [] : newest.state.data.members,
    backup,
    cluster: session.options.cluster,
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
