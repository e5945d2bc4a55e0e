import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import {
  defaultCommandBump,
  findRevisionToExceed,
  type Handover,
  buildDistributionProcedure,
} from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { type ExitCode } from '../commands/command.ts';
import { formatCount, plural } from '../output/format.ts';
import { shellCommand } from '../output/shell-command.ts';
import { confirmPlan } from '../recover/confirmation.ts';
import { type Check, formatChecks, formatNameList } from '../recover/checks/check-result.ts';
import { chooseExitCode, verifyCluster } from '../recover/checks/verify-cluster.ts';
import { type RecoveryContext, parseJournalPlan } from '../recover/journal.ts';
import { recoveryFolderNames } from '../recover/member-folders.ts';
import { listExcludedMembers, formatMemberName } from '../recover/members.ts';
import {
  describeNewCluster,
  describeUnmanagedClients,
  listRejoinInstructions,
} from '../recover/other-host-instructions.ts';
import { planRecovery } from './recover-ssh-plan.ts';
import {
  formatPhases,
  type Phase,
  type RecoverInvocation,
  type RemoteHost,
  type RemoteHosts,
  runPhases,
} from '../recover/ssh/remote-hosts.ts';
import { resumeRecovery } from './recover-ssh-resume.ts';
import {
  listRecoveryPhases,
  type Participant,
  type Recovery,
  updateJournals,
} from '../recover/ssh/run-recovery.ts';
import { ownerKeyArguments, storeArguments } from '../store/open-keys-from-options.ts';
import { revisionArguments } from '../store/open-snapshot.ts';
import { PROGRAM } from '../version.ts';
import { chooseRestorePoint } from './recover-begin.ts';
import { formatHandoverCommands, hasOwnRestoreCommand } from './recover-with-distribution.ts';

/** Recovers all hosts from the operator's machine, or resumes their interrupted recovery. */
export async function recoverHosts(
  typed: RecoverInvocation,
  context: RecoveryContext,
  remote: RemoteHosts,
): Promise<ExitCode> {
  const { hosts } = remote;
  const busy = hosts.find(({ journal }) => journal?.state === 'undoing');
  if (busy !== undefined) {
    throw new CliError('recover.under-way', `an undo was interrupted on ${busy.name}`, {
      advice: 'Finish it first: add --undo to this command.',
    });
  }
  const begun = hosts.find(({ journal }) => journal?.state === 'under way')?.journal;
  if (begun !== undefined)
    return confirmAndRunRecovery(typed, context, await resumeRecovery(typed, context, remote, begun));
  const { invocation, snapshot } = await chooseRestorePoint(typed, context);
  const managed = hosts.find(({ member }) => member !== undefined && hasOwnRestoreCommand(member));
  if (managed !== undefined) return printDistributionProcedure(invocation, managed, snapshot);
  return confirmAndRunRecovery(
    invocation,
    context,
    await planRecovery(invocation, context, remote, snapshot),
  );
}

async function confirmAndRunRecovery(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  recovery: Recovery,
): Promise<ExitCode> {
  const { report } = invocation;
  const { participants } = recovery;
  const [first] = participants as [Participant];
  const behind = listExcludedMembers(
    first.journal.oldMembers ?? [],
    describeNewCluster(first.journal).members,
    first.journal.host,
  );
  let checks: Check[] = [];
  const verify: Phase = {
    what: 'wait until the cluster works, and start the backup service of these hosts once',
    act: async () => {
      const hosts = participants.map(({ name, run, journal }) => ({
        name,
        probes: run,
        member: journal.host,
      }));
      const clusterName = first.journal.choices.cluster;
      checks = await verifyCluster(invocation, {
        hosts,
        leftBehind: behind,
        clusterName,
        opened: context.opened,
        startsBackup: true,
      });
    },
  };
  const phases = [...listRecoveryPhases(context, recovery), verify];
  const describe = () => ({ ...describeRecovery(recovery), leftBehind: behind.map(formatMemberName) });
  const text = [...(await formatPlan(recovery, behind.map(formatMemberName))), formatPhases(phases)].join(
    '\n',
  );
  await confirmPlan(invocation, text, { ...describe(), steps: phases.map(({ what }) => what) });
  // The confirmation may have taken a long time, during which an excluded member could have started.
  if (!first.journal.done.includes('start'))
    await first.run.requireStopped({ member: first.journal.host, others: behind });
  await runPhases(invocation, phases);
  // The journals are closed only after the checks. If the checks are interrupted, the same command then
  // resumes them instead of starting a second recovery.
  await updateJournals(context, participants, () => ({ state: 'done' })).catch((error: unknown) => {
    report.warn(`the recovery is complete, but this could not be recorded on every host: ${String(error)}`);
  });

  const { snapshot } = parseJournalPlan(first.journal);
  const names = participants.map(({ name }) => name);
  const next = [
    ...listRejoinInstructions(first.journal.host, behind, first.name),
    `To undo the recovery: ${shellCommand([PROGRAM, 'recover', '--ssh', names.join(','), '--undo'])}`,
    `When the cluster has worked for some days, delete ${first.journal.host.dataDir}/${recoveryFolderNames(first.journal.id).before} on each host.`,
  ];
  // --json: with --ssh
  report.answer({ ...describe(), checks, next }, () =>
    [
      `recovered ${formatNameList(names)} from snapshot ${snapshot}`,
      '',
      formatChecks(checks),
      '',
      'Next:',
      ...next.map((step, at) => `  ${at + 1}. ${step}`),
    ].join('\n'),
  );
  return chooseExitCode(invocation, checks);
}

