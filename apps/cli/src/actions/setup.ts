import { runSetup } from '@etcd-kloset/setup';
import { type Action, type Invocation } from '../commands/command.ts';
import { endpointOptions, retentionOptions, type setupOptions } from '../commands/setup.ts';
import { findIgnoredSettings } from '../host/host-variables.ts';
import { toFlagName } from '../options/option.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { listRememberedClusters, rememberCluster } from '../remembered/cluster-files.ts';
import { recallAddress } from '../remembered/match-address.ts';
import { BACKUP_UNIT, LAUNCHER } from '../setup/archive-files.ts';
import { buildConnection, parseStatusPolicy, parsePolicyVariables } from '../setup/host-options.ts';
import { listUsedKeyFiles, openGivenKeys, surveyStore } from '../setup/owner-store.ts';
import { findStoreId, withSecondStore } from '../setup/second-store.ts';
import { UsageError } from '../usage-error.ts';
import { parseRetentionRules } from '../store/retention-rules.ts';

/** Hands the command line, the owner key and the terminal to `libs/control-plane/setup`. */
export const setup: Action<typeof setupOptions> = (invocation) => {
  requireCompatibleSetupOptions(invocation);
  const { options, environment, report, ask, signal } = invocation;
  return runSetup({
    options: { ...options, retention: parseRetentionRules(options) },
    environment,
    archive: { launcher: LAUNCHER, backupUnit: BACKUP_UNIT },
    surveyStore: (address, { mayCreate }) => surveyStore(invocation, address, mayCreate),
    findStoreId: (address) => findStoreId(invocation, address),
    withSecondStore: (address, first, work) => withSecondStore(invocation, address, first, work),
    recallAddress: async (address) => recallAddress(await listRememberedClusters(environment), address),
    openGivenKeys: (address) => openGivenKeys(invocation, address),
    rememberCluster: (cluster) =>
      rememberCluster(
        {
          ...cluster,
          member: options.member,
          sshProgram: options.sshProgram,
          ...listUsedKeyFiles(invocation),
        },
        environment,
      ),
    parsePolicyVariables,
    parseStatusPolicy,
    findIgnoredSettings,
    buildConnection,
    confirm: (plan) => requireUserConfirmation(invocation, plan, 'setup.not-agreed'),
    ask,
    report,
    signal,
  });
};

function requireCompatibleSetupOptions({ options, sourceOf }: Invocation<typeof setupOptions>): void {
  if (sourceOf('ssh') === 'command line' && options.ssh.length === 0)
    throw new UsageError('--ssh names no host.');
  const repeatedHost = options.ssh.find((name, index) => options.ssh.indexOf(name) !== index);
  if (repeatedHost !== undefined)
    throw new UsageError(`${repeatedHost} is named twice.`, 'Name each host once.');
  const connectionOption = (Object.keys(endpointOptions) as (keyof typeof endpointOptions)[]).find(
    (name) => sourceOf(name) === 'command line',
  );
  if (connectionOption !== undefined && options.endpoints.length === 0)
    throw new UsageError(
      connectionOption === 'endpoints'
        ? '--endpoints is empty.'
        : `${toFlagName(connectionOption)} needs --endpoints.`,
    );
  if (connectionOption !== undefined && options.retentionOnly === true)
    throw new UsageError('--retention-only and --endpoints cannot be combined.');
  const [modeOption, secondModeOption] = (['check', 'remove', 'join', 'writeJoinFile'] as const).filter(
    (name) => options[name] !== undefined && options[name] !== false,
  );
  const installOnlyOptions = [
    'printPolicy',
    'secondStore',
    ...Object.keys(endpointOptions),
    'interval',
    'heartbeat',
    'notify',
    'hostCredentials',
    'secondStoreCredentials',
    'allowDelete',
    ...Object.keys(retentionOptions),
    ...(options.join === undefined ? [] : ['store', 'cluster', 'retentionOnly']),
  ];
  const conflictingOption =
    secondModeOption ??
    installOnlyOptions.find((name) => sourceOf(name as keyof typeof options) === 'command line');
  if (modeOption !== undefined && conflictingOption !== undefined)
    throw new UsageError(
      `${toFlagName(modeOption)} and ${toFlagName(conflictingOption)} cannot be combined.`,
    );
}
