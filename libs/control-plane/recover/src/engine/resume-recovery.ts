import { hash } from 'node:crypto';
import { formatCount, formatNameList, isKlosetError } from '@etcd-kloset/errors';
import { formatInitialCluster } from '@etcd-kloset/restore';
import { formatRestorePoint } from '@etcd-kloset/restore-plan';
import { RecoverError } from '../errors.ts';
import { type Journal, parseJournalPlan } from '../host/journal.ts';
import { parsePeerAddress } from '../host/probe-peer-ports.ts';
import { readPlan } from '../recovery-plan.ts';
import { runOnAll } from '../run-on-all.ts';
import { registerRecoveryFailureAdvice } from './advise-on-failure.ts';
import { AttachedFiles } from './attached-files.ts';
import { chooseNewMembers } from './choose-members.ts';
import { type Host, type Hosts } from './hosts.ts';
import { getNewClusterTitleAndMembers } from './other-host-instructions.ts';
import { type Participant } from './participants.ts';
import { planRestoreToolInstallation } from './provide-tools.ts';
import { type Recovery } from './recovery-phases.ts';
import {
  planRestoreForRecovery,
  openLastGoodSnapshot,
  openRestorePointOfPlan,
  openRestorePoint,
  getFixedChoices,
} from './restore-point.ts';
import { type Session } from './session.ts';
import { hasTemporarySnapshot, planTemporaryStore } from './temporary-store.ts';
import { planReplacedFiles } from './upgrade-rollback.ts';

/** Returns the hosts that have the journal of this recovery. */
export function listHostsWithJournal(hosts: readonly Host[], { id }: Journal): Participant[] {
  return hosts.flatMap(({ name, operations, journal }) =>
    journal?.id === id ? [{ name, operations, journal, hasJournal: true }] : [],
  );
}

/**
 * Whether resuming a recovery needs the store. The steps `restore` and `files` are the last ones that read it. After them,
 * the store is opened only to compare the command with the journal.
 */
export function needsStoreToResume(
  session: Session,
  hosts: readonly Host[],
  interruptedJournal: Journal,
): boolean {
  const { store } = session.options;
  if (anyHostStillNeedsSnapshot(hosts, interruptedJournal)) return true;
  if (store === undefined) return false;
  return (
    hash('sha256', store) !== interruptedJournal.choices.storeAddressSha256 ||
    !isRestorePointRequestUnchanged(session, interruptedJournal)
  );
}

function anyHostStillNeedsSnapshot(hosts: readonly Host[], { id }: Journal): boolean {
  return hosts.some(
    ({ journal }) => journal?.id !== id || !['restore', 'files'].every((step) => journal.done.includes(step)),
  );
}

/**
 * Rebuilds an interrupted recovery from the hosts' journals. The operator's machine keeps no state.
 *
 * @throws RecoverError `recover.under-way` if the command asks for another recovery, or a host is missing
 */
