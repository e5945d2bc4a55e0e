const IMAGE_VERSION = /kube-(?:apiserver|controller-manager|scheduler)[\w-]*:v(\d{1,4}\.\d{1,4}\.\d{1,4})/g;

/** The keys of the API servers' mirror pods begin with this, after the prefix of Kubernetes. */
export const API_SERVER_PODS = 'pods/kube-system/kube-apiserver-';

/** Returns the newest version of the control plane's images in manifests, or in pods as etcd stores them. */
export function findControlPlaneVersion(pods: readonly Uint8Array[]): string | undefined {
  const versions = pods.flatMap((pod) => {
    const text = Buffer.from(pod)
      .toString('latin1')
      .replaceAll(/^ *#.*/gm, '');
    return Array.from(text.matchAll(IMAGE_VERSION), ([, version]) => version!);
  });
  return versions.sort(compareVersions).at(-1);
}

export function compareVersions(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}
