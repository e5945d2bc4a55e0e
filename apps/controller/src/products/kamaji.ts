/* Checked against clastix/kamaji of August 2026: controllers/utils/is_paused.go and internal/builders/controlplane/deployment.go. */
import { hasKubeStatus } from '../errors.ts';
import { type KubeRequests } from '../kube/kube-client.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { namespacedPath, type StatefulSet } from '../kube/workloads.ts';
import { type Connection, type RestoreSpec } from '../resources/restore-run.ts';
import { notAllowedFailure, unsupportedFailure } from '../restore-failure.ts';
import { findWorkloads, type ProductSteps } from './product-steps.ts';

const API = '/apis/kamaji.clastix.io/v1alpha1';
const PAUSED = 'kamaji.clastix.io/paused';

interface TenantControlPlane extends KubeObject {
  readonly status?: {
    readonly storage?: { readonly dataStoreName?: string; readonly setup?: { readonly schema?: string } };
  };
}

/** Returns the connection of a DataStore and the namespace of its Secrets, or the reason why it has none. */
type LocateDataStore = (dataStore: KubeObject) => (Connection & { readonly namespace: string }) | string;

/** Plans to stop every tenant of the DataStores that this StatefulSet serves. Returns undefined if it serves none. */
export async function planDataStoreRestore(
  kube: KubeRequests,
  set: StatefulSet,
  isOwnEndpoint: (endpoint: string) => boolean,
  locate: LocateDataStore,
): Promise<ProductSteps | undefined> {
  const served = new Map<string, Connection>();
  for (const dataStore of await listDataStores(kube)) {
    const found = locate(dataStore);
    if (
      typeof found !== 'string' &&
      found.namespace === set.metadata.namespace &&
      found.endpoints.some(isOwnEndpoint)
    )
      served.set(dataStore.metadata.name, found);
  }
  const [connection] = served.values();
  if (connection === undefined) return undefined;
  const { items } = await kube.list<TenantControlPlane>(`${API}/tenantcontrolplanes`);
  const tenants = items.filter(({ status }) => served.has(status?.storage?.dataStoreName ?? ''));
  return { ...(await planStop(kube, tenants)), credentials: { tls: connection.tls } };
}

/**
 * Plans to stop one tenant. It may be in any namespace, but its DataStore must belong to the namespace of the RestoreRun.
 *
 * @returns also the tenant's key prefix, and the endpoints of its DataStore
 */
export async function planKamajiTenantRestore(
  kube: KubeRequests,
  runNamespace: string,
  { namespace, name }: NonNullable<RestoreSpec['into']['tenantControlPlane']>,
  locate: LocateDataStore,
): Promise<ProductSteps & { readonly prefix: string; readonly endpoints: readonly string[] }> {
  const tenant = await kube.find<TenantControlPlane>(
    namespacedPath(API, 'tenantcontrolplanes', namespace, name),
  );
  const { dataStoreName, setup } = tenant?.status?.storage ?? {};
  const dataStore =
    dataStoreName === undefined
      ? undefined
      : await kube.find<KubeObject>(`${API}/datastores/${encodeURIComponent(dataStoreName)}`);
  const found = dataStore && locate(dataStore);
  if (tenant === undefined || typeof found !== 'object' || found.namespace !== runNamespace) {
    throw notAllowedFailure(
      `There is no TenantControlPlane ${namespace}/${name} whose etcd DataStore has its Secrets in this namespace. Create the RestoreRun in the namespace of the DataStore's BackupTarget.`,
    );
  }
  if (setup?.schema === undefined || setup.schema === '')
    throw unsupportedFailure(
      `Kamaji has not set up the storage of ${namespace}/${name} yet. Wait until it is ready.`,
    );
  await requireOwnPrefix(kube, tenant);
  return { ...(await planStop(kube, [tenant])), prefix: formatPrefix(tenant), endpoints: found.endpoints };
}

function formatPrefix({ status }: TenantControlPlane): string {
  return `/${status?.storage?.setup?.schema ?? ''}/`;
}

/** Tenants can choose their schema, so one tenant's prefix may contain the keys of another, which keeps running. */
async function requireOwnPrefix(kube: KubeRequests, tenant: TenantControlPlane): Promise<void> {
  const { items } = await kube.list<TenantControlPlane>(`${API}/tenantcontrolplanes`);
  const neighbour = items.find(
    (other) =>
      other.metadata.uid !== tenant.metadata.uid &&
      other.status?.storage?.dataStoreName === tenant.status?.storage?.dataStoreName &&
      formatPrefix(other).startsWith(formatPrefix(tenant)),
  )?.metadata;
  if (neighbour === undefined) return;
  throw unsupportedFailure(
    `The keys of ${neighbour.namespace!}/${neighbour.name} are also below ${formatPrefix(tenant)}, and would be replaced. To restore both tenants, pause and stop them yourself, and use into.prefix.`,
  );
}

/** A tenant's API server and controllers run in one Deployment of the same name. */
async function planStop(kube: KubeRequests, tenants: readonly TenantControlPlane[]): Promise<ProductSteps> {
  const names = tenants.map(({ metadata }) => ({ namespace: metadata.namespace!, name: metadata.name }));
  return {
    pauses: tenants.map(({ metadata: { namespace = '', name, annotations } }) => ({
      object: `TenantControlPlane ${namespace}/${name}`,
      path: namespacedPath(API, 'tenantcontrolplanes', namespace, name),
      ...{ field: ['metadata', 'annotations', PAUSED], value: 'true', previous: annotations?.[PAUSED] },
    })),
    clients: await findWorkloads(
      kube,
      names.map((each) => ({ kind: 'Deployment', ...each })),
    ),
  };
}

async function listDataStores(kube: KubeRequests): Promise<readonly KubeObject[]> {
  try {
    return (await kube.list<KubeObject>(`${API}/datastores`)).items;
  } catch (error) {
    if (hasKubeStatus(error, 404)) return [];
    throw error;
  }
}