export async function rebuildInterruptedRecovery(
  session: Session,
  { hosts, unreachable }: Hosts,
  foundJournal: Journal,
): Promise<Recovery> {
  const foundHosts = listHostsWithJournal(hosts, foundJournal);
  const isSnapshotGone =
    anyHostStillNeedsSnapshot(hosts, foundJournal) &&
    foundHosts.some(({ journal }) => hasTemporarySnapshot(journal));
  const hostsWithJournal = isSnapshotGone ? foundHosts.map(forgetSavedData) : foundHosts;
  // With --from-member only some hosts may have received the plan.
  const planText = hostsWithJournal.find(({ journal }) => journal.plan !== undefined)?.journal.plan;
  const sharedFields = {
    ...(await readMemberListsIfMissing(hostsWithJournal[0]!)),
    ...(planText !== undefined && { plan: planText }),
  };
  const interruptedJournal = {
    ...hostsWithJournal.find(({ journal }) => journal.state === 'under way')!.journal,
    ...sharedFields,
  };
  const cannotResumeError = (reason: string, advice?: string): RecoverError =>
    new RecoverError(
      'recover.under-way',
      `the recovery of ${foundJournal.choices.cluster} that began at ${foundJournal.startedAt} was interrupted, and ${reason}`,
      { advice },
    );

  const storeId = session.openedStore?.store.id ?? foundJournal.choices.store;
  const isOtherStore = storeId !== foundJournal.choices.store;
  registerRecoveryFailureAdvice(session, hostsWithJournal, isOtherStore);
  const conflictDescription = isOtherStore
    ? `uses the store ${foundJournal.choices.store}, not ${storeId}`
    : await findOptionConflictWithJournal(session, interruptedJournal);
  if (conflictDescription !== undefined)
    throw cannotResumeError(
      `this command asks for a different recovery. The interrupted one ${conflictDescription}`,
      'Finish or undo that recovery first.',
    );
  const { asOf } = foundJournal.choices;
  if ((session.openedStore ?? session.storeOptions.asOf) !== undefined && session.storeOptions.asOf !== asOf)
    throw cannotResumeError(asOf === undefined ? 'it did not use --as-of' : `it needs --as-of ${asOf}`);
  const conflictingHost = hosts.find(({ journal }) =>
    journal?.id === foundJournal.id ? journal.state === 'undone' : journal?.state === 'under way',
  );
  if (conflictingHost !== undefined)
    throw cannotResumeError(`${conflictingHost.name} has since undone it or begun another one`);

  if (isSnapshotGone && foundHosts.some(({ journal }) => journal.done.includes('stop')))
    throw cannotResumeError(
      "a host lacks the member's data, which was not kept",
      'Undo it, and recover again.',
    );

  const recoveryPlan =
    planText !== undefined && anyHostStillNeedsSnapshot(hosts, foundJournal)
      ? parseJournalPlan(interruptedJournal)
      : undefined;
  const restorePlan =
    recoveryPlan &&
    (await planRestoreForRecovery(
      session,
      await openRestorePointOfPlan(session, recoveryPlan),
      getFixedChoices(recoveryPlan),
    ));
  // Until `--from-member` has stored its snapshot, the attached files come from the last backup.
  const snapshot =
    planText === undefined
      ? await openLastGoodSnapshot({
          ...session,
          options: { ...session.options, cluster: foundJournal.choices.cluster },
        })
      : restorePlan?.snapshot;
  const attachedFiles = new AttachedFiles(session, snapshot);
  const { members } = getNewClusterTitleAndMembers(interruptedJournal);
  const participants = await runOnAll(session, hosts, async (host): Promise<Participant> => {
    const hostWithJournal = hostsWithJournal.find(({ name }) => name === host.name);
    const journal =
      hostWithJournal === undefined
        ? await createMissingHostJournal(host, interruptedJournal, attachedFiles)
        : { ...hostWithJournal.journal, ...sharedFields };
    if (!members.has(journal.host.name))
      throw cannotResumeError(`${host.name} is not part of it`, `Remove ${host.name} from --ssh.`);
    const participant = {
      name: host.name,
      operations: host.operations,
      journal,
      hasJournal: hostWithJournal !== undefined,
    };
    // `--etcdutl` may replace the recorded program, which could be the reason why the recovery failed.
    if (
      hostWithJournal !== undefined &&
      (session.options.etcdutl === undefined || journal.done.includes('restore'))
    )
      return participant;
    const etcdVersion = restorePlan?.snapshot.summary.etcd.version ?? journal.host.version;
    const [installPlannedTools] = await planRestoreToolInstallation(
      session,
      [{ ...participant, member: journal.host }],
      etcdVersion,
    );
    const installTools = async () => {
      const { restore: restoreToolPath, etcd: etcdPath } = await installPlannedTools!();
      return { restore: restoreToolPath, etcd: hostWithJournal?.journal.tools.etcd ?? etcdPath };
    };
    return { ...participant, installTools };
  });
  const absentMemberNames = [...members.keys()].filter(
    (name) => !participants.some(({ journal }) => journal.host.name === name),
  );
  if (!session.isLocal && absentMemberNames.length > 0) {
    const unreachableHostsText = unreachable
      .map(({ name, reason }) => `Cannot reach ${name}: ${reason}\n`)
      .join('');
    throw cannotResumeError(
      `it needs ${formatNameList(absentMemberNames)}`,
      `${unreachableHostsText}Name all of its hosts in --ssh. If one is permanently lost, undo with --drop-other-members, then recover without it.`,
    );
  }
  const temporaryStore =
    planText === undefined ? await planTemporaryStore(session, foundJournal.choices.cluster) : undefined;
  if (temporaryStore !== undefined && absentMemberNames.length > 0)
    throw cannotResumeError(
      `${formatNameList(absentMemberNames)} can get the member's data only from a store that takes it`,
      'Resume with credentials that can write, or undo it and recover with --ssh.',
    );
  return {
    participants,
    temporaryStore,
    unreachable,
    attachedFiles,
    point: restorePlan,
    isResumed: true,
    lastMembers: interruptedJournal.oldMembers ?? [],
    warnings: restorePlan?.warnings ?? [],
    lines:
      planText === undefined
        ? []
        : [
            `Restore point: ${restorePlan === undefined ? `revision ${formatCount(parseJournalPlan(interruptedJournal).revision)}` : formatRestorePoint(restorePlan)}.`,
          ],
  };
}

/** The members are still stopped and have their old data, so the steps that needed a temporary snapshot can be repeated. */
function forgetSavedData({ journal: { plan: _, ...journal }, ...host }: Participant): Participant {
  return {
    ...host,
    journal: { ...journal, done: journal.done.filter((step) => !['save', 'restore'].includes(step)) },
  };
}

