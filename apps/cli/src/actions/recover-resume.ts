import path from 'node:path';
import { CliError } from '../cli-error.ts';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { shellCommand } from '../output/shell-command.ts';
import { confirmPlan, formatSteps } from '../recover/confirmation.ts';
import { formatChecks } from '../recover/checks/check-result.ts';
import { chooseExitCode, verifyThisHost } from '../recover/checks/verify-cluster.ts';
import {
  type RecoveryContext,
  type Journal,
  parseJournalPlan,
  writeJournal,
  writePlanFile,
} from '../recover/journal.ts';
import { recoveryFolderNames } from '../recover/member-folders.ts';
import {
  listExcludedMembers,
  formatMemberName,
  requireMembersStopped,
  withOldMembers,
} from '../recover/members.ts';
import {
  describeNewCluster,
  listRejoinInstructions,
  quorumSize,
  listOtherHostNotes,
} from '../recover/other-host-instructions.ts';
import { readPlan, type RecoveryPlan } from '../recover/recovery-plan.ts';
import { recoverySteps, runSteps, type Step } from '../recover/steps.ts';
import { PROGRAM } from '../version.ts';

type RecoverInvocation = Invocation<typeof recoverOptions>;

/** Resumes an interrupted recovery with the choices that its journal records. */
export async function resumeLocalRecovery(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  begun: Journal,
): Promise<ExitCode> {
  if (!(await isSameRecovery(invocation, begun))) {
    throw new CliError(
      'recover.under-way',
      `another recovery, started at ${begun.startedAt}, is unfinished on this host`,
      { advice: `To finish it: ${PROGRAM} recover\nTo undo it: ${PROGRAM} recover --undo` },
    );
  }
  warnIfTimeIsIgnored(invocation, begun);
  const { etcdutl } = invocation.options;
  // `--etcdutl` may replace the recorded program, which could be the reason why the recovery failed.
  const journal = await withOldMembers(
    context.files,
    etcdutl === undefined ? begun : { ...begun, tools: { ...begun.tools, restore: etcdutl } },
  );
  const steps = recoverySteps(context, journal);
  const left = steps.filter(({ name }) => !journal.done.includes(name));
  invocation.report.explain(`Resuming the interrupted recovery that began at ${journal.startedAt}.`);
  if (left.length > 0) {
    const cluster = describeNewCluster(journal);
    const old = journal.oldMembers ?? [];
    const behind = listExcludedMembers(old, cluster.members, journal.host);
    const elsewhere = listOtherHostNotes(journal.host, cluster, old, behind, false);
    await confirmPlan(invocation, [...elsewhere, formatSteps(left)].join('\n'));
    if (!journal.done.includes('start')) await requireMembersStopped(context.files, journal.host, behind);
  }
  return finishRecovery(invocation, context, journal, steps);
}

/** Whether the command line agrees with the choices in the journal. Omitted options agree. */
export async function isSameRecovery(
  { options, arguments: [reference] }: RecoverInvocation,
  journal: Journal,
): Promise<boolean> {
  const { choices, way } = journal;
  const plan = journal.plan === undefined ? undefined : parseJournalPlan(journal);
  if (options.recoveryPlan !== undefined) {
    return (await readPlan(options.recoveryPlan)).token === plan?.token;
  }
  if (options.fromMember === true && way !== 'member') return false;
  if (reference !== undefined) {
    if (way !== 'snapshot') return false;
    // `latest` still means the snapshot that was the latest when the recovery began.
    if (reference !== 'latest' && plan?.snapshot.startsWith(reference) !== true) return false;
  }
  return (
    (options.initialCluster ?? choices.initialCluster) === choices.initialCluster &&
    (options.bumpRevision ?? choices.bumpRevision) === choices.bumpRevision &&
    (options.revision ?? choices.revision) === choices.revision &&
    (options.dropOtherMembers ?? choices.alone) === choices.alone
  );
}

