/* What the static pods among a snapshot's attached files need from their host. */
import path from 'node:path';
import {
  classifyMounts,
  findApiServerCommand,
  HostError,
  isAtOrBelow,
  isControlPlanePod,
  parseApiServerSettings,
  parsePods,
  parseYaml,
  type Pod,
} from '@etcd-kloset/hosts';
import { type AttachedFile } from '@etcd-kloset/restore';

/** The folder that the kubelet reads. Copies of manifests in other folders start nothing. */
export const MANIFESTS = /^etc\/kubernetes\/manifests\//;

/** Whether a file is a spare copy of a manifest, such as one in /etc/kubernetes/backup/manifests. */
export function isManifestCopy(name: string): boolean {
  return /^etc\/kubernetes\/(?!(manifests|static-pod-resources)\/)/.test(name);
}

/** Marks the files that the static pods mount as configuration, or that the API server's flags name. */
export function markMountedFiles(files: readonly AttachedFile[]): AttachedFile[] {
  const pods = listManifests(files).flatMap((manifest) => manifest.pods);
  const apiServer = findApiServerCommand(pods);
  const paths = [
    ...classifyMounts(pods).configuration,
    ...(apiServer ? parseApiServerSettings(apiServer.flags, apiServer.container.toHostPath).reads : []),
  ];
  return files.map((file) =>
    paths.some((mount) => isAtOrBelow(`/${file.name}`, mount)) ? { ...file, isMounted: true } : file,
  );
}

/** A static pod that is neither etcd nor a part of Kubernetes, such as a load balancer. */
interface OtherPod {
  /** The file name in the kubelet's folder. */
  readonly manifest: string;
  /** The configuration that it mounts, and of which the backup has no file. */
  readonly missingMounts: readonly string[];
}

export function listOtherPods(files: readonly AttachedFile[]): OtherPod[] {
  return listManifests(files)
    .filter(({ pods }) => pods.length > 0 && !pods.some(isControlPlanePod))
    .map(({ name, pods }) => ({
      manifest: path.posix.basename(name),
      missingMounts: classifyMounts(pods).configuration.filter(
        (mount) => !files.some((file) => isAtOrBelow(`/${file.name}`, mount)),
      ),
    }));
}

export function describeMissingMounts(files: readonly AttachedFile[]): string[] {
  return listOtherPods(files).flatMap(({ manifest, missingMounts }) =>
    missingMounts.length === 0
      ? []
      : `the backup lacks ${missingMounts.join(', ')}, which the static pod of ${manifest} mounts`,
  );
}

/** Lists the images of the static pods, by the full names under which containerd stores them. */
export function listPodImages(files: readonly AttachedFile[]): string[] {
  const images = listManifests(files)
    .flatMap(({ pods }) => pods.flatMap(({ containers }) => containers))
    .flatMap(({ image }) => (image === '' ? [] : qualifyImageName(image)));
  return [...new Set(images)];
}

/** Adds the registry and the tag that the kubelet assumes for a short name such as `haproxy`. */
function qualifyImageName(image: string): string {
  const hasRegistry = /^(localhost|[^/]*[.:][^/]*)\//.test(image);
  const fullName = hasRegistry ? image : `docker.io/${image}`;
  return fullName.replace(/^docker\.io\/(?!.*\/)/, '$&library/') + (/:[^/]*$/.test(image) ? '' : ':latest');
}

function listManifests(files: readonly AttachedFile[]): { name: string; pods: Pod[] }[] {
  return files
    .filter(
      ({ name, wholePath }) =>
        wholePath === true && MANIFESTS.test(name) && /^[^./][^/]*$/.test(name.replace(MANIFESTS, '')),
    )
    .map(({ name, bytes }) => {
      try {
        return { name, pods: parsePods(parseYaml(Buffer.from(bytes).toString(), `/${name}`)) };
      } catch (error) {
        // The kubelet ignores such a file too, and the backup has warned about it.
        if (!(error instanceof HostError)) throw error;
        return { name, pods: [] };
      }
    });
}
