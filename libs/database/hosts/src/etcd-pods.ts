import { stat } from 'node:fs/promises';
import path from 'node:path';
import { runAndCollectHostError } from './errors.ts';
import {
  readEffectiveSettings,
  getTlsPathsFromEtcdctlEnv,
  type EtcdSettings,
  type EtcdStart,
} from './etcd-settings.ts';
import { type HostFiles, resolveHostPath, listHostFolder } from './host-files.ts';
import { DISTRIBUTIONS, HOST_KINDS, type HostKind } from './distributions/table.ts';
import { type HostTls } from './host-member.ts';
import { findEtcdCommand } from './find-etcd-command.ts';
import { type Container, type Manifest, type Pod, readManifest, resolveCommandLine } from './static-pods.ts';

/**
 * The names of the control-plane containers that cache or write etcd's data, in kubeadm, RKE2 and OpenShift.
 */
const USES_ETCD = /^(kube-apiserver|kube-controller-manager|kube-scheduler)$/;

/** Finds the etcd members that these manifests start. */
export async function findEtcdPods(
  files: HostFiles,
  manifests: readonly Manifest[],
  kind?: HostKind,
): Promise<EtcdStart[]> {
  const controlPlaneManifestPaths = listControlPlaneManifestPaths(manifests);
  const launchConfigs: EtcdStart[] = [];
  for (const { file, pods } of manifests) {
    for (const pod of pods) {
      for (const container of pod.containers) {
        const launchConfig = await parseEtcdContainer(files, container);
        if (launchConfig === undefined) continue;
        launchConfigs.push({
          ...launchConfig,
          kind: kind ?? detectHostKind(pod),
          configuredIn: file,
          manifests: [...controlPlaneManifestPaths.filter((each) => each !== file), file],
        });
      }
    }
  }
  return mergeManifestCopies(launchConfigs);
}

/**
 * Merges manifests that start the same member, such as `etcd.yaml` and `etcd.yaml.bak`. The kubelet reads
 * both, so both must be moved to stop the member.
 */
function mergeManifestCopies(launchConfigs: readonly EtcdStart[]): EtcdStart[] {
  const launchConfigsByDataDir = Map.groupBy(
    launchConfigs,
    ({ settings, toHostPath, configuredIn: manifestPath }) => {
      const dataDirSetting = settings.get('data-dir');
      return (dataDirSetting === undefined ? undefined : toHostPath(dataDirSetting)) ?? manifestPath;
    },
  );
  return [...launchConfigsByDataDir.values()].map(([firstLaunchConfig, ...duplicateLaunchConfigs]) => {
    const duplicateManifestFiles = duplicateLaunchConfigs.map(
      ({ configuredIn: manifestPath }) => manifestPath,
    );
    const controlPlaneManifestPaths = firstLaunchConfig!.manifests.filter(
      (file) => file !== firstLaunchConfig!.configuredIn,
    );
    return {
      ...firstLaunchConfig!,
      manifests: [...controlPlaneManifestPaths, ...duplicateManifestFiles, firstLaunchConfig!.configuredIn],
    };
  });
}

/** Returns the manifests of the control-plane components that use etcd. */
export function listControlPlaneManifestPaths(manifests: readonly Manifest[]): string[] {
  return manifests
    .filter(({ pods }) => pods.some(({ containers }) => containers.some(({ name }) => USES_ETCD.test(name))))
    .map(({ file }) => file);
}

/** Whether a pod runs etcd or a component of Kubernetes that uses it. */
export function isControlPlanePod(pod: Pod): boolean {
  return runsEtcd(pod) || pod.containers.some(({ name }) => USES_ETCD.test(name));
}

export function runsEtcd({ containers }: Pod): boolean {
  return containers.some(
    (container) => findEtcdCommand(resolveCommandLine(container, 'etcd'), container.variables) !== undefined,
  );
}

function detectHostKind(pod: Pod): HostKind {
  return (
    HOST_KINDS.find((kind) => {
      const { detection } = DISTRIBUTIONS[kind];
      return detection.runsAs === 'static-pod' && detection.namespace === pod.namespace;
    }) ?? 'kubeadm'
  );
}

