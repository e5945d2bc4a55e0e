import path from 'node:path';
import { type HostMember } from '@etcd-kloset/hosts';
import { formatShellCommand } from '@etcd-kloset/snapshot-io';

/** The snapshot that the distribution's own tool will restore. */
interface HandedSnapshot {
  readonly id: string;
  /** When the snapshot was taken, in ISO 8601. */
  readonly time: string;
}

/** The properties of a member that the procedure depends on. */
type HandedMember = Pick<HostMember, 'kind' | 'configuredIn' | 'peerUrls'>;

/** One step of a procedure. The command can be typed as it is, after the words in capitals are filled in. */
export interface HandoverStep {
  readonly title: string;
  /** `first` is the host that is restored, and `elsewhere` is the administrator's workstation. */
  readonly on: 'first' | 'others' | 'all' | 'elsewhere';
  readonly where: string;
  readonly command: string;
  readonly why: string;
}

/** The procedure with which a distribution restores its own etcd from a snapshot file. */
export interface Handover {
  /** The folder in which the snapshot must be placed. `file` is the name that it must have. */
  readonly folder: string;
  readonly file: string;
  /** Other files that the procedure requires. */
  readonly needs: readonly { readonly path: string; readonly what: string }[];
  readonly commands: readonly HandoverStep[];
  /** The steps for recovering from the data of one member instead of from a backup. */
  readonly withoutBackup: readonly HandoverStep[];
  /** The page of the distribution's documentation that describes the procedure. */
  readonly source: string;
}

/**
 * Returns the distribution's own restore procedure, or undefined if etcd-kloset restores etcd in place.
 *
 * @param hostHasFile checks whether the host has a file
 * @param nodes the known addresses of the control-plane nodes, which the Talos commands name
 */
export async function buildDistributionProcedure(
  member: HandedMember | 'talos',
  snapshot: HandedSnapshot,
  hostHasFile: (file: string) => Promise<boolean>,
  nodes: readonly string[] = [],
): Promise<Handover | undefined> {
  if (member === 'talos') return buildTalosProcedure(snapshot, nodes);
  switch (member.kind) {
    case 'k3s':
    case 'rke2':
      return buildRancherProcedure(member, snapshot);
    case 'openshift':
      return buildOpenshiftProcedure(snapshot, await hasPre418OpenshiftScripts(hostHasFile));
    case 'kubeadm':
    case 'systemd':
      return undefined;
  }
}

const THIS_SERVER = 'this server';
const OTHER_SERVERS = 'every other server';

/**
 * K3s and RKE2 restore with a server flag, and the server then exits. The other servers rejoin without their
 * data. A server with neither data nor a `server:` line, typically the first of a cluster, would start a
 * separate cluster (k3s, pkg/etcd/etcd.go, Start).
 */