function describeRecovery({ participants, unreachable, isResumed }: Recovery) {
  const { journal } = participants[0]!;
  const plan = journal.plan === undefined ? undefined : parseJournalPlan(journal);
  return {
    cluster: journal.choices.cluster,
    snapshot: plan?.snapshot ?? null,
    revision: plan?.revision ?? null,
    restoredRevision: plan === undefined ? null : plan.revision + plan.bumpRevision,
    resumed: isResumed,
    hosts: participants.map(({ name, journal: { host, id, newHost } }) => ({
      ...{ host: name, member: host.name, peerUrls: host.peerUrls, blank: newHost !== undefined },
      oldData: `${host.dataDir}/${recoveryFolderNames(id).before}`,
    })),
    unreachable,
  };
}

async function formatPlan(
  { participants, attached, isResumed }: Recovery,
  behind: readonly string[],
): Promise<string[]> {
  const { journal } = participants[0]!;
  const { title, members } = describeNewCluster(journal);
  const plan = journal.plan === undefined ? undefined : parseJournalPlan(journal);
  const lines = [
    ...(isResumed
      ? [`The recovery that began at ${journal.startedAt} was interrupted. Finished steps are skipped.`]
      : []),
    `${title}: a new cluster of ${[...members.keys()].join(', ')}`,
    ...(plan === undefined
      ? []
      : [`It starts at revision ${formatCount(plan.revision + plan.bumpRevision)}.`]),
  ];
  if (behind.length > 0) {
    lines.push(
      `${formatNameList(behind)} will not be in the new cluster. With their old data they could form a second cluster that accepts writes.`,
      'Keep them off and out of the load balancer. They can return later with --rejoin.',
    );
  }
  for (const each of participants.filter(({ journal: { done } }) => !done.includes('files'))) {
    const { newHost } = each.journal;
    const missing = (await attached.listMissing(each, each.journal)).map(({ name }) => `/${name}`);
    if (newHost !== undefined) {
      lines.push(
        `${each.name} is blank and becomes the control-plane node ${newHost.name} at ${newHost.address}. Point the load balancer at that address.`,
        `It gets new certificates and ${plural(missing.length, 'attached file')}: ${missing.join(', ')}`,
      );
    } else if (missing.length > 0)
      lines.push(`${each.name} gets the attached files that it lacks: ${missing.join(', ')}`);
  }
  return [...lines, ...describeUnmanagedClients(journal.host)];
}

/** k3s, RKE2 and OpenShift restore etcd with their own commands, which need a snapshot file on the first host. */
async function printDistributionProcedure(
  { options, report, signal }: RecoverInvocation,
  { name, member, run }: RemoteHost,
  snapshot: OpenedSnapshot | undefined,
): Promise<ExitCode> {
  if (snapshot === undefined || options.fromMember === true) {
    throw new CliError(
      'recover.nothing-there',
      `${member!.kind} has its own command to continue from a member`,
      {
        advice: 'Omit --from-member. The printed procedure includes that command.',
      },
    );
  }
  const { id, cluster } = snapshot.summary;
  const procedure = (await buildDistributionProcedure(member!, snapshot.summary, (file) =>
    run.hasFile(file),
  ))!;
  const { data } = await run.inspectMember(member!);
  const highest = Math.max(
    await findRevisionToExceed(snapshot, options, signal),
    typeof data === 'string' ? 0 : data.revision,
  );
  const bumpRevision = options.bumpRevision ?? defaultCommandBump(snapshot, highest);
  const restore = [
    PROGRAM,
    'restore',
    id,
    ...revisionArguments(snapshot),
    ...storeArguments(options.store),
    '--cluster',
    cluster,
    ...ownerKeyArguments(options),
  ];
  const receive = `sudo install -D -m 600 /dev/stdin ${shellCommand([`${procedure.folder}/${procedure.file}`])}`;
  const copy: Handover['commands'][number] = {
    title: 'Copy the snapshot',
    on: 'elsewhere',
    where: 'this machine',
    why: `Write the snapshot file, and copy it to ${name}, where the restore takes place.`,
    command: [
      shellCommand([...restore, '--bump-revision', String(bumpRevision), '--output', procedure.file]),
      `${shellCommand(['ssh', name, receive])} < ${procedure.file} && rm ${procedure.file}`,
    ].join('\n  '),
  };
  const next = [copy, ...procedure.commands];
  // --json: with --ssh, for a distribution with its own restore procedure
  report.answer(
    {
      snapshot: id,
      cluster,
      distribution: member!.kind,
      bumpRevision,
      needs: procedure.needs,
      next,
      withoutBackup: procedure.withoutBackup,
    },
    () =>
      [
        `${name} runs ${member!.kind}, which restores etcd with its own commands. Nothing has been restored yet.`,
        ...(procedure.withoutBackup.length === 0
          ? []
          : [
              "If a member's data is intact, it is newer than any backup. To continue from it:",
              formatHandoverCommands(procedure.withoutBackup),
            ]),
        `To restore snapshot ${id} (${procedure.source}):`,
        formatHandoverCommands(next),
        ...procedure.needs.map(({ path, what }) => `${name} also needs ${path}: ${what}.`),
      ].join('\n\n'),
  );
  return 0;
}
