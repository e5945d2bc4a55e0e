import path from 'node:path';
import { listControlPlaneManifestPaths } from './etcd-pods.ts';
import { type HostFiles } from './host-files.ts';
import { type ApiServer, findApiServerPod } from './kube-apiserver-settings.ts';
import { findStaticPodFolder } from './kubelet-settings.ts';
import { readManifestFolder } from './static-pods.ts';

/** The static pods of a host that use etcd. */
export interface ControlPlanePods {
  readonly apiServer: ApiServer;
  readonly manifests: readonly string[];
  /** The kubelet's manifest folder. The files in `manifests` may have been moved out of it. */
  readonly manifestFolder: string;
}

/**
 * @param heldFolderName a folder beside the kubelet's that has the manifests of stopped pods
 * @returns undefined unless the API server is a static pod
 */
export async function findControlPlanePods(
  files: HostFiles,
  heldFolderName: string,
): Promise<ControlPlanePods | undefined> {
  const manifestFolder = await findStaticPodFolder(files);
  const stoppedManifests = await readManifestFolder(
    files,
    path.posix.join(manifestFolder, '..', heldFolderName),
    [],
  );
  const manifests = [
    ...(await readManifestFolder(files, manifestFolder, [])),
    // A held manifest with another suffix is a superseded copy.
    ...stoppedManifests.filter(({ file }) => /\.(ya?ml|json)$/.test(file)),
  ];
  const apiServer = await findApiServerPod(files, manifests, []);
  return apiServer && { apiServer, manifests: listControlPlaneManifestPaths(manifests), manifestFolder };
}
