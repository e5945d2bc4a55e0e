/* Control planes for tests. Their names, flags and variables are those that the products use. */
import {
  type Container,
  buildNamespacedPath,
  buildNamespacePath,
  buildObjectPath,
} from '../../kube/workloads.ts';
import { buildResourcePath } from '../../resources/api-group.ts';
import { type MemoryKube } from './memory-kube.ts';

export const NAMESPACE = 'clusters-prod';
export const ETCD = buildObjectPath('StatefulSet', NAMESPACE, 'etcd');
export const TARGET = buildResourcePath('backuptargets', { namespace: NAMESPACE, name: 'etcd' });

const HYPERSHIFT = 'hypershift.openshift.io/v1beta1';
export const HOSTED_CLUSTER = buildNamespacedPath(
  `/apis/${HYPERSHIFT}`,
  'hostedclusters',
  'clusters',
  'prod',
);
export const CONTROL_PLANE = buildNamespacedPath(
  `/apis/${HYPERSHIFT}`,
  'hostedcontrolplanes',
  NAMESPACE,
  'prod',
);
const KAMAJI = '/apis/kamaji.clastix.io/v1alpha1';
export const tenantPath = (name: string): string =>
  buildNamespacedPath(KAMAJI, 'tenantcontrolplanes', 'tenants', name);

const fromField = (name: string, fieldPath: string): NonNullable<Container['env']>[number] => ({
  name,
  valueFrom: { fieldRef: { fieldPath } },
});

/** An etcd that is configured with flags and keeps its data in the root of its volume, as in the chart kamaji-etcd. */
export const FLAG_CONTAINER: Container = {
  name: 'etcd',
  env: [fromField('POD', 'metadata.name'), fromField('NS', 'metadata.namespace')],
  command: [
    ...['etcd', '--name=$(POD)', '--data-dir=/var/run/etcd', '--listen-client-urls=https://0.0.0.0:2379'],
    '--advertise-client-urls=https://$(POD).etcd.$(NS).svc.cluster.local:2379',
    '--initial-advertise-peer-urls=https://$(POD).etcd.$(NS).svc.cluster.local:2380',
  ],
  volumeMounts: [{ name: 'data', mountPath: '/var/run/etcd' }],
};

/** An etcd that a shell starts and that is configured with variables, as in HyperShift. */
const VARIABLE_CONTAINER: Container = {
  name: 'etcd',
  command: ['/bin/sh', '-c', 'ETCD_INITIAL_CLUSTER_STATE=$(cat /state) /usr/bin/etcd'],
  env: [
    ...[fromField('POD_IP', 'status.podIP'), fromField('NAMESPACE', 'metadata.namespace')],
    fromField('HOSTNAME', 'metadata.name'),
    ...Object.entries({
      ETCD_NAME: '$(HOSTNAME)',
      ETCD_DATA_DIR: '/var/lib/data',
      ETCD_LISTEN_CLIENT_URLS: 'https://$(POD_IP):2379,https://localhost:2379',
      ETCD_ADVERTISE_CLIENT_URLS: 'https://$(HOSTNAME).etcd-discovery.$(NAMESPACE).svc:2379',
      ETCD_INITIAL_ADVERTISE_PEER_URLS: 'https://$(HOSTNAME).etcd-discovery.$(NAMESPACE).svc:2380',
    }).map(([name, value]) => ({ name, value })),
  ],
  readinessProbe: { httpGet: { path: 'readyz' } },
  volumeMounts: [{ name: 'data', mountPath: '/var/lib' }],
};

export function buildWorkload(app: string, replicas: number, containers: readonly Container[]): object {
  const labels = { app };
  const template = { metadata: { labels }, spec: { containers } };
  return { spec: { replicas, selector: { matchLabels: labels }, template } };
}

export function addDeployment(kube: MemoryKube, namespace: string, name: string, ...args: string[]): void {
  kube.apply(buildObjectPath('Deployment', namespace, name), buildWorkload(name, 2, [{ name, args }]));
}

