import { formatNameList } from '@etcd-kloset/errors';
import { recordKeyChange, clusterByName } from '@etcd-kloset/kloset';
import { formatChecks, hasFailed, runOnAll } from '@etcd-kloset/recover';
import { toPortableAddress } from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { checkInstallation, type SetupCheck } from './check-hosts.ts';
import { buildHostS3Policy, confirmPlan, suggestRetentionSetupCommand } from './confirm-plan.ts';
import { SetupError } from './errors.ts';
import { formatPolicy, printHostPolicy } from './host-policy.ts';
import { hasStoreConfigured, type Host, requireNoForeignUnits, withHosts } from './hosts.ts';
import { installOrRollBack, RUN_AGAIN } from './install.ts';
import { type JoinFile, readJoinFile, writeJoinFile } from './join-file.ts';
import { joinHosts } from './join.ts';
import { type Plan, planSetup } from './plan.ts';
import { describeRiskWithoutObjectLock, describeLock } from './protection.ts';
import { writeRecoverySheet } from './recovery-sheet.ts';
import { requireSelectedCluster } from './selected-cluster.ts';
import { type Session, type SetupRequest, startSession } from './session.ts';
import { checkTotalLoss, isMissingForTotalLoss } from './total-loss.ts';
import { testAccessOnHosts } from './trial.ts';
import { checkIsolation, mayExceedPolicy, probeIsolation } from './check-isolation.ts';

type ExitCode = 0 | 1;