function buildRancherProcedure(member: HandedMember, { id, time }: HandedSnapshot): Handover {
  const isK3s = member.kind === 'k3s';
  const program = isK3s ? 'k3s' : 'rke2';
  const systemdUnitName = isK3s ? 'k3s' : 'rke2-server';
  const distributionDisplayName = isK3s ? 'K3s' : 'RKE2';
  // etcd's configuration is in server/db/etcd, even if its data is linked to another place.
  const serverDir = path.posix.resolve(path.posix.dirname(member.configuredIn), '../..');
  const databaseDir = `${serverDir}/db`;
  const snapshotFolder = `${databaseDir}/snapshots`;
  const snapshotFileName = `etcd-kloset-${time.slice(0, 19).replaceAll(':', '-')}-${id}`;
  const dataDir = path.posix.dirname(serverDir);
  const dataDirFlags = dataDir === `/var/lib/rancher/${program}` ? [] : [`--data-dir=${dataDir}`];
  const buildClusterResetStep = (...extraArguments: readonly string[]): HandoverStep => ({
    title: extraArguments.length === 0 ? 'Reset the cluster to this server' : 'Restore the snapshot',
    on: 'first',
    where: THIS_SERVER,
    command: formatShellCommand([program, 'server', ...dataDirFlags, '--cluster-reset', ...extraArguments]),
    why: `${distributionDisplayName} makes this server the only member, reports that it can be restarted without the flag, and exits. It refuses to run while its configuration has a 'server:' line, so remove that line temporarily.`,
  });
  // etcd and the API server are part of the K3s process. In RKE2 they are pods, which survive when its unit
  // stops.
  const stopCommand = isK3s
    ? 'systemctl stop k3s'
    : formatShellCommand([
        ...(dataDirFlags.length === 0 ? [] : ['env', `RKE2_DATA_DIR=${dataDir}`]),
        'rke2-killall.sh',
      ]);
  const stopSteps = ([THIS_SERVER, OTHER_SERVERS] as const).map((where): HandoverStep => ({
    title: where === THIS_SERVER ? 'Stop the server' : 'Stop the other servers',
    on: where === THIS_SERVER ? 'first' : 'others',
    where,
    command: stopCommand,
    why: `A server that keeps running with the old data would conflict with the restored one.${
      isK3s
        ? ''
        : ' `systemctl stop` leaves etcd and the API server running, so this command stops all pods on the host.'
    }`,
  }));
  const rejoinSteps: HandoverStep[] = [
    {
      title: 'Start the server',
      on: 'first',
      where: THIS_SERVER,
      command: `systemctl start ${systemdUnitName}`,
      why: 'The cluster now runs with one server. If it has no other servers, the recovery is complete.',
    },
    {
      title: 'Move the old data aside',
      on: 'others',
      where: OTHER_SERVERS,
      command: formatShellCommand(['mv', databaseDir, `${databaseDir}.before-${id}`]),
      why: 'A server can join as a new member only without its old data. Never do this on the server that was restored.',
    },
    {
      title: 'Point the other servers at the restored one',
      on: 'others',
      where: OTHER_SERVERS,
      command: buildConfigDropInCommand(
        program,
        `server: https://${findReachableAddress(member) ?? 'RESTORED'}:${isK3s ? 6443 : 9345}`,
      ),
      why:
        'The first server of a cluster has no such line. Without it, that server would start an empty cluster, and agents would connect to it. ' +
        (isK3s ? "Remove 'cluster-init' from its configuration. " : '') +
        `Flags in the service unit override the files, so change ${isK3s ? '--cluster-init and --server' : '--server'} there too. ` +
        `If no token is configured, add the line 'token-file: ${serverDir}/token'.`,
    },
    {
      title: 'Start the other servers',
      on: 'others',
      where: OTHER_SERVERS,
      command: `systemctl start ${systemdUnitName}`,
      why: 'Start them one at a time. Each copies the data when it joins.',
    },
  ];
  return {
    folder: snapshotFolder,
    file: snapshotFileName,
    needs: [
      {
        path: `${serverDir}/token`,
        what: 'the server token from the time of the backup, which encrypts the certificates in the snapshot; on a new host, pass it with --token',
      },
    ],
    commands: [
      ...stopSteps,
      // Without --etcd-s3=false, a server that stores snapshots in S3 would look for the path there.
      buildClusterResetStep(
        `--cluster-reset-restore-path=${snapshotFolder}/${snapshotFileName}`,
        '--etcd-s3=false',
      ),
      ...rejoinSteps,
    ],
    withoutBackup: [...stopSteps, buildClusterResetStep(), ...rejoinSteps],
    source: isK3s ? 'K3s documentation: k3s etcd-snapshot' : 'RKE2 documentation: Backup and Restore',
  };
}

/**
 * Returns a shell command that writes the line to a drop-in configuration file. The file's name sorts last, because the
 * last file takes precedence.
 */
function buildConfigDropInCommand(program: string, line: string): string {
  const folder = `/etc/rancher/${program}/config.yaml.d`;
  return `mkdir -p ${folder} && echo '${line}' > ${folder}/zz-restored.yaml`;
}

/**
 * Returns the address at which other hosts reach this one. It skips loopback and names that are unsafe in a
 * shell.
 */
export function findReachableAddress({ peerUrls }: Pick<HostMember, 'peerUrls'>): string | undefined {
  return peerUrls
    .map((url) => (URL.canParse(url) ? new URL(url).hostname : ''))
    .find((host) => /^[\w.:[\]-]+$/.test(host) && !/^(localhost$|127\.|\[::1\]|-)/.test(host));
}

const RECOVERY = 'this host, the recovery host';
const ALL_HOSTS = 'every control-plane host, this one too';
const OTHER_HOSTS = 'every other control-plane host';
const OC = 'wherever oc works';