function addService(kube: MemoryKube, name: string): void {
  const spec = { selector: { app: 'etcd' }, publishNotReadyAddresses: true };
  kube.apply(buildObjectPath('Service', NAMESPACE, name), { spec });
}

export function addSecret(kube: MemoryKube, name: string, ...keys: string[]): void {
  const data = Object.fromEntries(keys.map((key) => [key, btoa('PEM')]));
  kube.apply(buildObjectPath('Secret', NAMESPACE, name), { data });
}

export const nodePath = (name: string): string => `/api/v1/nodes/${name}`;

/** Adds or changes the node `node-a1`, for example, in the zone `a`. */
export function setNode(kube: MemoryKube, name: string, ready = 'True'): void {
  const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': name['node-'.length] };
  kube.apply(nodePath(name), {
    metadata: { labels },
    status: { conditions: [{ type: 'Ready', status: ready }] },
  });
}

/** Adds a StatefulSet of three members without an operator, its Service and its BackupTarget. */
export function addEtcd(kube: MemoryKube): void {
  const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '8Gi' } } };
  kube.apply(buildNamespacePath(NAMESPACE), {});
  for (const zone of 'abc') setNode(kube, `node-${zone}1`);
  kube.apply(ETCD, buildWorkload('etcd', 3, [FLAG_CONTAINER]));
  kube.apply(ETCD, {
    spec: { serviceName: 'etcd', volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }] },
  });
  addService(kube, 'etcd');
  kube.apply(TARGET, { spec: { store: 'main', endpoints: [`https://etcd.${NAMESPACE}.svc:2379`] } });
}

export function addHyperShift(kube: MemoryKube): void {
  addEtcd(kube);
  const proxy = { name: 'etcd-metrics', command: ['etcd'], args: ['grpc-proxy', 'start'] };
  const owner = { apiVersion: HYPERSHIFT, kind: 'HostedControlPlane', name: 'prod', controller: true };
  kube.apply(ETCD, buildWorkload('etcd', 3, [proxy, VARIABLE_CONTAINER]));
  kube.apply(ETCD, {
    metadata: { ownerReferences: [owner] },
    spec: { serviceName: 'etcd-discovery', podManagementPolicy: 'Parallel' },
  });
  addService(kube, 'etcd-discovery');
  addSecret(kube, 'etcd-signer', 'ca.crt');
  addSecret(kube, 'etcd-client-tls', 'etcd-client.crt', 'etcd-client.key');
  addDeployment(kube, NAMESPACE, 'kube-apiserver');
  kube.apply(HOSTED_CLUSTER, { spec: {} });
  kube.apply(CONTROL_PLANE, {
    metadata: { annotations: { 'hypershift.openshift.io/cluster': 'clusters/prod' } },
    spec: { etcd: { managementType: 'Managed' } },
  });
}

/** Adds a DataStore whose Secrets are in `namespace`, and its tenants in the namespace `tenants`. */
export function addDataStore(
  kube: MemoryKube,
  name: string,
  tenants: readonly string[],
  { namespace = NAMESPACE, endpoint = `etcd.${NAMESPACE}.svc:2379` } = {},
): void {
  const entry = (keyPath: string): object => ({ secretReference: { namespace, name: 'certs', keyPath } });
  const tlsConfig = {
    certificateAuthority: { certificate: entry('ca.crt') },
    clientCertificate: { certificate: entry('tls.crt'), privateKey: entry('tls.key') },
  };
  kube.apply(`${KAMAJI}/datastores/${name}`, { spec: { driver: 'etcd', endpoints: [endpoint], tlsConfig } });
  for (const tenant of tenants) {
    const storage = { dataStoreName: name, setup: { schema: `tenants_${tenant}` } };
    kube.apply(tenantPath(tenant), { status: { storage } });
    addDeployment(kube, 'tenants', tenant);
  }
}

export function addKamaji(kube: MemoryKube): void {
  addEtcd(kube);
  addSecret(kube, 'certs', 'ca.crt', 'tls.crt', 'tls.key');
  addDataStore(kube, 'default', ['shop', 'blog']);
}
