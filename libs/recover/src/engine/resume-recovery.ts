import { hash } from 'node:crypto';
import { formatCount, formatNameList, isKlosetError } from '@etcd-kloset/errors';
import { formatInitialCluster } from '@etcd-kloset/restore';
import { formatRestorePoint } from '@etcd-kloset/restore-plan';
import { RecoverError } from '../errors.ts';
import { type Journal, parseJournalPlan } from '../host/journal.ts';
import { parsePeerAddress } from '../host/probe-peer-ports.ts';
import { readPlan } from '../recovery-plan.ts';
import { runOnAll } from '../run-on-all.ts';
import { adviseOnRecoveryFailure } from './advise-on-failure.ts';
import { AttachedFiles } from './attached-files.ts';
import { chooseNewMembers } from './choose-members.ts';
import { type Host, type Hosts, noMemberError } from './hosts.ts';
import { describeNewCluster } from './other-host-instructions.ts';
import { type Participant } from './participants.ts';
import { planTools } from './provide-tools.ts';
import { type Recovery } from './recovery-phases.ts';
import { assessRestorePoint, openPlannedPoint, openRestorePoint } from './restore-point.ts';
import { type Session } from './session.ts';
import { planReplacedFiles } from './upgrade-rollback.ts';

/** Returns the hosts that have the journal of this recovery. */
export function listJournalHolders(hosts: readonly Host[], { id }: Journal): Participant[] {
  return hosts.flatMap(({ name, run, journal }) =>
    journal?.id === id ? [{ name, run, journal, hasJournal: true }] : [],
  );
}

/** The step `files` is the last one that reads the store. After it, the store is opened only to compare the command with the journal. */
export function needsStoreToResume(session: Session, hosts: readonly Host[], interrupted: Journal): boolean {
  const { store } = session.options;
  if (needsSnapshot(hosts, interrupted)) return true;
  if (store === undefined) return false;
  return (
    hash('sha256', store) !== interrupted.choices.storeAddressSha256 ||
    !isPointAsRequested(session, interrupted)
  );
}

function needsSnapshot(hosts: readonly Host[], { id }: Journal): boolean {
  return hosts.some(({ journal }) => journal?.id !== id || !journal.done.includes('files'));
}

/**
 * Rebuilds an interrupted recovery from the hosts' journals. The operator's machine keeps no state.
 *
 * @throws RecoverError `recover.under-way` if the command asks for another recovery, or a host is missing
 */
export async function resumeRecovery(
  session: Session,
  { hosts, unreachable }: Hosts,
  found: Journal,
): Promise<Recovery> {
  const holders = listJournalHolders(hosts, found);
  // With --from-member only some hosts may have received the plan.
  const planText = holders.find(({ journal }) => journal.plan !== undefined)?.journal.plan;
  const shared = {
    ...(await readMemberLists(holders[0]!)),
    ...(planText !== undefined && { plan: planText }),
  };
  const interrupted = { ...found, ...shared };
  const cannotResumeError = (reason: string, advice?: string): RecoverError =>
    new RecoverError(
      'recover.under-way',
      `the recovery of ${found.choices.cluster} that began at ${found.startedAt} was interrupted, and ${reason}`,
      { advice },
    );

  const storeId = session.opened?.store.id ?? found.choices.store;
  const isOtherStore = storeId !== found.choices.store;
  adviseOnRecoveryFailure(session, holders, isOtherStore);
  const difference = isOtherStore
    ? `uses the store ${found.choices.store}, not ${storeId}`
    : await findDifference(session, interrupted);
  if (difference !== undefined)
    throw cannotResumeError(
      `this command asks for a different recovery. The interrupted one ${difference}`,
      'Finish or undo that recovery first.',
    );
  const other = hosts.find(({ journal }) =>
    journal?.id === found.id ? journal.state === 'undone' : journal?.state === 'under way',
  );
  if (other !== undefined) throw cannotResumeError(`${other.name} has since undone it or begun another one`);

  const plan =
    planText !== undefined && needsSnapshot(hosts, found) ? parseJournalPlan(interrupted) : undefined;
  const point =
    plan &&
    (await assessRestorePoint(session, await openPlannedPoint(session, plan), {
      seenRevision: 0,
      bumpRevision: plan.bumpRevision,
      isBumpFixed: true,
    }));
  const attached = new AttachedFiles(session, point?.snapshot);
  const { members } = describeNewCluster(interrupted);
  const participants = await runOnAll(session, hosts, async (host): Promise<Participant> => {
    const holder = holders.find(({ name }) => name === host.name);
    const journal =
      holder === undefined
        ? await createLateJournal(host, interrupted, attached)
        : { ...holder.journal, ...shared };
    if (!members.has(journal.host.name))
      throw cannotResumeError(`${host.name} is not part of it`, `Remove ${host.name} from --ssh.`);
    const participant = { name: host.name, run: host.run, journal, hasJournal: holder !== undefined };
    // `--etcdutl` may replace the recorded program, which could be the reason why the recovery failed.
    if (holder !== undefined && (session.options.etcdutl === undefined || journal.done.includes('restore')))
      return participant;
    const version = point?.snapshot.summary.etcd.version ?? journal.host.version;
    const [install] = await planTools(session, [{ ...participant, member: journal.host }], version);
    const installTools = async () => {
      const { restore, etcd } = await install!();
      return { restore, etcd: holder?.journal.tools.etcd ?? etcd };
    };
    return { ...participant, installTools };
  });
  const absent = [...members.keys()].filter(
    (name) => !participants.some(({ journal }) => journal.host.name === name),
  );
  if (!session.isLocal && absent.length > 0) {
    const reasons = unreachable.map(({ name, reason }) => `Cannot reach ${name}: ${reason}\n`).join('');
    throw cannotResumeError(
      `it needs ${formatNameList(absent)}`,
      `${reasons}Name all of its hosts in --ssh. If one is permanently lost, undo with --drop-other-members, then recover without it.`,
    );
  }
  return {
    participants,
    unreachable,
    attached,
    point,
    isResumed: true,
    lastMembers: interrupted.oldMembers ?? [],
    warnings: point?.warnings ?? [],
    lines:
      planText === undefined
        ? []
        : [
            `Restore point: ${point === undefined ? `revision ${formatCount(parseJournalPlan(interrupted).revision)}` : formatRestorePoint(point)}.`,
          ],
  };
}

