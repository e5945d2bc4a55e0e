import { formatNameList } from '@etcd-kloset/errors';
import { clusterByName, createOwnerRing } from '@etcd-kloset/kloset';
import { formatChecks, hasFailed, runOnAll } from '@etcd-kloset/recover';
import { toPortableAddress } from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { checkInstallation, type SetupCheck } from './check-hosts.ts';
import {
  confirmPlan,
  buildHostS3Policy,
  suggestRetentionSetupCommand,
  formatPolicy,
} from './confirm-plan.ts';
import { SetupError } from './errors.ts';
import { buildHostFiles } from './host-files.ts';
import { type Host, requireNoForeignUnits, withHosts } from './hosts.ts';
import { hasStoreConfigured, type Plan, planSetup } from './plan.ts';
import { describeRiskWithoutObjectLock, describeLock } from './protection.ts';
import { writeRecoverySheet } from './recovery-sheet.ts';
import { type Session, type SetupRequest, startSession } from './session.ts';
import { startAndTestUnits } from './start-and-test.ts';

type ExitCode = 0 | 1;

/** Installs, checks or removes the backups of one cluster. */
export async function runSetup(request: SetupRequest): Promise<ExitCode> {
  const session = startSession(request);
  const { options, report } = session;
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
    session.waits.stop();
  }
}

function installOnHosts(session: Session, plan: Plan): Promise<ExitCode> {
  const { report } = session;
  const { role, hosts, address, survey, cluster } = plan;
  report.adviseOnFailure(
    () => 'The setup is not complete. Correct the cause, and run the same command again.',
  );
  return survey.withStore<ExitCode>(address, async (store, bundle) => {
    const recoverySheetFile = role === 'member' ? await writeRecoverySheet(session, plan, store) : undefined;
    report.note(`installing on ${formatNameList(hosts.map(({ name }) => name))}`);
    await runOnAll(session, hosts, (host) =>
      host.operations.install(buildHostFiles(plan, host, bundle, session.archive)),
    );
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
  const newOwnerKeyFile = plan.survey.newKeyFiles[0];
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
    throw new SetupError(
      'setup.not-installed',
      `nothing is installed on ${formatNameList(hosts.map(({ name }) => name))}`,
    );
  }
  await session.confirm(
    `Plan: stop all backups on ${formatNameList(installedHostNames)}, and remove the units, keys, credentials and program there. The store stays.`,
  );
  await runOnAll(session, installedHosts, ({ operations }) => operations.remove());
  // --json: with --remove
  session.report.done(
    { removed: installedHostNames },
    () => `removed the installation from ${formatNameList(installedHostNames)}; the store is unchanged`,
  );
  return 0;
}
