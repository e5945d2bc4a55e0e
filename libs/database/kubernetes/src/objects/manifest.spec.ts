import { parse } from 'yaml';
import { type JsonObject } from '../json.ts';
import { type Manifest, toManifest, TOO_LARGE_REMARK } from './manifest.ts';

/** Parses a test object. The objects look like stored ones, without the fields that are irrelevant here. */
function object(text: string): JsonObject {
  return parse(text) as JsonObject;
}

function manifest(text: string): JsonObject {
  return toManifest(object(text)).manifest;
}

it('creating a manifest removes server-set fields and owner references', () => {
  const found = toManifest(
    object(`
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: web-5d
  generateName: web-
  namespace: shop
  uid: 00bd76ed-e9bc-497a-8b94-703620babc2c
  resourceVersion: "7"
  generation: 3
  creationTimestamp: "2026-12-20T09:58:56Z"
  deletionTimestamp: "2026-12-20T10:58:56Z"
  deletionGracePeriodSeconds: 0
  labels: { app: web }
  annotations:
    deployment.kubernetes.io/revision: "4"
    kubectl.kubernetes.io/last-applied-configuration: "{}"
    example.com/team: shop
  ownerReferences:
  - { apiVersion: apps/v1, kind: Deployment, name: web, uid: 1, controller: true }
  finalizers: [foregroundDeletion, resources-finalizer.argocd.argoproj.io]
  managedFields: [{ manager: kubectl }]
spec:
  replicas: 3
  template: { metadata: { creationTimestamp: null, labels: { app: web } } }
status: { replicas: 3 }`),
  );
  expect(found).toEqual<Manifest>({
    manifest: {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      metadata: {
        name: 'web-5d',
        namespace: 'shop',
        labels: { app: 'web' },
        annotations: { 'deployment.kubernetes.io/revision': '4', 'example.com/team': 'shop' },
        finalizers: ['resources-finalizer.argocd.argoproj.io'],
      },
      spec: { replicas: 3, template: { metadata: { labels: { app: 'web' } } } },
    },
    removed: ['metadata.ownerReferences'],
    remarks: [
      'The object was already being deleted, and no manifest can stop that. `etcd-kloset revert` restores it, and protects the volume of a claim.',
      'Its owner references were removed, because an outdated owner UID would get it garbage-collected immediately.',
    ],
  });
});

it.each([
  [262_000, 'x', true],
  [261_900, 'x', false],
  [50_000, '<', true],
  [43_000, '<', false],
])('data of %i times %j is reported as too large for an annotation: %s', (length, character, isSo) => {
  const data = { text: character.repeat(length) };
  const { remarks } = toManifest({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'big' }, data });
  expect(remarks).toEqual(isSo ? [TOO_LARGE_REMARK] : []);
});

it('creating a manifest does not modify the input object', () => {
  const before = object(
    '{ apiVersion: v1, kind: Pod, metadata: { uid: 1, annotations: { a: b } }, spec: { nodeName: a } }',
  );
  const copy = structuredClone(before);
  toManifest(before);
  expect(before).toEqual(copy);
});

