import { parseEndpoint } from '@etcd-kloset/platform';
import { KINDS } from '../../discovery/control-plane-kinds.ts';
import { type KubeRequests } from '../../kube/kube-client.ts';
import { type BackupTarget } from '../../resources/backup-target.ts';
import { type Destination, type RestoreRun } from '../../resources/restore-run.ts';
import { planKamajiTenantRestore } from '../../products/kamaji.ts';
import { unsupportedFailure } from '../../restore-failure.ts';
import { mergeClients, readListedClients } from './etcd-clients.ts';
import { chooseCredentials } from './choose-credentials.ts';

/**
 * Inspects one tenant of a shared etcd. It changes nothing.
 *
 * @param cluster the name of the target's cluster in the API
 * @throws RestoreFailure; ControllerError
 */
export async function inspectTenant(
  kube: KubeRequests,
  { metadata, spec: { into } }: RestoreRun,
  { spec: target, metadata: { name } }: BackupTarget,
  cluster: string,
): Promise<Destination> {
  const namespace = metadata.namespace!;
  const kamaji =
    into.tenantControlPlane &&
    (await planKamajiTenantRestore(kube, namespace, into.tenantControlPlane, KINDS.kamaji.find));
  const hosts = target.endpoints.map((endpoint) => parseEndpoint(endpoint).host);
  if (
    kamaji !== undefined &&
    !kamaji.endpoints.some((endpoint) => hosts.includes(parseEndpoint(endpoint).host))
  ) {
    throw unsupportedFailure(
      `The BackupTarget ${name} has none of the endpoints of the tenant's DataStore. Name the DataStore's BackupTarget in into.target.`,
    );
  }
  return {
    connection: { endpoints: target.endpoints, ...chooseCredentials(into, target) },
    pauses: kamaji?.pauses ?? [],
    clients: mergeClients(
      kamaji?.clients ?? [],
      await readListedClients(kube, namespace, into.clients ?? []),
    ),
    tenant: { prefix: kamaji?.prefix ?? into.prefix!, cluster, store: target.store },
  };
}