/** Builds a journal for a host that had not received one when the recovery was interrupted. */
async function createMissingHostJournal(
  host: Host,
  interruptedJournal: Journal,
  attachedFiles: AttachedFiles,
): Promise<Journal> {
  const ownMember = await attachedFiles.findOwnMember(host);
  const {
    format,
    id,
    startedAt,
    way: recoveryMethod,
    choices,
    storeWords: storeCliArguments,
    plan: recoveryPlanText,
    members,
    oldMembers,
    nextSteps,
    tools,
    state,
  } = interruptedJournal;
  const sharedFields = {
    format,
    id,
    startedAt,
    way: recoveryMethod,
    choices,
    storeWords: storeCliArguments,
    plan: recoveryPlanText,
    members,
    oldMembers,
    nextSteps,
    tools,
    state,
    done: [],
  };
  if (ownMember !== undefined) {
    const hostFields =
      choices.restoresManifests === true
        ? await planReplacedFiles(ownMember, attachedFiles)
        : { host: ownMember };
    return { ...sharedFields, ...hostFields };
  }
  const peerUrls = getNewClusterTitleAndMembers(interruptedJournal).members.get(host.hostname);
  const { member, newHost } = await attachedFiles.planBlankHost(
    host,
    peerUrls === undefined ? [] : [parsePeerAddress(peerUrls)],
  );
  return {
    ...sharedFields,
    host: member,
    newHost,
    replacedFiles: newHost.etcdUnit?.packageFiles,
  };
}

/** Returns the member lists that the journal of an earlier release lacks. */
async function readMemberListsIfMissing({ operations, journal }: Participant): Promise<Partial<Journal>> {
  if (journal.oldMembers !== undefined) return {};
  const oldMembers = await operations.readOldMembers(journal);
  if (journal.plan !== undefined) return { oldMembers };
  return {
    oldMembers,
    members: formatInitialCluster(chooseNewMembers([oldMembers], journal.host, journal.choices)),
  };
}

/**
 * If the command's options conflict with the interrupted recovery, returns a phrase that says what that recovery does
 * instead. An omitted option is never a conflict.
 */
async function findOptionConflictWithJournal(
  session: Session,
  journal: Journal,
): Promise<string | undefined> {
  const { options } = session;
  const { choices, way: recoveryMethod } = journal;
  const recoveryPlan = journal.plan === undefined ? undefined : parseJournalPlan(journal);
  if ((options.cluster ?? choices.cluster) !== choices.cluster)
    return `restores ${choices.cluster}, not ${options.cluster!}`;
  if (
    options.recoveryPlan !== undefined &&
    (await readPlan(options.recoveryPlan)).token !== recoveryPlan?.token
  )
    return `does not follow the plan in ${options.recoveryPlan}`;
  const isOtherSource =
    options.fromMember === true
      ? recoveryMethod !== 'member'
      : !(await resolvesToJournalRestorePoint(session, journal));
  if (isOtherSource)
    return recoveryMethod === 'member'
      ? "restores a member's data"
      : `restores revision ${recoveryPlan!.revision} from snapshot ${recoveryPlan!.snapshot}`;
  const givenAndRecordedFlagValues = [
    ['--initial-cluster', options.initialCluster, choices.initialCluster],
    ['--bump-revision', options.bumpRevision, choices.bumpRevision],
    ['--keep-leases', options.keepLeases, choices.keepsLeases ?? true],
    ['--drop-other-members', options.dropOtherMembers, choices.alone],
    ['--restore-manifests', options.restoreManifests, choices.restoresManifests ?? false],
  ] as const;
  const [conflictingFlag] =
    givenAndRecordedFlagValues.find(
      ([, givenValue, recordedValue]) => givenValue !== undefined && givenValue !== recordedValue,
    ) ?? [];
  return conflictingFlag && `began with another value of ${conflictingFlag}`;
}

/** Whether the command names no restore point, or names it in the words of the command that began the recovery. */
function isRestorePointRequestUnchanged({ options }: Session, journal: Journal): boolean {
  const { reference, revision, timeText } = options;
  if ((reference ?? revision ?? timeText) === undefined) return true;
  const {
    request: originalPointRequest = {
      reference: 'latest',
      revision: journal.choices.revision,
      time: undefined,
    },
  } = journal.choices;
  const isSameSnapshot =
    (reference ?? 'latest') === originalPointRequest.reference ||
    (reference !== undefined &&
      journal.plan !== undefined &&
      parseJournalPlan(journal).snapshot.startsWith(reference));
  // `latest` and `10m ago` still mean what they meant when the recovery began.
  return (
    journal.way === 'snapshot' &&
    isSameSnapshot &&
    revision === originalPointRequest.revision &&
    timeText === originalPointRequest.time
  );
}

async function resolvesToJournalRestorePoint(session: Session, journal: Journal): Promise<boolean> {
  if (isRestorePointRequestUnchanged(session, journal)) return true;
  if (journal.way === 'member' || session.openedStore === undefined) return false;
  const recoveryPlan = parseJournalPlan(journal);
  try {
    const { summary } = (
      await openRestorePoint(session, { ...session.options, cluster: recoveryPlan.cluster })
    ).snapshot;
    return summary.id === recoveryPlan.snapshot && summary.revision === recoveryPlan.revision;
  } catch (error) {
    // If the requested restore point does not exist, it cannot be the one that the interrupted recovery uses.
    if (isKlosetError(error) && /^(moment|snapshot)\./.test(error.code)) return false;
    throw error;
  }
}
