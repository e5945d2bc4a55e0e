import { type KubeObject } from '../kube-object.ts';
import { type ManagedFields, encodeObjectMeta, encodeTime } from '../metadata.ts';
import { type Message, varintField, encodeStorageEnvelope, textField, repeatedField } from '../protobuf.ts';
import { type Random, createRandom } from '../random.ts';
import {
  appLabels,
  formatImageReference,
  imageDigest,
  encodeQuantityMap,
  generatePodTemplateHash,
  uidFromSeed,
} from './common.ts';
import { encodePodSpec } from './pod-template.ts';

/** core/v1 Pod. A status update changes only a few timestamps and counters. */
export function encodePodValue(pod: KubeObject, nodeName: string): Buffer {
  const random = createRandom(pod.seed);
  const podTemplateHash = generatePodTemplateHash(pod.app, pod.revision);
  const encodedMetadata = encodeObjectMeta({
    name: pod.name,
    generateName: `${pod.app.name}-${podTemplateHash}-`,
    namespace: pod.namespace,
    uid: uidFromSeed(pod.seed),
    created: pod.created,
    labels: { ...appLabels(pod.app), 'pod-template-hash': podTemplateHash },
    annotations: {
      'checksum/config': createRandom(pod.app.seed ^ pod.revision).hex(64),
      'prometheus.io/path': '/metrics',
      'prometheus.io/port': '9090',
      'prometheus.io/scrape': 'true',
    },
    owner: {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      name: `${pod.app.name}-${podTemplateHash}`,
      uid: uidFromSeed(pod.app.seed ^ pod.revision),
    },
    managed: buildManagedFieldsEntries(pod),
  });
  const spec = encodePodSpec(pod.app, pod.revision, nodeName, `kube-api-access-${random.suffix(5)}`);
  return encodeStorageEnvelope(
    'v1',
    'Pod',
    textField(1, encodedMetadata) + textField(2, spec) + textField(3, encodePodStatus(pod, random)),
  );
}

function encodePodStatus(pod: KubeObject, random: Random): Message {
  const restartCount = pod.changes >> 1;
  const isReady = pod.changes % 2 === 0;
  const podIp = `10.244.${random.between(0, 255)}.${random.between(2, 254)}`;
  const conditionTypes = [
    'PodReadyToStartContainers',
    'Initialized',
    'Ready',
    'ContainersReady',
    'PodScheduled',
  ];
  return [
    textField(1, 'Running'),
    repeatedField(
      2,
      conditionTypes.map((type) => {
        const isReadinessCondition = type === 'Ready' || type === 'ContainersReady';
        const isConditionTrue = isReady || !isReadinessCondition;
        const lastTransitionTime = isReadinessCondition ? pod.changedAt : pod.created;
        const conditionMessage = isConditionTrue ? '' : `containers with unready status: [${pod.app.name}]`;
        return [
          textField(1, type) +
            textField(2, isConditionTrue ? 'True' : 'False') +
            textField(3, '') +
            textField(4, encodeTime(lastTransitionTime)),
          textField(5, isConditionTrue ? '' : 'ContainersNotReady') + textField(6, conditionMessage),
        ].join('');
      }),
    ),
    textField(3, '') +
      textField(4, '') +
      textField(5, `10.0.${random.between(0, 7)}.${random.between(4, 250)}`),
    textField(6, podIp),
    textField(7, encodeTime(pod.created)),
    textField(8, encodeContainerStatus(pod, restartCount, isReady)),
    textField(9, 'Burstable'),
    textField(12, textField(1, podIp)),
  ].join('');
}

function encodeContainerStatus(pod: KubeObject, restartCount: number, isReady: boolean): Message {
  const startedAt = restartCount === 0 ? pod.created + 3 : pod.changedAt;
  const runningState = textField(2, textField(1, encodeTime(startedAt)));
  const containerId = `containerd://${createRandom(pod.seed ^ (restartCount * 31)).hex(64)}`;
  const terminatedState = [
    varintField(1, 137) +
      varintField(2, 9) +
      textField(3, 'OOMKilled') +
      textField(5, encodeTime(pod.created)),
    textField(6, encodeTime(pod.changedAt)) +
      textField(7, `containerd://${createRandom(pod.seed ^ (restartCount * 37)).hex(64)}`),
  ].join('');
  return [
    textField(1, pod.app.name) + textField(2, runningState),
    textField(3, restartCount === 0 ? '' : textField(3, terminatedState)),
    varintField(4, isReady ? 1 : 0) + varintField(5, restartCount),
    textField(6, formatImageReference(pod.app, pod.revision)),
    textField(
      7,
      `${formatImageReference(pod.app, pod.revision).split(':')[0]!}@${imageDigest(pod.app, pod.revision)}`,
    ),
    textField(8, containerId) + varintField(9, 1),
    encodeQuantityMap(10, { cpu: '250m', memory: '256Mi' }),
  ].join('');
}

