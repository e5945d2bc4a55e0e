/* Installs hosts from a join file. It asks nothing, needs no other host, and changes neither the policy nor any backup. */
import { formatNameList, isKlosetError, suggestCommand, toHostCommand } from '@etcd-kloset/errors';
import { CONFIG_FILES, parseEnvironmentFile, updateEnvironmentFile } from '@etcd-kloset/hosts';
import { formatChecks, hasFailed } from '@etcd-kloset/recover';
import { pollUntil } from '@etcd-kloset/timing';
import { checkUnits, type SetupCheck, toFailedCheck } from './check-hosts.ts';
import { SetupError } from './errors.ts';
import { buildUnitFiles } from './host-files.ts';
import { formatHostSettings, type HostSettings, parseHostSettings } from './host-settings.ts';
import { hasStoreConfigured, type Host, requireNoForeignUnits, requireSupportedSystemd } from './hosts.ts';
import { type ClusterMember, type MemberRequest } from './inspect-host.ts';
import { RUN_AGAIN } from './install.ts';
import { type JoinFile } from './join-file.ts';
import { type HostFiles } from './pending-installation.ts';
import { requireSelectedCluster } from './selected-cluster.ts';
import { type Session } from './session.ts';
import { runTestTask } from './trial.ts';
import { type JoinTest, MEMBER_WAIT } from './unit-tasks/test-join.ts';
import { getUnitNameToEnable, listTasks, serviceName } from './units.ts';

interface HostPlan extends Pick<JoinTest, 'outage'> {
  readonly host: Host;
  readonly files: HostFiles;
}

export async function joinHosts(
  session: Session,
  hosts: readonly Host[],
  joinFile: JoinFile,
): Promise<0 | 1> {
  const { report } = session;
  requireNoForeignUnits(hosts);
  await requireSupportedSystemd(session, hosts);
  report.adviseOnFailure(() => `No host was changed. ${RUN_AGAIN}`);
  const plans: HostPlan[] = [];
  for (const host of hosts) plans.push(await planAndTest(session, host, joinFile));
  report.adviseOnFailure(() => `The setup is not complete. ${RUN_AGAIN}`);
  const checks: SetupCheck[] = [];
  for (const plan of plans) checks.push(...(await installAndStart(plan)));
  const names = hosts.map(({ name }) => name);
  const hasPassed = !checks.some(hasFailed);
  const verdict = hasPassed
    ? `${formatNameList(names)} can take over the backups.`
    : 'The units are installed, and begin to work once the cause is corrected.';
  // --json: with --join
  report.answer({ ok: hasPassed, hosts: names, checks }, () => `${formatChecks(checks)}\n\n${verdict}`);
  return hasPassed ? 0 : 1;
}

