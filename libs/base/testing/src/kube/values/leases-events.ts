import { type KubeObject } from '../kube-object.ts';
import { encodeObjectMeta, encodeTime } from '../metadata.ts';
import { type Message, varintField, encodeStorageEnvelope, textField } from '../protobuf.ts';
import { createRandom } from '../random.ts';
import { uidFromSeed } from './common.ts';

/** coordination.k8s.io/v1 Lease of a node's kubelet or of an elected leader: only times change. */
export function encodeLeaseValue(lease: KubeObject): Buffer {
  const isNodeLease = lease.kind === 'nodeLease';
  const fieldManagerName = isNodeLease ? 'kubelet' : lease.name;
  const holderIdentity = isNodeLease ? lease.name : `control-plane-1_${uidFromSeed(lease.seed ^ 1)}`;
  const encodedMetadata = encodeObjectMeta({
    name: lease.name,
    namespace: lease.namespace,
    uid: uidFromSeed(lease.seed),
    created: lease.created,
    owner: isNodeLease
      ? { apiVersion: 'v1', kind: 'Node', name: lease.name, uid: uidFromSeed(lease.seed ^ 2) }
      : undefined,
    managed: [
      {
        manager: fieldManagerName,
        apiVersion: 'coordination.k8s.io/v1',
        time: lease.changedAt,
        fields:
          '{"f:spec":{"f:acquireTime":{},"f:holderIdentity":{},"f:leaseDurationSeconds":{},"f:renewTime":{}}}',
      },
    ],
  });
  const spec = [
    textField(1, holderIdentity) + varintField(2, isNodeLease ? 40 : 15),
    textField(3, encodeMicroTime(lease.created, 0)),
    textField(
      4,
      encodeMicroTime(lease.changedAt, createRandom(lease.seed ^ lease.changes).between(0, 999_999)),
    ),
    varintField(5, 1),
  ].join('');
  return encodeStorageEnvelope(
    'coordination.k8s.io/v1',
    'Lease',
    textField(1, encodedMetadata) + textField(2, spec),
  );
}

/** core/v1 Event, about one of the application's pods. */
export function encodeEventValue(event: KubeObject, nodeName: string): Buffer {
  const { app } = event;
  const random = createRandom(event.seed);
  const [type, reason, component, messageTemplate] = random.pick(EVENT_TEMPLATES);
  const podName = `${app.name}-${random.suffix(9)}-${random.suffix(5)}`;
  const sourceHost = component === 'kubelet' ? nodeName : '';
  const messageText = messageTemplate
    .replace('POD', `${app.namespace}/${podName}`)
    .replace('NODE', nodeName)
    .replace('IMAGE', `registry.example.net/${app.namespace}/${app.name}:v2.${app.seed % 30}.${app.revision}`)
    .replace('IP', `10.244.${random.between(0, 255)}.${random.between(2, 254)}`)
    .replace('MS', String(random.between(100, 9000)));
  const encodedMetadata = encodeObjectMeta({
    name: event.name,
    namespace: event.namespace,
    uid: uidFromSeed(event.seed),
    created: event.created,
    managed: [{ manager: component, apiVersion: 'v1', time: event.created, fields: EVENT_FIELDS }],
  });
  const involvedObject: Message = [
    textField(1, 'Pod') +
      textField(2, app.namespace) +
      textField(3, podName) +
      textField(4, uidFromSeed(event.seed ^ 3)),
    textField(5, 'v1') + textField(6, String(random.between(1_000_000, 9_999_999))),
    textField(7, component === 'kubelet' ? `spec.containers{${app.name}}` : ''),
  ].join('');
  const body = [
    textField(1, encodedMetadata) +
      textField(2, involvedObject) +
      textField(3, reason) +
      textField(4, messageText),
    textField(5, textField(1, component) + textField(2, sourceHost)),
    textField(6, encodeTime(event.created)) +
      textField(7, encodeTime(event.created)) +
      varintField(8, random.between(1, 9)),
    textField(9, type) + textField(14, component) + textField(15, sourceHost),
  ].join('');
  return encodeStorageEnvelope('v1', 'Event', body);
}

function encodeMicroTime(seconds: number, micros: number): Message {
  return varintField(1, seconds) + varintField(2, micros * 1000);
}

const EVENT_FIELDS =
  '{"f:count":{},"f:firstTimestamp":{},"f:involvedObject":{"f:apiVersion":{},"f:fieldPath":{},"f:kind":{},' +
  '"f:name":{},"f:namespace":{},"f:resourceVersion":{},"f:uid":{}},' +
  '"f:lastTimestamp":{},"f:message":{},"f:reason":{},' +
  '"f:reportingComponent":{},"f:reportingInstance":{},"f:source":{"f:component":{},"f:host":{}},"f:type":{}}';

/** Type, reason, component and message. */
const EVENT_TEMPLATES: readonly (readonly [string, string, string, string])[] = [
  ['Normal', 'Scheduled', 'default-scheduler', 'Successfully assigned POD to NODE'],
  ['Normal', 'Pulling', 'kubelet', 'Pulling image "IMAGE"'],
  ['Normal', 'Pulled', 'kubelet', 'Successfully pulled image "IMAGE" in MSms (MSms including waiting)'],
  ['Normal', 'Created', 'kubelet', 'Created container'],
  ['Normal', 'Started', 'kubelet', 'Started container'],
  ['Normal', 'Killing', 'kubelet', 'Stopping container'],
  ['Normal', 'SuccessfulCreate', 'replicaset-controller', 'Created pod: POD'],
  ['Normal', 'SuccessfulDelete', 'replicaset-controller', 'Deleted pod: POD'],
  [
    'Warning',
    'Unhealthy',
    'kubelet',
    'Readiness probe failed: Get "http://IP:8080/readyz": context deadline exceeded',
  ],
  ['Warning', 'Unhealthy', 'kubelet', 'Liveness probe failed: HTTP probe failed with statuscode: 503'],
  ['Warning', 'BackOff', 'kubelet', 'Back-off restarting failed container in pod POD'],
  ['Warning', 'FailedMount', 'kubelet', 'MountVolume.SetUp failed for volume "tls" : secret "tls" not found'],
  [
    'Warning',
    'FailedScheduling',
    'default-scheduler',
    '0/80 nodes are available: 12 Insufficient cpu, 68 node(s) did not match Pod affinity/selector.',
  ],
];
