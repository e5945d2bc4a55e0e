import { X509Certificate } from 'node:crypto';
import { formatTime } from '@etcd-kloset/errors';
import { type EtcdError } from '@etcd-kloset/etcd';
import { type HostFiles, readHostText } from '@etcd-kloset/hosts';
import { hasFailureReason } from './member-connection.ts';
import { type RecoverableMember } from './member-folders.ts';

const KUBEADM_CERTIFICATES = ['etcd/server', 'apiserver', 'apiserver-etcd-client'].map(
  (name) => `/etc/kubernetes/pki/${name}.crt`,
);
const PEER_CERTIFICATE_FLAG = /^--peer-(?:(?:client-)?cert|trusted-ca)-file=(.*)/;

/**
 * Describes each certificate of the member and its API server that is known to have expired. Open connections outlive
 * a certificate, so the files are read even if the member answers.
 *
 * @param connectionError why the member did not answer
 */
export async function describeExpiredCertificates(
  files: HostFiles,
  { kind, tls, clientUrls, peerUrls, peerFlags = [] }: RecoverableMember,
  connectionError: EtcdError | undefined,
): Promise<string[]> {
  const usesTls = (urls: readonly string[]): boolean => urls.some((url) => url.startsWith('https:'));
  const descriptions: string[] = [];
  for (const file of new Set([
    ...(connectionError !== undefined && tls !== undefined && usesTls(clientUrls)
      ? [tls.certFile, tls.caFile]
      : []),
    ...(usesTls(peerUrls) ? peerFlags.flatMap((flag) => PEER_CERTIFICATE_FLAG.exec(flag)?.[1] ?? []) : []),
    ...(kind === 'kubeadm' ? KUBEADM_CERTIFICATES : []),
  ])) {
    const expiry = await readExpiry(files, file);
    if (expiry !== undefined && expiry < new Date())
      descriptions.push(`${file} expired at ${formatTime(expiry.toISOString())}`);
  }
  if (
    descriptions.length === 0 &&
    connectionError !== undefined &&
    hasFailureReason(connectionError, 'not-valid-now')
  )
    return [connectionError.message.replace(/\.$/, '')];
  return descriptions;
}

/** A chain expires with its leaf, and a bundle of authorities with the last of them. */
async function readExpiry(files: HostFiles, file: string): Promise<Date | undefined> {
  try {
    const blocks =
      (await readHostText(files, file))?.match(/-+BEGIN CERTIFICATE-+[^-]+-+END CERTIFICATE-+/g) ?? [];
    const certificates = blocks.map((block) => new X509Certificate(block));
    if (certificates[0]?.ca !== true) return certificates[0]?.validToDate;
    return new Date(Math.max(...certificates.map(({ validToDate }) => validToDate.getTime())));
  } catch {
    // A file that cannot be used makes the connection fail, which is reported with its reason.
    return undefined;
  }
}

export function describeCertificateRenewal({ kind, unit }: RecoverableMember): {
  readonly action: string;
  readonly command?: string;
} {
  if (kind === 'kubeadm') {
    return {
      action: 'renew the certificates and restart the control plane',
      command:
        "kubeadm certs renew all && crictl ps -q --label io.kubernetes.pod.namespace=kube-system --name '^(etcd|kube-(apiserver|controller-manager|scheduler))$' | xargs -r crictl stop",
    };
  }
  return {
    action: 'replace the certificates with new ones from their authority, and restart etcd',
    ...(unit !== undefined && { command: `systemctl restart --no-block ${unit}` }),
  };
}