describe('the manifest of a Service', () => {
  const service = (spec: string): JsonObject =>
    object(`{ apiVersion: v1, kind: Service, metadata: { name: web }, spec: ${spec} }`);
  const ADDRESS = 'clusterIP: 10.96.0.7, clusterIPs: [10.96.0.7], ipFamilies: [IPv4]';

  it('keeps the cluster IP unless addresses are to be recreated', () => {
    const web = service(`{ type: ClusterIP, ${ADDRESS} }`);
    expect(toManifest(web)).toMatchObject({
      manifest: web,
      removed: [],
      remarks: [expect.stringContaining('--recreate addresses')],
    });
    expect(toManifest(web, { recreate: ['addresses'] })).toEqual({
      manifest: { ...web, spec: { type: 'ClusterIP', ipFamilies: ['IPv4'] } },
      removed: ['spec.clusterIP'],
      remarks: [],
    });
    const headless = { clusterIP: 'None', clusterIPs: ['None'] };
    expect(toManifest(service('{ clusterIP: None, clusterIPs: [None] }')).manifest['spec']).toEqual(headless);
  });

  it('keeps node ports only for the type NodePort', () => {
    const ports = 'ports: [{ port: 80, nodePort: 30080 }]';
    expect(toManifest(service(`{ type: NodePort, ${ports} }`))).toMatchObject({
      manifest: { spec: { ports: [{ port: 80, nodePort: 30080 }] } },
      removed: [],
    });
    const balanced = toManifest(service(`{ type: LoadBalancer, healthCheckNodePort: 30901, ${ports} }`));
    expect(balanced.manifest['spec']).toEqual({ type: 'LoadBalancer', ports: [{ port: 80 }] });
    expect(balanced.removed).toEqual(['spec.ports.nodePort']);
  });

  it('is unchanged if the Service belongs to another API group', () => {
    const knative = service('{ clusterIP: 10.96.0.7 }');
    expect(toManifest({ ...knative, apiVersion: 'serving.knative.dev/v1' }).manifest['spec']).toEqual(
      knative['spec'],
    );
  });
});

