/* The rule for the client certificate with which a cluster is backed up. */
import { formatShellCommand, formatTime } from '@etcd-kloset/errors';
import { DAY_MS } from '@etcd-kloset/timing';
import { type CertificateSource, type ClusterEvidence } from './evidence.ts';
import { type Finding } from './problem.ts';

/**
 * How long before a certificate expires the warning begins. A warning at 30 days would be premature, because
 * cert-manager renews a 90-day certificate when 30 days are left.
 */
const CERTIFICATE_WARNING_MS = 14 * DAY_MS;

const RENEW_ON_KUBEADM = '`sudo kubeadm certs renew etcd-healthcheck-client`';

export function* findCertificateProblems(
  {
    name,
    backups,
    certificateExpiresAt = backups?.latest?.certificateExpiresAt,
    certificateSource = 'host',
  }: ClusterEvidence,
  now: Date,
): Generator<Finding> {
  if (certificateExpiresAt === undefined || Date.parse(certificateExpiresAt) - +now >= CERTIFICATE_WARNING_MS)
    return;
  const isExpired = Date.parse(certificateExpiresAt) < +now;
  yield {
    code: 'certificate.expiring',
    ...(isExpired && { severity: 'critical', reason: 'already expired' }),
    cause: `The client certificate for etcd ${isExpired ? 'expired' : 'expires'} at ${formatTime(certificateExpiresAt)}. Backups fail from then on.`,
    ...describeRenewal(certificateSource, name),
  };
}

/** The services know the expiry of a copy at once. Only a backup shows that of a file. */
function describeRenewal(source: CertificateSource, cluster: string): Pick<Finding, 'remedy' | 'action'> {
  switch (source) {
    case 'host':
      return {
        remedy: `Renew the certificate on each host that takes the backups, on kubeadm with ${RENEW_ON_KUBEADM}. Then take a backup.`,
        action: 'back-up',
      };
    case 'file':
      return {
        remedy:
          "The services read the files that the definition's `tls.certFile` and `tls.keyFile` name. Replace those files, or the Secret that holds them. Then take a backup.",
        action: 'back-up',
      };
    case 'services':
      return {
        remedy:
          'The services back up this cluster, and their console says how to replace their certificate. Then take a backup.',
        action: 'back-up',
      };
    case 'join-job':
      return {
        remedy: `Renew it on each control-plane host with ${RENEW_ON_KUBEADM}. The join job then replaces the copy that the services hold.`,
      };
    case 'secret':
      return {
        remedy:
          "Renew it in the Secret that the BackupTarget's `tls.cert` names. The controller then replaces the copy that the services hold. With the new files: " +
          '`kubectl -n NAMESPACE create secret generic SECRET --from-file tls.crt --from-file tls.key --dry-run=client -o yaml | kubectl apply --server-side --force-conflicts -f -`',
      };
    case 'stored-copy':
      return {
        remedy:
          "The services hold a copy, which a renewal on the hosts does not change. Replace it in the cluster's Settings tab. Or save the new certificate and key as client.crt and client.key, set KLOSET_KEY to an admin key and KLOSET_API to the API's address with /v1, and run " +
          `\`jq -n --rawfile cert client.crt --rawfile key client.key '{credentials: {$cert, $key}}' | curl -sS --fail-with-body -X PATCH -H "Authorization: Bearer $KLOSET_KEY" -H 'Content-Type: application/json' -d @- "$KLOSET_API"${formatShellCommand([`/clusters/${encodeURIComponent(cluster.toWellFormed())}`])}\``,
      };
  }
}
