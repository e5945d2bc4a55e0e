import { DISTRIBUTION_NAMES } from '@etcd-kloset/hosts/distributions';
import {
  apiOptions,
  asOfOption,
  cacheOptions,
  clusterOption,
  ownerKeyOptions,
  outputOptions,
  revisionOption,
  optionalStoreOption,
} from '../options/shared-options.ts';
import {
  confirmationFlag,
  choiceOption,
  flagOption,
  listOption,
  valueOption,
  withHelpGroup,
} from '../options/option.ts';
import { duration, parseWholeNumber } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

/** Accepts any ssh destination that ssh cannot mistake for an option. */
function parseSshDestination(text: string): string {
  if (text.startsWith('-')) throw new Error('is not an ssh destination such as cp1 or admin@10.0.0.1');
  return text;
}

/** The options that say where the hosts are. `setup` and `clusters add` take them too, under other headings. */
export const hostOptions = {
  ssh: listOption(
    'HOST,…',
    'recover these control-plane hosts from this machine, over ssh',
    parseSshDestination,
    {
      commas: true,
      commandLineOnly: true,
    },
  ),
  apiServers: listOption(
    'HOST,…',
    'the control-plane hosts, if the --ssh hosts run only etcd',
    parseSshDestination,
    { commas: true, commandLineOnly: true },
  ),
  sshProgram: valueOption(
    'FILE',
    "the release archive for the hosts, if their platform is not this machine's",
    undefined,
    { completes: 'file' },
  ),
  member: valueOption(
    'UNIT|MANIFEST',
    'the systemd unit or static pod manifest of etcd, if several run on this host',
  ),
  hostRoot: valueOption(
    'DIR',
    "where the host's root file system is mounted, when run in a pod (default: /)",
    undefined,
    {
      completes: 'folder',
    },
  ),
} as const;

export const recoverOptions = {
  ...withHelpGroup('Options for a recovery from your workstation', {
    ssh: hostOptions.ssh,
    apiServers: hostOptions.apiServers,
    sshProgram: hostOptions.sshProgram,
  }),
  ...withHelpGroup('Options for a recovery on this host, without --ssh', {
    recoveryPlan: valueOption(
      'FILE',
      'follow the recovery plan that the first host wrote to this file',
      undefined,
      {
        completes: 'file',
      },
    ),
    name: valueOption('NAME', 'name of the member on this host (default: detected)'),
    initialCluster: valueOption(
      'NAME=URL,…',
      'all members of the new cluster with their peer URLs (default: from etcd or the last snapshot)',
    ),
    initialAdvertisePeerUrls: valueOption(
      'URL,…',
      'peer URLs of the member on this host (default: detected)',
    ),
  }),
  ...withHelpGroup('Options that select another mode', {
    rehearse: flagOption('test the recovery on a spare host, without a network, and remove it again', {
      commandLineOnly: true,
    }),
    check: flagOption('only check that etcd, Kubernetes and the backups work', { commandLineOnly: true }),
    rejoin: listOption(
      'HOST,…',
      'join these returning hosts to the cluster of the --ssh hosts',
      parseSshDestination,
      {
        commas: true,
        commandLineOnly: true,
      },
    ),
    undo: flagOption('restore the data that the last recovery on this host moved aside', {
      commandLineOnly: true,
    }),
  }),
  ...withHelpGroup('Options that choose what is restored', {
    ...revisionOption,
    fromMember: flagOption('recover from the data of the member on this host instead of a snapshot', {
      commandLineOnly: true,
    }),
    restoreManifests: flagOption(
      "roll a Kubernetes upgrade back: also restore the backup's control-plane manifests and kubelet configuration",
      { commandLineOnly: true },
    ),
    keepLeases: flagOption(
      'also restore the leases that would have expired since the restore point, and their keys',
      { commandLineOnly: true },
    ),
    bumpRevision: valueOption(
      'N',
      'amount to add to the revision (default: enough billions to exceed every known revision)',
      parseWholeNumber,
    ),
  }),
  ...withHelpGroup('Options for the plan and its confirmation', {
    dryRun: flagOption('only show the plan', { letter: 'n', commandLineOnly: true }),
    yes: confirmationFlag('do not ask for confirmation'),
    acceptDataLoss: confirmationFlag(
      'proceed although the plan warns of an avoidable loss, such as a needless rollback, a restore during an intrusion alarm, or a --rejoin of hosts with newer writes',
    ),
    otherCluster: confirmationFlag(
      'restore a backup that shares no member, certificate authority or data with the hosts',
    ),
    dropOtherMembers: flagOption(
      'form the cluster from this host, or the reachable --ssh hosts, without the other members',
      {
        commandLineOnly: true,
      },
    ),
  }),
  ...withHelpGroup('Options for the final checks, and for --check', {
    requireChecks: flagOption('exit with 1 if a check fails (default: yes)'),
    checkTimeout: valueOption('TIME', 'how long to wait for the checks to pass (default: 5m)', duration),
  }),
  ...withHelpGroup('Options that override what is detected on a host', {
    distribution: choiceOption(
      'NAME',
      'how etcd is run on this host (default: detected)',
      DISTRIBUTION_NAMES,
    ),
    member: hostOptions.member,
    dataDir: valueOption('DIR', 'data directory of etcd on this host (default: detected)', undefined, {
      completes: 'folder',
    }),
    walDir: valueOption('DIR', 'WAL directory of etcd, if it is separate (default: detected)', undefined, {
      completes: 'folder',
    }),
    etcdutl: valueOption(
      'PATH',
      'the etcdutl to use (default: the best match on this host, including container images)',
      undefined,
      {
        completes: 'file',
      },
    ),
    hostRoot: hostOptions.hostRoot,
  }),
  // `--undo` works without a store.
  ...optionalStoreOption,
  ...apiOptions,
  ...clusterOption,
  ...asOfOption,
  ...cacheOptions,
  ...ownerKeyOptions,
  ...outputOptions,
} as const;

