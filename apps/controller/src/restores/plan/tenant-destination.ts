import { parseEndpoint } from '@etcd-kloset/platform';
import { KINDS } from '../../discovery/control-plane-kinds.ts';
import { type KubeRequests } from '../../kube/kube-client.ts';
import { type BackupTarget } from '../../resources/backup-target.ts';
import { type Destination, type RestoreRun } from '../../resources/restore-run.ts';
import { planKamajiTenantRestore } from '../../products/kamaji.ts';
import { mergeClientWorkloads, readListedClientWorkloads } from './etcd-clients.ts';
import { chooseCredentials } from './choose-credentials.ts';

/**
 * Inspects one tenant of a shared etcd. It changes nothing.
 *
 * @param cluster the name of the target's cluster in the API
 * @throws RestoreFailure; ControllerError
 */
export async function inspectTenantDestination(
  kube: KubeRequests,
  { metadata, spec: { into } }: RestoreRun,
  { spec: backupTargetSpec }: BackupTarget,
  cluster: string,
): Promise<{ readonly destination: Destination; readonly warnings: readonly string[] }> {
  const namespace = metadata.namespace!;
  const hosts = backupTargetSpec.endpoints.map((endpoint) => parseEndpoint(endpoint).host);
  const isTargetEndpoint = (endpoint: string): boolean => hosts.includes(parseEndpoint(endpoint).host);
  const kamajiSteps =
    into.tenantControlPlane &&
    (await planKamajiTenantRestore(
      kube,
      namespace,
      into.tenantControlPlane,
      isTargetEndpoint,
      KINDS.kamaji.findEtcdConnection,
    ));
  const destination = {
    connection: { endpoints: backupTargetSpec.endpoints, ...chooseCredentials(into, backupTargetSpec) },
    pauses: kamajiSteps?.pauses ?? [],
    clients: mergeClientWorkloads(
      kamajiSteps?.clients ?? [],
      await readListedClientWorkloads(kube, namespace, into.clients ?? []),
    ),
    tenant: { prefix: kamajiSteps?.prefix ?? into.prefix!, cluster, store: backupTargetSpec.store },
  };
  return { destination, warnings: kamajiSteps?.warnings ?? [] };
}