async function planAndTest(
  session: Session,
  host: Host,
  { files, etcdClusterId }: JoinFile,
): Promise<HostPlan> {
  const template = parseEnvironmentFile(files[CONFIG_FILES.variables]!);
  requireSelectedCluster(session.options, 'the join file', template);
  const isDifferent = (name: string): boolean => (host.variables[name] ?? template[name]) !== template[name];
  if (isDifferent('ETCD_KLOSET_STORE_ID') || isDifferent('ETCD_KLOSET_CLUSTER'))
    throw new SetupError(
      'setup.conflict',
      `${host.name} backs up to another store or under another name than the join file has`,
      {
        advice: `Use this cluster's own join file. Only if the cluster's backups have moved, run \`${toHostCommand(suggestCommand('setup', [], { remove: true }))}\` on the host first.`,
      },
    );
  const shared = parseHostSettings(files[CONFIG_FILES.settings])!;
  const isEndpointOnly = shared.isEndpointOnly === true;
  const foreignNames = isEndpointOnly ? [] : await host.operations.listForeignVariables(template);
  const sharedText = updateEnvironmentFile(
    files[CONFIG_FILES.variables]!,
    Object.fromEntries(foreignNames.map((name) => [name, host.variables[name]])),
  );
  const member = await waitForMember(session, host, {
    variables: parseEnvironmentFile(sharedText),
    endpointVariables: isEndpointOnly ? {} : undefined,
  });
  const settings: HostSettings = {
    ...shared,
    name: member.name,
    program: host.program.path,
    ...(member.isApiServerOnly === true && {
      apiServers: [...new Set([...(shared.apiServers ?? []), member.name])],
    }),
  };
  const config = {
    ...Object.fromEntries(Object.entries(files).filter(([name]) => name !== CONFIG_FILES.variables)),
    [CONFIG_FILES.settings]: formatHostSettings(settings),
    [CONFIG_FILES.variables]: updateEnvironmentFile(sharedText, member.variables),
  };
  session.report.note(`testing the settings on ${host.name}`);
  const test = JSON.parse(await runTestTask(host, config, 'test-join')) as JoinTest;
  if (test.keyWarning !== undefined) {
    if (hasStoreConfigured(host) && host.files[CONFIG_FILES.writerKey] !== files[CONFIG_FILES.writerKey])
      throw new SetupError(
        'setup.conflict',
        `the join file would give ${host.name} a key from before the last rotation`,
        {
          advice: 'Write a new join file with `etcd-kloset setup --write-join-file FILE`.',
        },
      );
    session.report.warn(test.keyWarning);
  }
  // A recovery changes the id, so the store decides. Nobody repeats the command on a new host, so the file's id applies during an outage.
  const isSameCluster = member.clusterId === (test.etcdClusterId ?? etcdClusterId);
  if (test.outage !== undefined && (hasStoreConfigured(host) || !isSameCluster))
    throw new SetupError('setup.host-failed', `${host.name} cannot reach the store: ${test.outage}`);
  if (!isSameCluster)
    throw new SetupError(
      'setup.conflict',
      `${host.name} belongs to another etcd cluster than the backups of this join file`,
      {
        advice:
          "Use this cluster's own join file. After a recovery onto new hosts, run the `setup` command of the recovery sheet once.",
      },
    );
  const unitFiles = buildUnitFiles(settings, template, session.archive);
  return { host, files: { config, ...unitFiles }, outage: test.outage };
}

function waitForMember(
  { options, report, signal }: Session,
  { operations }: Host,
  connection: Omit<MemberRequest, 'selector'>,
): Promise<ClusterMember> {
  const request = { selector: options.member, ...connection };
  let lastError: unknown;
  const inspect = (): Promise<ClusterMember | undefined> =>
    operations.inspectMember(request).catch((error: unknown) => {
      if (!isKlosetError(error) || !(error.retryable || error.code === 'etcd.learner')) throw error;
      if (lastError === undefined) report.note(`waiting for etcd: ${error.message}`);
      lastError = error;
      return undefined;
    });
  const onTimeout = (): never => {
    throw lastError;
  };
  return pollUntil(inspect, { ...MEMBER_WAIT, onTimeout, signal });
}

async function installAndStart({ host, files, outage }: HostPlan): Promise<SetupCheck[]> {
  const { name, operations } = host;
  await operations.install(files);
  await operations.enableUnits(listTasks('member').map(getUnitNameToEnable));
  await operations.commit();
  const storeCheck: SetupCheck =
    outage === undefined
      ? { name: 'store', status: 'passed', detail: `${name} reaches etcd and the store` }
      : { name: 'store', status: 'failed', detail: `${name}: ${outage}` };
  const unitsCheck = await operations.startUnit(serviceName('status')).then(
    () => checkUnits(host, 'member'),
    (error: unknown) => toFailedCheck('units', error),
  );
  return [storeCheck, ...(await testChannels(host, files)), unitsCheck];
}

async function testChannels(host: Host, { config }: HostFiles): Promise<SetupCheck[]> {
  const names = parseHostSettings(config[CONFIG_FILES.settings])!.channels.map(({ name }) => name);
  if (names.length === 0) return [];
  return runTestTask(host, config, 'test-notification').then(
    () => [
      { name: 'notify', status: 'passed', detail: `${host.name} sent a test to ${formatNameList(names)}` },
    ],
    (error: unknown) => [toFailedCheck('notify', error)],
  );
}
