import { type HostFiles, listHostFolder } from '../host-files.ts';
import { type Handover, type HandoverRequest, type HandoverStep } from './handover.ts';
import { KUBERNETES, type PresetPaths } from './preset-paths.ts';

/**
 * The newest revision of each static pod's resources, which is also what OpenShift's cluster-backup.sh
 * archives.
 */
export async function findOpenShiftPaths(host: HostFiles): Promise<PresetPaths> {
  const podResourcesFolder = `${KUBERNETES}/static-pod-resources`;
  const subfolderNames = await listHostFolder(host, podResourcesFolder);
  const findNewestRevisionFolder = (pod: string): string => {
    const staticPodRevisions = subfolderNames
      .map((name) => new RegExp(`^${pod}-(\\d+)$`).exec(name)?.[1])
      .filter((revision) => revision !== undefined)
      .map(Number);
    return `${podResourcesFolder}/${pod}-${staticPodRevisions.length === 0 ? 'N' : Math.max(...staticPodRevisions)}`;
  };
  return {
    identifyingPaths: [findNewestRevisionFolder('kube-apiserver-pod')],
    expectedPaths: ['kube-controller-manager-pod', 'kube-scheduler-pod', 'etcd-pod'].map(
      findNewestRevisionFolder,
    ),
    optionalPaths: [],
    apiServerFiles: [],
  };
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
 */
export async function buildOpenshiftProcedure({ snapshot, hostHasFile }: HandoverRequest): Promise<Handover> {
  const { id, time } = snapshot;
  const isPre418Release = hostHasFile !== undefined && (await hasPre418OpenshiftScripts(hostHasFile));
  // Use the timestamp format of cluster-backup.sh: 2026-01-02_030405.
  const fileNameTimestamp = time.slice(0, 19).replace('T', '_').replaceAll(':', '');
  const snapshotFolder = `/home/core/etcd-kloset-${id}`;
  const staticPodArchive = `${snapshotFolder}/static_kuberesources_${fileNameTimestamp}.tar.gz`;
  return {
    folder: snapshotFolder,
    file: `snapshot_${fileNameTimestamp}.db`,
    needs: [
      {
        path: staticPodArchive,
        what: 'the static pod resources from the same time and OpenShift release, as cluster-backup.sh writes them',
      },
      {
        path: `${SCRIPTS}/cluster-restore.sh`,
        what: "OpenShift's restore script, which its etcd operator installs",
      },
    ],
    staticPodArchive,
    restoresEncryptionConfig: true,
    caveat:
      'The backup must be from the same z-stream release. For 4.17 and earlier, follow the printed steps instead of these.',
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
