import { type KubeObject } from '../kube-object.ts';
import { formatIsoTime, encodeObjectMeta, encodeTime } from '../metadata.ts';
import { mapField, varintField, encodeStorageEnvelope, textField, repeatedField } from '../protobuf.ts';
import { createRandom } from '../random.ts';
import { PARTS, TEAMS, WORDS, ZONES } from '../vocabulary.ts';
import { appLabels, encodeQuantityMap, generatePodTemplateHash, uidFromSeed } from './common.ts';

/** core/v1 Node: its images and conditions make it large, its heartbeat makes it change. */
export function encodeNodeValue(node: KubeObject): Buffer {
  const random = createRandom(node.seed);
  const zone = random.pick(ZONES);
  const internalIp = `10.0.${random.between(0, 7)}.${random.between(4, 250)}`;
  const capacity = { cpu: '16', memory: '65841212Ki', 'ephemeral-storage': '203056560Ki', pods: '110' };
  const encodedMetadata = encodeObjectMeta({
    name: node.name,
    uid: uidFromSeed(node.seed ^ 2),
    created: node.created,
    labels: {
      'beta.kubernetes.io/arch': 'amd64',
      'beta.kubernetes.io/os': 'linux',
      'kubernetes.io/arch': 'amd64',
      'kubernetes.io/hostname': node.name,
      'kubernetes.io/os': 'linux',
      'node.kubernetes.io/instance-type': random.pick(['general-16', 'memory-16']),
      'topology.kubernetes.io/region': 'eu-west-1',
      'topology.kubernetes.io/zone': zone,
    },
    annotations: {
      'csi.volume.kubernetes.io/nodeid': JSON.stringify({ 'disk.csi.example.net': `i-${random.hex(17)}` }),
      'node.alpha.kubernetes.io/ttl': '0',
      'volumes.kubernetes.io/controller-managed-attach-detach': 'true',
    },
    managed: [
      {
        manager: 'kubelet',
        apiVersion: 'v1',
        time: node.changedAt,
        fields:
          '{"f:status":{"f:conditions":{"k:{\\"type\\":\\"DiskPressure\\"}":{"f:lastHeartbeatTime":{}},' +
          '"k:{\\"type\\":\\"MemoryPressure\\"}":{"f:lastHeartbeatTime":{}},"k:{\\"type\\":\\"Ready\\"}":' +
          '{"f:lastHeartbeatTime":{},"f:lastTransitionTime":{},"f:message":{}}},"f:images":{}}}',
        subresource: 'status',
      },
    ],
  });
  const spec =
    textField(1, `10.244.${random.between(0, 255)}.0/24`) +
    textField(3, `cloud:///${zone}/i-${random.hex(17)}`);
  const images = Array.from({ length: random.between(35, 50) }, () => {
    const name = `registry.example.net/${random.pick(TEAMS)}/${random.pick(TEAMS)}-${random.pick(PARTS)}`;
    const taggedImage = `${name}:v2.${random.between(0, 29)}.${random.between(1, 9)}`;
    return (
      repeatedField(1, [`${name}@sha256:${random.hex(64)}`, taggedImage]) +
      varintField(2, random.between(9_000_000, 900_000_000))
    );
  });
  const conditions = ['MemoryPressure', 'DiskPressure', 'PIDPressure', 'Ready'].map((type) =>
    [
      textField(1, type) + textField(2, type === 'Ready' ? 'True' : 'False'),
      textField(3, encodeTime(node.changedAt)) + textField(4, encodeTime(node.created)),
      textField(5, `Kubelet${type === 'Ready' ? 'Ready' : `HasSufficient${type.replace('Pressure', '')}`}`),
      textField(
        6,
        type === 'Ready' ? 'kubelet is posting ready status' : `kubelet has no ${type.toLowerCase()}`,
      ),
    ].join(''),
  );
  const systemInfoValues = [
    '5.15.0-122-generic',
    'Ubuntu 22.04.5 LTS',
    'containerd://1.7.22',
    'v1.31.4',
    'v1.31.4',
    'linux',
    'amd64',
  ];
  const status = [
    encodeQuantityMap(1, capacity) + encodeQuantityMap(2, { ...capacity, cpu: '15890m' }),
    repeatedField(4, conditions),
    repeatedField(5, [
      textField(1, 'InternalIP') + textField(2, internalIp),
      textField(1, 'Hostname') + textField(2, node.name),
    ]),
    textField(
      7,
      [random.hex(32), random.uuid(), random.uuid(), ...systemInfoValues]
        .map((fact, index) => textField(index + 1, fact))
        .join(''),
    ),
    repeatedField(8, images),
  ].join('');
  return encodeStorageEnvelope(
    'v1',
    'Node',
    textField(1, encodedMetadata) + textField(2, spec) + textField(3, status),
  );
}