const WAIT_FOR_OPERATOR: HandoverStep = {
  title: 'Wait until the cluster is stable',
  on: 'elsewhere',
  where: OC,
  command: 'oc adm wait-for-stable-cluster',
  why: 'The operator restores the other hosts. This can take 15 minutes.',
};

const SCRIPTS = '/usr/local/bin';

/**
 * Whether the host has the restore scripts of OpenShift 4.17 or earlier. Up to 4.17 the etcd operator installs one
 * script. From 4.18 on it installs two more.
 */
async function hasPre418OpenshiftScripts(hostHasFile: (file: string) => Promise<boolean>): Promise<boolean> {
  return (
    (await hostHasFile(`${SCRIPTS}/cluster-restore.sh`)) && !(await hostHasFile(`${SCRIPTS}/disable-etcd.sh`))
  );
}

/**
 * OpenShift restores with its own script, from a folder with two files. If the folder has several snapshots,
 * the script picks the last, so each snapshot gets its own folder.
 *
 * @param isPre418Release whether the release is 4.17 or earlier
 */
function buildOpenshiftProcedure({ id, time }: HandedSnapshot, isPre418Release: boolean): Handover {
  // Use the timestamp format of cluster-backup.sh: 2026-01-02_030405.
  const fileNameTimestamp = time.slice(0, 19).replace('T', '_').replaceAll(':', '');
  const snapshotFolder = `/home/core/etcd-kloset-${id}`;
  return {
    folder: snapshotFolder,
    file: `snapshot_${fileNameTimestamp}.db`,
    needs: [
      {
        path: `${snapshotFolder}/static_kuberesources_${fileNameTimestamp}.tar.gz`,
        what: 'the static pod resources from the same time and OpenShift release, as cluster-backup.sh writes them',
      },
      {
        path: `${SCRIPTS}/cluster-restore.sh`,
        what: "OpenShift's restore script, which its etcd operator installs",
      },
    ],
    commands: isPre418Release
      ? buildOlderOpenshiftCommands(snapshotFolder, id)
      : buildOpenshiftCommands(snapshotFolder),
    withoutBackup: isPre418Release
      ? []
      : [
          {
            title: 'Recover from the data of this member',
            on: 'first',
            where: `${RECOVERY}: the one with the newest data`,
            command: `sudo -E ${SCRIPTS}/quorum-restore.sh`,
            why: 'This creates a cluster of one member from the local data. Writes that only other members had are lost.',
          },
          WAIT_FOR_OPERATOR,
        ],
    source: `OpenShift documentation: Restoring to a previous cluster state${isPre418Release ? '' : ', Restoring etcd quorum'}`,
  };
}

function buildRestoreScriptStep(folder: string): HandoverStep {
  return {
    title: 'Restore the snapshot',
    on: 'first',
    where: RECOVERY,
    command: `sudo -E ${SCRIPTS}/cluster-restore.sh ${folder}`,
    why: 'The script moves the old data to /var/lib/etcd-backup, replacing what an earlier run left there, and starts etcd from the snapshot.',
  };
}

function buildOpenshiftCommands(folder: string): HandoverStep[] {
  return [
    {
      title: 'Stop etcd',
      on: 'all',
      where: ALL_HOSTS,
      command: `sudo -E ${SCRIPTS}/disable-etcd.sh`,
      why: 'Members that keep running would conflict with the restored one. Open a session to each host first, because the API becomes unavailable.',
    },
    buildRestoreScriptStep(folder),
    {
      title: 'Allow the operator to continue with one member',
      on: 'elsewhere',
      where: OC,
      command: `oc patch etcd/cluster --type=merge -p '{"spec": {"unsupportedConfigOverrides": {"useUnsupportedUnsafeNonHANonProductionUnstableEtcd": true}}}'`,
      why: 'This turns off the quorum guard. Skip this step on two-node clusters with fencing.',
    },
    WAIT_FOR_OPERATOR,
    {
      title: 'Turn the quorum guard back on',
      on: 'elsewhere',
      where: OC,
      command: `oc patch etcd/cluster --type=merge -p '{"spec": {"unsupportedConfigOverrides": null}}'`,
      why: 'The operator protects the quorum again.',
    },
  ];
}

/**
 * The steps that all releases up to 4.17 share. The later steps differ, and are in each release's
 * documentation.
 */
