/* Decides what the join job's pod sees of its host. Every mount is read-only, and lies below /host. */
import path from 'node:path';
import { type JsonObject } from '@etcd-kloset/kubernetes';

interface HostPath {
  readonly path: string;
  /** Without a type, the path may be a file or a folder, and the container runtime creates a missing one as a folder. */
  readonly type?: 'File' | 'Directory' | 'DirectoryOrCreate';
}

interface HostMounts {
  readonly volumes: JsonObject[];
  readonly jobMounts: JsonObject[];
  /** The kubelet creates a missing host path only if a container mounts it, so an init container has these mounts. */
  readonly preparationMounts: JsonObject[];
}

const KUBELET_FOLDER = '/var/lib/kubelet';

const STANDARD_PATHS: readonly HostPath[] = [
  { path: '/etc/kubernetes', type: 'Directory' },
  { path: '/etc/machine-id', type: 'File' },
  // The next two folders have files that only some hosts have, such as kubespray's kubelet.service and kubeadm's
  // instance-config.yaml. A mount of such a file would fail or create it, and would not show a replacement.
  { path: '/etc/systemd/system', type: 'DirectoryOrCreate' },
  { path: KUBELET_FOLDER, type: 'Directory' },
];

/**
 * An empty folder hides the volumes, the memory checkpoints and the sockets of other pods. A kubelet with `--root-dir` lacks
 * these folders, and the runtime cannot create a mount point below a read-only mount, so they are created beforehand.
 */
const HIDDEN_FOLDERS = [
  'pods',
  'plugins',
  'plugins_registry',
  'device-plugins',
  'pod-resources',
  'checkpoints',
].map((name) => `${KUBELET_FOLDER}/${name}`);

/** @param hostFolders further paths, which a cluster need not have */
export function buildHostMounts(hostFolders: readonly string[]): HostMounts {
  const hostPaths = omitCoveredPaths([...STANDARD_PATHS, ...hostFolders.map(toOptionalHostPath)]);
  const mount = (name: string, mountPath: string): JsonObject => ({ name, mountPath, readOnly: true });
  return {
    volumes: [
      ...hostPaths.map((hostPath, index) => ({ name: `host-${index}`, hostPath: { ...hostPath } })),
      ...HIDDEN_FOLDERS.map((folder, index) => ({
        name: `mount-point-${index}`,
        hostPath: { path: folder, type: 'DirectoryOrCreate' },
      })),
      { name: 'empty', emptyDir: {} },
    ],
    jobMounts: [
      ...hostPaths.map((each, index) => mount(`host-${index}`, `/host${each.path}`)),
      ...HIDDEN_FOLDERS.map((folder) => mount('empty', `/host${folder}`)),
    ],
    preparationMounts: HIDDEN_FOLDERS.map((folder, index) => mount(`mount-point-${index}`, `/host${folder}`)),
  };
}

/** A name with an extension may be a file, such as /etc/kube-vip.hosts, for which the kubelet refuses the type of a folder. */
function toOptionalHostPath(hostFolder: string): HostPath {
  const normalPath = path.posix.normalize(hostFolder);
  return path.posix.extname(normalPath) === ''
    ? { path: normalPath, type: 'DirectoryOrCreate' }
    : { path: normalPath };
}

/** Omits repeated paths and those below another, because the mount of a folder shows all that it contains. */
function omitCoveredPaths(hostPaths: readonly HostPath[]): HostPath[] {
  return hostPaths.filter(
    (each, index) =>
      !hostPaths.some(
        (other, otherIndex) =>
          each.path.startsWith(`${other.path}/`) || (each.path === other.path && otherIndex < index),
      ),
  );
}
