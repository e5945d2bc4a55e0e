/* Checked against clastix/kamaji of August 2026: controllers/utils/is_paused.go and internal/builders/controlplane/deployment.go. */
import { hasKubeStatus } from '../errors.ts';
import { type KubeRequests } from '../kube/kube-client.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { buildNamespacedPath, type StatefulSet } from '../kube/workloads.ts';
import { type Connection, type RestoreSpec } from '../resources/restore-run.ts';
import { notAllowedFailure, unsupportedFailure } from '../restore-failure.ts';
import { readWorkloadReplicas, type ProductSteps } from './product-steps.ts';

const API = '/apis/kamaji.clastix.io/v1alpha1';
const PAUSED = 'kamaji.clastix.io/paused';

interface TenantControlPlane extends KubeObject {
  /** An override keeps one resource in another DataStore, under the same prefix. */
  readonly spec?: { readonly dataStoreOverrides?: readonly { readonly dataStore?: string }[] };
  readonly status?: {
    readonly storage?: { readonly dataStoreName?: string; readonly setup?: { readonly schema?: string } };
  };
}

/** Returns the connection of a DataStore and the namespace of its Secrets, or the reason why it has none. */
type LocateDataStore = (dataStore: KubeObject) => (Connection & { readonly namespace: string }) | string;

/** Plans to stop every tenant of the DataStores that this StatefulSet serves. Returns undefined if it serves none. */
export async function planDataStoreRestore(
  kube: KubeRequests,
  statefulSet: StatefulSet,
  isOwnEndpoint: (endpoint: string) => boolean,
  findEtcdConnection: LocateDataStore,
): Promise<ProductSteps | undefined> {
  const connectionByDataStore = new Map<string, Connection>();
  for (const dataStore of await listDataStores(kube)) {
    const connectionOrReason = findEtcdConnection(dataStore);
    if (
      typeof connectionOrReason !== 'string' &&
      connectionOrReason.namespace === statefulSet.metadata.namespace &&
      connectionOrReason.endpoints.some(isOwnEndpoint)
    )
      connectionByDataStore.set(dataStore.metadata.name, connectionOrReason);
  }
  const [firstEtcdConnection] = connectionByDataStore.values();
  if (firstEtcdConnection === undefined) return undefined;
  const { items: allTenants } = await kube.list<TenantControlPlane>(`${API}/tenantcontrolplanes`);
  const tenants = allTenants.filter((tenant) =>
    listTenantDataStoreNames(tenant).some((name) => connectionByDataStore.has(name)),
  );
  return {
    ...(await planTenantShutdown(kube, tenants, [...connectionByDataStore.keys()])),
    tenants,
    credentials: { tls: firstEtcdConnection.tls },
  };
}

/**
 * Plans to stop one tenant. It may be in any namespace, but its DataStore must belong to the namespace of the RestoreRun.
 *
 * @param isTargetEndpoint selects the DataStore to restore, because a tenant may have several
 * @returns also the tenant's key prefix
 */
