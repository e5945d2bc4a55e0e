/* Inspects the hosts, compares them with the store, and decides everything about a new recovery. No host's etcd is touched. */
import { findHighestRevision } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import {
  type InitialCluster,
  formatInitialCluster,
  type KnownMember,
  listBumpWarnings,
  requireCompatibleTool,
  readAlarmsAndAuthState,
} from '@etcd-kloset/restore';
import { collectPlanChoices, chooseSourceForCommand } from './recover-begin.ts';
import { formatTable } from '../output/table.ts';
import { UsageError } from '../usage-error.ts';
import { type NewHostSetup } from '../recover/set-up-new-kubeadm-host.ts';
import { formatNameList } from '../recover/checks/check-result.ts';
import {
  formatMemberData,
  findLiveRevision,
  hasLostData,
  warnAboutRestoredState,
} from '../recover/choose-source.ts';
import { findJournalRevision, type RecoveryContext, type Journal, newJournal } from '../recover/journal.ts';
import { type RecoverableMember } from '../recover/member-folders.ts';
import {
  isSameMember,
  listExcludedMembers,
  formatMemberName,
  findOldMembers,
  uniqueMembers,
} from '../recover/members.ts';
import { countRestoredBytes, requireThawed } from '../recover/preconditions.ts';
import { newPlan, serializePlan } from '../recover/recovery-plan.ts';
import { parsePeerAddress } from '../recover/probe-peer-ports.ts';
import { AttachedFiles } from '../recover/ssh/attached-files.ts';
import { type MemberState } from '../recover/ssh/inspect-host.ts';
import { provideRestoreTools } from '../recover/ssh/provide-tools.ts';
import {
  noMemberError,
  runOnAll,
  type RecoverInvocation,
  type RemoteHost,
  type RemoteHosts,
  requireConsentToExclude,
} from '../recover/ssh/remote-hosts.ts';
import { type Participant, type Recovery } from '../recover/ssh/run-recovery.ts';

interface InspectedHost extends RemoteHost {
  readonly member: RecoverableMember;
  readonly state: MemberState;
  readonly newHost?: NewHostSetup;
}

/** @param snapshot undefined only with `--from-member`, for a cluster that has no backup */
export async function planRecovery(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  { hosts, unreachable }: RemoteHosts,
  snapshot: OpenedSnapshot | undefined,
): Promise<Recovery> {
  const { options, report, signal } = invocation;
  const attached = new AttachedFiles(context, snapshot);
  const inspected = await inspectHosts(invocation, hosts, snapshot, attached);
  const known = await Promise.all(
    inspected.map(({ state, journal }) => findOldMembers(state, snapshot, journal)),
  );
  const stored = snapshot?.summary.etcd.members ?? [];
  report.explain(formatHosts(inspected, stored, snapshot));

  for (const { name, reason } of unreachable) report.explain(`Cannot reach ${name}: ${reason}`);

  const source = chooseNewestHost(inspected, snapshot);
  if (typeof source.state.data !== 'string')
    report.explain(`The member on ${source.name} has the newest data.`);
  const way = await chooseSourceForCommand(invocation, source.state, snapshot, []);
  const members = listMembers(inspected);
  const all = uniqueMembers(known.flatMap((each) => each.all));
  const behind = listExcludedMembers(all, members, source.member);
  const lastVoters = known[inspected.indexOf(source)]!.last.filter(({ learner }) => !learner);
  const missing = listExcludedMembers(lastVoters, members, source.member).map(formatMemberName).sort();

  const highestRevision = Math.max(
    snapshot === undefined ? 0 : await findHighestRevision(snapshot.cluster, { signal }),
    ...inspected.flatMap(({ state, journal }) => [findLiveRevision(state), findJournalRevision(journal)]),
  );
  const choices = { ...collectPlanChoices(invocation, context, snapshot, way), highestRevision };
  const plan = way === 'snapshot' ? newPlan(snapshot!.summary, source.member, choices, members) : undefined;
  if (plan !== undefined) await requireThawed(snapshot!, invocation);
  const { data } = source.state;
  const bytes =
    plan !== undefined ? countRestoredBytes(snapshot!.summary) : typeof data === 'string' ? 0 : data.bytes;
  await runOnAll(inspected, report, ({ run, member }) => run.requireRoom({ member, bytes }));
  const version = (plan && snapshot!.summary.etcd.version) ?? source.member.version;
  const provided = await provideRestoreTools(invocation, inspected, version);
  if (plan !== undefined) {
    const { clusterVersion } = await readAlarmsAndAuthState(snapshot!);
    for (const { restoreTool } of provided)
      requireCompatibleTool(snapshot!.summary, clusterVersion, restoreTool);
    listBumpWarnings(snapshot!.summary, options, highestRevision).forEach(report.warn);
  }
  await warnAboutRestoredState(way, snapshot, source.state, report);
  await source.run.requireStopped({ member: source.member, others: behind });
  requireConsentToExclude(invocation, missing.length > 0 ? missing : unreachable.map(({ name }) => name));

  // The store's address can contain credentials, so the hosts do not get it.
  const common = newJournal({
    way,
    choices,
    storeWords: [],
    oldMembers: all,
    members: formatInitialCluster(members),
  });
  const participants = inspected.map(({ name, run, member, newHost }, at): Participant => {
    const journal: Journal = {
      ...common,
      host: member,
      tools: provided[at]!.tools,
      ...(plan && { plan: serializePlan(plan) }),
      ...(newHost && { newHost }),
    };
    return { name, run, journal, hasJournal: false };
  });
  return { participants, unreachable, attached, snapshot: plan && snapshot, isResumed: false };
}

