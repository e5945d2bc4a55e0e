import { findHighestRevision, KlosetStoreError } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import {
  deriveSnapshotAtRevision,
  computeSafeBump,
  restorePointNotes,
  type InitialCluster,
  formatInitialCluster,
  type KnownMember,
  listBumpWarnings,
} from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { type ExitCode } from '../commands/command.ts';
import { shellCommand } from '../output/shell-command.ts';
import { confirmPlan, formatSteps } from '../recover/confirmation.ts';
import { chooseTools, copyToolsOutOfContainer } from '../recover/choose-tools.ts';
import {
  chooseRecoverySource,
  findLiveRevision,
  inspectMemberAndCluster,
  type MemberInspection,
  formatInspection,
  warnAboutRestoredState,
  type RecoverySource,
} from '../recover/choose-source.ts';
import { findOrSetUpMember } from '../recover/find-member.ts';
import {
  findJournalRevision,
  type RecoveryContext,
  type Journal,
  newJournal,
  writeJournal,
} from '../recover/journal.ts';
import { listMemberFolders, type RecoverableMember } from '../recover/member-folders.ts';
import {
  listExcludedMembers,
  chooseNewMembers,
  findOldMembers,
  requireMembersStopped,
} from '../recover/members.ts';
import { describeNewCluster, listOtherHostNotes } from '../recover/other-host-instructions.ts';
import {
  countRestoredBytes,
  requirePlanNotYetUsed,
  requireNoNestedMounts,
  requireSpace,
  requireThawed,
} from '../recover/preconditions.ts';
import { planAttachmentRestore } from '../recover/restore-attachments.ts';
import {
  newPlan,
  type PlanChoices,
  serializePlan,
  readPlan,
  type RecoveryPlan,
} from '../recover/recovery-plan.ts';
import { recoverySteps } from '../recover/steps.ts';
import { ownerKeyArguments, storeArguments } from '../store/open-keys-from-options.ts';
import { resolveRestorePoint, warnAboutNewerChanges } from '../store/resolve-restore-point.ts';
import { openNamedSnapshot } from '../store/open-snapshot.ts';
import { UsageError } from '../usage-error.ts';
import { PROGRAM } from '../version.ts';
import { finishRecovery } from './recover-resume.ts';
import { handOverToDistribution, hasOwnRestoreCommand } from './recover-with-distribution.ts';
import { offerNewestWrite, type RecoverInvocation } from '../recover/prompt-for-restore-point.ts';

/**
 * Starts a new recovery on this host: inspects the member, lets the operator choose the source, shows the
 * plan, and runs it after confirmation.
 *
 * @param last the journal of this host's previous recovery, which is finished or undone
 */
export async function beginRecovery(
  typed: RecoverInvocation,
  context: RecoveryContext,
  last: Journal | undefined,
): Promise<ExitCode> {
  const { invocation, plan, snapshot } = await chooseRestorePoint(typed, context, last);
  const { options, report, signal } = invocation;
  const { files } = context;

  const { distribution } = options;
  const member =
    distribution === 'talos'
      ? distribution
      : await findOrSetUpMember(invocation, context, snapshot, distribution);
  if (member === 'talos' || hasOwnRestoreCommand(member))
    return handOverToDistribution(invocation, context, member, snapshot);
  await requireNoNestedMounts(files, member);

  const situation = await inspectMemberAndCluster(
    files,
    member,
    plan === undefined ? snapshot : undefined,
    signal,
  );
  report.explain(formatInspection(situation));
  if (last?.state === 'done') {
    report.explain(
      `This host was already recovered at ${last.startedAt}. This command creates another new cluster. To revert that recovery instead, run \`${PROGRAM} recover --undo\`.`,
    );
  }
  const old = await findOldMembers(situation, snapshot, last);
  const way =
    plan === undefined ? await chooseSourceForCommand(invocation, situation, snapshot, old.last) : 'snapshot';
  if (snapshot !== undefined && way === 'snapshot') {
    await requireThawed(snapshot, invocation);
    await requireSpace(listMemberFolders(files, member)[0]!, countRestoredBytes(snapshot.summary));
  }

  const highestRevision = Math.max(
    findLiveRevision(situation),
    findJournalRevision(last),
    snapshot === undefined || plan !== undefined
      ? 0
      : await findHighestRevision(snapshot.cluster, { signal }),
  );
  const choices = { ...collectPlanChoices(invocation, context, snapshot, way), highestRevision };
  const known = way === 'member' ? [old.inDatabase, old.last] : [old.last, old.inDatabase];
  const members = plan?.members ?? chooseNewMembers(known, member, choices);
  requireMemberInPlan(members, member, report.warn);
  const decided =
    plan ?? (way === 'snapshot' ? newPlan(snapshot!.summary, member, choices, members) : undefined);
  const version = way === 'member' ? undefined : snapshot?.summary.etcd.version;
  const tools = await chooseTools(context, options.etcdutl, member, version);

  const journal: Journal = {
    ...newJournal({
      ...{ way, choices, members: formatInitialCluster(members), oldMembers: old.all },
      // These arguments are used in the commands that are printed for the other hosts.
      storeWords: [...storeArguments(options.store), ...ownerKeyArguments(options)],
    }),
    host: member,
    tools,
    ...(decided !== undefined && { plan: serializePlan(decided) }),
  };
  const steps = recoverySteps(context, journal);
  const left = listExcludedMembers(old.all, members, member);
  const elsewhere = listOtherHostNotes(
    member,
    describeNewCluster(journal),
    old.last,
    left,
    plan === undefined,
  );
  await warnAboutRestoredState(way, snapshot, situation, report);
  if (way === 'snapshot' && plan === undefined) {
    listBumpWarnings(snapshot!.summary, options, highestRevision).forEach(report.warn);
  }
  if (plan !== undefined) warnIfPlanRevisionTooLow(plan, situation, last, report.warn);
  const { lines } =
    way === 'snapshot'
      ? await planAttachmentRestore(context, snapshot!, member.name)
      : { lines: [] as const };
  await confirmPlan(invocation, [...elsewhere, ...lines, formatSteps(steps)].join('\n'));
  await requireMembersStopped(files, member, left);
  // Programs inside etcd's container disappear when it stops, so they are copied first.
  const begun = await writeJournal(files, { ...journal, tools: await copyToolsOutOfContainer(files, tools) });
  return finishRecovery(invocation, context, begun, steps);
}