/** core/v1 Service. */
export function encodeServiceValue(service: KubeObject): Buffer {
  const random = createRandom(service.seed);
  const clusterIp = `10.96.${random.between(0, 255)}.${random.between(1, 254)}`;
  const encodeServicePort = (name: string, portNumber: number): string =>
    textField(1, name) +
    textField(2, 'TCP') +
    varintField(3, portNumber) +
    textField(4, varintField(1, 1) + varintField(2, 0) + textField(3, name));
  const spec = [
    repeatedField(1, [encodeServicePort('http', 80), encodeServicePort('metrics', 9090)]),
    mapField(2, { 'app.kubernetes.io/name': service.app.name }),
    textField(3, clusterIp) +
      textField(4, 'ClusterIP') +
      textField(7, 'None') +
      textField(18, clusterIp) +
      textField(19, 'IPv4'),
    textField(17, 'SingleStack') + textField(22, 'Cluster'),
  ].join('');
  const managedFieldsJson =
    '{"f:metadata":{"f:labels":{".":{}}},"f:spec":{"f:internalTrafficPolicy":{},"f:ports":{".":{},' +
    '"k:{\\"port\\":80,\\"protocol\\":\\"TCP\\"}":{".":{},"f:name":{},"f:port":{},"f:protocol":{},"f:targetPort":{}},' +
    '"k:{\\"port\\":9090,\\"protocol\\":\\"TCP\\"}":{".":{},"f:name":{},"f:port":{},"f:protocol":{},"f:targetPort":{}}},' +
    '"f:selector":{},"f:sessionAffinity":{},"f:type":{}}}';
  return encodeStorageEnvelope(
    'v1',
    'Service',
    textField(1, encodeHelmObjectMeta(service, 'helm', managedFieldsJson)) +
      textField(2, spec) +
      textField(3, textField(1, '')),
  );
}

/**
 * discovery.k8s.io/v1 EndpointSlice. It changes whenever a pod of its application is created, deleted or
 * becomes unready.
 */
export function encodeEndpointSliceValue(slice: KubeObject): Buffer {
  const { app } = slice;
  const endpoints = Array.from({ length: app.replicas }, (_, index) => {
    const random = createRandom(app.seed ^ (index * 1009) ^ (app.revision * 31));
    const readyFlag = slice.changes % 2 === 0 || index > 0 ? 1 : 0;
    const podName = `${app.name}-${generatePodTemplateHash(app, app.revision)}-${random.suffix(5)}`;
    return [
      textField(1, `10.244.${random.between(0, 255)}.${random.between(2, 254)}`),
      textField(2, varintField(1, readyFlag) + varintField(2, readyFlag) + varintField(3, 0)),
      textField(
        4,
        textField(1, 'Pod') +
          textField(2, app.namespace) +
          textField(3, podName) +
          textField(4, random.uuid()),
      ),
      textField(6, `node-${random.between(1, 80)}`) + textField(7, random.pick(ZONES)),
    ].join('');
  });
  const ports = ['http', 'metrics'].map(
    (name, index) => textField(1, name) + textField(2, 'TCP') + varintField(3, [8080, 9090][index]!),
  );
  const managedFieldsJson =
    '{"f:addressType":{},"f:endpoints":{},"f:metadata":{"f:generateName":{},"f:labels":{".":{},' +
    '"f:endpointslice.kubernetes.io/managed-by":{},"f:kubernetes.io/service-name":{}},"f:ownerReferences":{}},"f:ports":{}}';
  const body =
    textField(1, encodeHelmObjectMeta(slice, 'kube-controller-manager', managedFieldsJson)) +
    repeatedField(2, endpoints) +
    repeatedField(3, ports);
  return encodeStorageEnvelope('discovery.k8s.io/v1', 'EndpointSlice', body + textField(4, 'IPv4'));
}

/** core/v1 ServiceAccount. */
export function encodeServiceAccountValue(account: KubeObject): Buffer {
  const managedFieldsJson = '{"f:metadata":{"f:annotations":{".":{}},"f:labels":{".":{}}}}';
  return encodeStorageEnvelope(
    'v1',
    'ServiceAccount',
    textField(1, encodeHelmObjectMeta(account, 'helm', managedFieldsJson)) + varintField(4, 1),
  );
}

/** rbac.authorization.k8s.io/v1 RoleBinding. */
export function encodeRoleBindingValue(binding: KubeObject): Buffer {
  const rbacApiGroup = 'rbac.authorization.k8s.io';
  const managedFieldsJson = '{"f:metadata":{"f:labels":{".":{}}},"f:roleRef":{},"f:subjects":{}}';
  const subject =
    textField(1, 'ServiceAccount') +
    textField(2, '') +
    textField(3, binding.app.name) +
    textField(4, binding.namespace);
  const encodedRoleRef = textField(1, rbacApiGroup) + textField(2, 'Role') + textField(3, binding.app.name);
  return encodeStorageEnvelope(
    `${rbacApiGroup}/v1`,
    'RoleBinding',
    textField(1, encodeHelmObjectMeta(binding, 'helm', managedFieldsJson)) +
      textField(2, subject) +
      textField(3, encodedRoleRef),
  );
}

