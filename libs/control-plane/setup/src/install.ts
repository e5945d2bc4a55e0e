/* Installs a tested plan on the hosts, and restores their earlier installation unless the backups work. */
import { describeError, formatNameList } from '@etcd-kloset/errors';
import { type Cluster, type Store } from '@etcd-kloset/kloset';
import { runOnAll } from '@etcd-kloset/recover';
import { type SetupCheck } from './check-hosts.ts';
import { buildHostFiles } from './host-files.ts';
import { hasStoreConfigured } from './hosts.ts';
import { createPingPacer } from './ping-pacer.ts';
import { type Plan } from './plan.ts';
import { type Session } from './session.ts';
import { startAndTestUnits } from './start-and-test.ts';
import { testChannelsOnHosts } from './trial.ts';
import { type SetupKeys } from './setup-keys.ts';
import { recordPlannedPolicies } from './plan-policy.ts';

export const RUN_AGAIN = 'Correct the cause, and run the same command again.';

interface InstallationResult {
  readonly checks: readonly SetupCheck[];
  /** Describes the state of the hosts after a rollback. Undefined if they keep the new installation. */
  readonly rollback: string | undefined;
}

/** @param cluster undefined with `--retention-only` */
export async function installOrRollBack(
  session: Session,
  plan: Plan,
  keys: SetupKeys,
  store: Store,
  cluster: Cluster | undefined,
): Promise<InstallationResult> {
  const { report, archive } = session;
  const { hosts } = plan;
  const pace = createPingPacer(session, plan.channels);
  const channelCheck = await testChannelsOnHosts(session, plan, keys, pace);
  let isCommitted = false;
  const commit = async (): Promise<void> => {
    await recordPlannedPolicies({ store, ring: keys.ring }, plan.policies);
    isCommitted = true;
    report.adviseOnFailure(() => `The setup is not complete. ${RUN_AGAIN}`);
    await runOnAll(session, hosts, ({ operations }) => operations.commit());
  };
  const rollBackUnlessCommitted = async (): Promise<string | undefined> =>
    isCommitted ? undefined : rollBack(session, plan);
  report.note(`installing on ${formatNameList(hosts.map(({ name }) => name))}`);
  report.adviseOnFailure(() => describeUnconfirmedRollback(hosts.map(({ name }) => name)));
  try {
    await runOnAll(session, hosts, (host) =>
      host.operations.install(buildHostFiles(plan, host, keys, archive)),
    );
    // A first installation replaces nothing, and the next run continues with its settings.
    const stopsAtFailure = hosts.some(hasStoreConfigured);
    if (!stopsAtFailure) await commit();
    const checks = await startAndTestUnits(session, plan, { cluster, stopsAtFailure, commit, pace });
    return { checks: [channelCheck, ...checks], rollback: await rollBackUnlessCommitted() };
  } catch (error) {
    const rollback = await rollBackUnlessCommitted();
    if (rollback !== undefined) report.adviseOnFailure(() => rollback);
    throw error;
  }
}

async function rollBack(session: Session, { hosts }: Plan): Promise<string> {
  const unconfirmedNames: string[] = [];
  await runOnAll(session, hosts, ({ name, operations }) =>
    operations.rollBack().catch((error: unknown) => {
      if (!session.signal.aborted) session.report.warn(describeError(error));
      unconfirmedNames.push(name);
    }),
  );
  return unconfirmedNames.length === 0
    ? `The setup was rolled back, so every host has its earlier installation. ${RUN_AGAIN}`
    : describeUnconfirmedRollback(unconfirmedNames.sort());
}

function describeUnconfirmedRollback(hostNames: readonly string[]): string {
  return `A disconnected host restores its earlier installation by itself. That is not confirmed for ${formatNameList(hostNames)}, so run \`setup --check\` for all hosts.`;
}
