/* Tests the new program, keys, credentials and channels on every host, before any of them is installed. */
import { formatNameList, type Probe } from '@etcd-kloset/errors';
import { type SetupCheck, toFailedCheck } from './check-hosts.ts';
import { confirmPlan } from './confirm-plan.ts';
import { SetupError } from './errors.ts';
import { buildHostFiles } from './host-files.ts';
import { type Host } from './hosts.ts';
import { type HostFiles } from './pending-installation.ts';
import { type PingPacer } from './ping-pacer.ts';
import { type Plan, requireDeletePermissionForRetention } from './plan.ts';
import { combineDeleteProbes } from './probe-permissions.ts';
import { needsConsentToDelete } from './protection.ts';
import { type Session } from './session.ts';
import { type SetupKeys } from './setup-keys.ts';

/**
 * Only a host can find out what its instance role allows, so the operator may have to confirm the plan again.
 *
 * @returns the plan with the hosts' own answer to whether they can delete
 */
export async function testAccessOnHosts(session: Session, plan: Plan, keys: SetupKeys): Promise<Plan> {
  session.report.note('testing the new settings on the hosts');
  const probes: Probe[] = [];
  // The hosts take turns, because they write and delete the same test object.
  for (const host of plan.hosts)
    probes.push(
      JSON.parse(
        await runTestTask(host, buildHostFiles(plan, host, keys, session.archive).config, 'test-access'),
      ) as Probe,
    );
  if (plan.secondStore !== undefined && plan.secondStore.state !== 'kept')
    for (const host of plan.hosts) {
      // The second store takes the place of the first. The hosts extend no locks there.
      const trialPlan = { ...plan, protection: { ...plan.protection, lock: undefined } };
      const trialHost = { ...host, access: { ...host.access, address: host.access.secondAddress! } };
      await runTestTask(
        host,
        buildHostFiles(trialPlan, trialHost, keys, session.archive).config,
        'test-access',
      );
    }
  const protection = { ...plan.protection, canDelete: combineDeleteProbes(probes) };
  requireDeletePermissionForRetention(plan.role, protection.canDelete);
  const testedPlan = { ...plan, protection };
  return needsConsentToDelete(protection) ? confirmPlan(session, testedPlan) : testedPlan;
}

/**
 * Unchanged channels that fail only fail the check, so that an outage of a chat service cannot prevent the replacement
 * of a leaked key.
 *
 * @throws SetupError `setup.host-failed` if a host's channels change, and one of them fails
 */
export async function testChannelsOnHosts(
  session: Session,
  plan: Plan,
  keys: SetupKeys,
  pace: PingPacer,
): Promise<SetupCheck> {
  const { hosts, channels } = plan;
  if (channels.length === 0) {
    const remedy = 'Run the command again with --heartbeat URL or --notify FILE.';
    return { name: 'notify', status: 'warning', detail: 'nobody is notified if backups stop', remedy };
  }
  session.report.note('sending a test notification');
  const failures: string[] = [];
  for (const host of hosts) {
    try {
      await pace(() =>
        runTestTask(host, buildHostFiles(plan, host, keys, session.archive).config, 'test-notification'),
      );
    } catch (error) {
      if (JSON.stringify(host.settings?.channels) !== JSON.stringify(channels)) throw error;
      failures.push(toFailedCheck('notify', error).detail);
    }
  }
  if (failures.length > 0) return { name: 'notify', status: 'failed', detail: failures.join('\n') };
  const detail = `every host sent a test to ${formatNameList(channels.map(({ name }) => name))}`;
  return { name: 'notify', status: 'passed', detail };
}

/** @returns the standard output of the task */
export async function runTestTask(
  host: Host,
  config: HostFiles['config'],
  task: 'test-access' | 'test-join' | 'test-notification',
): Promise<string> {
  const { ok, stdout, stderr } = await host.operations.runTrial({ config, words: ['run-unit', task] });
  if (ok) return stdout;
  throw new SetupError(
    'setup.host-failed',
    `the test on ${host.name} failed: ${stderr.replace(/^(warning|error): /gm, '')}`,
  );
}