/** apiextensions.k8s.io/v1 CustomResourceDefinition. It is stored as JSON, and its schema makes it large. */
export function encodeCrdValue(definition: KubeObject): Buffer {
  const random = createRandom(definition.seed);
  const [plural = '', ...apiGroupSegments] = definition.name.split('.');
  const generateSchema = (depth: number): object => ({
    description: `The ${random.pick(WORDS)} that limits how a ${random.pick(WORDS)} is bound to its ${random.pick(WORDS)}.`,
    type: 'object',
    properties: Object.fromEntries(
      Array.from({ length: 5 }, () => [
        `${random.pick(WORDS)}${depth}`,
        depth === 0
          ? {
              description: `Whether the ${random.pick(WORDS)} may exceed the ${random.pick(WORDS)}. Defaults to the value of the ${random.pick(WORDS)}.`,
              type: random.pick(['string', 'integer', 'boolean']),
            }
          : generateSchema(depth - 1),
      ]),
    ),
    required: [`${random.pick(WORDS)}${depth}`],
  });
  return encodeJsonLine({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {
      name: definition.name,
      uid: uidFromSeed(definition.seed),
      creationTimestamp: formatIsoTime(definition.created),
      annotations: { 'controller-gen.kubebuilder.io/version': 'v0.16.4' },
    },
    spec: {
      group: apiGroupSegments.join('.'),
      names: { plural, kind: plural, listKind: `${plural}List` },
      scope: 'Namespaced',
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: generateSchema(3) } }],
    },
  });
}

/** A custom resource. It is stored as JSON, and its controller updates its status occasionally. */
export function encodeCustomResourceValue(resource: KubeObject): Buffer {
  const random = createRandom(resource.seed);
  const { app } = resource;
  const routes = Array.from({ length: random.between(4, 22) }, () => ({
    name: `${random.pick(WORDS)}-${random.suffix(5)}`,
    match: [
      {
        uri: { prefix: `/${random.pick(WORDS)}/${random.pick(WORDS)}` },
        headers: { [`x-${random.pick(WORDS)}`]: { exact: random.hex(12) } },
      },
    ],
    route: [
      {
        destination: { host: `${app.name}.${app.namespace}.svc.cluster.local`, port: { number: 80 } },
        weight: 100,
      },
    ],
    timeout: `${random.between(1, 60)}s`,
    retries: {
      attempts: random.between(1, 5),
      perTryTimeout: '2s',
      retryOn: 'gateway-error,connect-failure',
    },
  }));
  return encodeJsonLine({
    apiVersion: 'networking.example.net/v1',
    kind: 'Route',
    metadata: {
      annotations: { 'meta.helm.sh/release-name': app.name, 'meta.helm.sh/release-namespace': app.namespace },
      creationTimestamp: formatIsoTime(resource.created),
      generation: 3,
      labels: appLabels(app),
      managedFields: [
        {
          apiVersion: 'networking.example.net/v1',
          fieldsType: 'FieldsV1',
          fieldsV1: {
            'f:metadata': { 'f:labels': { '.': {} } },
            'f:spec': { '.': {}, 'f:hosts': {}, 'f:http': {} },
          },
          manager: 'helm',
          operation: 'Update',
          time: formatIsoTime(resource.created),
        },
      ],
      name: resource.name,
      namespace: resource.namespace,
      uid: uidFromSeed(resource.seed),
    },
    spec: { gateways: ['mesh/public'], hosts: [`${app.name}.example.net`], http: routes },
    status: {
      conditions: [
        {
          lastTransitionTime: formatIsoTime(resource.changedAt),
          message: 'The route is accepted by all gateways',
          observedGeneration: 3,
          reason: 'Accepted',
          status: 'True',
          type: 'Ready',
        },
      ],
      observedChanges: resource.changes,
    },
  });
}

function encodeHelmObjectMeta(object: KubeObject, manager: string, managedFieldsJson: string): string {
  return encodeObjectMeta({
    name: object.name,
    namespace: object.namespace,
    uid: uidFromSeed(object.seed),
    generation: 1 + object.changes,
    created: object.created,
    labels: appLabels(object.app),
    annotations: {
      'meta.helm.sh/release-name': object.app.name,
      'meta.helm.sh/release-namespace': object.namespace,
    },
    managed: [{ manager, apiVersion: 'v1', time: object.changedAt, fields: managedFieldsJson }],
  });
}

function encodeJsonLine(object: object): Buffer {
  return Buffer.from(`${JSON.stringify(object)}\n`);
}
