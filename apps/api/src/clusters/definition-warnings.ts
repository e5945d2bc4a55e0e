import { isKlosetError } from '@etcd-kloset/errors';
import {
  backsItselfUp,
  hasTunnel,
  resolveAttachments,
  resolveConnection,
  listScheduleWarnings,
  type RegisteredCluster,
} from '@etcd-kloset/platform';

/**
 * Likely issues in a definition that was just saved. A missing file is no error, because Kubernetes mounts a new Secret
 * only after a delay.
 */
export async function findDefinitionWarnings(
  cluster: RegisteredCluster,
  secretsFolder: string,
): Promise<string[]> {
  if (backsItselfUp(cluster))
    return cluster.objectiveSeconds === undefined
      ? []
      : [
          'Only the services use this RPO. To apply it to the hosts, `status` and the audit report, store it with `etcd-kloset policy set`.',
        ];
  const warnings = listScheduleWarnings(cluster);
  // A stored password is not checked again, because stored credentials were checked when they were saved.
  const passwordFileAuth = cluster.auth?.passwordFile === undefined ? undefined : cluster.auth;
  try {
    // A tunnel needs no file.
    if (!hasTunnel(cluster))
      await resolveConnection({ ...cluster, auth: passwordFileAuth }, secretsFolder, { credentials: {} });
    await resolveAttachments(cluster, secretsFolder);
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    warnings.push(`${error.message} Backups will fail until that is fixed.`);
  }
  return warnings;
}
