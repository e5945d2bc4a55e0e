import { formatNameList } from '@etcd-kloset/errors';
import { clusterByName, createOwnerRing } from '@etcd-kloset/kloset';
import { formatChecks, hasFailed, runOnAll, WaitNotices } from '@etcd-kloset/recover';
import { toPortableAddress } from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { retentionOptions, type setupOptions } from '../commands/setup.ts';
import { toFlagName } from '../options/option.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { checkInstallation, type SetupCheck } from '../setup/check-hosts.ts';
import {
  confirmPlan,
  buildHostS3Policy,
  suggestRetentionSetupCommand,
  formatPolicy,
} from '../setup/confirm-plan.ts';
import { buildHostFiles } from '../setup/host-files.ts';
import { type Host, requireNoForeignUnits, type Session, withHosts } from '../setup/hosts.ts';
import { withOwnerStore } from '../setup/owner-store.ts';
import { hasStoreConfigured, type Plan, planSetup } from '../setup/plan.ts';
import { describeRiskWithoutObjectLock, describeLock } from '../setup/protection.ts';
import { writeRecoverySheet } from '../setup/recovery-sheet.ts';
import { startAndTestUnits } from '../setup/start-and-test.ts';
import { UsageError } from '../usage-error.ts';

export const setup: Action<typeof setupOptions> = async (invocation) => {
  requireCompatibleSetupOptions(invocation);
  const { options, report, ask } = invocation;
  const waitNotices = new WaitNotices(report.note);
  const session: Session = {
    ...invocation,
    waits: waitNotices,
    ask: ask && ((question) => waitNotices.muteDuringPrompt(ask(question))),
    report: {
      ...report,
      note(sentence) {
        waitNotices.resetSilenceTimer();
        report.note(sentence);
      },
    },
  };
  try {
    return await withHosts(session, async (hosts, unreachable) => {
      if (options.remove === true) return removeInstallation(session, hosts);
      if (options.check !== true)
        return installOnHosts(session, await confirmPlan(session, await planSetup(session, hosts)));
      const checks: SetupCheck[] = [
        ...unreachable.map(
          ({ name, reason }) => ({ name: 'hosts', status: 'failed', detail: `${name}: ${reason}` }) as const,
        ),
        ...(await checkInstallation(session, hosts)),
      ];
      const hasPassed = !checks.some(hasFailed);
      // --json: with --check
      report.answer({ ok: hasPassed, checks }, () => formatChecks(checks));
      return hasPassed ? 0 : 1;
    });
  } finally {
    waitNotices.stop();
  }
};

function requireCompatibleSetupOptions({ options, sourceOf }: Invocation<typeof setupOptions>): void {
  if (sourceOf('ssh') === 'command line' && options.ssh.length === 0)
    throw new UsageError('--ssh names no host.');
  const repeatedHost = options.ssh.find((name, index) => options.ssh.indexOf(name) !== index);
  if (repeatedHost !== undefined)
    throw new UsageError(`${repeatedHost} is named twice.`, 'Name each host once.');
  const [checkOrRemoveOption, secondModeOption] = (['check', 'remove'] as const).filter(
    (name) => options[name] === true,
  );
  const installOnlyOptions = [
    'interval',
    'heartbeat',
    'notify',
    'hostCredentials',
    'allowDelete',
    ...Object.keys(retentionOptions),
  ];
  const conflictingOption =
    secondModeOption ??
    installOnlyOptions.find((name) => sourceOf(name as keyof typeof options) === 'command line');
  if (checkOrRemoveOption !== undefined && conflictingOption !== undefined)
    throw new UsageError(`--${checkOrRemoveOption} and ${toFlagName(conflictingOption)} cannot be combined.`);
}

