import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolveHostPath } from '@etcd-kloset/hosts';
import { findControlPlaneVersion } from '@etcd-kloset/snapshot-io';
import { type HostContext } from '../host-context.ts';
import { type RecoverableMember } from './member-folders.ts';
import { runOnHost } from './run-on-host.ts';

/** The certificates of kubeadm's authorities for Kubernetes and etcd, by their attachment names. */
const AUTHORITIES = ['etc/kubernetes/pki/ca.crt', 'etc/kubernetes/pki/etcd/ca.crt'];

/** The Kubernetes installation on a host. A version, such as `1.34.2`, is undefined if it is unknown. */
export interface KubernetesFacts {
  /** The newest version in the manifests of the control plane. */
  readonly controlPlaneVersion: string | undefined;
  readonly kubeletVersion: string | undefined;
  /** The SHA-256 of each certificate authority that the host has, by attachment name. */
  readonly authorities: Readonly<Record<string, string>>;
}

export async function inspectKubernetes(
  { hostFileSystem, signal }: HostContext,
  member: RecoverableMember,
): Promise<KubernetesFacts> {
  const readIfPresent = (file: string): Promise<Buffer | undefined> =>
    readFile(resolveHostPath(hostFileSystem, file).here).catch(() => undefined);
  const caHashesByFile: Record<string, string> = {};
  for (const name of AUTHORITIES) {
    const certificate = await readIfPresent(`/${name}`);
    if (certificate !== undefined) caHashesByFile[name] = hash('sha256', certificate);
  }
  const manifestContents = await Promise.all(member.manifests.map(readIfPresent));
  const kubeletVersionResult =
    member.kind === 'kubeadm' ? await runOnHost('kubelet', ['--version'], signal) : undefined;
  return {
    controlPlaneVersion: findControlPlaneVersion(manifestContents.flatMap((manifest) => manifest ?? [])),
    kubeletVersion: /v(\d+\.\d+\.\d+)/.exec(kubeletVersionResult?.stdout ?? '')?.[1],
    authorities: caHashesByFile,
  };
}