function buildManagedFieldsEntries(pod: KubeObject): ManagedFields[] {
  const apiVersion = 'v1';
  return [
    {
      manager: 'kube-controller-manager',
      apiVersion,
      time: pod.created,
      fields: buildControllerManagedFields(pod),
    },
    { manager: 'kubelet', apiVersion, time: pod.changedAt, fields: KUBELET_FIELDS, subresource: 'status' },
  ];
}

function buildControllerManagedFields(pod: KubeObject): string {
  const labelFieldEntries = Object.keys(appLabels(pod.app)).map((label) => `"f:${label}":{}`);
  const ownerRefFieldsJson = `"k:{\\"uid\\":\\"${uidFromSeed(pod.app.seed ^ pod.revision)}\\"}":{}`;
  const containerFieldsJson = [
    '".":{},"f:args":{},"f:command":{},"f:env":{".":{}',
    ...['POD_NAME', 'POD_NAMESPACE', 'POD_IP'].map(
      (name) => `,"k:{\\"name\\":\\"${name}\\"}":{".":{},"f:name":{},"f:valueFrom":{".":{},"f:fieldRef":{}}}`,
    ),
    '},"f:image":{},"f:imagePullPolicy":{},"f:livenessProbe":{".":{},"f:failureThreshold":{},"f:httpGet":{".":{},',
    '"f:path":{},"f:port":{},"f:scheme":{}},"f:initialDelaySeconds":{},"f:periodSeconds":{},"f:successThreshold":{},',
    '"f:timeoutSeconds":{}},"f:name":{},"f:ports":{".":{},"k:{\\"containerPort\\":8080,\\"protocol\\":\\"TCP\\"}":',
    '{".":{},"f:containerPort":{},"f:name":{},"f:protocol":{}}},"f:resources":{".":{},"f:limits":{".":{},"f:cpu":{},',
    '"f:memory":{}},"f:requests":{".":{},"f:cpu":{},"f:memory":{}}},"f:securityContext":{".":{},',
    '"f:allowPrivilegeEscalation":{},"f:capabilities":{".":{},"f:drop":{}}},"f:terminationMessagePath":{},',
    '"f:terminationMessagePolicy":{},"f:volumeMounts":{".":{},"k:{\\"mountPath\\":\\"/etc/app\\"}":{".":{},',
    '"f:mountPath":{},"f:name":{},"f:readOnly":{}},"k:{\\"mountPath\\":\\"/tmp\\"}":{".":{},"f:mountPath":{},"f:name":{}}}',
  ].join('');
  return [
    '{"f:metadata":{"f:annotations":{".":{},"f:checksum/config":{},"f:prometheus.io/path":{}},"f:generateName":{},',
    `"f:labels":{".":{},${labelFieldEntries.join(',')},"f:pod-template-hash":{}},"f:ownerReferences":{".":{},${ownerRefFieldsJson}}},`,
    `"f:spec":{"f:affinity":{},"f:containers":{"k:{\\"name\\":\\"${pod.app.name}\\"}":{${containerFieldsJson}}},`,
    '"f:dnsPolicy":{},"f:enableServiceLinks":{},"f:restartPolicy":{},"f:schedulerName":{},"f:securityContext":{},',
    '"f:serviceAccount":{},"f:serviceAccountName":{},"f:terminationGracePeriodSeconds":{},"f:volumes":{".":{}}}}',
  ].join('');
}

const KUBELET_FIELDS = `{"f:status":{"f:conditions":{${[
  'ContainersReady',
  'Initialized',
  'Ready',
  'PodScheduled',
]
  .map(
    (type) =>
      `"k:{\\"type\\":\\"${type}\\"}":{".":{},"f:lastProbeTime":{},"f:lastTransitionTime":{},"f:status":{},"f:type":{}}`,
  )
  .join(
    ',',
  )}},"f:containerStatuses":{},"f:hostIP":{},"f:phase":{},"f:podIP":{},"f:podIPs":{".":{}},"f:startTime":{}}}`;