/** Installs, checks or removes the backups of one cluster. */
export async function runSetup(request: SetupRequest): Promise<ExitCode> {
  const session = startSession(request);
  const { options, report } = session;
  try {
    if (options.printPolicy === true) return await printHostPolicy(session);
    const joinFile = options.join === undefined ? undefined : await readJoinFile(options.join, report.warn);
    return await withHosts(session, async (hosts, unreachable) => {
      if (options.check === true || options.remove === true || options.writeJoinFile !== undefined)
        for (const { name, variables } of hosts) requireSelectedCluster(options, name, variables);
      if (options.check !== true) {
        const exitCode = await (options.writeJoinFile === undefined
          ? changeHosts(session, hosts, joinFile)
          : writeJoinFile(session, hosts, options.writeJoinFile));
        // After a failure, the next attempt uses the uploaded program again.
        if (exitCode === 0)
          await runOnAll(session, hosts, ({ operations }) => operations.removeUploadedPrograms());
        return exitCode;
      }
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

async function changeHosts(
  session: Session,
  hosts: readonly Host[],
  joinFile: JoinFile | undefined,
): Promise<ExitCode> {
  if (session.options.remove === true) return removeInstallation(session, hosts);
  if (joinFile !== undefined) return joinHosts(session, hosts, joinFile);
  return installOnHosts(session, await confirmPlan(session, await planSetup(session, hosts)));
}

function installOnHosts(session: Session, confirmedPlan: Plan): Promise<ExitCode> {
  const { report } = session;
  const { role, hosts, address, survey, cluster, secondStore } = confirmedPlan;
  report.adviseOnFailure(() => `No host was changed. ${RUN_AGAIN}`);
  return survey.withStore<ExitCode>(address, async (store, keys) => {
    if (secondStore?.state === 'new')
      await session.withSecondStore(secondStore.address, store, () => Promise.resolve());
    const plan = await testAccessOnHosts(session, { ...confirmedPlan, survey: { ...survey, keys } }, keys);
    const clusterInStore = role === 'member' ? clusterByName(store, keys.ring, cluster!) : undefined;
    const { checks: hostChecks, rollback } = await installOrRollBack(
      session,
      plan,
      keys,
      store,
      clusterInStore,
    );
    const isInstalled = rollback === undefined;
    if (isInstalled)
      await recordKeyChange(
        store,
        keys.ring,
        { detail: `setup installed keys on ${formatNameList(hosts.map(({ name }) => name))}`, cluster },
        report,
      );
    // After a rollback, the earlier recovery sheet still applies.
    const recoverySheetFile =
      isInstalled && clusterInStore !== undefined
        ? await writeRecoverySheet(session, plan, clusterInStore)
        : undefined;
    // Missing files can be the cause of an open problem, and these checks then say which hosts to add.
    const totalLossChecks =
      clusterInStore === undefined || hostChecks.some((check) => check.name !== 'health' && hasFailed(check))
        ? []
        : await checkTotalLoss(clusterInStore, hosts[0]!.member!.kind, session.signal);
    const writesOutside = isInstalled ? await probeIsolation(plan, session.signal) : undefined;
    const needsPolicy = writesOutside !== undefined && mayExceedPolicy(plan, writesOutside);
    const checks = [
      ...hostChecks,
      ...totalLossChecks,
      ...(isInstalled ? [checkObjectLockProtection(plan), ...checkIsolation(plan, writesOutside)] : []),
    ];
    const hasPassed = !checks.some(hasFailed);
    report.answer(
      {
        ok: hasPassed,
        installed: isInstalled,
        store: toPortableAddress(store.storage.url),
        storeId: store.id,
        secondStore: secondStore === undefined ? null : toPortableAddress(secondStore.address),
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
          ...(isInstalled ? listNextSteps(session, plan, recoverySheetFile, needsPolicy) : []),
          rollback ?? formatVerdict(plan, checks),
        ].join('\n\n'),
    );
    return hasPassed ? 0 : 1;
  });
}

function checkObjectLockProtection({ protection, address }: Plan): SetupCheck {
  const { lock, isLockEnforced } = protection;
  const name = 'protection';
  if (lock === undefined)
    return {
      name,
      status: 'warning',
      detail: describeRiskWithoutObjectLock(protection, detectStorageKind(address)!),
    };
  return {
    name,
    status: isLockEnforced.answer === 'yes' ? 'passed' : 'warning',
    detail: describeLock(protection),
  };
}

function listNextSteps(
  { options }: Session,
  plan: Plan,
  recoverySheetFile: string | undefined,
  needsPolicy: boolean,
): string[] {
  const hostS3Policy = needsPolicy ? buildHostS3Policy(plan) : undefined;
  const retentionCommand = suggestRetentionSetupCommand(plan);
  const newOwnerKeyFile = plan.survey.newKeyFiles[0];
  const isOwner = plan.survey.keys?.ring.role === 'owner';
  return [
    hostS3Policy && `The hosts' credentials need only this IAM policy:\n${formatPolicy(hostS3Policy)}`,
    hostS3Policy &&
      newOwnerKeyFile &&
      'This IAM policy is narrower than one that was printed before the store existed, so use it instead.',
    retentionCommand &&
      `The hosts delete nothing, so the store grows unless the services maintain it. To install retention on a machine outside the cluster, with credentials that can delete, run:\n  ${retentionCommand}`,
    recoverySheetFile && !isOwner
      ? `Give the recovery sheet ${recoverySheetFile} to the store's owner, whose key a recovery needs.`
      : recoverySheetFile &&
        `Keep the owner key${newOwnerKeyFile === undefined ? '' : ` ${newOwnerKeyFile}`} and the recovery sheet ${recoverySheetFile} in two places outside the cluster. ` +
          `Without the key, no backup can be restored.${options.ssh.length === 0 ? ' Then delete the key from this host.' : ''}`,
  ].filter((step) => step !== undefined);
}

function formatVerdict({ role, cluster }: Plan, checks: readonly SetupCheck[]): string {
  if (checks.some(hasFailed))
    return 'The setup is not complete. Correct what has failed, and run the same command again.';
  if (checks.some(isMissingForTotalLoss))
    return `The data of ${cluster!} is backed up, but the backup alone cannot replace lost hosts. See the warnings above.`;
  return role === 'member' ? `The cluster ${cluster!} is backed up.` : 'Retention is installed.';
}

async function removeInstallation(session: Session, hosts: readonly Host[]): Promise<ExitCode> {
  requireNoForeignUnits(hosts);
  // An interrupted removal may have left only the program.
  const installedHosts = hosts.filter((host) => hasStoreConfigured(host) || host.program.state !== 'missing');
  const installedHostNames = installedHosts.map(({ name }) => name);
  if (installedHosts.length === 0) {
    await runOnAll(session, hosts, ({ operations }) => operations.removeUploadedPrograms());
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