it('a Pod loses its node assignment and its token volume', () => {
  expect(
    manifest(`
apiVersion: v1
kind: Pod
metadata: { name: web }
spec:
  nodeName: node-1
  priority: 0
  preemptionPolicy: PreemptLowerPriority
  serviceAccount: web
  serviceAccountName: web
  containers:
  - name: web
    volumeMounts:
    - { name: data, mountPath: /data }
    - { name: kube-api-access-x7k2p, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
  initContainers:
  - name: init
    volumeMounts:
    - { name: kube-api-access-x7k2p, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
  ephemeralContainers: [{ name: debugger }]
  volumes:
  - { name: data, emptyDir: {} }
  - { name: kube-api-access-x7k2p, projected: { sources: [] } }`)['spec'],
  ).toEqual({
    serviceAccountName: 'web',
    containers: [{ name: 'web', volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    initContainers: [{ name: 'init' }],
    volumes: [{ name: 'data', emptyDir: {} }],
  });
});

it('keeps the node and the node ports that a client has chosen', () => {
  const toSpec = (kind: string, managed: string, spec: string): unknown =>
    manifest(
      `{ apiVersion: v1, kind: ${kind}, metadata: { managedFields: [{ fieldsV1: { 'f:spec': ${managed} } }] }, spec: ${spec} }`,
    )['spec'];
  expect(toSpec('Pod', "{ 'f:nodeName': {} }", '{ nodeName: a }')).toEqual({ nodeName: 'a' });
  expect(toSpec('Pod', "{ 'f:hostname': {} }", '{ nodeName: a }')).toEqual({});
  expect(
    toSpec(
      'Service',
      `{ 'f:healthCheckNodePort': {}, 'f:ports': { 'k:{"port":80,"protocol":"TCP"}': { 'f:nodePort': {} } } }`,
      '{ healthCheckNodePort: 3, ports: [{ port: 80, nodePort: 1 }, { port: 81, nodePort: 2 }] }',
    ),
  ).toEqual({ healthCheckNodePort: 3, ports: [{ port: 80, nodePort: 1 }, { port: 81 }] });
});

it('a Job loses its generated selector but keeps a manual one, with a remark that it runs again', () => {
  const job = (manual: string): Manifest =>
    toManifest(
      object(`
apiVersion: batch/v1
kind: Job
metadata:
  name: a
  labels: { batch.kubernetes.io/controller-uid: u, job-name: a }
spec:
  ${manual}
  selector: { matchLabels: { batch.kubernetes.io/controller-uid: u } }
  template: { metadata: { labels: { app: a, controller-uid: u, batch.kubernetes.io/job-name: a } } }
status: { completionTime: "2026-12-20T09:58:56Z" }`),
    );
  const { manifest: made, remarks } = job('manualSelector: false');
  expect(made).toMatchObject({
    metadata: { name: 'a' },
    spec: { template: { metadata: { labels: { app: 'a' } } } },
  });
  expect(JSON.stringify(made)).not.toMatch(/uid|job-name|matchLabels/);
  expect(remarks).toEqual(['The job has completed. It runs again when you apply it.']);
  expect(job('manualSelector: true').manifest['spec']).toHaveProperty('selector');
});

it.each([
  ['Failed', ['The job has failed. It runs again when you apply it.']],
  ['Suspended', []],
])('a Job with the condition %s gets the remarks %j', (type, remarks) => {
  const status = { conditions: [{ type, status: 'True' }] };
  expect(toManifest({ apiVersion: 'batch/v1', kind: 'Job', status }).remarks).toEqual(remarks);
});

it('a claim and its volume keep referring to each other', () => {
  expect(
    manifest(`
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data
  annotations: { pv.kubernetes.io/bind-completed: "yes", pv.kubernetes.io/bound-by-controller: "yes" }
  finalizers: [kubernetes.io/pvc-protection]
spec: { volumeName: pvc-1 }`),
  ).toEqual({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'data', finalizers: ['kubernetes.io/pvc-protection'] },
    spec: { volumeName: 'pvc-1' },
  });
  expect(
    manifest(`
apiVersion: v1
kind: PersistentVolume
metadata: { name: pvc-1, annotations: { pv.kubernetes.io/provisioned-by: disk.example.com } }
spec: { claimRef: { kind: PersistentVolumeClaim, namespace: shop, name: data, uid: u, resourceVersion: "7" } }`),
  ).toMatchObject({
    metadata: { annotations: { 'pv.kubernetes.io/provisioned-by': 'disk.example.com' } },
    spec: { claimRef: { kind: 'PersistentVolumeClaim', namespace: 'shop', name: 'data' } },
  });
});

it('a claim gets a command that frees its volume, but only if the name is safe to paste', () => {
  const remarks = (volumeName: string): readonly string[] =>
    toManifest({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', spec: { volumeName } }).remarks;
  const gone = expect.stringContaining('--recreate volumes') as string;
  expect(remarks('pvc-1')).toEqual([
    `If volume pvc-1 still exists, it is reserved for the old claim. To free it, run: kubectl patch pv pvc-1 --type json -p '[{"op":"remove","path":"/spec/claimRef/uid"}]'`,
    gone,
  ]);
  expect(remarks('a; reboot')).toEqual([gone]);
});

it('a claim loses its volume name if volumes are to be recreated', () => {
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' } };
  const spec = { accessModes: ['ReadWriteOnce'] };
  expect(toManifest({ ...claim, spec: { ...spec, volumeName: 'pvc-1' } }, { recreate: ['volumes'] })).toEqual(
    {
      manifest: { ...claim, spec },
      removed: ['spec.volumeName'],
      remarks: [],
    },
  );
});

it('a service account and its token lose their generated parts', () => {
  const { manifest: token, removed } = toManifest(
    object(`
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: ci
  annotations: { kubernetes.io/service-account.name: ci, kubernetes.io/service-account.uid: u }
data: { token: eA== }`),
  );
  expect(token).toEqual({
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/service-account-token',
    metadata: { name: 'ci', annotations: { 'kubernetes.io/service-account.name': 'ci' } },
  });
  expect(removed).toEqual(['data']);
  expect(
    manifest(`
apiVersion: v1
kind: ServiceAccount
metadata: { name: ci }
secrets: [{ name: ci-token-x7k2p }, { name: registry }]
imagePullSecrets: [{ name: ci-dockercfg-x7k2p }]`),
  ).toEqual({
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: { name: 'ci' },
    secrets: [{ name: 'ci-token-x7k2p' }, { name: 'registry' }],
  });
});

it('a webhook keeps its CA bundle', () => {
  const webhooks = [{ name: 'a.example.com', clientConfig: { caBundle: 'eA==' } }];
  const configuration = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    webhooks,
  };
  expect(toManifest(configuration).manifest).toEqual(configuration);
});

it('a definition without a schema gets one that preserves unknown fields', () => {
  expect(
    manifest(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec: { preserveUnknownFields: true, versions: [{ name: v1 }] }`)['spec'],
  ).toEqual({
    versions: [
      {
        name: 'v1',
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  });
});