/** A time such as "10m ago" or "now" resolves differently on each run, so it cannot be compared with the journal. */
export function warnIfTimeIsIgnored({ options, report }: RecoverInvocation, journal: Journal): void {
  if (options.time === undefined) return;
  const point =
    journal.plan === undefined ? "the member's data" : `revision ${parseJournalPlan(journal).revision}`;
  report.warn(
    `--time is ignored: the interrupted recovery keeps its restore point, ${point}. To choose another one, undo this recovery first`,
  );
}

/** Runs the remaining steps, and prints what the operator must do next on this host and on the others. */
export async function finishRecovery(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  journal: Journal,
  steps: readonly Step[],
): Promise<ExitCode> {
  const { files, report } = context;
  const ended = await runSteps(context, journal, steps, 'done');
  const plan = parseJournalPlan(ended);
  const left = [...plan.members.keys()].filter(
    (name) => name !== ended.host.name && ended.before?.includes(name) !== true,
  );
  const planFile = await writePlanFile(files, ended);
  const behind = listExcludedMembers(ended.oldMembers ?? [], plan.members, ended.host);
  // While other hosts wait for their turn, the cluster cannot pass the checks.
  const checks =
    left.length > 0 ? [] : await verifyThisHost(invocation, context, ended.host, behind, plan.cluster);
  const done = await writeJournal(files, { ...ended, state: 'done' });
  const oldData = path.join(done.host.dataDir, recoveryFolderNames(done.id).before);
  const next = [
    ...(planFile === undefined || left.length === 0 ? [] : listStepsForOtherHosts(planFile, left, done)),
    // Alarms are reported only by a host on which etcd serves, because they cannot be disarmed before that.
    ...(done.isServing === false || (done.alarms ?? []).length === 0
      ? []
      : [
          `Review the restored alarms (${done.alarms!.join(', ')}) with \`etcdctl alarm list\`, then run \`etcdctl alarm disarm\`. Add --user root if authentication is enabled.`,
        ]),
    ...(left.length > 0
      ? [`When all hosts are recovered, check the cluster: ${PROGRAM} recover --check`]
      : []),
    ...(left.length === 0 ? listRejoinInstructions(done.host, behind, done.host.name) : []),
    `When the cluster has worked for some days, delete the old data in ${oldData}. To return to that data: ${PROGRAM} recover --undo`,
  ];
  // --json: without --ssh
  report.answer(
    {
      snapshot: plan.snapshot,
      cluster: plan.cluster,
      revision: plan.revision,
      restoredRevision: plan.revision + plan.bumpRevision,
      initialClusterToken: plan.token,
      member: done.host.name,
      members: [...plan.members.keys()],
      leftBehind: behind.map(formatMemberName),
      serving: done.isServing ?? null,
      dataDir: done.host.dataDir,
      oldData,
      recoveryPlan: planFile ?? null,
      checks,
      next,
    },
    () =>
      [
        `recovered ${done.host.name} from snapshot ${plan.snapshot}${formatServingStatus(done, plan)}`,
        ...(checks.length === 0 ? [] : ['', formatChecks(checks)]),
        '',
        'Next:',
        ...next.map((step, at) => `  ${at + 1}. ${step}`),
      ].join('\n'),
  );
  return chooseExitCode(invocation, checks);
}

function formatServingStatus({ isServing }: Journal, { members }: RecoveryPlan): string {
  if (isServing === undefined) return '';
  if (isServing) return '; etcd is serving';
  return `; etcd will serve once ${quorumSize(members.size)} of the ${members.size} members are recovered`;
}

function listStepsForOtherHosts(planFile: string, left: readonly string[], journal: Journal): string[] {
  const { storeWords, isServing } = journal;
  const { snapshot, cluster } = parseJournalPlan(journal);
  const command = (...words: string[]): string => shellCommand([PROGRAM, 'recover', ...words, ...storeWords]);
  const plan = path.basename(planFile);
  return [
    `Copy ${planFile} to ${left.join(' and ')}, and run on each host in turn: ${command('--recovery-plan', plan)}`,
    ...(isServing === false
      ? [
          `Or, if ${left.join(' and ')} ${left.length === 1 ? 'is' : 'are'} permanently lost, make this host a single-member cluster: ${command(snapshot, '--drop-other-members', '--cluster', cluster)}`,
        ]
      : []),
  ];
}
