import { deriveSnapshotAtRevision } from '@etcd-kloset/restore';
import { isSameRecovery, warnIfTimeIsIgnored } from './recover-resume.ts';
import { CliError } from '../cli-error.ts';
import { formatNameList } from '../recover/checks/check-result.ts';
import { type RecoveryContext, type Journal, parseJournalPlan } from '../recover/journal.ts';
import { describeNewCluster } from '../recover/other-host-instructions.ts';
import { parsePeerAddress } from '../recover/probe-peer-ports.ts';
import { AttachedFiles } from '../recover/ssh/attached-files.ts';
import { provideRestoreTools } from '../recover/ssh/provide-tools.ts';
import {
  noMemberError,
  runOnAll,
  type RecoverInvocation,
  type RemoteHost,
  type RemoteHosts,
} from '../recover/ssh/remote-hosts.ts';
import { type Participant, type Recovery } from '../recover/ssh/run-recovery.ts';

const UNDO = 'To abandon it, add --undo to the command.';

/**
 * Rebuilds an interrupted recovery from the hosts' journals. The operator's machine keeps no state.
 *
 * @param begun the journal of a host on which the recovery is under way
 */
export async function resumeRecovery(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  { hosts, unreachable }: RemoteHosts,
  begun: Journal,
): Promise<Recovery> {
  const { report, signal } = invocation;
  const cannotResumeError = (why: string, advice: string): CliError =>
    new CliError(
      'recover.under-way',
      `the recovery that began at ${begun.startedAt} was interrupted, and ${why}`,
      { advice },
    );
  if (!(await isSameRecovery(invocation, begun))) {
    throw cannotResumeError(
      'this command asks for a different recovery',
      `To finish it, repeat the command that began it. ${UNDO}`,
    );
  }
  warnIfTimeIsIgnored(invocation, begun);
  const belongsToRecovery = ({ journal }: RemoteHost): boolean => journal?.id === begun.id;
  const other = hosts.find((host) =>
    belongsToRecovery(host) ? host.journal!.state === 'undone' : host.journal?.state === 'under way',
  );
  if (other !== undefined)
    throw cannotResumeError(`${other.name} has since undone it or begun another one`, UNDO);

  // With --from-member only some hosts may have received the plan.
  const plan = hosts.find((host) => belongsToRecovery(host) && host.journal!.plan !== undefined)?.journal!
    .plan;
  const needsSnapshot =
    plan !== undefined &&
    hosts.some((host) => !belongsToRecovery(host) || !host.journal!.done.includes('files'));
  const decided = needsSnapshot ? parseJournalPlan({ plan }) : undefined;
  const whole = decided && (await context.openSnapshot(decided.snapshot, decided.cluster));
  const snapshot =
    decided?.isEarlier === true ? await deriveSnapshotAtRevision(whole!, decided.revision, signal) : whole;
  const attached = new AttachedFiles(context, snapshot);
  const { members } = describeNewCluster(begun);

  const participants = await runOnAll(hosts, report, async (host): Promise<Participant> => {
    const { name, run } = host;
    if (belongsToRecovery(host))
      return { name, run, journal: { ...host.journal!, ...(plan && { plan }) }, hasJournal: true };
    // The interruption came before this host's journal was written.
    if (host.member === undefined && host.role !== 'blank') throw noMemberError(host);
    const planned = members.get(host.hostname);
    const { member, newHost } =
      host.member === undefined
        ? await attached.planBlankHost(host, planned === undefined ? [] : [parsePeerAddress(planned)])
        : { member: host.member, newHost: undefined };
    if (!members.has(member.name))
      throw cannotResumeError(`${name} is not part of it`, `Remove ${name} from --ssh. ${UNDO}`);
    const [provided] = await provideRestoreTools(
      invocation,
      [{ name, run, member }],
      snapshot?.summary.etcd.version ?? member.version,
    );
    const { newHost: _, hadData: __, isServing: ___, before: ____, ...common } = begun;
    const journal: Journal = {
      ...common,
      ...(plan && { plan }),
      ...(newHost && { newHost }),
      host: member,
      tools: provided!.tools,
      done: [],
    };
    return { name, run, journal, hasJournal: false };
  });
  const absent = [...members.keys()].filter(
    (name) => !participants.some(({ journal }) => journal.host.name === name),
  );
  if (absent.length > 0) {
    const reasons = unreachable.map(({ name, reason }) => `Cannot reach ${name}: ${reason}\n`).join('');
    throw cannotResumeError(
      `it needs ${formatNameList(absent)}`,
      `${reasons}Name all of its hosts in --ssh. If one is permanently lost, add --undo --drop-other-members, then recover without it.`,
    );
  }
  return { participants, unreachable, attached, snapshot, isResumed: true };
}