async function parseEtcdContainer(
  files: HostFiles,
  container: Container,
): Promise<Omit<EtcdStart, 'kind' | 'configuredIn' | 'manifests'> | undefined> {
  const command = findEtcdCommand(resolveCommandLine(container, 'etcd'), container.variables);
  if (command === undefined) return undefined;
  const settings = await readEffectiveSettings(files, command, container.toHostPath);
  return {
    settings,
    toHostPath: container.toHostPath,
    runAs: container.runAs,
    version: parseImageVersion(container.image),
    image: container.image,
    unit: undefined,
    clientTls: [
      ...getHealthCheckTlsPaths(settings, container),
      ...getTlsPathsFromEtcdctlEnv(container.variables, container.toHostPath),
    ],
  };
}

/** kubeadm puts the client certificate for etcd's health checks beside etcd's certificate authority. */
function getHealthCheckTlsPaths(settings: EtcdSettings, { toHostPath }: Container): HostTls[] {
  const setting = settings.get('trusted-ca-file');
  const caFile = setting === undefined ? undefined : toHostPath(setting);
  if (caFile === undefined) return [];
  const client = path.posix.join(caFile, '../healthcheck-client');
  return [{ caFile, certFile: `${client}.crt`, keyFile: `${client}.key` }];
}

/** Folders to which operators, or OpenShift's scripts, commonly move manifests to stop their pods. */
const MOVED_MANIFEST_FOLDERS = ['/etc/kubernetes', '/root', '/tmp', '/home/core/assets/manifests-stopped'];

/**
 * Where `kubeadm upgrade` keeps the previous manifests. They are outdated, so this folder is searched last.
 */
const KUBEADM_BACKUP_FOLDER = '/etc/kubernetes/tmp';

const MANIFEST = /^(etcd|kube-(apiserver|controller-manager|scheduler))[\w.-]*$/;

/**
 * Finds members that were stopped by moving their manifest out of the kubelet's folder. Adds the searched
 * folders to `searchedPaths`.
 */
export async function findMovedEtcdPods(
  files: HostFiles,
  kubeletFolder: string,
  searchedPaths: string[],
): Promise<EtcdStart[]> {
  for (const candidateFolder of [...MOVED_MANIFEST_FOLDERS, KUBEADM_BACKUP_FOLDER]) {
    searchedPaths.push(candidateFolder);
    const names = await tryListFolder(files, candidateFolder);
    // The names of kubeadm's folders end in a date, so reversing them puts the newest first.
    const childPaths = candidateFolder.startsWith('/etc/')
      ? names.map((name) => `${candidateFolder}/${name}`).reverse()
      : [];
    for (const folder of [candidateFolder, ...childPaths]) {
      if (folder === kubeletFolder) continue;
      const launchConfigs = await findEtcdPods(files, await readMovedManifests(files, folder));
      if (launchConfigs.length > 0) return launchConfigs;
    }
  }
  return [];
}

async function readMovedManifests(files: HostFiles, folder: string): Promise<Manifest[]> {
  const manifests: Manifest[] = [];
  for (const name of (await tryListFolder(files, folder)).filter((each) => MANIFEST.test(each))) {
    const file = `${folder}/${name}`;
    if (!(await isTrustedFile(files, file))) continue;
    // Files that are not valid manifests are ignored here.
    const manifest = await runAndCollectHostError([], () => readManifest(files, file));
    if (manifest !== undefined) manifests.push(manifest);
  }
  return manifests;
}

async function tryListFolder(files: HostFiles, folder: string): Promise<string[]> {
  return (await runAndCollectHostError([], () => listHostFolder(files, folder))) ?? [];
}

/** Any user can write to /tmp, so only files of root or of the current user are trusted. */
async function isTrustedFile(files: HostFiles, file: string): Promise<boolean> {
  try {
    const stats = await stat(resolveHostPath(files, file).here);
    return stats.isFile() && [0, process.getuid!()].includes(stats.uid);
  } catch {
    return false;
  }
}

/** Parses the version in an image tag, such as 3.5.16 in `…/etcd:3.5.16-0`. A digest has no version. */
export function parseImageVersion(image: string): string | undefined {
  return /:v?(\d+\.\d+\.\d+)(?:[-_][\w.-]+)?(?:@.*)?$/.exec(image)?.[1];
}