function installOnHosts(session: Session, plan: Plan): Promise<ExitCode> {
  const { report } = session;
  const { role, hosts, address, survey: storeSurvey, cluster } = plan;
  report.adviseOnFailure(
    () => 'The setup is not complete. Correct the cause, and run the same command again.',
  );
  return withOwnerStore<ExitCode>(session, address, storeSurvey, async (store, bundle) => {
    const recoverySheetFile = role === 'member' ? await writeRecoverySheet(session, plan, store) : undefined;
    report.note(`installing on ${formatNameList(hosts.map(({ name }) => name))}`);
    await runOnAll(session, hosts, (host) => host.operations.install(buildHostFiles(plan, host, bundle)));
    const clusterInStore =
      role === 'member' ? clusterByName(store, createOwnerRing(bundle), cluster!) : undefined;
    const checks = [
      ...(await startAndTestUnits(session, plan, clusterInStore)),
      checkObjectLockProtection(plan),
    ];
    const hasPassed = !checks.some(hasFailed);
    report.answer(
      {
        ok: hasPassed,
        store: toPortableAddress(store.storage.url),
        storeId: store.id,
        cluster: cluster ?? null,
        hosts: hosts.map(({ name }) => name),
        lock: plan.protection.lock ?? null,
        policy: buildHostS3Policy(plan) ?? null,
        retentionCommand: suggestRetentionSetupCommand(plan) ?? null,
        recoverySheet: recoverySheetFile ?? null,
        checks,
      },
      () =>
        [
          formatChecks(checks),
          ...listNextSteps(session, plan, recoverySheetFile),
          formatVerdict(plan, hasPassed),
        ].join('\n\n'),
    );
    return hasPassed ? 0 : 1;
  });
}

function checkObjectLockProtection({ protection, address }: Plan): SetupCheck {
  return protection.lock === undefined
    ? {
        name: 'protection',
        status: 'warning',
        detail: describeRiskWithoutObjectLock(protection, detectStorageKind(address)!),
      }
    : { name: 'protection', status: 'passed', detail: describeLock(protection.lock) };
}

function listNextSteps({ options }: Session, plan: Plan, recoverySheetFile: string | undefined): string[] {
  const [hostS3Policy, retentionCommand] = [buildHostS3Policy(plan), suggestRetentionSetupCommand(plan)];
  const newOwnerKeyFile = plan.survey.newOwners.find((owner) => owner.kind === 'identity')?.file;
  const hasOperatorCredentials = plan.hosts.some(({ access }) => access.origin === 'this machine');
  const policyAdvice = hasOperatorCredentials
    ? "The hosts have this machine's access key. If it allows more than this policy, replace it with --host-credentials:"
    : "The hosts' credentials need only this policy:";
  return [
    hostS3Policy && `${policyAdvice}\n${formatPolicy(hostS3Policy)}`,
    retentionCommand &&
      `The hosts delete nothing, so the store grows. To install retention on a machine outside the cluster, run:\n  ${retentionCommand}`,
    recoverySheetFile &&
      `Keep the owner key${newOwnerKeyFile === undefined ? '' : ` ${newOwnerKeyFile}`} and the recovery sheet ${recoverySheetFile} in two places outside the cluster. ` +
        `Without the key, no backup can be restored.${options.ssh.length === 0 ? ' Then delete the key from this host.' : ''}`,
  ].filter((step) => step !== undefined);
}

function formatVerdict({ role, cluster }: Plan, ok: boolean): string {
  if (!ok) return 'The setup is not complete. Correct what has failed, and run the same command again.';
  return role === 'member' ? `The cluster ${cluster!} is backed up.` : 'Retention is installed.';
}

async function removeInstallation(session: Session, hosts: readonly Host[]): Promise<ExitCode> {
  requireNoForeignUnits(hosts);
  // An interrupted removal may have left only the program.
  const installedHosts = hosts.filter((host) => hasStoreConfigured(host) || host.program.state !== 'missing');
  const installedHostNames = installedHosts.map(({ name }) => name);
  if (installedHosts.length === 0) {
    throw new CliError(
      'setup.not-installed',
      `nothing is installed on ${formatNameList(hosts.map(({ name }) => name))}`,
    );
  }
  await requireUserConfirmation(
    session,
    `Plan: stop all backups on ${formatNameList(installedHostNames)}, and remove the units, keys, credentials and program there. The store stays.`,
    'setup.not-agreed',
  );
  await runOnAll(session, installedHosts, ({ operations }) => operations.remove());
  // --json: with --remove
  session.report.done(
    { removed: installedHostNames },
    () => `removed the installation from ${formatNameList(installedHostNames)}; the store is unchanged`,
  );
  return 0;
}