/** Opens the restore point that the command line or its recovery plan names. The returned invocation has `--time` resolved. */
export async function chooseRestorePoint(
  typed: RecoverInvocation,
  context: RecoveryContext,
  last?: Journal,
): Promise<{
  invocation: RecoverInvocation;
  plan: RecoveryPlan | undefined;
  snapshot: OpenedSnapshot | undefined;
}> {
  const plan = await readGivenPlan(typed, context);
  const chosen = plan === undefined ? await offerNewestWrite(typed, context) : typed;
  const isEarlier = chosen.options.time !== undefined || chosen.options.revision !== undefined;
  const invocation = isEarlier ? await resolveTimeOption(chosen, context) : chosen;
  if (plan !== undefined) requirePlanNotYetUsed(plan, last);
  return { invocation, plan, snapshot: await openChosenSnapshot(invocation, context, plan) };
}

/** The first host made the plan without knowing which revisions this host has seen. */
function warnIfPlanRevisionTooLow(
  { revision, bumpRevision, madeOn }: RecoveryPlan,
  { data }: MemberInspection,
  last: Journal | undefined,
  warn: (sentence: string) => void,
): void {
  const seen = Math.max(typeof data === 'string' ? 0 : data.revision, findJournalRevision(last));
  if (bumpRevision === 0 || revision + bumpRevision > seen) return;
  warn(
    `the plan starts the cluster at revision ${revision + bumpRevision}, but this host has reached ${seen}. Clients that watch it will miss ` +
      `changes. Make a new plan on ${madeOn} with --bump-revision ${computeSafeBump(revision, seen)}`,
  );
}

/** Replaces `--time` in the invocation with the snapshot and the revision that it resolves to. */
async function resolveTimeOption(
  invocation: RecoverInvocation,
  context: RecoveryContext,
): Promise<RecoverInvocation> {
  const { options, arguments: typed } = invocation;
  const { reference, revision } = await resolveRestorePoint(
    context.requireStore(),
    typed[0] ?? 'latest',
    options,
    context,
  );
  return { ...invocation, arguments: [reference], options: { ...options, time: undefined, revision } };
}

async function readGivenPlan(
  { options }: RecoverInvocation,
  context: RecoveryContext,
): Promise<RecoveryPlan | undefined> {
  if (options.recoveryPlan === undefined) return undefined;
  return readPlan(options.recoveryPlan, context.requireStore().store.id);
}