async function inspectHosts(
  { report }: RecoverInvocation,
  hosts: readonly RemoteHost[],
  snapshot: OpenedSnapshot | undefined,
  attached: AttachedFiles,
): Promise<InspectedHost[]> {
  const existing = hosts.flatMap(({ member }) => member ?? []);
  const vacant = (snapshot?.summary.etcd.members ?? []).filter(
    (old) => old.peerUrls.length > 0 && !existing.some((each) => isSameMember(each, old)),
  );
  return runOnAll(hosts, report, async (host): Promise<InspectedHost> => {
    if (host.member !== undefined)
      return { ...host, member: host.member, state: await host.run.inspectMember(host.member) };
    if (host.role !== 'blank') throw noMemberError(host);
    const blank = await attached.planBlankHost(
      host,
      vacant.map(({ peerUrls }) => parsePeerAddress(peerUrls)),
    );
    return { ...host, ...blank, state: await host.run.inspectMember(blank.member) };
  });
}

/** The host with the newest data that has not been lost; any host if there is none. */
function chooseNewestHost(
  hosts: readonly InspectedHost[],
  snapshot: OpenedSnapshot | undefined,
): InspectedHost {
  const rankByDataFreshness = ({ state }: InspectedHost): number => {
    if (typeof state.data === 'string') return 0;
    return hasLostData(state, snapshot?.summary) ? 1 : 2 + state.data.revision;
  };
  return hosts.reduce((best, host) => (rankByDataFreshness(host) > rankByDataFreshness(best) ? host : best));
}

function listMembers(hosts: readonly InspectedHost[]): InitialCluster {
  for (const [at, host] of hosts.entries()) {
    const twin = hosts.slice(0, at).find(({ member }) => isSameMember(member, host.member));
    if (twin === undefined) continue;
    throw new UsageError(
      `The members on ${formatNameList([twin.name, host.name])} have the same name or peer URL.`,
      'Name only the hosts of one cluster.',
    );
  }
  return new Map(
    hosts.map(({ member }) => [member.name, member.peerUrls] as const).sort(([a], [b]) => (a < b ? -1 : 1)),
  );
}

function formatHosts(
  hosts: readonly InspectedHost[],
  stored: readonly KnownMember[],
  snapshot: OpenedSnapshot | undefined,
): string {
  const describeData = ({ state, newHost }: InspectedHost): string => {
    if (newHost !== undefined) return 'none: a blank host';
    if (typeof state.data === 'string') return `unreadable: ${state.data}`;
    return `${formatMemberData(state.data)}${hasLostData(state, snapshot?.summary) ? ' (data lost)' : ''}`;
  };
  const describeEtcd = ({ cluster, runningIn }: MemberState): string =>
    cluster?.quorum === true ? 'serves' : (cluster ?? runningIn) === undefined ? 'down' : 'no quorum';
  const titles = ['HOST', 'MEMBER', 'PEER URL', 'IN SNAPSHOT', 'ETCD', 'DATA'];
  return formatTable(
    titles.map((title) => ({ title })),
    hosts.map((host) => [
      ...[host.name, host.member.name, host.member.peerUrls.join(',')],
      stored.length === 0 ? 'unknown' : stored.some((each) => isSameMember(each, host.member)) ? 'yes' : 'NO',
      ...[describeEtcd(host.state), describeData(host)],
    ]),
  );
}
