/**
 * The files that a control-plane host needs besides etcd's data, for each Kubernetes distribution. The lists
 * follow the documentation and source of kubeadm, the kubelet, k3s, RKE2 and OpenShift's
 * cluster-etcd-operator.
 */
import path from 'node:path';
import {
  findApiServerPod,
  type Distribution,
  HostError,
  type HostFiles,
  findStaticPodFolder,
  listHostFolder,
  readManifestFolder,
  readK3sOrRke2Settings,
  SERVICES,
} from '@etcd-kloset/hosts';

export type AttachPreset = 'kubeadm' | 'k3s' | 'rke2' | 'openshift';

/** Absolute paths of files and folders, without the leading slash. */
export interface PresetPaths {
  /** The paths that identify the distribution. A host that has none of them runs another distribution. */
  readonly identifyingPaths: readonly string[];
  /** The paths that a host normally has. The backup warns if one is missing. */
  readonly expectedPaths: readonly string[];
  /** Optional paths, which are attached if they exist. */
  readonly optionalPaths: readonly string[];
  /**
   * Files that the API server is configured to read. They are required: without them it cannot start or
   * decrypt.
   */
  readonly apiServerFiles: readonly string[];
}

/**
 * @param malformedFileErrors receives the configuration files that are not valid YAML. The usual paths are assumed in their place.
 * @throws HostError when a configuration file cannot be read
 */
export async function listPresetPaths(
  preset: AttachPreset,
  host: HostFiles,
  malformedFileErrors: HostError[],
): Promise<PresetPaths> {
  switch (preset) {
    case 'kubeadm':
      return findKubeadmPaths(host, malformedFileErrors);
    case 'k3s':
    case 'rke2':
      return findRancherPaths(preset, host, malformedFileErrors);
    case 'openshift':
      return findOpenShiftPaths(host);
  }
}

const KUBERNETES = 'etc/kubernetes';
const KUBELET = 'var/lib/kubelet';

async function findKubeadmPaths(host: HostFiles, malformedFileErrors: HostError[]): Promise<PresetPaths> {
  const recordMalformedFile = (error: unknown): void => {
    if (!(error instanceof HostError) || error.code !== 'host.malformed') throw error;
    malformedFileErrors.push(error);
  };
  const manifestsFolder =
    (await findStaticPodFolder(host).catch(recordMalformedFile)) ?? `/${KUBERNETES}/manifests`;
  const manifestErrors: HostError[] = [];
  const apiServerPod = await findApiServerPod(
    host,
    await readManifestFolder(host, manifestsFolder, manifestErrors),
    manifestErrors,
  );
  // If no API server was found, report the malformed manifests, because one of them may be the API server's.
  if (apiServerPod === undefined) manifestErrors.forEach(recordMalformedFile);
  return {
    identifyingPaths: [`${KUBERNETES}/pki`],
    expectedPaths: [
      toAttachmentName(manifestsFolder),
      ...['admin', 'controller-manager', 'scheduler', 'kubelet'].map((name) => `${KUBERNETES}/${name}.conf`),
      // Without the following files, the kubelet starts no static pod.
      `${KUBELET}/config.yaml`,
      `${KUBELET}/kubeadm-flags.env`,
      // kubelet.conf refers to this file after a certificate renewal. The older certificates beside it are
      // obsolete.
      `${KUBELET}/pki/kubelet-client-current.pem`,
    ],
    // Attach only the configuration files, not the whole folder: `kubeadm upgrade` keeps copies of etcd's
    // data in tmp/.
    optionalPaths: [
      ...(await listHostFolder(host, KUBERNETES))
        .filter((name) => /\.(conf|ya?ml|json)$/.test(name))
        .map((name) => `${KUBERNETES}/${name}`),
      ...['instance-config.yaml', 'pki/kubelet.crt', 'pki/kubelet.key'].map((name) => `${KUBELET}/${name}`),
    ],
    apiServerFiles: (apiServerPod?.reads ?? []).map(toAttachmentName),
  };
}

async function findRancherPaths(
  distribution: Distribution,
  host: HostFiles,
  malformedFileErrors: HostError[],
): Promise<PresetPaths> {
  const {
    folder: dataDir,
    config: configPath,
    apiServerReads: apiServerFilePaths,
  } = await readK3sOrRke2Settings(host, distribution, malformedFileErrors);
  const { optionalPaths, ...nonOptionalPaths } = listRancherPaths(distribution, toAttachmentName(dataDir));
  return {
    ...nonOptionalPaths,
    optionalPaths: [...optionalPaths, toAttachmentName(configPath), `${toAttachmentName(configPath)}.d`],
    apiServerFiles: apiServerFilePaths.map(toAttachmentName),
  };
}

function listRancherPaths(
  distribution: Distribution,
  dataDir = `var/lib/rancher/${distribution}`,
): Omit<PresetPaths, 'apiServerFiles'> {
  const serverDir = `${dataDir}/server`;
  const systemdUnit = SERVICES[distribution];
  return {
    // The token encrypts the CA keys inside etcd, so a snapshot is useless without it.
    identifyingPaths: [`${serverDir}/token`],
    expectedPaths: [`${serverDir}/cred`, `${serverDir}/tls`],
    optionalPaths: [
      `${serverDir}/agent-token`,
      // This folder has config.yaml, registries.yaml and the files that they refer to.
      `etc/rancher/${distribution}`,
      // The cluster uses this password to recognise a node that rejoins under the same name.
      'etc/rancher/node/password',
      // The installer and administrators put server options here, such as the data directory.
      ...['', '.d', '.env'].map((suffix) => `etc/systemd/system/${systemdUnit}${suffix}`),
      `etc/default/${path.basename(systemdUnit, '.service')}`,
    ],
  };
}

/** Converts an absolute path to an attachment name by removing the leading and trailing slashes. */
function toAttachmentName(file: string): string {
  return path.posix.normalize(file).replace(/^\/+|\/+$/g, '');
}

/**
 * The newest revision of each static pod's resources, which is also what OpenShift's cluster-backup.sh
 * archives.
 */
async function findOpenShiftPaths(host: HostFiles): Promise<PresetPaths> {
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

/**
 * Whether a path is in a location that some preset covers. A recovery writes files only to these locations,
 * because it runs as root and any holder of a writer key can create a snapshot with arbitrary file names.
 * Files that the API server reads from other locations must be restored by hand.
 */
export function isPresetLocation(name: string): boolean {
  // The data directory of k3s or RKE2 may be anywhere except under the system folders.
  const dataDir = /^(?!(?:etc|usr)\/)(.+)\/server\//.exec(name)?.[1];
  const presetLocations = [
    ...[KUBERNETES, KUBELET],
    ...(['k3s', 'rke2'] as const).flatMap((distribution) => {
      const { identifyingPaths, expectedPaths, optionalPaths } = listRancherPaths(distribution, dataDir);
      return [
        `var/lib/rancher/${distribution}/server`,
        ...identifyingPaths,
        ...expectedPaths,
        ...optionalPaths,
      ];
    }),
  ];
  return presetLocations.some((place) => name === place || name.startsWith(`${place}/`));
}
