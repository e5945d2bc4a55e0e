import { type ControllerConfig } from '@etcd-kloset/platform';
import { type KubeObject } from '../kube/kube-object.ts';
import { type SecretEntry } from '../resources/backup-target.ts';
import { type KubeRequests } from '../kube/kube-client.ts';
import { type StatefulSet } from '../kube/workloads.ts';
import { planHyperShiftRestore } from '../products/hypershift.ts';
import { planDataStoreRestore } from '../products/kamaji.ts';
import { findOwnerReference, isOwnerInApiGroup, type ProductSteps } from '../products/product-steps.ts';

export type DiscoveredKind = ControllerConfig['discover'][number]['kind'];

/** The endpoints and credentials of a discovered etcd cluster. */
interface EtcdConnection {
  readonly namespace: string;
  /** The name of the control plane, if it differs from the name of the discovered object. */
  readonly name?: string;
  readonly endpoints: readonly string[];
  readonly tls?: {
    readonly ca: SecretEntry;
    readonly cert?: SecretEntry;
    readonly key?: SecretEntry;
  };
  readonly auth?: { readonly user: string; readonly password: SecretEntry };
  /**
   * Secrets with keys that a restore needs, in addition to the Secrets in `tls`. They do not have to exist.
   */
  readonly keys?: readonly string[];
  /** Set while etcd is intentionally stopped. */
  readonly suspend?: true;
}

/**
 * A resource of another project that describes a control plane. Its spec is untyped, because any field may be
 * missing.
 */
export interface ControlPlaneObject extends KubeObject {
  readonly spec?: Fields;
}
interface Fields {
  readonly [field: string]: unknown;
}

interface Kind {
  readonly apiVersion: string;
  readonly kind: string;
  readonly plural: string;
  /** A label selector that separates these control planes from other objects of the same kind. */
  readonly selector?: string;
  /** An additional filter for conditions that a label selector cannot express. */
  readonly isControlPlaneOfKind?: (object: ControlPlaneObject) => boolean;
  /** Returns how to connect to the object's etcd, or a string with the reason why it cannot be backed up. */
  readonly findEtcdConnection: (object: ControlPlaneObject) => EtcdConnection | string;
  /**
   * Returns what a RestoreRun must pause and stop for this etcd StatefulSet, a string with the reason why it cannot be restored
   * safely, or undefined if it does not belong to this product.
   */
  readonly planRestoreSteps?: (
    set: StatefulSet,
    kube: KubeRequests,
    isOwnEndpoint: (endpoint: string) => boolean,
  ) => Promise<ProductSteps | undefined> | string | undefined;
}

const buildSecretEntry = (secretName: string, key: string): SecretEntry => ({ secretName, key });
const NOT_IN_SECRETS = 'its CA, client certificate and key are not all in Secrets of one namespace';
const CLIENT_PORT = 2379;
/** The most endpoints that the API accepts for one cluster. */
const MAX_ENDPOINTS = 50;
const STATEFUL_SET = { apiVersion: 'apps/v1', kind: 'StatefulSet', plural: 'statefulsets' };

const SEE_MANUAL = 'See docs/services/hosted-control-planes.md.';

function createRestoreRefusalIfOwned(group: string, reason: string): Kind['planRestoreSteps'] {
  return (set) => (isOwnerInApiGroup(set, group) ? `${reason} ${SEE_MANUAL}` : undefined);
}

function formatCannotPauseReason(operator: string): string {
  return `${operator} manages this etcd, and cannot be paused for one cluster.`;
}