/** Opens the snapshot to restore. With `--from-member` it is only used for comparison, and may not exist. */
async function openChosenSnapshot(
  { options, arguments: [reference] }: RecoverInvocation,
  { requireStore, report, signal }: RecoveryContext,
  plan: RecoveryPlan | undefined,
): Promise<OpenedSnapshot | undefined> {
  const { store, ring } = requireStore();
  const id = plan?.snapshot ?? reference ?? 'latest';
  const revision = plan?.isEarlier === true ? plan.revision : options.revision;
  try {
    const named = await openNamedSnapshot(store, ring, id, plan?.cluster ?? options.cluster, report.warn);
    if (revision === undefined) {
      if (plan === undefined && options.fromMember !== true)
        await warnAboutNewerChanges(named, { report, signal });
      return named;
    }
    const snapshot = await deriveSnapshotAtRevision(named, revision, signal);
    restorePointNotes(snapshot).forEach(report.note);
    return snapshot;
  } catch (error) {
    if (options.fromMember === true && error instanceof Error) {
      if (error instanceof KlosetStoreError && error.code === 'store.no-such-cluster')
        report.warn(`${error.message}. ${error.advice!} This member's data will be stored as a new cluster`);
      return undefined;
    }
    // A mistyped cluster name has another error code, whose advice lists the existing names.
    if (error instanceof KlosetStoreError && error.code === 'snapshot.none') {
      throw new KlosetStoreError(error.code, error.message, {
        advice: `${error.advice ?? ''}\nIf this host's etcd data is still readable, recover from it: add --from-member --cluster NAME.`,
        cause: error,
      });
    }
    throw error;
  }
}

export async function chooseSourceForCommand(
  invocation: RecoverInvocation,
  situation: MemberInspection,
  snapshot: OpenedSnapshot | undefined,
  members: readonly KnownMember[],
): Promise<RecoverySource> {
  const { options, report, ask, words, isPointOffered = false } = invocation;
  const [reference] = invocation.arguments;
  const kept = words.filter((word) => word !== reference && word !== '--from-member');
  const formatRerunCommand = (more: string, from = kept): string => shellCommand([PROGRAM, ...from, more]);
  const withoutRevision = kept.filter(
    (word, at) => !/^--(revision|time)(=|$)/.test(word) && !/^--(revision|time)$/.test(kept[at - 1] ?? ''),
  );
  const isSnapshotSaid = !isPointOffered && (reference !== undefined || options.revision !== undefined);
  return chooseRecoverySource({
    requested: options.fromMember === true ? 'member' : isSnapshotSaid ? 'snapshot' : undefined,
    situation,
    summary: snapshot?.summary,
    isEarlier: snapshot?.whole !== undefined,
    others: options.dropOtherMembers === true ? [] : listUnresponsiveVoters(situation, members),
    commands: {
      member: formatRerunCommand('--from-member', withoutRevision),
      snapshot: isPointOffered
        ? formatRerunCommand('--time=now')
        : formatRerunCommand(snapshot?.summary.id ?? 'latest'),
    },
    ask: options.yes === true ? undefined : ask,
    explain: report.explain,
  });
}

export function collectPlanChoices(
  { options }: RecoverInvocation,
  { requireStore }: RecoveryContext,
  snapshot: OpenedSnapshot | undefined,
  way: RecoverySource,
): PlanChoices {
  const { store, ring } = requireStore();
  const cluster = options.cluster ?? snapshot?.summary.cluster ?? ring.clusterOnly?.name ?? '';
  if (way === 'member' && cluster === '') {
    throw new UsageError('--from-member needs the name of the cluster in the store.', 'Give --cluster NAME.');
  }
  return {
    store: store.id,
    cluster,
    initialCluster: options.initialCluster,
    alone: options.dropOtherMembers === true,
    revision: way === 'member' ? undefined : options.revision,
    bumpRevision: options.bumpRevision,
  };
}

/** Returns the names of the other voters that do not answer. They may be permanently lost. */
function listUnresponsiveVoters(
  { member, cluster }: MemberInspection,
  members: readonly KnownMember[],
): readonly string[] {
  const answering =
    cluster?.members.flatMap(({ name, status }) => (status === undefined ? [] : [name])) ?? [];
  return members
    .filter(
      ({ learner, name }) => !learner && name !== '' && name !== member.name && !answering.includes(name),
    )
    .map(({ name }) => name)
    .sort();
}

function requireMemberInPlan(
  members: InitialCluster,
  { name, peerUrls }: RecoverableMember,
  warn: (sentence: string) => void,
): void {
  const planned = members.get(name);
  if (planned === undefined) {
    throw new CliError(
      'recover.other-plan',
      `this host's member is ${name}, but the members of the new cluster are ${[...members.keys()].join(', ')}`,
      {
        advice:
          "Give this host's member name with --name, or list all members with --initial-cluster on the first host.",
      },
    );
  }
  if (peerUrls.length > 0 && !planned.some((url) => peerUrls.includes(url))) {
    warn(
      `the other members will connect to ${name} at ${planned.join(', ')}, but this host is configured with ${peerUrls.join(', ')}. If its address has changed, list all members with --initial-cluster on the first host`,
    );
  }
}