export const recover = defineCommand({
  name: 'recover',
  about: 'recover etcd or a control plane from a backup, and check it',
  details: `With --ssh it recovers all control-plane hosts from your workstation, and the key and the store's credentials stay there.
Without --ssh, run it as root on each host in turn: the first one writes a recovery plan, which the others get with --recovery-plan.

It shows a diagnosis and a plan, and asks before it changes anything. The old data is moved aside and never deleted, and --undo restores it.
After an interruption the same command resumes. For k3s, RKE2, OpenShift and Talos it prints their own procedure.`,
  arguments: [
    {
      name: '[SNAPSHOT]',
      about: '`latest`, a snapshot id or an id prefix (default: asks if there is a choice)',
      completes: 'nothing',
    },
  ],
  options: recoverOptions,
  examples: [
    {
      what: 'all hosts, from your workstation',
      line: 'recover --ssh cp1,cp2,cp3 --store s3://backups/etcd --cluster prod --key-file identity.txt',
    },
    { what: 'the same, for a cluster that this machine remembers', line: 'recover --cluster prod' },
    {
      what: 'a rehearsal, while production runs',
      line: 'recover --rehearse --ssh spare --store s3://backups/etcd --cluster prod --key-file identity.txt',
    },
    { what: 'a host that was down during the recovery', line: 'recover --ssh cp1 --rejoin cp3' },
    { what: 'only run the checks', line: 'recover --ssh cp1,cp2,cp3 --check' },
    {
      what: 'without ssh: the first host',
      line: 'recover --store s3://backups/etcd --cluster prod --key-file identity.txt',
    },
    {
      what: 'without ssh: each other host',
      line: 'recover --store s3://backups/etcd --key-file identity.txt --recovery-plan etcd-recovery-plan.txt',
    },
    {
      what: 'point-in-time recovery to just before a mistake at revision 8112007',
      line: 'recover latest --revision 8112006 --store s3://backups/etcd --cluster prod --key-file identity.txt',
    },
    {
      what: 'roll back a failed Kubernetes upgrade that began at 14:00',
      line: 'recover --time 2026-11-24T13:55:00Z --restore-manifests --ssh cp1,cp2,cp3 --store s3://backups/etcd --key-file identity.txt',
    },
    { what: 'undo the recovery', line: 'recover --ssh cp1,cp2,cp3 --undo' },
  ],
  load: async () => (await import('../actions/recover.ts')).recover,
});

export const agentOptions = { hostRoot: hostOptions.hostRoot } as const;

export const recoverAgent = defineCommand({
  name: 'recover-agent',
  about: 'serve `recover --ssh`, which starts this command on each host',
  arguments: [],
  options: agentOptions,
  examples: [{ what: 'as `recover --ssh` starts it', line: 'recover-agent --host-root /' }],
  load: async () => (await import('../actions/agents.ts')).runRecoveryAgent,
});

export const rehearsalSandbox = defineCommand({
  name: 'rehearsal-sandbox',
  about: 'serve `recover --rehearse`, which starts this command without a network',
  arguments: [],
  options: {},
  examples: [{ what: 'as `recover --rehearse` starts it', line: 'rehearsal-sandbox' }],
  load: async () => (await import('../actions/agents.ts')).runRehearsalSandbox,
});