/** Returns the journal of a host that the interruption kept from getting one. */
async function createLateJournal(
  host: Host,
  interrupted: Journal,
  attached: AttachedFiles,
): Promise<Journal> {
  if (host.member === undefined && host.role !== 'blank') throw noMemberError(host);
  const {
    format,
    id,
    startedAt,
    way,
    choices,
    storeWords,
    plan,
    members,
    oldMembers,
    nextSteps,
    tools,
    state,
  } = interrupted;
  const common = {
    format,
    id,
    startedAt,
    way,
    choices,
    storeWords,
    plan,
    members,
    oldMembers,
    nextSteps,
    tools,
    state,
    done: [],
  };
  if (host.member !== undefined) {
    const own =
      choices.restoresManifests === true
        ? await planReplacedFiles(host.member, attached)
        : { host: host.member };
    return { ...common, ...own };
  }
  const peerUrls = describeNewCluster(interrupted).members.get(host.hostname);
  const { member, newHost } = await attached.planBlankHost(
    host,
    peerUrls === undefined ? [] : [parsePeerAddress(peerUrls)],
  );
  return { ...common, host: member, newHost };
}

/** Returns the member lists that the journal of an earlier release lacks. */
async function readMemberLists({ run, journal }: Participant): Promise<Partial<Journal>> {
  if (journal.oldMembers !== undefined) return {};
  const oldMembers = await run.readOldMembers(journal);
  if (journal.plan !== undefined) return { oldMembers };
  return {
    oldMembers,
    members: formatInitialCluster(chooseNewMembers([oldMembers], journal.host, journal.choices)),
  };
}

/** Says what the interrupted recovery does, if the command contradicts it. An option that is left out contradicts nothing. */
async function findDifference(session: Session, journal: Journal): Promise<string | undefined> {
  const { options } = session;
  const { choices, way } = journal;
  const plan = journal.plan === undefined ? undefined : parseJournalPlan(journal);
  if ((options.cluster ?? choices.cluster) !== choices.cluster)
    return `restores ${choices.cluster}, not ${options.cluster!}`;
  if (options.recoveryPlan !== undefined && (await readPlan(options.recoveryPlan)).token !== plan?.token)
    return `does not follow the plan in ${options.recoveryPlan}`;
  const isOtherSource =
    options.fromMember === true ? way !== 'member' : !(await isSamePoint(session, journal));
  if (isOtherSource)
    return way === 'member'
      ? "restores a member's data"
      : `restores revision ${plan!.revision} from snapshot ${plan!.snapshot}`;
  const recordedOptions = [
    ['--initial-cluster', options.initialCluster, choices.initialCluster],
    ['--bump-revision', options.bumpRevision, choices.bumpRevision],
    ['--drop-other-members', options.dropOtherMembers, choices.alone],
    ['--restore-manifests', options.restoreManifests, choices.restoresManifests ?? false],
  ] as const;
  const [flag] =
    recordedOptions.find(([, given, recorded]) => given !== undefined && given !== recorded) ?? [];
  return flag && `began with another value of ${flag}`;
}

/** Whether the command names no restore point, or names it in the words of the command that began the recovery. */
function isPointAsRequested({ options }: Session, journal: Journal): boolean {
  const { reference, revision, timeText } = options;
  if ((reference ?? revision ?? timeText) === undefined) return true;
  const { request = { reference: 'latest', revision: journal.choices.revision, time: undefined } } =
    journal.choices;
  const isSameSnapshot =
    (reference ?? 'latest') === request.reference ||
    (reference !== undefined &&
      journal.plan !== undefined &&
      parseJournalPlan(journal).snapshot.startsWith(reference));
  // `latest` and `10m ago` still mean what they meant when the recovery began.
  return (
    journal.way === 'snapshot' && isSameSnapshot && revision === request.revision && timeText === request.time
  );
}

async function isSamePoint(session: Session, journal: Journal): Promise<boolean> {
  if (isPointAsRequested(session, journal)) return true;
  if (journal.way === 'member' || session.opened === undefined) return false;
  const plan = parseJournalPlan(journal);
  try {
    const { summary } = (await openRestorePoint(session, { ...session.options, cluster: plan.cluster }))
      .snapshot;
    return summary.id === plan.snapshot && summary.revision === plan.revision;
  } catch (error) {
    // A restore point that does not exist is not the recovery's.
    if (isKlosetError(error) && /^(moment|snapshot)\./.test(error.code)) return false;
    throw error;
  }
}