/** The supported kinds of hosted control plane, and how to find and restore the etcd of each. */
export const KINDS: Readonly<Record<DiscoveredKind, Kind>> = {
  kamaji: {
    apiVersion: 'kamaji.clastix.io/v1alpha1',
    kind: 'DataStore',
    plural: 'datastores',
    planRestoreSteps: (set, kube, isOwnEndpoint) =>
      findOwnerReference(set) === undefined
        ? planDataStoreRestore(kube, set, isOwnEndpoint, KINDS.kamaji.findEtcdConnection)
        : undefined,
    findEtcdConnection({ spec }) {
      const getSecretReference = (...path: string[]): Fields | undefined =>
        getObject(spec, 'tlsConfig', ...path, 'secretReference');
      const caSecretReference = getSecretReference('certificateAuthority', 'certificate');
      const certSecretReference = getSecretReference('clientCertificate', 'certificate');
      const keySecretReference = getSecretReference('clientCertificate', 'privateKey');
      const namespace = getString(certSecretReference, 'namespace');
      if (spec?.['driver'] !== 'etcd') return 'its driver is not etcd';
      if (namespace === undefined) return NOT_IN_SECRETS;
      const toSecretEntry = (reference: Fields | undefined): SecretEntry | undefined => {
        const [name, keyPath] = [getString(reference, 'name'), getString(reference, 'keyPath')];
        // A BackupTarget can only refer to Secrets in its own namespace.
        const isUsable =
          reference?.['namespace'] === namespace && name !== undefined && keyPath !== undefined;
        return isUsable ? buildSecretEntry(name, keyPath) : undefined;
      };
      const tls = {
        ca: toSecretEntry(caSecretReference),
        cert: toSecretEntry(certSecretReference),
        key: toSecretEntry(keySecretReference),
      };
      if (tls.ca === undefined || tls.cert === undefined || tls.key === undefined) return NOT_IN_SECRETS;
      const endpoints = ((spec['endpoints'] as readonly string[] | undefined) ?? []).map(
        (endpoint) => `https://${endpoint}`,
      );
      return { namespace, endpoints, tls: { ca: tls.ca, cert: tls.cert, key: tls.key } };
    },
  },
  hypershift: {
    apiVersion: 'hypershift.openshift.io/v1beta1',
    kind: 'HostedControlPlane',
    plural: 'hostedcontrolplanes',
    planRestoreSteps: (set, kube) =>
      isOwnerInApiGroup(set, 'hypershift.openshift.io')
        ? planHyperShiftRestore(kube, set, KINDS.hypershift.findEtcdConnection)
        : undefined,
    findEtcdConnection({ metadata, spec }) {
      const namespace = metadata.namespace!;
      const etcdSpec = getObject(spec, 'etcd');
      const clientSecretName = 'etcd-client-tls';
      const clientCertificateEntries = {
        cert: buildSecretEntry(clientSecretName, 'etcd-client.crt'),
        key: buildSecretEntry(clientSecretName, 'etcd-client.key'),
      };
      const aescbcSpec = getObject(spec, 'secretEncryption', 'aescbc');
      const encryptionSecretNames = ['activeKey', 'backupKey'].flatMap(
        (key) => getReferenceName(aescbcSpec, key) ?? [],
      );
      const keySecretNames = [...HYPERSHIFT_KEYS, ...encryptionSecretNames];
      if (etcdSpec?.['managementType'] === 'Managed')
        return {
          namespace,
          endpoints: [`https://etcd-client.${namespace}.svc:${CLIENT_PORT}`],
          tls: { ca: buildSecretEntry('etcd-signer', 'ca.crt'), ...clientCertificateEntries },
          keys: keySecretNames,
        };
      const endpoint = getString(getObject(etcdSpec, 'unmanaged'), 'endpoint');
      return endpoint === undefined
        ? 'it has neither a managed etcd nor an endpoint'
        : {
            namespace,
            endpoints: [endpoint],
            keys: keySecretNames,
            tls: {
              ca: buildSecretEntry(clientSecretName, 'etcd-client-ca.crt'),
              ...clientCertificateEntries,
            },
          };
    },
  },
  'etcd-druid': {
    apiVersion: 'druid.gardener.cloud/v1alpha1',
    kind: 'Etcd',
    plural: 'etcds',
    planRestoreSteps: createRestoreRefusalIfOwned(
      'druid.gardener.cloud',
      "Gardener's sidecar owns the data directory, and may replace restored data with its own newest backup.",
    ),
    findEtcdConnection({ metadata: { name, namespace = '' }, spec }) {
      const etcdSpec = getObject(spec, 'etcd');
      const port = (etcdSpec?.['clientPort'] as number | undefined) ?? CLIENT_PORT;
      const host = `${name}-client.${namespace}.svc:${port}`;
      const caSecretReference = getObject(etcdSpec, 'clientUrlTls', 'tlsCASecretRef');
      const caSecretName = getString(caSecretReference, 'name');
      // Gardener hibernates a shoot by scaling its etcd to zero.
      const commonFields = { namespace, ...(spec?.['replicas'] === 0 && { suspend: true as const }) };
      if (caSecretName === undefined) return { ...commonFields, endpoints: [`http://${host}`] };
      const clientSecretName = getReferenceName(etcdSpec, 'clientUrlTls', 'clientTLSSecretRef');
      return {
        ...commonFields,
        endpoints: [`https://${host}`],
        tls: {
          ca: buildSecretEntry(caSecretName, getString(caSecretReference, 'dataKey') ?? 'ca.crt'),
          ...buildClientCertificateEntries(clientSecretName),
        },
      };
    },
  },
  k0smotron: {
    ...STATEFUL_SET,
    selector: 'component=etcd',
    planRestoreSteps: createRestoreRefusalIfOwned('k0smotron.io', formatCannotPauseReason('k0smotron')),
    // An `app` label on the k0smotron Cluster overrides `app=k0smotron`, so the StatefulSet is also recognized by its name.
    isControlPlaneOfKind: ({ metadata: { name, labels } }) =>
      labels?.['app'] === 'k0smotron' || /^kmc-.+-etcd$/.test(name),
    findEtcdConnection(set) {
      const connection = findLabelledEtcdConnection(set, 'cluster', (name) => ({
        // Cluster API names each Secret `<cluster>-<purpose>`, and stores a CA certificate under `tls.crt`.
        ca: buildSecretEntry(`${name}-etcd`, 'tls.crt'),
        ...buildClientCertificateEntries(`${name}-apiserver-etcd-client`),
      }));
      return typeof connection === 'string'
        ? connection
        : { ...connection, keys: ['ca', 'sa', 'proxy'].map((purpose) => `${connection.name}-${purpose}`) };
    },
  },
  vcluster: {
    ...STATEFUL_SET,
    selector: 'app=vcluster-etcd',
    planRestoreSteps: ({ metadata }) =>
      metadata.labels?.['app'] === 'vcluster-etcd'
        ? `vCluster deletes restored pods when it starts, unless its own restore has reset them. ${SEE_MANUAL}`
        : undefined,
    findEtcdConnection: (set) =>
      findLabelledEtcdConnection(set, 'release', (name) => ({
        ca: buildSecretEntry(`${name}-certs`, 'etcd-ca.crt'),
        cert: buildSecretEntry(`${name}-certs`, 'apiserver-etcd-client.crt'),
        key: buildSecretEntry(`${name}-certs`, 'apiserver-etcd-client.key'),
      })),
  },
  'etcd-operator': {
    apiVersion: 'operator.etcd.io/v1alpha1',
    kind: 'EtcdCluster',
    plural: 'etcdclusters',
    planRestoreSteps: createRestoreRefusalIfOwned(
      'operator.etcd.io',
      formatCannotPauseReason('etcd-operator'),
    ),
    findEtcdConnection({ metadata: { name, namespace = '' }, spec }) {
      // Up to version 0.3, the members serve plain HTTP even if `spec.tls` makes the operator issue
      // certificates.
      return { namespace, endpoints: listMemberEndpoints(name, name, namespace, spec?.['size'], 'http://') };
    },
  },
  'cozystack-etcd-operator': {
    apiVersion: 'etcd-operator.cozystack.io/v1alpha2',
    kind: 'EtcdCluster',
    plural: 'etcdclusters',
    findEtcdConnection({ metadata: { name, namespace = '' }, spec }) {
      const host = `${name}-client.${namespace}.svc:${CLIENT_PORT}`;
      const tls = getObject(spec, 'tls', 'client');
      if (tls === undefined) return { namespace, endpoints: [`http://${host}`] };
      const isIssuedByCertManager = getObject(tls, 'certManager', 'operatorClientIssuerRef') !== undefined;
      const clientSecretName = isIssuedByCertManager
        ? `${name}-operator-client-tls`
        : getReferenceName(tls, 'operatorClientSecretRef');
      const rootPasswordSecretName = getReferenceName(spec, 'auth', 'rootCredentialsSecretRef');
      return {
        namespace,
        endpoints: [`https://${host}`],
        tls: {
          ca: buildSecretEntry(getReferenceName(tls, 'serverSecretRef') ?? `${name}-server-tls`, 'ca.crt'),
          ...buildClientCertificateEntries(clientSecretName),
        },
        ...(rootPasswordSecretName === undefined
          ? {}
          : { auth: { user: 'root', password: buildSecretEntry(rootPasswordSecretName, 'password') } }),
      };
    },
  },
  'aenix-etcd-operator': {
    apiVersion: 'etcd.aenix.io/v1alpha1',
    kind: 'EtcdCluster',
    plural: 'etcdclusters',
    planRestoreSteps: createRestoreRefusalIfOwned(
      'etcd.aenix.io',
      formatCannotPauseReason("Ænix's operator"),
    ),
    findEtcdConnection({ metadata: { name, namespace = '' }, spec }) {
      const serviceName = getReferenceName(spec, 'serviceTemplate', 'metadata') ?? name;
      const host = `${serviceName}.${namespace}.svc:${CLIENT_PORT}`;
      const tls = getObject(spec, 'security', 'tls');
      const serverSecretName = getString(tls, 'serverSecret');
      if (serverSecretName === undefined) return { namespace, endpoints: [`http://${host}`] };
      const caSecretName = getString(tls, 'serverTrustedCASecret') ?? serverSecretName;
      return {
        namespace,
        endpoints: [`https://${host}`],
        tls: {
          ca: buildSecretEntry(caSecretName, 'ca.crt'),
          ...buildClientCertificateEntries(getString(tls, 'clientSecret')),
        },
      };
    },
  },
  statefulset: {
    ...STATEFUL_SET,
    // A StatefulSet does not say whether its members use TLS. The `tls` setting of the discovery entry
    // decides.
    findEtcdConnection: (set) => findStatefulSetConnection(set, ''),
  },
};

