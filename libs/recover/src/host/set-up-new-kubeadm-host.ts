/**
 * A blank host has kubeadm, the kubelet and a container runtime, but no cluster. It gets the files that
 * `--attach-preset kubeadm` saved from another host. The manifests are reused, so that manual edits survive,
 * and kubeadm issues the host's own certificates.
 */
import { X509Certificate } from 'node:crypto';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { detectEtcdMember, type HostFiles, readKubeconfig } from '@etcd-kloset/hosts';
import { type AttachedFile, removeTree } from '@etcd-kloset/restore';
import { pollUntil } from '@etcd-kloset/timing';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { ADMIN_KUBECONFIG } from './host-probes.ts';
import { writeStateFile } from './journal.ts';
import { type RecoverableMember } from './member-folders.ts';
import { escapeRegExp } from './restore-attachments.ts';
import { runOnHost } from './run-on-host.ts';

export interface HostIdentity {
  readonly name: string;
  readonly address: string;
}

/** What kubeadm needs to issue a blank host's certificates. */
export interface NewHostSetup extends HostIdentity {
  /** Names and addresses of the old API server certificate that were not the old host's own. */
  readonly certSans: readonly string[];
}

/** Files whose keys or certificates belong to one host. */
const HOST_SPECIFIC_FILES =
  /^etc\/kubernetes\/(pki\/(apiserver|etcd\/(server|peer))\.(crt|key)|kubelet\.conf)$|^var\/lib\/kubelet\/pki\//;
/** Files that can contain the host's name or address. */
const FILES_WITH_HOST_IDENTITY = /manifests\/|^etc\/kubernetes\/[^/]+\.conf$|^var\/lib\/kubelet\//;

/** Returns the member that a host would have with these files, without writing anything to the host. */
export async function detectMemberFromAttachedFiles(
  files: readonly AttachedFile[],
): Promise<RecoverableMember | undefined> {
  const temporaryHostRoot = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-host-'));
  try {
    for (const { name, bytes } of files.filter(
      ({ wholePath: isNamedByFullPath }) => isNamedByFullPath === true,
    )) {
      await mkdir(path.dirname(path.join(temporaryHostRoot, name)), { recursive: true });
      // Detection only needs key files to exist, so their content is not written to disk.
      await writeFile(
        path.join(temporaryHostRoot, name),
        /manifests\/|^var\/lib\/kubelet\/[^/]+$/.test(name) ? bytes : '',
      );
    }
    const { member, missing: missingSettings } = await detectEtcdMember({ root: temporaryHostRoot });
    return member === undefined || missingSettings.length > 0 ? undefined : (member as RecoverableMember);
  } finally {
    await removeTree(temporaryHostRoot);
  }
}

/** Rewrites the old host's files for a host with another name or address. */
export function adaptFilesToNewHost(
  files: readonly AttachedFile[],
  oldIdentity: HostIdentity,
  newIdentity: HostIdentity,
): { readonly files: AttachedFile[]; readonly setup: NewHostSetup } {
  const oldAddressPattern = new RegExp(`(?<![\\w.])${escapeRegExp(oldIdentity.address)}(?![\\w.])`, 'g');
  const oldNameFlagPattern = new RegExp(
    `(--(?:name|hostname-override)=|--initial-cluster=(?:\\S*,)?)${escapeRegExp(oldIdentity.name)}(?![\\w.-])`,
    'g',
  );
  const replaceNameAndAddress = (bytes: Uint8Array): Buffer =>
    Buffer.from(
      Buffer.from(bytes)
        .toString()
        .replace(oldAddressPattern, () => newIdentity.address)
        .replace(oldNameFlagPattern, (_, flag: string) => `${flag}${newIdentity.name}`),
    );
  const apiServerCertFile = files.find((file) => file.name === 'etc/kubernetes/pki/apiserver.crt');
  const subjectAltNamesText =
    apiServerCertFile && new X509Certificate(apiServerCertFile.bytes).subjectAltName;
  const certSans = [...(subjectAltNamesText ?? '').matchAll(/(?:DNS|IP Address):([^,]+)/g)].map(
    ([, san]) => san!,
  );
  return {
    files: files
      .filter((file) => !HOST_SPECIFIC_FILES.test(file.name))
      .map((file) =>
        FILES_WITH_HOST_IDENTITY.test(file.name)
          ? { ...file, bytes: replaceNameAndAddress(file.bytes) }
          : file,
      ),
    setup: {
      ...newIdentity,
      certSans: certSans.filter((san) => san !== oldIdentity.name && san !== oldIdentity.address),
    },
  };
}