function buildOlderOpenshiftCommands(folder: string, id: string): HandoverStep[] {
  const movedManifestsFolder = `/root/before-${id}`;
  return [
    {
      title: 'Stop etcd and the API server',
      on: 'others',
      where: OTHER_HOSTS,
      command: `sudo mkdir -p ${movedManifestsFolder} && sudo mv /etc/kubernetes/manifests/etcd-pod.yaml /etc/kubernetes/manifests/kube-apiserver-pod.yaml ${movedManifestsFolder}`,
      why: 'Members that keep running would conflict with the restored one. Open a session to each host first, because the API becomes unavailable.',
    },
    {
      title: 'Check that they have stopped',
      on: 'others',
      where: OTHER_HOSTS,
      command: "sudo crictl ps | grep -E 'etcd|kube-apiserver' | grep -v operator",
      why: 'Continue when the command prints nothing.',
    },
    {
      title: 'Move the old data aside',
      on: 'others',
      where: OTHER_HOSTS,
      command: `sudo mv /var/lib/etcd /var/lib/etcd-before-${id}`,
      why: 'A host can join as a new member only without its old data. Never do this on the recovery host.',
    },
    buildRestoreScriptStep(folder),
    {
      title: 'Restart the kubelet',
      on: 'all',
      where: ALL_HOSTS,
      command: 'sudo systemctl restart kubelet.service',
      why: "Then follow 'Restoring to a previous cluster state' for your release, from the certificate signing requests (oc get csr) to the end. Those steps redeploy etcd and the control plane.",
    },
  ];
}

const WORKSTATION = 'where talosctl works';

/**
 * Talos has no shell, so the snapshot is uploaded from a workstation to a node that is waiting to be
 * bootstrapped.
 */
function buildTalosProcedure({ id, time }: HandedSnapshot, nodes: readonly string[]): Handover {
  const [firstNode = 'ONE_NODE'] = nodes;
  const snapshotFileName = `etcd-kloset-${time.slice(0, 19).replaceAll(':', '-')}-${id}.db`;
  return {
    folder: '.',
    file: snapshotFileName,
    needs: [
      { path: '~/.talos/config', what: 'the configuration of talosctl, with a certificate for this cluster' },
    ],
    commands: [
      ...buildTalosPreparationSteps(nodes),
      {
        title: 'Restore the snapshot',
        on: 'elsewhere',
        where: WORKSTATION,
        command: `talosctl -n ${firstNode} bootstrap --recover-from=./${snapshotFileName}`,
        why: 'Run this for one control-plane node only. The others join it automatically.',
      },
    ],
    withoutBackup: [
      ...buildTalosPreparationSteps(nodes),
      {
        title: 'Recover from the newest copy',
        on: 'elsewhere',
        where: WORKSTATION,
        command: `talosctl -n ${firstNode} bootstrap --recover-from=./NODE.db --recover-skip-hash-check`,
        why: 'Use the newest of the copied databases. Unlike a snapshot, it has no trailing checksum.',
      },
    ],
    source: 'Talos documentation: Disaster Recovery',
  };
}

function buildTalosPreparationSteps(nodes: readonly string[]): HandoverStep[] {
  const buildCommandForEachNode = (command: (node: string) => string): string =>
    (nodes.length === 0 ? ['NODE'] : nodes).map(command).join('\n');
  return [
    {
      title: 'Copy the database of each node',
      on: 'elsewhere',
      where: WORKSTATION,
      command: buildCommandForEachNode(
        (node) => `talosctl -n ${node} read /var/lib/etcd/member/snap/db > ${node}.db`,
      ),
      why: 'Do this for each control-plane node. The next step wipes its data, so this will be the only copy.',
    },
    {
      title: "Wipe etcd's data on the nodes",
      on: 'elsewhere',
      where: WORKSTATION,
      command: buildCommandForEachNode(
        (node) => `talosctl -n ${node} reset --graceful=false --reboot --system-labels-to-wipe=EPHEMERAL`,
      ),
      why: 'Do this for each control-plane node after its copy is complete. The node keeps its configuration.',
    },
    {
      title: 'Wait until the nodes are ready',
      on: 'elsewhere',
      where: WORKSTATION,
      command: buildCommandForEachNode((node) => `talosctl -n ${node} service etcd`),
      why: "Continue when each node reports 'Preparing'.",
    },
  ];
}