/**
 * The Secrets that sign a HyperShift control plane's certificates and tokens, and that encrypt its data at
 * rest.
 */
const HYPERSHIFT_KEYS = [
  ...['root-ca', 'cluster-signer-ca', 'sa-signing-key', 'kas-secret-encryption-config'],
  ...['etcd-metrics-signer', 'konnectivity-signer', 'kas-aggregator-client-signer', 'hcco-signer'],
  ...['kube-control-plane-signer', 'kube-apiserver-to-kubelet-signer', 'system-admin-signer'],
  'kas-bootstrap-container-signer',
];

/**
 * Locates the etcd of a StatefulSet whose `label` holds the control plane's name. The TLS Secret names derive
 * from that name.
 */
function findLabelledEtcdConnection(
  statefulSet: ControlPlaneObject,
  label: string,
  buildTls: (name: string) => EtcdConnection['tls'],
): EtcdConnection | string {
  const name = statefulSet.metadata.labels?.[label];
  const connection = findStatefulSetConnection(statefulSet, 'https://');
  if (name === undefined) return `it has no label ${label}`;
  return typeof connection === 'string' ? connection : { ...connection, name, tls: buildTls(name) };
}

function findStatefulSetConnection(
  { metadata: { name, namespace = '' }, spec }: ControlPlaneObject,
  scheme: string,
): EtcdConnection | string {
  const serviceName = getString(spec, 'serviceName');
  if (serviceName === undefined) return 'it has no serviceName';
  return {
    namespace,
    endpoints: listMemberEndpoints(name, serviceName, namespace, spec?.['replicas'] ?? 1, scheme),
  };
}