export async function planKamajiTenantRestore(
  kube: KubeRequests,
  runNamespace: string,
  { namespace, name }: NonNullable<RestoreSpec['into']['tenantControlPlane']>,
  isTargetEndpoint: (endpoint: string) => boolean,
  findEtcdConnection: LocateDataStore,
): Promise<ProductSteps & { readonly prefix: string }> {
  const tenant = await kube.find<TenantControlPlane>(
    buildNamespacedPath(API, 'tenantcontrolplanes', namespace, name),
  );
  const endpointsByDataStore = new Map<string, readonly string[]>();
  for (const dataStoreName of tenant === undefined ? [] : listTenantDataStoreNames(tenant)) {
    const dataStore = await kube.find<KubeObject>(`${API}/datastores/${encodeURIComponent(dataStoreName)}`);
    const connectionOrReason = dataStore && findEtcdConnection(dataStore);
    if (typeof connectionOrReason === 'object' && connectionOrReason.namespace === runNamespace)
      endpointsByDataStore.set(dataStoreName, connectionOrReason.endpoints);
  }
  if (tenant === undefined || endpointsByDataStore.size === 0) {
    throw notAllowedFailure(
      `There is no TenantControlPlane ${namespace}/${name} whose etcd DataStore has its Secrets in this namespace. Create the RestoreRun in the namespace of the DataStore's BackupTarget.`,
    );
  }
  if ((tenant.status?.storage?.setup?.schema ?? '') === '')
    throw unsupportedFailure(
      `Kamaji has not set up the storage of ${namespace}/${name} yet. Wait until it is ready.`,
    );
  const restoredDataStoreNames = [...endpointsByDataStore].flatMap(([dataStoreName, endpoints]) =>
    endpoints.some(isTargetEndpoint) ? [dataStoreName] : [],
  );
  if (restoredDataStoreNames.length === 0) {
    throw unsupportedFailure(
      "The BackupTarget has none of the endpoints of the tenant's DataStore. Name the DataStore's BackupTarget in into.target.",
    );
  }
  await requireNoOtherTenantInPrefix(kube, tenant, restoredDataStoreNames);
  return {
    ...(await planTenantShutdown(kube, [tenant], restoredDataStoreNames)),
    prefix: getTenantKeyPrefix(tenant),
  };
}

function listTenantDataStoreNames({ spec, status }: TenantControlPlane): string[] {
  const names = [
    status?.storage?.dataStoreName,
    ...(spec?.dataStoreOverrides ?? []).map(({ dataStore }) => dataStore),
  ];
  return [...new Set(names.filter((name) => name !== undefined))];
}

function getTenantKeyPrefix({ status }: TenantControlPlane): string {
  return `/${status?.storage?.setup?.schema ?? ''}/`;
}

/** Tenants can choose their schema, so one tenant's prefix may contain the keys of another, which keeps running. */
async function requireNoOtherTenantInPrefix(
  kube: KubeRequests,
  tenant: TenantControlPlane,
  restoredDataStoreNames: readonly string[],
): Promise<void> {
  const { items: allTenants } = await kube.list<TenantControlPlane>(`${API}/tenantcontrolplanes`);
  const overlappingTenant = allTenants.find(
    (otherTenant) =>
      otherTenant.metadata.uid !== tenant.metadata.uid &&
      listTenantDataStoreNames(otherTenant).some((name) => restoredDataStoreNames.includes(name)) &&
      getTenantKeyPrefix(otherTenant).startsWith(getTenantKeyPrefix(tenant)),
  )?.metadata;
  if (overlappingTenant === undefined) return;
  throw unsupportedFailure(
    `The keys of ${overlappingTenant.namespace!}/${overlappingTenant.name} are also below ${getTenantKeyPrefix(tenant)}, and would be replaced. To restore both tenants, pause and stop them yourself, and use into.prefix.`,
  );
}

/** A tenant's API server and controllers run in one Deployment of the same name. @param restoredDataStoreNames the DataStores that are restored */
async function planTenantShutdown(
  kube: KubeRequests,
  tenants: readonly TenantControlPlane[],
  restoredDataStoreNames: readonly string[],
): Promise<ProductSteps> {
  const tenantRefs = tenants.map(({ metadata }) => ({ namespace: metadata.namespace!, name: metadata.name }));
  return {
    warnings: tenants.flatMap((tenant) => {
      const { namespace = '', name } = tenant.metadata;
      return listTenantDataStoreNames(tenant)
        .filter((each) => !restoredDataStoreNames.includes(each))
        .map(
          (each) =>
            `the tenant ${namespace}/${name} also has data in the DataStore ${each}: restore that with a second run, to the same time`,
        );
    }),
    pauses: tenants.map(({ metadata: { namespace = '', name, annotations } }) => ({
      object: `TenantControlPlane ${namespace}/${name}`,
      path: buildNamespacedPath(API, 'tenantcontrolplanes', namespace, name),
      field: ['metadata', 'annotations', PAUSED],
      value: 'true',
      previous: annotations?.[PAUSED],
    })),
    clients: await readWorkloadReplicas(
      kube,
      tenantRefs.map((each) => ({ kind: 'Deployment', ...each })),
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
