import { HostError } from '../errors.ts';
import { runsEtcd } from '../etcd-pods.ts';
import { type HostFiles } from '../host-files.ts';
import { findApiServerPod } from '../kube-apiserver-settings.ts';
import { classifyMounts } from '../pod-mounts.ts';
import { findStaticPodFolder, readManifestFolder } from '../static-pods.ts';
import { findEtcdUnitPaths } from './etcd-unit.ts';
import {
  KUBELET,
  KUBELET_UNIT_PATHS,
  KUBERNETES,
  type PresetPaths,
  toAttachmentName,
} from './preset-paths.ts';

/** The files that a control-plane host needs besides etcd's data, according to the source of kubeadm and the kubelet. */
export async function findKubeadmPaths(
  host: HostFiles,
  malformedFileErrors: HostError[],
): Promise<PresetPaths> {
  const recordMalformedFile = (error: unknown): void => {
    if (!(error instanceof HostError) || error.code !== 'host.malformed') throw error;
    malformedFileErrors.push(error);
  };
  const manifestsFolder =
    (await findStaticPodFolder(host).catch(recordMalformedFile)) ?? `/${KUBERNETES}/manifests`;
  const manifestErrors: HostError[] = [];
  const manifests = await readManifestFolder(host, manifestsFolder, manifestErrors);
  const pods = manifests.flatMap((manifest) => manifest.pods);
  const apiServerPod = await findApiServerPod(host, manifests, manifestErrors);
  // If no API server was found, report the malformed manifests, because one of them may be the API server's.
  if (apiServerPod === undefined) manifestErrors.forEach(recordMalformedFile);
  const etcdUnitPaths = await findEtcdUnitPaths(host);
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
    optionalPaths: [
      ...['instance-config.yaml', 'pki/kubelet.crt', 'pki/kubelet.key'].map((name) => `${KUBELET}/${name}`),
      // kubespray has its own unit for the kubelet, and a host of an external etcd has a drop-in.
      ...KUBELET_UNIT_PATHS,
      ...etcdUnitPaths.identifyingPaths,
      ...etcdUnitPaths.optionalPaths,
    ],
    apiServerFiles: (apiServerPod?.reads ?? []).map(toAttachmentName),
    configurationPaths: [...classifyMounts(pods).configuration.map(toAttachmentName), KUBERNETES],
    // The snapshot itself has etcd's data.
    dataPaths: classifyMounts(pods.filter((pod) => !runsEtcd(pod))).data.map(toAttachmentName),
  };
}
