import { hasRole, type Principal, type RegisteredCluster } from '@etcd-kloset/platform';
import { type ClusterView } from '../contract/routes/clusters.ts';

/**
 * Describes the endpoints that a cluster may use, and which credentials and attachments it has stored. No stored value
 * is included.
 */
export function describeAllowlistAndSecrets(
  { allowedEndpoints, storedSecrets, credentialsTag }: RegisteredCluster,
  principal: Principal,
): Pick<ClusterView, 'allowedEndpoints' | 'storedCredentials' | 'storedAttachments' | 'credentialsTag'> {
  const { credentials, attachments = [] } = storedSecrets ?? {};
  const isAdmin = hasRole(principal, 'admin');
  return {
    allowedEndpoints: allowedEndpoints && [...allowedEndpoints],
    storedCredentials: credentials && {
      fields: credentials.fields,
      certificateExpiresAt: credentials.certificateExpiresAt,
    },
    storedAttachments:
      isAdmin && attachments.length > 0 ? attachments.map(({ name, size }) => ({ name, size })) : undefined,
    credentialsTag: isAdmin ? credentialsTag : undefined,
  };
}
