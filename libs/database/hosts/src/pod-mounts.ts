/* Tells the configuration that static pods mount from their logs, their data and the system's own files. */
import { type Pod } from './static-pods.ts';

/** The folder that holds the manifests of stopped pods. It is beside the kubelet's manifest folder. */
export const HELD_MANIFESTS_FOLDER = 'etcd-kloset-held-manifests';

/** What the operating system, the runtime or this program provides anew on each host. */
const SYSTEM_PATH = new RegExp(
  `^/(${[
    'bin|boot|dev|lib\\w*|proc|run|sbin|sys|tmp',
    'usr/(local/)?(bin|sbin|lib\\w*|share|src)',
    'var/(run|tmp|lib/(kubelet|containerd|containers|docker|etcd-kloset))',
    'etc/(ssl/certs|pki/(tls|ca-trust)|ca-certificates|ssh|systemd|etcd-kloset)',
    'etc/(hosts|hostname|resolv\\.conf|localtime|machine-id|os-release|passwd|group|g?shadow)',
  ].join('|')})(/|$)`,
);

/** A pod that mounts one of these folders wants to see the host, or its certificate authorities. */
const SYSTEM_FOLDER = /^\/(etc|etc\/(pki|ssl)|home|opt|root|srv|usr|usr\/local|var|var\/lib)?$/;

const LOG = /\/logs?(\/|$)|\.log([.-][\d.-]+)?(\.gz)?$/;

/** `kubeadm upgrade` keeps copies of etcd's data in tmp. */
const WORKING_FOLDER = new RegExp(`^/etc/kubernetes/(tmp|${HELD_MANIFESTS_FOLDER})(/|$)`);

/** Whether a backup leaves an absolute path out without saying so, because no new host needs it. */
export function isLogOrSystemPath(hostPath: string): boolean {
  return [SYSTEM_PATH, SYSTEM_FOLDER, LOG, WORKING_FOLDER].some((pattern) => pattern.test(hostPath));
}

/**
 * Sorts the host paths that pods mount. A path is configuration if it is in an `etc` folder or mounted read-only. Any
 * other path is taken for data.
 */
export function classifyMounts(pods: readonly Pod[]): Record<'configuration' | 'data', string[]> {
  const mounts = pods.flatMap((pod) => pod.mounts).filter(({ hostPath }) => !isLogOrSystemPath(hostPath));
  const configuration = new Set(
    mounts.flatMap(({ hostPath, isReadOnly }) => (isReadOnly || hostPath.includes('/etc/') ? hostPath : [])),
  );
  const data = new Set(mounts.map(({ hostPath }) => hostPath).filter((each) => !configuration.has(each)));
  return { configuration: [...configuration], data: [...data] };
}

/** Whether a path is `folder` itself or lies below it. */
export function isAtOrBelow(file: string, folder: string): boolean {
  return file === folder || file.startsWith(`${folder}/`);
}