function buildClientCertificateEntries(secretName: string | undefined): {
  cert?: SecretEntry;
  key?: SecretEntry;
} {
  if (secretName === undefined) return {};
  return { cert: buildSecretEntry(secretName, 'tls.crt'), key: buildSecretEntry(secretName, 'tls.key') };
}

/**
 * Returns the client URL of each pod of a StatefulSet. With an empty scheme, TLS is used if the target has
 * certificates.
 */
function listMemberEndpoints(
  name: string,
  serviceName: string,
  namespace: string,
  memberCount: unknown,
  scheme: string,
): string[] {
  return Array.from(
    { length: Math.min(Number(memberCount), MAX_ENDPOINTS) },
    (_, index) => `${scheme}${name}-${index}.${serviceName}.${namespace}.svc:${CLIENT_PORT}`,
  );
}

/** Returns the `name` field of the object reference at this path. */
function getReferenceName(from: Fields | undefined, ...path: readonly string[]): string | undefined {
  return getString(getObject(from, ...path), 'name');
}

function getObject(from: Fields | undefined, ...path: readonly string[]): Fields | undefined {
  let currentValue: unknown = from;
  for (const field of path) currentValue = (currentValue as Fields | undefined)?.[field] ?? undefined;
  return typeof currentValue === 'object' ? (currentValue as Fields) : undefined;
}

function getString(from: Fields | undefined, field: string): string | undefined {
  const value = from?.[field];
  return typeof value === 'string' && value !== '' ? value : undefined;
}