/**
 * Issues the host's certificates and its kubelet's kubeconfig with the restored certificate authorities. kubeadm keeps
 * any of these files that already exist.
 */
export async function issueHostCertificates(
  { files: hostFileSystem, signal }: HostContext,
  setup: NewHostSetup,
): Promise<void> {
  const kubeadmConfigPath = await writeKubeadmConfig(hostFileSystem, setup, signal);
  for (const kubeadmInitPhase of [
    'certs apiserver',
    'certs etcd-server',
    'certs etcd-peer',
    'kubeconfig kubelet',
  ]) {
    await runKubeadm(
      ['init', 'phase', ...kubeadmInitPhase.split(' '), '--config', kubeadmConfigPath],
      signal,
    );
  }
  await runOnHost('systemctl', ['enable', 'kubelet'], signal);
}

const REGISTRATION_MS = 300_000;

/** Labels and taints the new node, and turns on certificate rotation. Both need the kubelet to have registered. */
export async function finalizeNewControlPlaneNode(
  { files: hostFileSystem, signal, report }: HostContext,
  setup: NewHostSetup,
): Promise<void> {
  const kubeadmConfigPath = await writeKubeadmConfig(hostFileSystem, setup, signal);
  const deadline = Date.now() + REGISTRATION_MS;
  report.waitingFor('the kubelet has not registered its node yet');
  for (const kubeadmInitPhase of ['mark-control-plane', 'kubelet-finalize all']) {
    const args = ['init', 'phase', ...kubeadmInitPhase.split(' '), '--config', kubeadmConfigPath];
    await pollUntil(async () => (await runOnHost('kubeadm', args, signal)).ok, {
      intervalMs: 2000,
      timeoutMs: deadline - Date.now(),
      onTimeout: () => report.warn(`when the node has registered, run: kubeadm ${args.join(' ')}`),
      signal,
    });
  }
}

async function writeKubeadmConfig(
  hostFileSystem: HostFiles,
  { name, address, certSans }: NewHostSetup,
  signal: AbortSignal,
): Promise<string> {
  const [apiVersion] =
    /kubeadm\.k8s\.io\/\w+/.exec(await runKubeadm(['config', 'print', 'init-defaults'], signal)) ?? [];
  const endpoint = (await readKubeconfig(hostFileSystem, ADMIN_KUBECONFIG))?.server;
  const documents = [
    {
      apiVersion,
      kind: 'InitConfiguration',
      localAPIEndpoint: { advertiseAddress: address },
      nodeRegistration: { name },
    },
    {
      apiVersion,
      kind: 'ClusterConfiguration',
      apiServer: { certSANs: certSans },
      // Set the version explicitly, because kubeadm would otherwise look it up on the internet.
      kubernetesVersion: (await runKubeadm(['version', '-o', 'short'], signal)).trim(),
      controlPlaneEndpoint: endpoint?.replace(/^https:\/\//, ''),
    },
  ];
  return writeStateFile(
    hostFileSystem,
    'kubeadm.yaml',
    documents.map((document) => `---\n${JSON.stringify(document)}\n`).join(''),
  );
}

async function runKubeadm(args: readonly string[], signal: AbortSignal): Promise<string> {
  const { ok, stdout, stderr } = await runOnHost('kubeadm', args, signal);
  if (ok) return stdout;
  throw new RecoverError('recover.host-failed', `kubeadm ${args.join(' ')} failed: ${stderr}`, {
    advice: 'Remove the cause, then run the same command again.',
  });
}
