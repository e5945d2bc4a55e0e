import {
  confirmationFlag,
  flagOption,
  listOption,
  type Option,
  valueOption,
  withHelpGroup,
} from '../options/option.ts';
import {
  cacheOptions,
  clusterOption,
  etcdOptions,
  keyOptions,
  optionalStoreOption,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { backupOptions, labelAndAttachOptions } from './backup.ts';
import { defineCommand } from './command.ts';
import { parseInterval } from './follow.ts';
import { agentOptions, hostOptions, recoverOptions } from './recover.ts';
import { statusOptions } from './status.ts';
import { keepPeriodOptions, limitOptions } from '../options/policy-options.ts';

export const retentionOptions = keepPeriodOptions;

const hostRoot: typeof hostOptions.hostRoot = { ...hostOptions.hostRoot, hidden: true };

/** They describe the hosts, so this machine's variables for etcdctl do not apply. */
export const endpointOptions = {
  endpoints: listOption(
    'URL,…',
    'protect the etcd that the hosts reach at these client URLs, if no unit or static pod describes it',
    undefined,
    { commas: true, commandLineOnly: true },
  ),
  cacert: hostFileOption('CA certificate to verify the members with'),
  cert: hostFileOption('client certificate'),
  key: hostFileOption('private key of the client certificate'),
  user: valueOption('NAME', 'with --endpoints: user name, for a cluster with authentication', undefined, {
    commandLineOnly: true,
  }),
  passwordFile: hostFileOption("file whose first line is the user's password"),
} as const;

function hostFileOption(subject: string): Option<string | undefined> {
  return valueOption('FILE', `with --endpoints: the hosts' ${subject}`, undefined, {
    completes: 'file',
    commandLineOnly: true,
  });
}

export const setupOptions = {
  ...withHelpGroup('Options for all modes that work on hosts', {
    ssh: { ...hostOptions.ssh, about: 'set up these etcd hosts over ssh (default: this host)' },
    yes: recoverOptions.yes,
    member: hostOptions.member,
    sshProgram: hostOptions.sshProgram,
    hostRoot,
  }),
  ...withHelpGroup('Options for installing or changing the backups', {
    heartbeat: valueOption(
      'URL',
      'ping this URL of healthchecks.io, Uptime Kuma or a similar service while the backups are healthy',
    ),
    notify: valueOption('FILE', 'send problems to the `webhooks` of this configuration file', undefined, {
      completes: 'file',
    }),
    hostCredentials: valueOption(
      'FILE',
      "the hosts' own credentials for the store: an S3 access key, an Azure SAS token, or an SSH key (default: keep theirs, or ask)",
      undefined,
      { completes: 'file' },
    ),
    secondStore: valueOption(
      'STORE',
      'copy every snapshot to this store too, which may have an archive class (default: keep that of the hosts)',
      undefined,
      { completes: 'folder', commandLineOnly: true },
    ),
    secondStoreCredentials: valueOption(
      'FILE',
      'the same for the second store (default: keep theirs, use one access key for two S3 stores, or ask)',
      undefined,
      { completes: 'file' },
    ),
    interval: valueOption(
      'TIME',
      'how often continuous backup stores the new changes, from 1s to 1m (default: 1m)',
      parseHostFollowInterval,
    ),
  }),
  ...withHelpGroup('Options for installing or changing retention', {
    allowDelete: confirmationFlag(
      'let the hosts delete backups that no Object Lock protects, and apply retention',
    ),
    retentionOnly: flagOption('install only retention and checks, on a machine outside the cluster', {
      commandLineOnly: true,
    }),
    ...retentionOptions,
  }),
  ...withHelpGroup('Options for installing with --endpoints', endpointOptions),
  ...withHelpGroup('Options for adding a host from a join file', {
    writeJoinFile: valueOption(
      'FILE',
      "only save an installed host's keys, credentials and settings for --join",
      undefined,
      { completes: 'file', commandLineOnly: true },
    ),
    join: valueOption(
      'FILE',
      'install a new host from a join file, without questions, the owner key or the other hosts',
      undefined,
      { completes: 'file', commandLineOnly: true },
    ),
  }),
  ...withHelpGroup('Options that select another mode', {
    check: flagOption('only check the installation', { commandLineOnly: true }),
    remove: flagOption('remove the installation from the hosts, and keep the store', {
      commandLineOnly: true,
    }),
    printPolicy: flagOption(
      "only print the IAM policy for the hosts' access key; with credentials, it reads the bucket's settings",
      { commandLineOnly: true },
    ),
  }),
  ...optionalStoreOption,
  ...clusterOption,
  ...keyOptions,
  ...outputOptions,
} as const;

/**
 * Allows at most one minute: the thresholds for alerts and for a takeover by a standby host assume a new change-log
 * segment every minute.
 */
function parseHostFollowInterval(text: string): number {
  const intervalMs = parseInterval(text);
  if (intervalMs > 60_000) throw new Error('is more than 1m');
  return intervalMs;
}

export const setup = defineCommand({
  name: 'setup',
  about: 'protect a cluster: install backups and monitoring on its hosts',
  details: `Shows a plan and asks first. It creates the store if there is none. It then installs hourly snapshots, continuous
backup, retention, checks and notifications on every host, and tests them.
One host is active, and the others take over if it fails.

The owner key and your credentials for the store stay on this machine. Without a key option, the key is identity.txt, which is generated for a new store. The
cluster is named after the last part of the store's address, unless you give --cluster. If the bucket has Object Lock, backups are
locked for 30 days in compliance mode, unless the address or the bucket sets other terms. Retention keeps 48 hourly, 14
daily, 8 weekly and 12 monthly snapshots, unless you give --keep options.

To add a cluster to an existing store, a writer key is enough. The hosts then leave retention to the services, unless you
also give a maintenance key. The hosts' keys are always valid only for their own cluster.

Run it again to upgrade the program, add a host or change a setting. Settings that you leave out stay as they are, also on
new hosts, because the store has the policy.
If the backups fail with the new settings, the hosts keep their earlier installation.`,
  arguments: [],
  options: setupOptions,
  examples: [
    {
      what: 'three control-plane hosts, from your workstation',
      line: "setup --ssh cp1,cp2,cp3 --store 's3://etcd-backups/prod?region=eu-central-1' --host-credentials hosts.json",
    },
    {
      what: 'on the host of an etcd under Docker Compose',
      line: "setup --endpoints 127.0.0.1:2379 --store 's3://etcd-backups/milvus?region=eu-central-1' --host-credentials hosts.json",
    },
    {
      what: 'add a second store in cold storage',
      line: "setup --cluster prod --second-store 's3://etcd-archive/prod?region=eu-west-1&chunk-class=GLACIER'",
    },
    { what: "replace the hosts' credentials", line: 'setup --ssh cp1,cp2,cp3 --host-credentials hosts.json' },
    { what: 'on a new host, from cloud-init or Ansible', line: 'setup --join join.json' },
    { what: 'check the installation', line: 'setup --ssh cp1,cp2,cp3 --check' },
  ],
  load: async () => (await import('../actions/setup.ts')).setup,
});

export const setupAgent = defineCommand({
  name: 'setup-agent',
  about: 'serve `setup --ssh`, which starts this command on each host',
  arguments: [],
  options: agentOptions,
  examples: [{ what: 'as `setup --ssh` starts it', line: 'setup-agent --host-root /' }],
  load: async () => (await import('../actions/agents.ts')).runSetupAgent,
});

export const healthOptions = {
  ...limitOptions,
  ignoreNamespace: statusOptions.ignoreNamespace,
  ignorePrefix: statusOptions.ignorePrefix,
} as const;

export const runUnitOptions = {
  ...labelAndAttachOptions,
  proof: backupOptions.proof,
  fullEvery: backupOptions.fullEvery,
  verifyChangeLog: backupOptions.verifyChangeLog,
  spoolDir: backupOptions.spoolDir,
  ...storeOption,
  ...clusterOption,
  ...healthOptions,
  ...etcdOptions,
  ...cacheOptions,
  ...keyOptions,
} as const;

export const runUnit = defineCommand({
  name: 'run-unit',
  about: 'do the work of a systemd unit that `setup` has installed',
  arguments: [{ name: 'TASK', about: 'the work to do', completes: 'nothing' }],
  options: runUnitOptions,
  examples: [{ what: 'as etcd-backup.service starts it', line: 'run-unit backup' }],
  load: async () => (await import('../actions/run-unit.ts')).runUnit,
});
